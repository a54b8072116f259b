#include "sim/check/liveness/rate.h"
#include "core/node/node.h"

#include <fmt/format.h>

#include <algorithm>
#include "sim/world/disk.h"

namespace vesper::sim {

namespace {

using node::is_any_of;

constexpr std::int64_t kSlowdownMax = 4;
constexpr std::int64_t kWindowRequests = 12;

}  // namespace

void RateChecker::restart() {
  has_baseline_ = true;
  counts_until_ = {};
  open_.clear();
  for (Flow* const flow : flows_) *flow = {flow->name, flow->owes_progress, flow->baseline};
}

void RateChecker::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                               OperationId /*operation*/) {
  if (!terms_.serving[node.value()] || !carries_puts_) return;
  const auto offer = [&](std::size_t bytes) {
    load_.offered = {load_.offered.entries + 1, load_.offered.bytes + bytes};
  };
  if (const auto* put = std::get_if<node::Put>(&request)) {
    if (terms_.leaders[node.value()]) offer(put->value.size());
    open_[id] = {&puts_, at, put->value.size()};
  } else if (const auto* call = std::get_if<node::Call>(&request)) {
    offer(call->operation.size());
    open_[id] = {&calls_, at, call->operation.size()};
  } else if (const auto* cancel = std::get_if<node::Cancel>(&request)) {
    // A call does not count if its client cancels it before the allowed wait is over.
    const auto asked = open_.find(cancel->call);
    if (asked != open_.end() && at - asked->second.at < longest_wait(calls_)) open_.erase(asked);
  } else if (is_any_of<node::Register>(request)) {
    open_[id] = {&puts_, at};
  } else if (is_any_of<node::Get>(request)) {
    open_[id] = {&gets_, at};
  } else if (is_any_of<node::KeepAlive>(request)) {
    open_[id] = {&keep_alives_, at};
  }
}

void RateChecker::on_request_answered(Instant at, NodeId /*node*/, RequestId id,
                                      const node::Answer& answer) {
  const auto asked = open_.extract(id);
  const auto* redirect = std::get_if<node::Elsewhere>(&answer);
  if (!asked || (redirect != nullptr && terms_.leaders[redirect->leader.value()])) return;
  // A refusal because of a really full disk counts as a success here. The invariant `way-out`
  // checks that clients can recover from a full disk.
  const bool is_excused =
      is_any_of<node::DiskFull>(answer) && is_any_disk_filled(asked.mapped().bytes);
  if (is_excused) marks_.hit("excused: full disk");
  const bool succeeds =
      is_excused ||
      !is_any_of<node::DiskFull, node::Rejected, node::Elsewhere, node::Overloaded, node::Unknown>(
          answer);
  Flow& flow = *asked.mapped().flow;
  const Duration timeout = &flow == &puts_ || &flow == &gets_ ? config_.node.request_timeout
                                                              : config_.node.store.call_timeout;
  const auto count = [&](Tally& tally) {
    ++tally.requests;
    if (succeeds) ++tally.successes;
    const bool has_timed_out = !succeeds && at - asked.mapped().at >= timeout * 9 / 10;
    if (has_timed_out || is_any_of<node::Overloaded>(answer)) ++tally.shed;
    tally.waited = tally.waited + (at - asked.mapped().at);
  };
  if (!has_baseline_ && asked.mapped().at > first_success_) count(flow.baseline);
  if (succeeds && terms_.leaders.any()) first_success_ = std::min(first_success_, at);
  if (!flow.window) flow.window = {at, load_};
  count(flow.window->tally);
  flow.answered_at = at;
  counts_until_ = at + config_.node.raft.election_timeout_max;
  if (flow.window->tally.requests >= kWindowRequests &&
      at - flow.window->began >= config_.node.raft.election_timeout_max * 2)
    close_window(at, flow);
}

// Whether some disk may rightly refuse a write of `more` bytes. apps/manual/operate/size.md
// promises 40 % of the smallest disk for keys, and 10 % for one write. The thresholds here are a
// little lower.
bool RateChecker::is_any_disk_filled(std::size_t more) const {
  return std::ranges::any_of(disks_, [&](const auto& each) {
    const std::uint64_t size = each.second->size().value_or(UINT64_MAX);
    return each.second->used() + more >= size / 3 || more >= size / 12;
  });
}

