// The write-ahead log: entries, truncations, term and vote in one sequence of segment files. Node
// owns it; Raft does not know it. It does group commit: at most one batch is in flight, and
// everything appended in the meantime forms the next one (one write, one sync). Term and vote are
// in the same log as the entries, so that one sync covers both in their order and no second file
// can contradict the log.
//
// On disk, integers are little-endian. Headers, groups, marks and closings fill whole 512-byte
// sectors. So a synced sector is not written again, and a torn write can only damage data that was
// not acknowledged.
//
//   segment-<16 hex digits>.log   fixed size. Created as zeros, header written, synced, renamed and
//                                 the directory synced, all before its first use. A file of another
//                                 size is damage.
//     header    sector 0 and a copy in sector 1: magic, format version, segment number, segment
//               size, node, cluster, incarnation, CRC-32C.
//     group*    one per sync. Sequence numbers are consecutive over all segments. A group never
//               extends into the next segment.
//       head    32 bytes: magic, CRC-32C of the body, segment number, sequence, body length,
//               CRC-32C of the head itself (it protects the length).
//       body    records: a hard state; a truncation ("drop every entry from this index on"); a
//               restart ("drop every entry and continue after this position", when a snapshot has
//               replaced the log); an entry in the encoding that nodes also send
//               (core/raft/entry.h); or the commit index. After segment 1, the first group of each
//               segment begins with a hard state and the index of the log's last entry, so that
//               earlier segments can be removed and a lost one is noticed.
//       0xff    padding of the last sector. With zeros, one flipped bit could turn a short last
//               sector into a sector that looks as if it was never written.
//       mark    separate sectors in the same write and sync: magic, its own CRC-32C, segment
//               number, sequence, offset and length of the group, the hard state after the group (a
//               second copy), and a sum of each sector of the group.
//     zeros     up to the last sector.
//     closing   the last sector. Zeros until the log continues in the next segment; then magic,
//               segment number, sequence of the next group, CRC-32C. It is synced before that group
//               is written, so that the loss of a whole segment is noticed.
// The checksums of heads, bodies, marks and closings start from the incarnation. So the log never
// accepts old bytes of another data directory.
//
// Three rules ensure that no value can make a torn write look like anything else. (Groups of the
// oldest formats lack them: core/migration/old_groups.h.)
//   - For a sector of zeros, or with a single 1 bit, the mark has the content instead of a CRC: 1,
//     or 2 plus the bit's number. For any other sector it has the CRC-32C with the top bit set.
//   - The top 16 bits of the head's sequence count the sectors in which the body has only zeros. A
//     torn write raises that count, even if the lost bytes had the same CRC as zeros.
//   - The top 16 bits of the head's segment number are a mask, almost always 0. It is XORed into
//     the start of each later sector of the body, so that none begins like a head or a mark. Sums
//     and count describe the masked bytes.
//
// A segment is removed when a durable snapshot covers its entries: the oldest first, each removal
// durable before the next. The first remaining segment always contains a whole group. If it is not
// segment 1, this group says with which sequence the log begins.
//
// Recovery reads the groups in sequence. Where they end, it distinguishes these cases:
//   - Zeros to the end, no closing, and nothing in a later segment: the end of the log. An
//     incomplete closing does not count: the disk was full.
//   - A group lacks only single bits that its mark names: the group is valid. If it is the last
//     one, it is written again before the node relies on it.
//   - A group does not verify, but a later group or mark does, in this or a later segment: damage,
//     because group N+1 is only submitted after group N was synced.
//   - The last group does not verify, but its mark does: the mark shows which sectors are wrong. If
//     all of them are zeros, they were never written: a torn tail. If one contains anything else,
//     it has changed after it was written: damage.
//   - Neither the last group nor its mark verifies: a torn tail. (Two faults at once look the
//     same.)
//   - The last group verifies, but its mark does not: the group is valid. The mark is written again
//     before the node relies on the group. Otherwise, later damage would look like a torn tail.
// A torn tail was never acknowledged. Zeros are written over it and synced before the log grows.
//
// A full disk is not an error (wal_space.cc): the log continues in the space that it has allocated,
// removes a partly written group, and retries after `try_again`.
//
// If the log is damaged, `recover` returns an error that names file and offset, and changes nothing
// on disk. `salvage` returns the log up to the damage, with a doubt about everything after it
// (doubt.h). It has two conditions. The disk must be the cause: something is missing or does not
// verify. (A valid group that contradicts others has another cause.) And term and vote must still
// be known: after the last readable mark or hard state, every group that was written must verify.
// The first batch makes the doubt durable, and then cuts the damaged part and everything after it,
// the newest segment first. After a crash in between, the doubt says where to cut again.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "core/base/limits.h"
#include "core/raft/log.h"
#include "core/storage/doubt.h"
#include "core/storage/identity.h"
#include "core/storage/wal_index.h"
#include "core/storage/wal_options.h"

