#include "sim/serve/expired_leases.h"

#include <fmt/format.h>

#include "core/node/node.h"
#include "core/store/state_machine.h"
#include "sim/picture/client_words.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kExpiredKept = 5;
constexpr std::size_t kBytesOfExpiredKey = 100;
constexpr std::uint64_t kExpiredKeysRead = 2;

}  // namespace

void ExpiredLeases::on_opened(Instant /*at*/, const node::Node& node) {
  nodes_[node.config().id] = &node;
}

// The lease and its keys are still in the store when the leader appends the revocation. No client
// has sent a revocation without an origin.
void ExpiredLeases::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  if (view.role != node::Role::kLeader) return;
  for (const raft::Entry& entry : ready.entries) {
    if (entry.kind() != raft::EntryKind::kCommand || !kv::is_call(entry.payload())) continue;
    const Result<kv::Command> command = kv::decode_command(entry.payload());
    const auto* call = command.ok() ? std::get_if<kv::DecodedCall>(&command.value()) : nullptr;
    if (call == nullptr || call->call.origin) continue;
    if (const auto* revoke = std::get_if<kv::Revoke>(&call->operation.what))
      note(at, *nodes_.at(view.id), revoke->lease);
  }
}

void ExpiredLeases::note(Instant at, const node::Node& leader, kv::LeaseId id) {
  const kv::Store& store = leader.machine()->store();
  const std::optional<kv::Lease> lease = store.lease(id);
  if (!lease) return;
  std::vector<kv::Record> keys;
  kv::Work work(kExpiredKeysRead);
  const bool has_more = store.list_keys(id, work, keys) || keys.size() > 1;
  std::string sentence = fmt::format("the lease {} of {} s expired", id, lease->seconds);
  if (!keys.empty()) {
    sentence += fmt::format(", with the key {}{}", quote(keys.front().key(), kBytesOfExpiredKey),
                            has_more ? " and others" : "");
  }
  if (latest_.size() == kExpiredKept) latest_.erase(latest_.begin());
  latest_.push_back({at, std::move(sentence)});
}

}  // namespace vesper::sim
