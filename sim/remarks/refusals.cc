#include "sim/remarks/refusals.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::sim::remarks {

namespace {

constexpr std::size_t kSeriesMax = 256;
// A remark needs at least this many bursts of refusals of one request. Fewer prove no mistake: they
// may come from requests that were already in flight, or from a client library's own retries.
constexpr int kBurstsForRemark = 5;
// Requests that a fault has held back are all refused within this time.
constexpr Duration kBurstTime = Duration::milliseconds(10);
// A single refusal is normal. It stops being a suspicion if no second refusal follows in this time.
constexpr Duration kSecondRefusalTime = Duration::seconds(5);

std::pair<CallRemark::Kind, std::string> verdict_on(const Refusal& refusal, int count) {
  using enum CallRemark::Kind;
  switch (refusal.of) {
    case Refusal::Of::kWatch:
      return {kCompactionLoop,
              fmt::format("the program has tried {} times to watch {} from revision {}, which is "
                          "compacted. A correct client reads the keys again, and watches from the "
                          "revision after that read",
                          count, refusal.subject, refusal.detail)};
    case Refusal::Of::kRead:
      return {kCompactionLoop,
              fmt::format("the program has tried {} times to read {} at revision {}, which is "
                          "compacted. A correct client starts again at the current revision",
                          count, refusal.subject, refusal.detail)};
    case Refusal::Of::kLease:
      return {kDeadLease,
              fmt::format("the program has been told {} times that {} has ended, and still renews "
                          "or uses it. A correct client asks for a new lease, and writes its keys "
                          "again",
                          count, refusal.subject)};
    case Refusal::Of::kToken:
      return {kRefusedToken,
              fmt::format("a token of {} has been refused {} times, and the program has not logged "
                          "in since. A correct client authenticates again, and repeats the call "
                          "with the new token",
                          refusal.subject, count)};
  }
  VESPER_UNREACHABLE();
}

}  // namespace

void Refusals::add(const Refusal& refusal, const CallRemark::Source& source) {
  end_unless(refusal);
  const std::pair name(refusal.of, refusal.subject);
  if (series_.size() == kSeriesMax && !series_.contains(name)) return;
  Series& series = series_.try_emplace(name, Series{refusal.detail, facts_.now}).first->second;
  series.last = facts_.now;
  series.source = source;
  if (++series.count == 1 || facts_.now >= series.burst_began + kBurstTime) {
    ++series.bursts;
    series.burst_began = facts_.now;
  }
  if (series.has_remark || series.bursts < kBurstsForRemark || !facts_.is_overdue(series.first))
    return;
  series.has_remark = true;
  auto [kind, text] = verdict_on(refusal, series.count);
  facts_.keep({kind, series.first - Instant(), source, std::move(text), /*is_certain=*/true});
}

void Refusals::end_unless(const Refusal& same) {
  const auto found = series_.find({same.of, same.subject});
  if (found != series_.end() && found->second.detail != same.detail) series_.erase(found);
}

bool Refusals::has_suspicion() const {
  return std::ranges::any_of(series_, [this](const auto& each) {
    const Series& series = each.second;
    return !series.has_remark &&
           (series.bursts > 1 || facts_.now < series.last + kSecondRefusalTime);
  });
}

bool Refusals::is_repeated(Refusal::Of of, const std::string& subject) const {
  const auto found = series_.find({of, subject});
  return found != series_.end() && found->second.bursts >= kBurstsForRemark;
}

void Refusals::report(CallRemarks& remarks) const {
  for (const auto& [name, series] : series_) {
    if (series.has_remark || series.bursts < kBurstsForRemark) continue;
    auto [kind, text] = verdict_on({name.first, name.second, series.detail}, series.count);
    remarks.push_back({kind, series.first - Instant(), series.source, std::move(text)});
  }
}

void Refusals::review() {
  std::erase_if(series_,
                [this](const auto& each) { return facts_.now > each.second.last + kFairTime; });
}

}  // namespace vesper::sim::remarks
