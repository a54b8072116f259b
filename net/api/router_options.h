// What an operator can set about a node's APIs.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace vesper::net {

// Says when `etcdctl snapshot save` gets a snapshot in etcd's file format instead of vesper's
// (apps/manual/etcd/snapshots.md).
enum class SnapshotForm : std::uint8_t {
  kAutomatic,  // if etcd can check all passwords
  kEtcd,       // always, unless etcd would lock root out; new passwords also get a bcrypt hash
  kVesper,     // never
};

struct RequestLogOptions {
  std::chrono::nanoseconds slow_time = std::chrono::milliseconds(300);  // 0: no request is slow
  std::string audit_file;                                               // empty: none
};

struct RouterOptions {
  std::vector<std::string> names;  // further host names of this node (net/api/own_names.h)
  std::chrono::seconds token_time = std::chrono::hours(24);
  bool renews_tokens = true;
  bool accepts_passwords = true;
  bool is_protected = false;          // see net/api/protected_mode.h
  bool has_http_api = true;           // otherwise clients have only gRPC, probes and metrics
  bool has_http_beside_grpc = true;   // false: ports for Audience::kClients serve only gRPC
  bool takes_internal_names = false;  // also accept host names outside public DNS
  std::optional<std::size_t> body_bytes_max;  // limit on HTTP request bodies; unset: per route
  SnapshotForm snapshot_form = SnapshotForm::kAutomatic;
  int bcrypt_cost = 10;                                // used with kEtcd; 4 to kv::kBcryptCostMax
  std::uint64_t (*measure_fragmentation)() = nullptr;  // optional; for node::MemoryPressure
  RequestLogOptions request_log = {};
  // Web pages of these origins may use the REST API and etcd's routes. "*": all origins.
  std::vector<std::string> cors_origins = {};
  std::string data_directory = {};  // for BackupSchedule and RetiredFolders; may be empty
};

}  // namespace vesper::net
