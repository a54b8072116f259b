// The configuration of vesperd, checked. It comes from vesperd's own options, or from those of etcd
// (apps/etcd_flags), which `vesper-sim serve` also reads when it stands in for etcd.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "core/node/config.h"
#include "net/address/ip_list.h"
#include "net/address/urls.h"
#include "net/api/router_options.h"
#include "net/disk/record_file.h"
#include "net/http/message.h"
#include "net/tls/node_tls.h"

namespace vesper {

struct SecretOptions {
  std::string file;          // empty: none was given
  bool is_insecure = false;  // no secret: whoever reaches the port can be a member
  // VESPER_PEER_SECRET, perhaps empty. Nullopt: this start does not read it.
  std::optional<std::string> variable;

  bool is_given() const { return !file.empty() || !variable.value_or("").empty(); }
};

struct ListenerOptions {
  net::ListenUrl address;
  net::Audience audience = net::Audience::kAll;
};

struct VesperdOptions {
  net::Addresses addresses;  // from the ip list; empty: the node joins through `join`
  std::vector<std::string> join;
  std::chrono::milliseconds join_timeout{0};
  std::optional<node::ClusterState> cluster_state;  // of a command with an ip list
  node::NodeConfig node;
  std::string data_directory;
  std::string wal_directory;  // see core/start/facts.h; empty: none
  std::string bind_host;      // empty: the host of this node's address
  net::RouterOptions service;
  SecretOptions secret;
  net::NodeTls::Options tls;  // of the listeners that serve peers
  bool is_tls() const {
    return !tls.files.certificate.empty() || tls.rules.trust == net::Trust::kNobody;
  }
  net::HttpLimits http;
  std::size_t io_threads = 0;
  net::LogFormat log_format = net::LogFormat::kText;
  net::RecordFile::Options record;
  std::optional<node::MemberIdentity> identity;  // instead of an id, `addresses` and `join`
  std::string memory_source;                     // of node.store.memory_limit, for people
  std::uint64_t files_max = 0;                   // ProcessLimit::files
  bool skips_syncs = false;
  bool forces_new_cluster = false;
  std::vector<ListenerOptions> listeners;           // empty: one for all, at this node's address
  std::optional<net::NodeTls::Options> client_tls;  // of the other listeners with https://
  net::LogLevel log_level = net::LogLevel::kInfo;
  static constexpr const char* kStandardOutput = "/dev/stdout";
  std::string log_file;  // empty: standard error

  // For the log, about the options themselves.
  struct Note {
    net::LogLevel level;
    std::string text;
  };
  std::vector<Note> notes;
  void warn(std::string text) { notes.push_back({net::LogLevel::kWarning, std::move(text)}); }
};

}  // namespace vesper