// Counts the turns in which a node is short of memory. Writes and long reads then wait for the
// readers that hold the memory (apps/manual/operate/size.md).
void RateChecker::on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& disk) {
  if (disk.size()) disks_[node.config().id] = &disk;
  if (config_.node.store.memory_limit == 0 || open_.empty()) return;
  const node::MemoryUse use = node.memory();
  const bool do_reads_wait =
      use.reads > 0 && node.next_deadline() > node.now() + config_.node.store.slice_pause;
  if (use.shortage != node::Shortage::kNone || do_reads_wait) ++load_.shortages;
}

// Returns the longest allowed mean wait for a success, which is derived from the baseline's mean
// wait. The baseline may be fast by chance, or missing. So its mean wait is taken to be at least
// two round trips, which is the time of a forwarded request.
Duration RateChecker::longest_wait(const Flow& flow) const {
  const Duration usual = flow.baseline.waited / std::max<std::int64_t>(flow.baseline.successes, 1);
  // A call may scan keys that did not exist during the baseline, with a pause after each slice.
  const node::StoreOptions& store = config_.node.store;
  std::uint64_t keys = 0;
  for (const ClientsSpec& each : config_.clients) keys += each.calls ? each.keys.value() : 0;
  const auto slices = static_cast<std::int64_t>(&flow == &calls_ ? keys / store.slice_keys : 0);
  return std::max(usual, capacity_.mean_round_trip() * 2) * kSlowdownMax + terms_.slack +
         store.slice_pause * slices;
}

bool RateChecker::is_good(const Flow& flow) const {
  const Tally& now = flow.window->tally;
  return kSlowdownMax * now.successes >= now.requests &&
         4 * now.successes >= 3 * (now.requests - now.shed) &&
         now.waited <= longest_wait(flow) * now.successes;
}

void RateChecker::close_window(Instant at, Flow& flow) {
  const Window window = *flow.window;
  const LogAmount offered{load_.offered.entries - window.load.offered.entries,
                          load_.offered.bytes - window.load.offered.bytes};
  const Duration work = capacity_.time_to_commit(offered) + (load_.busy - window.load.busy);
  was_overloaded_ = load_.shortages > window.load.shortages || work * 2 > at - window.began ||
                    !capacity_.is_prompt();
  const auto is_overdue = [&](std::optional<Instant>& since, bool is_met) {
    since = is_met ? std::nullopt : std::optional(since.value_or(at));
    return since && at - *since > terms_.deadline;
  };
  const auto whole_ms = [](Duration time) { return time.nanoseconds() / 1'000'000; };
  if (is_overdue(flow.failing_since, window.tally.successes > 0 || !flow.owes_progress)) {
    violations_.set_now(at);
    violations_.report("progress",
                       fmt::format("a quorum has been up for {} ms and no {} has succeeded",
                                   whole_ms(at - *flow.failing_since), flow.name));
  }
  if (is_overdue(flow.poor_since,
                 is_good(flow) ||
                     (was_overloaded_ && (window.tally.successes > 0 || !flow.owes_progress)))) {
    shortfalls_.set_now(at);
    shortfalls_.report(
        "service-rate",
        fmt::format("a quorum has been healthy for {} ms, but {} of the last {} {}s succeeded, and "
                    "they took {} ms on average; more must succeed, within {} ms",
                    whole_ms(at - *flow.poor_since), window.tally.successes, window.tally.requests,
                    flow.name, whole_ms(window.tally.waited / window.tally.requests),
                    whole_ms(longest_wait(flow))));
  }
  flow.window.reset();
}

bool RateChecker::is_recovering(Instant now, Instant calm_since) const {
  constexpr Duration kClientsGone = Duration::seconds(5);
  if (shortfall() || shortfalls_.has_skipped() || violations_.has_skipped()) return false;
  const auto is_late = [&](const auto& each) {
    return now - each.second.at > longest_wait(*each.second.flow);
  };
  const Instant due = calm_since + terms_.deadline;
  const bool may_become_poor = now < due && !was_overloaded_;
  const auto is_poor = [&](const Flow* flow) {
    return now - flow->answered_at < kClientsGone &&
           (flow->poor_since.value_or(due) < due ||
            (may_become_poor && flow->window && !is_good(*flow)));
  };
  return std::ranges::any_of(flows_, is_poor) ||
         (may_become_poor && std::ranges::any_of(open_, is_late));
}

}  // namespace vesper::sim
