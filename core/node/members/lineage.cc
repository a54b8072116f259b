#include "core/node/members/lineage.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/raft/quorum.h"

namespace vesper::node {

namespace {

// How many times a member announces itself before it accepts one member's incarnation from another
// member. The announcements take long enough for all running initial members to connect and
// announce themselves.
constexpr std::int64_t kFirstHandAnnouncements = 10;

bool is_known(Incarnation incarnation) {
  return incarnation != Incarnation();
}

}  // namespace

Lineage::Lineage(const storage::Identity& identity, storage::Founders stored)
    : cluster_(identity.cluster), merged_(stored), first_hand_(stored.size()) {
  use(std::move(stored));
}

void Lineage::use(storage::Founders durable) {
  durable_ = std::move(durable);
  std::uint64_t hash = cluster_.value();
  for (const Incarnation each : durable_) hash = mix64(hash, each.value());
  frame_cluster_ = ClusterId(std::max<std::uint64_t>(hash, 1));
}

bool Lineage::is_open() const {
  const auto known = static_cast<std::size_t>(std::ranges::count_if(durable_, is_known));
  return !durable_.empty() && known < raft::majority_of(durable_.size());
}

// Whether this node may merge the sender's list. A member of an earlier restore may know no
// incarnation for this node's id. Its list would then show no conflict, and would pull this node
// into the earlier restore. So a newly restored member at first accepts a list only if it has
// heard each incarnation in that list from the member itself.
bool Lineage::trusts(const storage::Founders& theirs) const {
  if (!is_open() || announcements_ >= kFirstHandAnnouncements) return true;
  for (std::uint32_t id = 0; id < theirs.size(); ++id) {
    if (is_known(theirs[id]) && !is_known(merged_[id]) && theirs[id] != first_hand_[id])
      return false;
  }
  return true;
}

Lineage::Kinship Lineage::on_form(const Frame& frame, const Form& form) {
  const storage::Founders& theirs = form.lineage;
  if (frame.cluster != cluster_ || theirs.size() != merged_.size()) return Kinship::kForeign;
  bool is_behind = false;
  bool is_being_stored = false;
  for (std::size_t id = 0; id < theirs.size(); ++id) {
    if (is_known(theirs[id]) && is_known(merged_[id]) && theirs[id] != merged_[id])
      return Kinship::kForeign;
    is_behind |= is_known(durable_[id]) && !is_known(theirs[id]);
    is_being_stored |= is_known(theirs[id]) && merged_[id] != durable_[id];
  }
  if (frame.from.value() < theirs.size())
    first_hand_[frame.from.value()] = theirs[frame.from.value()];
  if (!trusts(theirs)) return Kinship::kSame;
  for (std::size_t id = 0; id < theirs.size(); ++id)
    merged_[id] = std::max(merged_[id], theirs[id]);
  // kBehind makes this node answer with its durable list. While a part of the sender's list is
  // still being stored here, that answer would lack this part. Each node would then find the other
  // behind, and the two would keep answering each other.
  return is_behind && !is_being_stored ? Kinship::kBehind : Kinship::kSame;
}

void Lineage::run_turn(storage::Disk& disk) {
  if (in_flight_ || merged_ == durable_) return;
  in_flight_ = merged_;
  disk.submit(
      {storage::DiskLane::kBackground, kLineageTicket, storage::write_lineage(cluster_, merged_)});
}

Status Lineage::on_written(const Status& status) {
  VESPER_CHECK(in_flight_.has_value());
  storage::Founders written = std::exchange(in_flight_, std::nullopt).value_or(durable_);
  if (status.ok()) {
    use(std::move(written));
    return {};
  }
  // A batch that ran out of space has not replaced the file.
  merged_ = durable_;
  return status.error().code == ErrorCode::kNoSpace ? Status() : status;
}

void Lineage::verify() const {
  const auto is_merged = [this](const storage::Founders& part) {
    return std::ranges::equal(part, merged_, [](Incarnation each, Incarnation merged) {
      return !is_known(each) || each == merged;
    });
  };
  VESPER_CHECK(is_merged(durable_));
  VESPER_CHECK(!in_flight_ || is_merged(*in_flight_));
}

}  // namespace vesper::node