namespace vesper::storage {

struct LogRecord {
  std::uint64_t segment = 0;
  std::uint64_t offset = 0;
  std::uint64_t group = 0;

  struct Truncation {
    Index from;
  };
  struct Restart {
    LogPosition after;
  };
  // At the start of a segment: the index of the log's last entry at that time.
  struct LogEnd {
    Index last;
  };
  // The entries up to `index` are committed. A fence also promises that the node applies no later
  // entry until another Commit is durable (core/node/log/freshness.h).
  struct Commit {
    Index index;
    bool is_fence = false;
  };
  using Content = std::variant<raft::HardState, Truncation, Restart, LogEnd, raft::Entry, Commit>;
  Content content;
};

// A LogVisitor gets each record that recovery reads, in the log's order, up to the end or the first
// damage. `vesperctl wal` uses it to read a log with the same code as a node at start-up.
class LogVisitor {
 public:
  virtual ~LogVisitor() = default;
  // The record is valid and consistent with all records before it.
  virtual void on_record(const LogRecord& record) = 0;
};

struct RecoveredLog;

class Wal {
 public:
  // The operations that create the first segment of an empty log. In the same batch, they come
  // before the identity that says "formed", so that a formed directory without a segment is damage.
  static std::vector<DiskOp> format(const Identity& identity, const WalOptions& options);
  // The same for a log that already contains a hard state and entries, as if a node had written
  // them. If `snapshot` is set, the log begins after it, so that the loss of that file is noticed.
  // Requires: the entries follow `snapshot` without a gap, and fit into one segment.
  static std::vector<DiskOp> format(const Identity& identity, const WalOptions& options,
                                    const raft::HardState& hard_state,
                                    std::span<const raft::Entry> entries,
                                    LogPosition snapshot = {});

  // Reads and verifies the whole log. Blocking; start-up only.
  // `snapshot` is the last position of the durable snapshot, {0, 0} if there is none. Entries up to
  // there are returned only if the log still contains them.
  // `visitor` is optional and gets each record.
  // Errors: kCorruption (damage; names file and offset), kMismatch (segments of another node,
  // cluster or format version), kIo.
  static Result<RecoveredLog> recover(Disk& disk, const Identity& identity,
                                      const WalOptions& options, LogPosition snapshot = {},
                                      LogVisitor* visitor = nullptr);

  // The same if the log or the snapshot is damaged, or if an earlier run left a doubt. Ensures: the
  // result has a doubt, and nothing is changed on disk before the first flush.
  // Errors: as `recover`; kCorruption only if the disk is not the cause, or term and vote are
  // unknown.
  struct Suspicion {
    std::optional<Doubt> known;               // left by an earlier run
    std::optional<Error> snapshot;            // why the newest snapshot cannot be used
    std::vector<std::string> snapshot_files;  // to be removed
  };
  static Result<RecoveredLog> salvage(Disk& disk, const Identity& identity,
                                      const WalOptions& options, LogPosition snapshot,
                                      const Suspicion& suspicion, LogVisitor* visitor = nullptr);

  Wal(Wal&&) = default;
  Wal& operator=(Wal&&) = delete;

  // Buffers the write of this Ready: hard state, truncation, entries. Requires: ready.write is
  // higher than in all earlier calls.
  void append(const raft::Ready& ready);
  // Buffers the record, and returns its number in this run. Requires: the entries up to its index
  // were appended.
  std::uint64_t append(LogRecord::Commit commit);
  // The number of the last such record that is durable.
  std::uint64_t durable_commits() const { return durable_commits_; }
  // Submits the oldest buffered group, unless a batch is in flight or the next segment is needed
  // and not ready. Requests the next segment in advance. After a crash, the first batch repairs the
  // log's end if necessary. Call it once a turn.
  void flush();
  // A durable snapshot covers the entries up to `to` (0: there is no snapshot). Removes the
  // segments that contain no later entry, once an earlier removal is done.
  void compact(Index to);
  // Raises the format of the directory, unless it is that high already. The next flush replaces the
  // identity. Ensures: no entry or restart that is appended after this call is written before that
  // file is durable. If the disk has no space, the log is full until `try_again` succeeds.
  // Requires: at most kNewestVersion.
  //
  // A directory below kOldestLiveVersion is raised to that format without this call, and gets no
  // group at all before then: the release that wrote the directory may misread the group.
  void raise_format(ClusterVersion version);
  // The format in the durable identity.
  ClusterVersion format_version() const { return identity_.format; }
  // Writes the doubt to disk: the running node has learned that its disk lost entries.
  void begin_doubt(const Doubt& doubt);
  // The doubt is over. Removes its file when everything submitted before is durable.
  void end_doubt() { doubt_.ends = true; }
  // Takes the completion of any batch that this log submitted.
  // Ensures: the result is the highest WriteId that is now durable, or 0 if this completion made
  // none durable.
  // Errors: the disk's; kNoSpace only if a doubt does not fit. After an error the log must not be
  // used any more: the node stops. A failed sync is never retried, because nobody knows which data
  // the operating system kept.
  Result<WriteId> on_disk_done(DiskDone done);

