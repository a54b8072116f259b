// The command line options of vesperd, checked.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "apps/vesperd/secret.h"
#include "core/node/node.h"
#include "net/address/ip_list.h"
#include "net/api/router_options.h"
#include "net/disk/record_file.h"
#include "net/http/message.h"
#include "net/tls/node_tls.h"

namespace vesper {

struct VesperdOptions {
  net::Addresses addresses;  // from the ip list; empty: the node joins through `join`
  std::vector<std::string> join;
  std::chrono::milliseconds join_timeout{0};
  node::NodeConfig node;
  std::string memory_source;  // of node.store.memory_limit, for people
  std::string data_directory;
  bool skips_syncs = false;
  std::string bind_host;  // empty: the host of this node's address
  net::RouterOptions service;
  SecretOptions secret;
  net::NodeTls::Options tls;  // without files: plain text
  bool is_tls() const { return !tls.files.certificate.empty(); }
  net::HttpLimits http;
  net::LogLevel log_level = net::LogLevel::kInfo;
  net::LogFormat log_format = net::LogFormat::kText;
  net::RecordFile::Options record;
};

// Either the options, or the exit status if there is nothing to run: 0 after --help and --version,
// 2 for bad usage or input (reported on standard error).
struct ParsedVesperdOptions {
  std::optional<VesperdOptions> options;
  int exit_status = 0;
};
ParsedVesperdOptions parse_vesperd_options(int argc, const char* const* argv);

}  // namespace vesper
