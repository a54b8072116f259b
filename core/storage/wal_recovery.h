// Reads the write-ahead log at start-up, by the rules in the opening comment of wal.h. Wal::recover
// and Wal::salvage create one and use it once. It holds only a window of one segment, and the
// newest entries.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/storage/file_window.h"
#include "core/storage/wal_format.h"
#include "core/storage/wal_reader.h"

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

  Result<RecoveredLog> run() { return finish(read_intact()); }
  Result<RecoveredLog> salvage(const Wal::Suspicion& suspicion) {
    return finish(read_damaged(suspicion));
  }

 private:
  Status read_intact();
  Status read_damaged(const Wal::Suspicion& suspicion);
  Result<RecoveredLog> finish(const Status& status);

  struct Segment {
    std::uint64_t number = 0;
    FileWindow bytes;
    std::uint64_t groups_end() const { return format::groups_end(bytes.size()); }
    // Enough bytes for a head or a mark that begins here and ends by `end`. The largest group has
    // one entry, and a few short records.
    SharedBytes frame_at(std::uint64_t offset, std::uint64_t end) const {
      constexpr std::uint64_t kMost = format::mark_bytes(limits::kEntryPayloadBytes) + kSectorBytes;
      return bytes.at(offset, std::min(end - offset, kMost));
    }
  };
  struct GroupAt : format::Group {
    SharedBytes framed;  // with its mark, as on disk
    std::uint64_t offset = 0;
    std::uint64_t mark_offset = 0;
    std::uint64_t end = 0;  // where the next group may begin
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
  Result<Segment> open_segment(std::uint64_t number);
  Result<Segment> read_segment(std::uint64_t number);
  Status check_header(const Segment& segment);
  Status read_groups(const Segment& segment);
  Status read_closing(const Segment& segment);
  std::optional<GroupAt> group_at(const Segment& segment, std::uint64_t offset) const;
  Status check_mark(const Segment& segment, const GroupAt& group);
  Status read_bad_group(const Segment& segment);
  Status judge_by_mark(const Segment& segment, std::uint64_t at, const format::Mark& mark);
  Error changed_sector(const Segment& segment, std::uint64_t offset);
  void plan_repair(const Segment& segment);
  Status apply_body(const Segment& segment, ByteView body, std::uint64_t offset);
  Status apply(const raft::HardState& hard_state);
  Status apply(const LogRecord::Truncation& truncation);
  Status apply(const LogRecord::Restart& restart);
  Status apply(const LogRecord::LogEnd& end);
  Status apply(const LogRecord::Commit& commit);
  Status apply(const raft::Entry& entry);
  Status join_snapshot();
  void begin_after(Index begin);
  Index last_index() const { return log_.last_index(); }
  void note(const Segment& segment, std::uint64_t offset, const std::string& what);
  Error hole(LogCut at, std::uint64_t offset, const std::string& what);
  bool is_to_be_cut(std::uint64_t segment, std::uint64_t offset) const;
  Status pass_by(std::uint64_t number, const Result<Segment>& segment);
  bool holds_frames(const Segment& segment) const;

  // wal_salvage.cc
  bool joins_snapshot() const;
  Result<Doubt> doubt_about(const Wal::Suspicion& suspicion, const Status& read);
  std::optional<raft::HardState> hard_state_beyond(const Survey& survey) const;
  Result<Survey> survey(bool& reaches_end);
  bool has_its_size(const Segment& segment, bool is_used) const;
  std::optional<std::uint64_t> next_group_of(const Segment& segment) const;
  bool look_into(const Segment& segment, std::uint64_t from, Survey& survey) const;
  static void look_at_body(ByteView body, Seen& seen);
  LogCut last_whole_place() const;
  void end_log_at(const LogCut& cut);
  void plan_cut(const Doubt& doubt, const std::vector<std::string>& snapshot_files);
  void empty_log_end(std::uint64_t number, Wal::CutSteps& ops);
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
  // says it (in a log without kLogEnd records, until the first entry).
  std::optional<Index> begin_ = Index(0);
  bool was_restarted_ = false;
  Index before_group_;               // the last entry that is from an earlier group
  std::optional<GroupAt> unmarked_;  // the last group read, if it or its mark needs a repair
  std::optional<LogCut> hole_;       // where disk damage interrupts the log
  std::optional<LogCut> known_cut_;  // of an earlier run; may be partly done
  std::uint64_t tail_end_ = 0;       // of what is not zeros between offset_ and the closing
  WalIndex::Extent extent_;          // of the group that is being read
  raft::Log log_;                    // after begin_; its base has no term
  Status read_failure_;              // of a FileWindow: nothing that was found counts
  RecoveredLog recovered_;
};

}  // namespace vesper::storage