  // Whether a doubt is not yet durable, or the log is not yet cut. Until then the caller must not
  // answer other nodes.
  bool is_cutting() const { return doubt_.is_cutting || !doubt_.cut.empty() || doubt_.ticket != 0; }
  // Bytes appended and not yet durable.
  std::size_t pending_bytes() const;
  const WalOptions& options() const { return options_; }
  const WalIndex& index() const { return index_; }
  Incarnation incarnation() const { return identity_.incarnation; }

  // --- Space (wal_space.cc) ---
  // How much of the reserve an entry may use.
  enum class Use : std::uint8_t {
    kClientWrite,    // none of it
    kEntry,          // half: a command that the leader has accepted
    kProtocolEntry,  // three quarters: any other entry, for example a new leader's first
  };
  // Whether has_room can return false: the disk has refused space, or has not granted any yet.
  bool is_limited() const { return space_ != Space::kGiven; }
  // Whether an entry of this size may be appended.
  bool has_room(Use use, std::size_t record_bytes) const;
  // Reserves space for an entry that will be appended in this turn.
  void promise(std::size_t record_bytes);
  // The free bytes in the space that the log has allocated.
  std::uint64_t room() const;
  // Whether the disk has refused space, and has not granted it since.
  bool is_full() const { return space_ == Space::kRefused; }
  // Lets the next flush retry what the disk refused.
  void try_again();
  // The log's files, in bytes.
  struct Footprint {
    std::uint64_t allocated = 0;
    std::uint64_t filled = 0;  // up to the log's end, when all that is appended is written
    std::uint64_t current = 0;
    std::uint64_t next = 0;
    // `compact` up to this index removes a segment. Not set: there is only one in use.
    std::optional<Index> oldest_end;
  };
  Footprint footprint() const;
  // Sets the size of new segments. Requires: as WalOptions::segment_bytes.
  void size_segments(std::uint64_t bytes) { options_.segment_bytes = bytes; }
  // Each gives up a segment that is too large, if the log is at rest. The next one is made again.
  // The current one ends early, so that it can be removed.
  void replace_next();
  void end_current();
  // The batch in flight. `last` is the last write that it makes durable; 0 if it contains none of
  // this run.
  struct Flight {
    std::uint64_t ticket = 0;
    WriteId last;
  };
  const std::optional<Flight>& in_flight() const { return flight_; }

  void verify() const;

 private:
  // The result of all records up to some place in the log.
  struct State {
    raft::HardState hard_state;
    Index end;                  // the log's last entry
    std::uint64_t commits = 0;  // records of this run
  };
  // A group that is being filled. Its buffer begins with space for the head.
  struct Group {
    std::vector<std::byte> bytes;
    WriteId last;      // the last write that ends in this group or an earlier one
    State state;       // after it
    Index last_entry;  // the highest index in it
    // The format that the directory must have before this group is written.
    ClusterVersion format = kOldestLiveVersion;
    WalIndex::Extent extent = {};
    bool begins_segment = false;
  };
  // An existing segment.
  struct Span {
    std::uint64_t segment = 0;
    Index last_entry;         // the highest index in it; 0: none
    bool has_group = false;   // a durable one
    std::uint64_t begin = 0;  // the sum of the sizes of earlier segments in this run
  };
  // Corrects the end of the log after a crash or a refused write: writes the last group's mark
  // again, and zeros over a torn tail. Written and synced before anything else.
  struct Repair {
    std::uint64_t offset = 0;
    std::vector<std::byte> bytes;
    WriteId last;  // durable with it
  };
  struct Position {
    std::uint64_t segment = 0;
    std::uint64_t segment_bytes = 0;
    std::uint64_t offset = 0;
    std::uint64_t sequence = 0;  // of the next group
  };
  // The segment after the current one.
  struct Next {
    std::uint64_t bytes = 0;
    bool is_there = false;
    bool is_asked = false;
  };

  // Whether the disk has space for the next segment.
  enum class Space : std::uint8_t { kUnknown, kGiven, kRefused };
  // A batch that failed because the disk was full.
  struct Refused {
    DiskBatch batch;
    WriteId last;
    std::size_t bytes = 0;
    bool waits = true;  // until try_again
  };

