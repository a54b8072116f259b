#include "sim/check/safety/room.h"

#include <utility>

namespace vesper::sim {

// `view.log_room` is what these entries leave free. Term and vote are not subtracted from it.
void RoomChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  const Node before = std::exchange(
      nodes_[view.id.value()],
      {view.log_full, view.log_room, view.role == node::Role::kCandidate ? view.term : Term()});
  const bool was_limited = before.is_full && view.log_full;
  if (!was_limited || ready.entries.empty() || view.role == node::Role::kLeader) return;
  // The node was elected and has already seen a later term: this is its own first entry.
  const Term led = before.candidate_in;
  if (ready.entries.back().term() == led && view.term > led) return;
  const bool is_command = ready.entries.back().kind() == raft::EntryKind::kCommand;
  const std::uint64_t kept = reserve_ / (is_command ? 2 : 4);
  if (view.log_room >= kept || view.log_room >= before.room) return;
  // 0 means that the disk refused a write inside the log, maybe after these entries had arrived.
  if (view.log_room == 0) return;
  violations_.set_now(at);
  violations_.blame({view.id}, "vote-room",
                    " accepts entries up to {} although its disk is full: {} of the {} bytes that "
                    "the log must reserve are left",
                    ready.entries.back().index().value(), view.log_room, kept);
}

}  // namespace vesper::sim
