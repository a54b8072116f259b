// Translates between the simulator's requests, answers and views, and a real node's HTTP API.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>

#include "apps/vesper-sim/real/node_calls.h"
#include "core/node/api/environment.h"

namespace vesper::app::real {

// The line of the ip list for the node with this port.
std::string address_at(std::uint16_t port);

// Requires: the request is a Get, a Put, a Register or a MoveLeader.
HttpCall call_for(const node::Request& request);
// `target` is that of the call, and `ports` are by node.
node::Answer answer_in(const HttpOutcome& outcome, std::string_view target,
                       std::span<const std::uint16_t> ports);
// A node may spell a JSON string with other escapes than its client did. This is one spelling.
std::string canonical_json(std::string_view value);

// The reply to GET /status.
struct Sample {
  node::NodeView view;  // fields that the reply lacks keep their defaults
  Duration sync_median;
  Duration disk_wait;  // for how long the node's oldest open disk operation has lasted
};
std::optional<Sample> sample_in(const HttpOutcome& outcome);

struct StoredKey {
  std::string value;  // as etcd's API shows it: a JSON string has no quotes
  kv::Revision created = 0;
  kv::Revision modified = 0;
  std::int64_t version = 0;
  bool operator==(const StoredKey&) const = default;
};
struct KeyPage {
  kv::Revision revision = 0;
  std::map<std::string, StoredKey> keys;
  std::uint64_t count = 0;  // of the whole range
};
struct KeyQuery {
  std::string key;
  std::string end;  // as in etcd's Range
  std::uint64_t limit = 1;
  bool is_linearizable = false;
};
HttpCall call_for(const KeyQuery& query);
std::optional<KeyPage> page_in(const HttpOutcome& outcome);

}  // namespace vesper::app::real
