// What an operator can set about a node's APIs.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace vesper::net {

// When `etcdctl snapshot save` gets etcd's form of a snapshot (apps/manual/SNAPSHOTS.md).
enum class SnapshotForm : std::uint8_t {
  kAutomatic,  // at cluster version 3, if etcd can check all passwords
  kEtcd,       // unless etcd would lock root out. New passwords get a bcrypt hash too
  kVesper,     // never
};

struct RequestLogOptions {
  std::chrono::nanoseconds slow_time = std::chrono::milliseconds(300);  // 0: no request is slow
  std::string audit_file;                                               // empty: none
};

struct RouterOptions {
  std::vector<std::string> names;  // by which clients know this node too (net/api/own_names.h)
  std::chrono::seconds token_time = std::chrono::hours(24);
  bool renews_tokens = true;
  bool has_http_api = true;           // otherwise clients have only gRPC, probes and metrics
  bool has_http_beside_grpc = true;   // at listeners for Audience::kClients
  bool takes_internal_names = false;  // as OwnNames::add_internal_names
  std::optional<std::size_t> body_bytes_max;  // of a client's HTTP request; none: each route's own
  SnapshotForm snapshot_form = SnapshotForm::kAutomatic;
  int bcrypt_cost = 10;                                // with kEtcd; from 4 to kv::kBcryptCostMax
  std::uint64_t (*measure_fragmentation)() = nullptr;  // as in service::Config
  RequestLogOptions request_log = {};
  // Web pages of these origins may use etcd's routes. "*" stands for all origins.
  std::vector<std::string> cors_origins = {};
  std::string data_directory = {};  // for net/api/backup_schedule.h
};

}  // namespace vesper::net
