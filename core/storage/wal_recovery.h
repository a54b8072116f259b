// Reads the write-ahead log at start-up, by the rules in the opening comment of wal.h. Wal::recover
// and Wal::salvage create one and use it once.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/storage/wal.h"
#include "core/storage/wal_format.h"

namespace vesper::storage {

class WalRecovery {
 public:
  WalRecovery(Disk& disk, const Identity& identity, const WalOptions& options, LogPosition snapshot,
              LogVisitor* visitor)
      : disk_(disk),
        options_(options),
        identity_(identity),
        snapshot_(snapshot),
        visitor_(visitor),
        recovered_{{}, {}, {}, Wal(disk, identity, options), 0, {}, {}, {}, {}} {}

  Result<RecoveredLog> run();
  Result<RecoveredLog> salvage(const Wal::Suspicion& suspicion);

 private:
  struct Segment {
    std::uint64_t number = 0;
    SharedBytes bytes;
    std::uint64_t groups_end() const { return format::groups_end(bytes.size()); }
    ByteView from(std::uint64_t offset) const { return bytes.view().subspan(offset); }
    // The start of the zeros at its end, in whole sectors; at least `begin`.
    std::uint64_t used_end(std::uint64_t begin) const;
  };
  struct GroupAt {
    format::GroupHead head;
    ByteView body;
    std::uint64_t offset = 0;
    std::uint64_t mark_offset = 0;
    std::uint64_t end = 0;  // where the next group may begin
    SharedBytes restored;   // group and mark, if bits were restored; `body` then views these
  };

  // What can still be read of a group after a hole.
  struct Seen {
    bool is_whole = false;  // the group verifies
    std::optional<raft::HardState> hard_state;
    Index last_entry;
    std::optional<raft::Entry> members;  // its last configuration
    void note(const raft::HardState& found);
  };
  using Survey = std::map<std::uint64_t, Seen>;

  Status read_log();
  Status find_segments();
  Result<Segment> read_segment(std::uint64_t number, std::uint64_t listed_bytes);
  Status check_header(const Segment& segment);
  Status read_groups(const Segment& segment);
  Status read_closing(const Segment& segment);
  std::optional<GroupAt> group_at(const Segment& segment, std::uint64_t offset) const;
  bool restore(const Segment& segment, GroupAt& group) const;
  Status check_mark(const Segment& segment, const GroupAt& group);
  Status read_bad_group(const Segment& segment);
  Status judge_by_mark(const Segment& segment, std::uint64_t at, const format::Mark& mark);
  Error changed_sector(const Segment& segment, std::uint64_t offset);
  void plan_repair(const Segment& segment);
  Status apply_body(const Segment& segment, ByteView body, std::uint64_t offset);
  static Result<LogRecord::Content> take_record(ByteView& body);
  Status apply(const raft::HardState& hard_state);
  Status apply(const LogRecord::Truncation& truncation);
  Status apply(const LogRecord::Restart& restart);
  Status apply(const LogRecord::LogEnd& end);
  Status apply(const raft::Entry& entry);
  Status join_snapshot();
  Index last_index() const { return begin_.value_or(Index(0)).plus(recovered_.entries.size()); }
  void note(const Segment& segment, std::uint64_t offset, const std::string& what);
  Error hole(LogCut at, std::uint64_t offset, const std::string& what);
  bool is_to_be_cut(std::uint64_t segment, std::uint64_t offset) const;
  Status pass_by(std::uint64_t number, const Result<Segment>& segment);
  bool holds_frames(ByteView bytes) const;

  // wal_salvage.cc
  bool joins_snapshot() const;
  Result<Doubt> doubt_about(const Wal::Suspicion& suspicion, const Status& read);
  std::optional<raft::HardState> hard_state_beyond(const Survey& survey) const;
  Result<Survey> survey(bool& reaches_end) const;
  bool has_its_size(const Segment& segment, bool is_used) const;
  std::optional<std::uint64_t> next_group_of(const Segment& segment) const;
  bool look_into(const Segment& segment, std::uint64_t from, Survey& survey) const;
  static void look_at_body(ByteView body, Seen& seen);
  LogCut last_whole_place() const;
  void end_log_at(const LogCut& cut);
  void plan_cut(const Doubt& doubt, const std::vector<std::string>& snapshot_files);
  void empty_log_end(std::uint64_t number, std::vector<DiskOp>& ops) const;
  void resume_with(const raft::HardState& hard_state);

  Disk& disk_;
  const WalOptions& options_;
  const Identity& identity_;
  const LogPosition snapshot_;
  LogVisitor* const visitor_;                     // may be nullptr
  std::map<std::uint64_t, std::uint64_t> sizes_;  // segment -> bytes
  bool ended_ = false;                            // the end of the log was found
  std::uint64_t offset_ = format::kGroupsBegin;   // where the next group begins
  std::uint64_t sequence_ = 1;                    // of the next group
  // The index before the log's first entry. Unknown if segments were removed, until the first group
  // says it (in format 1, until the first entry).
  std::optional<Index> begin_ = Index(0);
  bool was_restarted_ = false;
  Index before_group_;               // the last entry that is from an earlier group
  std::optional<GroupAt> unmarked_;  // the last group read, if it or its mark needs a repair
  std::optional<LogCut> hole_;       // where disk damage interrupts the log
  std::optional<LogCut> known_cut_;  // of an earlier run; may be partly done
  RecoveredLog recovered_;
};

}  // namespace vesper::storage
