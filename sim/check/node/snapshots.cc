// Checks when a node makes snapshots, and which files it keeps (apps/manual/operate/size.md).
//   snapshot-due  a node gives a true reason for each snapshot, makes each snapshot that it has
//                 promised, and does not let its log grow without limit
//   retention     a node removes old entries, their segments, and old or incomplete snapshots,
//                 unless a follower or an operator still reads them
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class SnapshotInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_request(OpenRequest& asked) override {
    if (is_any_of<node::ReadSnapshot>(asked.request)) read_at_ = asked.at;
  }

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    if (const auto* promised = std::get_if<node::SnapshotPromised>(&answer))
      promised_ = std::max(promised_, promised->index);
    const auto* part = std::get_if<node::SnapshotRead>(&answer);
    if (part == nullptr) return;
    const auto& read = std::get<node::ReadSnapshot>(asked.request);
    if (const node::NodeView& view = facts_.node.view();
        part->block && view.snapshot == read.snapshot)
      served_ = {read.snapshot, view.snapshot_bytes};
    if (served_.snapshot != read.snapshot) return;
    if (part->block) served_.at = asked.at;
    const bool is_in_file =
        read.offset % storage::kSnapshotBlockBytes == 0 && read.offset < served_.bytes;
    facts_.require(part->block || !is_in_file || facts_.disk.size() ||
                       asked.at - served_.at >= kept_for_operator_,
                   "retention", "has removed a snapshot that an operator is reading");
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    grown_bytes_ += entry.record().size();
    log_bytes_ += entry.record().size();
    const std::uint64_t size = facts_.machine.store().memory() + facts_.table().history_memory();
    has_shrunk_ |= size < std::exchange(size_, size);
    if (grown_bytes_ > newest_bytes_) ++surplus_entries_;
  }

  void on_received(const node::Frame& frame) override {
    const auto* limit = std::get_if<node::DiskLimit>(&frame.body);
    has_full_peer_ |= limit != nullptr && limit->is_stuck;
  }

  // Whether on_applied has been told of each entry since the log began.
  bool has_seen_all() const { return first_applied_ == Index() && facts_.restored == 0; }

  bool is_true(const node::HasSnapshot& snapshot) const {
    using enum node::SnapshotCause;
    switch (snapshot.why) {
      case kLoaded:
        return snapshot.to == newest_;
      case kReceived:
        return facts_.incoming != Index();
      case kLogGrew:
        return snapshot.to.value() >= options_.entries || log_bytes_ >= options_.bytes ||
               !has_seen_all();
      case kStoreShrank:
        return has_shrunk_ || !has_seen_all();
      case kDiskSpace:
        return facts_.disk.size().has_value();
      case kPeerDiskSpace:
        return has_full_peer_;
      case kRequested:
        return promised_ != Index();
    }
    VESPER_UNREACHABLE();
  }

  void on_event(const node::NodeEvent& event) override {
    const auto* snapshot = std::get_if<node::HasSnapshot>(&event.body);
    if (snapshot == nullptr) return;
    facts_.require(is_true(*snapshot), "snapshot-due",
                   "has a snapshot because {}, which is not true", describe(snapshot->why));
    newest_ = snapshot->to;
    newest_bytes_ = event.view.snapshot_bytes;
    grown_bytes_ = surplus_entries_ = 0;
  }

  void on_sample(const node::NodeView& view) override {
    // A node that receives a leader's snapshot frees its old store over several turns.
    const bool is_freeing =
        facts_.incoming != Index() && facts_.node.next_deadline() <= facts_.now();
    const bool rests = facts_.disk.is_idle() && !view.disk_full && view.durable >= view.applied &&
                       facts_.machine.is_settled() && !is_freeing;
    const bool is_long = surplus_entries_ > options_.entries ||
                         grown_bytes_ > newest_bytes_ + 2 * options_.bytes + limits::kValueBytes;
    making_.check({(is_long && !facts_.disk.size()) || promised_ > view.snapshot, rests,
                   view.snapshot.value()});
    const raft::Leader* const leader = facts_.as_leader();
    const bool sends = leader && std::ranges::any_of(leader->progress, [](const auto& each) {
                         return each.sending.has_value();
                       });
    const Index trail(view.snapshot.value() -
                      std::min(view.snapshot.value(), options_.trailing_entries));
    cutting_.check({view.base < trail && raft::needed_after(facts_.raft, view.base) >= trail, rests,
                    view.base.value()});
    // Check the files only at every fourth idle sample, because listing them is expensive.
    if (rests && ++rests_ % 4 == 0)
      check_files(view, sends || facts_.now() - read_at_ <= kept_for_operator_);
  }

  void check_files(const node::NodeView& view, bool is_read) {
    const bool receives = facts_.incoming > view.applied;
    bool has_leftover = !receives && facts_.node.memory().snapshots > 0;
    std::vector<std::uint64_t> segments;
    for (const storage::FileInfo& file : facts_.disk.files()) {
      if (const auto segment = storage::format::segment_of(file.name)) segments.push_back(*segment);
      has_leftover |= file.name == storage::kSnapshotTemporary ||
                      (file.name == storage::kIncomingTemporary && !receives) ||
                      (!is_read && storage::snapshot_of(file.name) &&
                       file.name != storage::snapshot_name(view.snapshot));
    }
    leftovers_.check({has_leftover});
    // Up to three segments may be in use or prepared for use, so a removal is demanded only if
    // there are at least four.
    if (segments.size() < 4) return;
    if (segments.front() != oldest_segment_.first)
      oldest_segment_ = {segments.front(), facts_.directory.highest_entry};
    segments_.check({view.base > oldest_segment_.second, true, segments.front()});
  }

  const Duration kept_for_operator_ = facts_.wait(WaitKind::kSnapshotKept, Duration::seconds(10));

  const node::SnapshotOptions& options_ = facts_.config.snapshots;
  const Index first_applied_ = facts_.applied;
  Index newest_ = facts_.node.view().snapshot;
  std::uint64_t newest_bytes_ = facts_.node.view().snapshot_bytes;
  std::uint64_t log_bytes_ = 0;
  std::uint64_t grown_bytes_ = 0;      // bytes of entries applied since the newest snapshot
  std::uint64_t surplus_entries_ = 0;  // entries applied since grown_bytes_ exceeded newest_bytes_
  std::uint64_t size_ = 0;             // the memory of keys and history
  bool has_shrunk_ = false;
  bool has_full_peer_ = false;
  Index promised_;
  Instant read_at_;
  struct {
    Index snapshot;
    std::uint64_t bytes = 0;
    Instant at;
  } served_;
  std::uint64_t rests_ = 0;
  // The number of the oldest segment, and an upper bound on the indexes in that segment.
  std::pair<std::uint64_t, Index> oldest_segment_{UINT64_MAX, {}};
  Overdue making_{facts_, "snapshot-due", "make a snapshot"};
  Overdue cutting_{facts_, "retention", "discard the entries of its snapshot"};
  Overdue leftovers_{facts_, "retention", "remove an old or incomplete snapshot"};
  Overdue segments_{facts_, "retention", "remove an old segment"};
};

}  // namespace

std::unique_ptr<NodeInvariants> snapshot_invariants(const NodeFacts& facts) {
  return std::make_unique<SnapshotInvariants>(facts);
}

}  // namespace vesper::sim
