// Tells histories apart that have the same terms and indexes. In Raft, a term and an index identify
// an entry. That no longer holds once members run on old copies of their directories, or a backup
// is restored twice: other leaders then use the same terms for other entries.
//
// So from cluster version 6 on, each leader's first entry carries a random id, and the replicated
// state lists these entries. If the same TermStart covers an index in two logs, one leader has
// written both logs at that index, and the logs are equal up to there. Couchbase's failover log and
// PostgreSQL's timeline history serve the same purpose.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "core/store/record.h"

namespace vesper::kv {

// Covers the entries from `first` up to the next TermStart. TermStart() covers the entries from
// before version 6. A restore adds a TermStart with the id 0, where the backup ends.
struct TermStart {
  Term term;
  Index first;
  std::uint64_t id = 0;
  Revision revision = 0;  // of the store before the entry `first`; 0: that entry is not applied

  bool is_same(const TermStart& other) const {
    return term == other.term && first == other.first && id == other.id;
  }
};
// Consecutive, by rising index.
using TermStarts = std::span<const TermStart>;

void encode_term_starts(TermStarts starts, ByteWriter& out);
// Reads one TermStart. The caller checks `in.ok()`.
TermStart read_term_start(ByteReader& in);

// The TermStart that covers `index`. Null: the list begins after that index.
const TermStart* start_covering(TermStarts starts, Index index);
// Whether two logs are known to have different entries at `index`. Requires: both reach that index.
bool differ_at(TermStarts one, TermStarts other, Index index);

// A log up to the entry `last`.
struct LogHistory {
  TermStarts starts;
  Index last;
};
// The last entry that two logs have in common.
struct CommonEnd {
  Index index;
  Revision revision = 0;  // of the store after that entry; 0: unknown
};
// Nullopt: the two lists have no TermStart in common.
std::optional<CommonEnd> common_end(LogHistory one, LogHistory other);

// A member that has stopped, because it has entries that the cluster's history lacks.
struct Fork {
  NodeId member;
  CommonEnd common;  // the index is 0 if it is unknown
  Index last;        // the last entry of the member's log
};
void encode_fork(const Fork& fork, ByteWriter& out);
// The caller checks `in.ok()`.
Fork read_fork(ByteReader& in);

// Some clients keep only 14 digits of a number, such as those that use Lua's cjson.
inline constexpr Revision kExactRevisions = 100'000'000'000'000;

// The time that the first leader of a restored cluster writes into its first entry: tens of
// microseconds since 2026. `revision` is the backup's, and `date` the time since 1970. On average a
// cluster issues less than one revision in such a tick, so no earlier cluster has reached that
// time, even if it was restored too.
std::uint64_t time_of_restore(Revision revision, Duration date);
// The revision at which a restored cluster goes on. `now` is the time in that entry, so stored logs
// depend on this function's results.
Revision revision_after_restore(Revision revision, std::uint64_t now);

// StateMachine owns this class.
class TermHistory {
 public:
  // Never empty. Has the last limits::kTermStarts.
  const std::vector<TermStart>& starts() const { return starts_; }
  void add(const TermStart& start);

  // The state is from a backup, and the next leader has to raise the revision.
  bool awaits_new_revision() const { return awaits_new_revision_; }
  // `start` is the restore's own TermStart. Forgets the forks, which concern the old members.
  void on_restored(const TermStart& start, bool awaits_new_revision);

  // The latest fork of each member. A fork is settled once its member has no CORRUPT alarm.
  const std::map<NodeId, Fork>& forks() const { return forks_; }
  void add(const Fork& fork);

  // 0 while the history is that of a state below version 6, which has none.
  std::uint64_t state_hash() const { return hash_; }
  // u8 awaits_new_revision; varint count and the TermStarts; varint count and the forks.
  void encode(std::vector<std::byte>& out) const;
  std::size_t encoded_bytes_max() const { return 8 + 40 * (starts_.size() + forks_.size()); }
  // Removes an encoding from the start of `bytes`. False: the encoding is incomplete or invalid.
  bool load(ByteView& bytes);

  // `newest` is the last entry that was begun.
  void verify(Index newest) const;

 private:
  void update_hash();

  std::vector<TermStart> starts_{TermStart()};
  bool awaits_new_revision_ = false;
  std::map<NodeId, Fork> forks_;
  std::uint64_t hash_ = 0;
};

}  // namespace vesper::kv
