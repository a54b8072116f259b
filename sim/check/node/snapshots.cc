// When a node makes snapshots, and what it keeps (core/FAILURES.md).
//   snapshot-due  it makes one exactly when the log has grown enough, the store has shrunk to
//                 half, a disk is short of space, or an operator asks
//   retention     it keeps the trailing entries; it removes older ones, their segments, and old or
//                 incomplete snapshots, unless a follower or an operator still reads them
#include "core/storage/snapshot_format.h"
#include "core/storage/wal_format.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class SnapshotInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  struct Snapshot {
    Index last;
    std::uint64_t bytes = 0;
    std::uint64_t log_bytes = 0;  // of all entries up to `last`
  };

  Snapshot newest_in(const node::NodeView& view) const {
    if (view.snapshot == Index()) return {};
    const auto block = facts_.disk.look_at(storage::snapshot_name(view.snapshot),
                                           {0, storage::kSnapshotBlockBytes});
    storage::SnapshotDecoder file(view.snapshot_bytes);
    const bool is_sound = block.ok() && file.feed(block.value().view()).ok();
    facts_.require(is_sound || facts_.directory.was_damaged, "retention",
                   "lacks the file of its newest snapshot");
    return {view.snapshot, view.snapshot_bytes, is_sound ? file.header().log_bytes : 0};
  }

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
    facts_.require(part->block || !is_in_file ||
                       (facts_.disk.size() && may_shed_ > read.snapshot) ||
                       asked.at - served_.at >= kKeptForOperator,
                   "retention", "has removed a snapshot that an operator is reading");
  }

  void on_stored(const raft::Ready& ready) override {
    if (!ready.chunks_received.empty())
      incoming_ = ready.chunks_received.back().snapshot.last.index;
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    const std::uint64_t before = std::exchange(log_bytes_, log_bytes_ + entry.record().size());
    const bool is_step =
        entry.index().value() % options_.entries == 0 ||
        (knows_log_bytes_ && before / options_.bytes != log_bytes_ / options_.bytes);
    is_due_ |=
        is_step && log_bytes_ >= newest_.log_bytes + newest_.bytes && !facts_.is_short_of_disk();
    if (is_step && knows_log_bytes_) step_ = {entry.index(), log_bytes_};
    note_size();
  }

  std::uint64_t size() const {
    return facts_.machine.store().memory() + facts_.table().history_memory();
  }

  // The node measures from the peak since its last such snapshot, which lies between these two.
  void note_size() {
    const auto has_shrunk = [&](std::uint64_t& peak) {
      peak = std::max(peak, size());
      return peak > 2 * size() && peak > size() + options_.bytes / 8;
    };
    if (has_shrunk(peak_of_life_)) may_shed_ = facts_.raft.commit();
    if (has_shrunk(recent_peak_)) is_due_ = true;
  }

  void on_received(const node::Frame& frame) override {
    const auto* limit = std::get_if<node::DiskLimit>(&frame.body);
    if (limit != nullptr && limit->is_stuck) may_shed_ = facts_.raft.commit();
  }

  void on_event(const node::NodeEvent& event) override {
    if (!is_any_of<node::HasSnapshot>(event.body) || event.view.snapshot == newest_.last ||
        restored_ != facts_.restored)
      return;
    const Snapshot before = std::exchange(newest_, newest_in(event.view));
    is_due_ = false;
    recent_peak_ = 0;
    if (facts_.directory.was_damaged) return;
    facts_.require(step_.first != newest_.last || step_.second == newest_.log_bytes, "snapshot-due",
                   "miscounts the growth of its log");
    // A snapshot that a full disk has refused is made later.
    if (std::max(promised_, may_shed_) > before.last || facts_.directory.was_limited) return;
    const bool has_step =
        before.last.value() / options_.entries != newest_.last.value() / options_.entries ||
        before.log_bytes / options_.bytes != newest_.log_bytes / options_.bytes;
    facts_.require(has_step && newest_.log_bytes >= before.log_bytes + before.bytes, "snapshot-due",
                   "makes a snapshot up to entry {}, too soon after the one up to entry {}",
                   newest_.last.value(), before.last.value());
  }

  void on_turn_end() override {
    if (const node::DiskUse use = facts_.node.disk_use();
        facts_.is_short_of_disk(use.store.uncommitted) ||
        (facts_.disk.size() && use.snapshots > 2 * use.next_snapshot))
      may_shed_ = facts_.raft.commit();
    peak_of_life_ = std::max(peak_of_life_, size());
    if (std::exchange(restored_, facts_.restored) == facts_.restored) return;
    newest_ = newest_in(facts_.node.view());
    log_bytes_ = newest_.log_bytes;
    given_base_ = newest_.last;
    knows_log_bytes_ = true;
    is_due_ = false;
    recent_peak_ = 0;
  }

  void on_sample(const node::NodeView& view) override {
    const bool rests = facts_.disk.is_idle() && !view.disk_full && view.durable >= view.applied &&
                       facts_.machine.is_settled();
    making_.check({(is_due_ && !facts_.directory.was_damaged) || promised_ > view.snapshot, rests,
                   view.snapshot.value()});
    const raft::Leader* const leader = facts_.as_leader();
    const bool sends = leader && std::ranges::any_of(leader->progress, [](const auto& each) {
                         return each.sending.has_value();
                       });
    const Index trail(view.snapshot.value() -
                      std::min(view.snapshot.value(), options_.trailing_entries));
    // The WAL counts the bytes of whole extents, with entries that are truncated or not applied.
    const bool may_lack_room =
        2 * std::max(log_bytes_, newest_.log_bytes) + facts_.config.wal.read_bytes() >
        options_.trailing_bytes;
    facts_.require(view.base <= std::max({trail, given_base_, may_shed_}) || may_lack_room,
                   "retention", "has discarded entry {}, but should keep those after entry {}",
                   view.base.value(), trail.value());
    cutting_.check({view.base < trail && facts_.raft.needed_after(view.base) >= trail, rests,
                    view.base.value()});
    // Listing the files is expensive.
    if (rests && ++rests_ % 4 == 0)
      check_files(view, sends || facts_.now() - read_at_ <= kKeptForOperator);
  }

  void check_files(const node::NodeView& view, bool is_read) {
    const bool receives = incoming_ > view.applied;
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
    // The newest segments are in use or prepared.
    if (segments.size() < 4) return;
    if (segments.front() != oldest_segment_.first)
      oldest_segment_ = {segments.front(), facts_.directory.highest_entry};
    segments_.check({view.base > oldest_segment_.second, true, segments.front()});
  }

  static constexpr Duration kKeptForOperator = Duration::seconds(10);

  const node::SnapshotOptions& options_ = facts_.config.snapshots;
  Snapshot newest_ = newest_in(facts_.node.view());
  Index given_base_ = facts_.raft.log().base().index;  // by the start, or by a leader
  std::uint64_t restored_ = 0;
  // Of the applied entries. It lacks those of the node's first turn.
  std::uint64_t log_bytes_ = newest_.log_bytes;
  bool knows_log_bytes_ = facts_.applied == newest_.last;
  std::pair<Index, std::uint64_t>
      step_;  // the last entry that could begin a snapshot, and log_bytes_
  bool is_due_ = false;
  Index promised_;
  // Up to here, it had a cause for an early snapshot, and for dropping trailing entries.
  Index may_shed_ = knows_log_bytes_ ? Index() : facts_.applied;
  // Of keys and history. The node's first turn may have passed a higher one.
  std::uint64_t peak_of_life_ =
      size() + facts_.table().compacted_memory() + facts_.table().freed_memory();
  std::uint64_t recent_peak_ = 0;  // since its last snapshot
  Index incoming_;
  Instant read_at_;
  struct {
    Index snapshot;
    std::uint64_t bytes = 0;
    Instant at;
  } served_;
  std::uint64_t rests_ = 0;
  std::pair<std::uint64_t, Index> oldest_segment_{UINT64_MAX, {}};  // it has no later entry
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
