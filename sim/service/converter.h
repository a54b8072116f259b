// The simulator's stand-in for the converter that writes a saved snapshot in etcd's format. The
// stand-in writes vesper's own format instead, so that a checker can still read the result. It
// rebuilds the snapshot from the backup's records, as a restore from etcd's format would.
#pragma once

#include "core/offline/flat_state.h"
#include "core/service/snapshot_converter.h"

namespace vesper::sim {

class SimConverter final : public service::SnapshotConverter {
 public:
  explicit SimConverter(kv::SessionBounds bounds) : bounds_(bounds) {}

  void feed(const node::BackupPart& part) override {
    if (part.head) state_.head = *part.head;
    state_.records.insert(state_.records.end(), part.records.begin(), part.records.end());
    state_.leases.insert(state_.leases.end(), part.leases.begin(), part.leases.end());
    if (!part.is_last) return;
    const storage::SnapshotHeader source = state_.head.source;
    const std::vector<std::byte> sessions = std::exchange(state_.head.sessions, {});
    Result<kv::StateMachine> machine = node::unflatten(std::move(state_));
    VESPER_CHECK(machine.ok());
    VESPER_CHECK(machine.value().load_sessions(sessions, bounds_, source.last.index).ok());
    rest_ = node::whole_snapshot(source, raft::Configuration::of_founders({Incarnation(1)}),
                                 machine.value());
  }

  SharedBytes take() override {
    if (rest_.empty()) return {};
    const auto size = std::min<std::size_t>(rest_.size(), 8 * storage::kSnapshotBlockBytes);
    return std::exchange(rest_, rest_.slice(size, rest_.size() - size)).slice(0, size);
  }

  std::uint64_t left() const override { return rest_.size(); }

 private:
  const kv::SessionBounds bounds_;
  node::FlatState state_;
  SharedBytes rest_;
};

}  // namespace vesper::sim
