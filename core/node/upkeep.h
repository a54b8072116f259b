// A leader compacts history that is too old or too large. Only its clock decides, and the other
// nodes learn the result from the log. Running owns this class.
#pragma once

#include <deque>
#include <optional>

#include "core/base/time.h"
#include "core/base/types.h"
#include "core/store/record.h"

namespace vesper::node {

class Running;

class Upkeep {
 public:
  explicit Upkeep(Running& running) : running_(running) {}

  // Call it before Raft's work is collected. A leader's heartbeats cause enough turns.
  void run_turn(Instant now);
  // A client's compaction was applied, or came too late. While they come regularly, the client
  // decides how old the history gets.
  void on_client_compaction(Instant now);

 private:
  // What a node knows only while it leads.
  struct Leading {
    Term term;
    Index compaction;  // the entry of the last one that it proposed
  };

  void note_revision(Instant now);
  void compact(Instant now);

  Running& running_;
  std::deque<std::pair<Instant, kv::Revision>> revisions_;  // samples, oldest first
  kv::Revision old_revision_ = 0;                           // what it replaced is too old
  std::optional<Instant> client_compacted_at_;
  Instant suspended_until_;  // the limit by time
  std::optional<Leading> leading_;
};

}  // namespace vesper::node