  // A write of zeros. They take memory only when it is submitted, in parts if they are many.
  struct Zeros {
    std::string name;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  using CutSteps = std::deque<std::variant<DiskOp, Zeros>>;
  // What is still to be written about lost entries.
  struct DoubtWork {
    CutSteps cut;              // salvage: writes the doubt, then cuts the log; submitted first
    bool is_cutting = false;   // a part of `cut` is in flight
    std::uint64_t ticket = 0;  // of the batch that writes a doubt; 0: none is in flight
    bool ends = false;         // its file is to be removed
  };

  // The replacement of the identity with one of a higher format.
  struct Raise {
    ClusterVersion wanted = kOldestLiveVersion;
    std::optional<ClusterVersion> in_flight;
    bool is_refused = false;  // the disk was full, and no retry has succeeded
    bool waits = false;       // until try_again
  };

  Wal(Disk& disk, Identity identity, const WalOptions& options)
      : disk_(&disk), identity_(std::move(identity)), options_(options) {}

  Group& open_group(std::size_t record_bytes);
  bool fits_here(std::uint64_t framed) const;
  bool needs_next() const;
  void ask_for_next(std::uint64_t segment_bytes);
  void move_to_next(DiskBatch& batch);
  void restart_after(LogPosition position);
  void put_hard_state();
  void begin_segment_with(Group& group) const;
  void submit_beginning();
  void submit_beside(std::vector<DiskOp> ops);
  void submit_alone(std::vector<DiskOp> ops, WriteId last = WriteId());
  void submit_cut();
  void submit_raise();
  void submit_repair();
  void submit_group(DiskBatch batch);
  std::vector<std::byte> take_buffer();

  void on_refused(DiskDone done);
  void on_given();
  bool submit_refused();
  std::vector<DiskOp> removal_of_leftovers();
  void verify_groups() const;
  void verify_segments() const;
  void verify_space() const;

  friend class WalRecovery;

  Disk* disk_;
  Identity identity_;
  WalOptions options_;
  std::vector<std::string> leftovers_;  // unused files, to be removed; oldest segment first
  std::deque<Span> spans_;              // oldest first, the current segment last
  WalIndex index_;
  WalIndex::Extent submitted_extent_;  // of the last group that was submitted
  std::optional<Refused> refused_;
  std::optional<Repair> repair_;
  bool repair_waits_ = false;  // until try_again
  DoubtWork doubt_;
  Raise raise_;
  Space space_ = Space::kUnknown;
  std::size_t promised_ = 0;
  Position at_;
  Next next_;
  std::uint64_t next_ticket_ = 0;  // of the batch that creates next_; 0: the disk refused it
  State appended_;                 // after everything appended
  State submitted_;                // after everything submitted
  std::uint64_t durable_commits_ = 0;
  // The sequence of the last group with a truncation or a restart, until it is durable; else 0.
  std::uint64_t dropping_sequence_ = 0;
  std::uint64_t removal_ticket_ = 0;  // of the batch that removes old segments
  Index compact_to_;                  // when that group is durable, and that batch is done
  WriteId last_append_;
  std::optional<Flight> flight_;
  std::size_t flight_bytes_ = 0;
  std::uint64_t usual_group_bytes_ = 0;  // a moving average
  std::uint64_t last_ticket_ = 0;
  std::deque<Group> groups_;                           // appended, not submitted; oldest first
  std::vector<std::vector<std::byte>> spare_buffers_;  // for reuse
};

struct RecoveredLog {
  raft::HardState hard_state;
  LogPosition base;                  // the log begins after it
  std::vector<raft::Entry> entries;  // the newest, within WalOptions::cache_bytes
  Wal wal;
  std::uint64_t torn_tails = 0;  // cut by recovery
  std::optional<Doubt> doubt;    // salvage only
  bool is_doubt_new = false;     // it is not only what an earlier run left
  // Salvage only: the last configuration that can be read, also from the dropped part of the log.
  std::optional<raft::Entry> members;
  // Set if the last group has no mark, so that damage to it would look like a torn tail. The
  // entries after this one, and term and vote, are only safe when the mark is written again. Then
  // the log reports WriteId(1) as durable; the first Ready has a higher one.
  std::optional<Index> unmarked_after;
  std::vector<std::string> notes;  // what recovery repairs, a line each
  raft::Log evicted = {};          // the part between `base` and `entries`
  LogRecord::Commit commit = {};   // the last one; with a doubt, later ones may be lost

  Index last_index() const { return evicted.last_index().plus(entries.size()); }
  raft::Log whole() const {
    raft::Log log = evicted;
    for (const raft::Entry& entry : entries) log.append(entry);
    return log;
  }
};

}  // namespace vesper::storage
