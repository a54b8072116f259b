// The part of Watches (watches.h) that decides when a change that the program has missed is
// reported as a remark, and writes the remark's text.
#include <fmt/format.h>

#include <algorithm>

#include "sim/remarks/watches.h"

namespace vesper::sim::remarks {

// A new watcher counts as the continuation of a listing (a read of the same keys), or of a
// deliberately cancelled watcher, only if it is created within this time after the read or the
// cancellation.
constexpr Duration kSuccessionTime = Duration::seconds(2);

std::optional<CallRemark> Watches::suspicion_of(const Orphan& orphan) const {
  if (orphan.end != End::kCompacted) return std::nullopt;
  const Need& need = orphan.watcher.need;
  const std::optional<std::string> missed = facts_.changes.missed(need);
  // A program that keeps retrying the watch has not abandoned it. The class Refusals reports such a
  // retry loop instead.
  if (!missed || refusals_.is_repeated(Refusal::Of::kWatch, need.keys.words())) return std::nullopt;
  return CallRemark{
      CallRemark::Kind::kAbandonedWatch, orphan.at - Instant(), orphan.watcher.source,
      fmt::format("the watch of {} was cancelled because its revision is compacted. The program "
                  "has neither read the keys again nor replaced the watch, so it misses {}. A "
                  "correct client reads the keys again, and watches from the revision after that "
                  "read",
                  need.keys.words(), *missed)};
}

std::optional<CallRemark> Watches::suspicion_of(const Gap& gap) const {
  using enum CallRemark::Kind;
  const Watcher& watcher = gap.watcher;
  const std::string keys = watcher.need.keys.words();
  CallRemark remark{kSkippedEvents, gap.at - Instant(), watcher.source};
  if (gap.is_lost_revision) {
    remark.kind = kLostRevision;
    remark.text = fmt::format(
        "the watch of {} {} revision {}, but a restore has taken the store back to an earlier one. "
        "A correct client {}",
        keys, gap.is_refused ? "asked for" : "waits for", gap.start,
        gap.is_refused ? "reads the keys again after status 410"
                       : "notices that the revision in a reply is lower than its own, and reads "
                         "the keys again");
    return remark;
  }
  const std::optional<std::string> missed = facts_.changes.missed(watcher.need, gap.start);
  if (!missed) return std::nullopt;
  if (watcher.basis == Basis::kListing) {
    remark.kind = kLateWatch;
    remark.text = fmt::format(
        "the program read {} at revision {}, but its watch started only at revision {}. So it "
        "misses {}. A correct client watches from the revision after its read",
        keys, watcher.need.after, gap.start, *missed);
    return remark;
  }
  const bool was_compacted = watcher.basis == Basis::kCompactedWatcher;
  remark.text = fmt::format(
      "after {}, the watch of {} resumed at revision {}, but the program had the changes only up "
      "to revision {}. It has not read the keys again, so it misses {}. A correct client {}",
      was_compacted ? "a compaction" : "a broken stream", keys, gap.start, watcher.need.after,
      *missed,
      was_compacted ? "reads the keys again, and watches from the revision after that read"
                    : "resumes at the revision after the last event that it has received");
  return remark;
}

bool Watches::review(Orphan& orphan) const {
  if (orphan.remark) return true;
  if (orphan.end == End::kOnPurpose) return facts_.now < orphan.at + kSuccessionTime;
  // Once the stream or connection is gone, the program may have exited, so no remark is certain.
  if (orphan.end == End::kBroken || !orphan.is_connected) return !facts_.is_overdue(orphan.at);
  std::optional<CallRemark> suspicion = suspicion_of(orphan);
  if (!suspicion) {
    orphan.complete_at = facts_.now;
  } else if (facts_.is_overdue(orphan.complete_at)) {
    suspicion->is_certain = true;
    orphan.remark = std::move(suspicion);
  }
  return true;
}

bool Watches::review(Gap& gap) const {
  if (gap.remark) return true;
  std::optional<CallRemark> suspicion = suspicion_of(gap);
  if (!suspicion) return false;
  if (!facts_.is_overdue(gap.at)) return true;
  // Nothing watches the keys now. Keep the gap a little longer, in case a new watcher follows.
  if (!gap.is_refused && !is_watched(gap.watcher.need.keys))
    return !facts_.is_overdue(gap.at + kSuccessionTime);
  suspicion->is_certain = true;
  gap.remark = std::move(suspicion);
  return true;
}

void Watches::review() {
  orphans_.remove_if([this](Orphan& each) { return !review(each); });
  gaps_.remove_if([this](Gap& each) { return !review(each); });
  listings_.remove_if(
      [this](const Listing& each) { return facts_.now > each.at + kSuccessionTime; });
}

bool Watches::has_suspicion() const {
  const auto is_open = [this](const Orphan& each) {
    return !each.remark && each.is_connected && suspicion_of(each);
  };
  return std::ranges::any_of(orphans_, is_open) ||
         std::ranges::any_of(gaps_, [](const Gap& each) { return !each.remark; });
}

bool Watches::awaits_resumption() const {
  return std::ranges::count(orphans_, End::kBroken, &Orphan::end) > 0;
}

void Watches::report(CallRemarks& remarks) const {
  const auto add = [&](const auto& each) {
    if (auto found = each.remark ? each.remark : suspicion_of(each))
      remarks.push_back(std::move(*found));
  };
  std::ranges::for_each(orphans_, add);
  std::ranges::for_each(gaps_, add);
}

}  // namespace vesper::sim::remarks
