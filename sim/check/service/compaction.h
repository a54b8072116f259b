// Judges the compactions that a leader proposes by itself.
//   auto-compaction  unless the history is too large, a leader compacts only revisions that are old
//                    enough; never if that is off, and not while a client compacts regularly
#pragma once

#include "sim/check/service/facts.h"

namespace vesper::sim {

class CompactionChecker {
 public:
  explicit CompactionChecker(const Facts& facts) : facts_(facts) {}

  // The model's last entry is a client's compaction.
  void on_client_compaction() { of_clients_.insert(facts_.calls.last()); }
  void on_start(NodeId member) { members_.erase(member); }
  void on_applied(NodeId member, Index entry);
  void after_turn(NodeId member);

 private:
  // Instants are by the member's clock.
  struct Seen {
    Index last;                 // of its log
    kv::Revision revision = 0;  // of its store
    bool was_too_large = false;
    std::map<kv::Revision, Instant> reached;
    std::optional<Instant> client_compacted_at;
    Instant paused_until;
    Instant was_paused_until;  // before this turn
  };
  void judge(NodeId member, const Seen& seen, ByteView command) const;

  const Facts& facts_;
  std::set<Index> of_clients_;
  std::map<NodeId, Seen> members_;
};

}  // namespace vesper::sim
