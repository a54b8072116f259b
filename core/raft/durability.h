// Which Raft state is on disk and which is still being written: the term, the vote and the log's
// entries. State counts as durable only after the disk has confirmed the write.
#pragma once

#include <deque>
#include <optional>

#include "core/raft/log.h"
#include "core/raft/ready.h"

namespace vesper::raft {

class Durability {
 public:
  // `hard_state` and the log's entries up to `last` were read from the disk.
  Durability(HardState hard_state, Index last)
      : hard_state_(hard_state), collected_(last), durable_(last) {}
  // Until WriteId(1) is persisted, the disk may still lose the hard state and the entries after
  // `safe`. Requires: nothing was collected yet.
  void await_first_write(Index safe);

  const HardState& hard_state() const { return hard_state_; }
  // Requires: the term does not go down, and a vote does not change within its term.
  void set_hard_state(HardState hard_state);
  // Whether the hard state is not durable yet: no message that depends on it may be sent.
  bool barrier_is_up() const { return is_hard_state_new_ || hard_state_written_; }

  // The log's entries up to here are on disk.
  Index durable() const { return durable_; }

  // --- Changes of the log. Appending needs no call. ---

  // The log removed its entries from `from` on.
  void truncate_from(Index from);
  // A durable snapshot covers the log's entries up to `last`.
  void compact(Index last);
  // A durable snapshot that ends at `last` replaced the whole log.
  void restart_after(LogPosition last);

  // --- Writes ---

  // Whether there is something to write since the last collect. `last` is the log's last index.
  bool has_write(Index last) const {
    return is_hard_state_new_ || restart_after_ || truncate_from_ || collected_ != last;
  }
  void collect(const Log& log, Ready& ready);
  // Every write up to `write` is on disk. False: this was known already.
  bool persisted(WriteId write);

  // See Raft::encode_state.
  void encode_state(ByteWriter& out) const;

  void verify(const Log& log) const;

 private:
  // A write that was handed out and is not persisted yet.
  struct Pending {
    WriteId id;
    Index last;  // the durable index once this write is persisted
  };

  HardState hard_state_;
  bool is_hard_state_new_ = false;             // since the last collect
  std::optional<WriteId> hard_state_written_;  // the latest write of a hard state, if not persisted
  Index collected_;                            // entries up to here were handed out for writing
  Index durable_;
  std::optional<LogPosition> restart_after_;  // since the last collect
  std::optional<Index> truncate_from_;        // since the last collect, and after that restart
  WriteId last_write_;
  std::deque<Pending> pending_;  // oldest first
};

}  // namespace vesper::raft
