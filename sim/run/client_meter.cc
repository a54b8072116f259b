#include "sim/run/client_meter.h"

#include <algorithm>

#include "sim/service/call.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

constexpr Duration kLatencyWindow = Duration::seconds(1);
constexpr Duration kOutageTold = Duration::milliseconds(200);
constexpr Duration kClientsPause = Duration::seconds(3);
constexpr std::int64_t kTimeoutsOfStart = 3;
constexpr std::int64_t kTimeSlices = 100;

}  // namespace

// --- Operations ---

void ClientMeter::on_world(const WorldConfig& config) {
  usual_start_ = config.node.raft.election_timeout_max * kTimeoutsOfStart;
  for (const ClientsSpec& group : config.clients)
    makes_calls_.push_back(group.uses_store() && !group.watchers && !group.keepers);
}

// The service's put is also told as an operation of its own, but its call is measured already.
void ClientMeter::on_submitted(Instant /*at*/, NodeId /*node*/, RequestId /*id*/,
                               const node::Request& request, OperationId operation) {
  is_put_of_service_ = operation == OperationId() && std::holds_alternative<node::Put>(request);
}

void ClientMeter::on_invoke(Instant at, const Operation& operation) {
  if (!std::exchange(is_put_of_service_, false)) begin(at, {false, operation.id.value()});
}

void ClientMeter::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  end(at, {false, id.value()}, is_done(answer));
}

void ClientMeter::on_call_step(Instant at, const CallStep& step) {
  if (const auto* began = std::get_if<CallStep::Began>(&step.what)) {
    if (is_any_of<service::Execute, service::AskNode>(began->call.request))
      begin(at, {true, step.call});
  } else if (const auto* finished = std::get_if<CallStep::Finished>(&step.what)) {
    end(at, {true, step.call}, !finished->error);
  }
}

// Such a client begins no call if its member refuses the connection.
void ClientMeter::on_client_turn(Instant at, std::optional<std::uint32_t> group,
                                 const ClientTurn& /*turn*/) {
  if (!stopped_at_ && group && makes_calls_.at(*group)) note_asking(at);
}

void ClientMeter::begin(Instant at, Key key) {
  if (stopped_at_) return;
  note_asking(at);
  open_.emplace(key, at);
}

void ClientMeter::end(Instant at, Key key, bool is_success) {
  const auto began = open_.extract(key);
  if (!began) return;
  last_waited_ = at;
  if (!is_success) return void(++failures_);
  keep({waiting_since_.value_or(at), at});
  last_served_start_ = std::max(last_served_start_.value_or(Instant()), began.mapped());
  successes_.push_back({at, at - began.mapped()});
  waiting_since_ = open_.empty() ? std::nullopt : std::optional(at);
  recent_.reset();
}

// --- Outages ---

bool ClientMeter::counts(const Outage& outage) const {
  return !successes_.empty() || outage.length() > usual_start_;
}

void ClientMeter::note_asking(Instant at) {
  if (waiting_since_ && open_.empty() && at - last_waited_ > kClientsPause) {
    keep({*waiting_since_, last_waited_, false});
    waiting_since_.reset();
  }
  if (!waiting_since_) waiting_since_ = at;
  last_waited_ = at;
}

// An outage does not grow while no client asks.
std::optional<Outage> ClientMeter::present_outage(Instant now) const {
  if (!waiting_since_) return std::nullopt;
  return Outage{*waiting_since_, open_.empty() ? last_waited_ : now, false};
}

void ClientMeter::keep(const Outage& outage) {
  if (!counts(outage)) return;
  if (outage.length() > longest_.length()) longest_ = outage;
  if (outage.length() >= kOutageTold) outages_.push_back(outage);
}

// --- Figures ---

ClientFigures ClientMeter::figures_of(Successes successes) {
  if (successes.empty()) return {};
  std::vector<Duration> latencies(successes.size());
  std::ranges::transform(successes, latencies.begin(), &Success::latency);
  // The nearest rank.
  const auto percentile = [&](std::ptrdiff_t percent) {
    const auto nth = latencies.begin() + ((std::ssize(latencies) * percent + 99) / 100 - 1);
    std::ranges::nth_element(latencies, nth);
    return *nth;
  };
  return {successes.size(), percentile(50), percentile(99), percentile(100)};
}

ClientMeter::Successes ClientMeter::since(Instant from) const {
  return {std::ranges::upper_bound(successes_, from, {}, &Success::at), successes_.end()};
}

void ClientMeter::stop(Instant now) {
  if (stopped_at_) return;
  stopped_at_ = now;
  if (const std::optional<Outage> last = present_outage(now)) keep(*last);
  open_.clear();
  if (successes_.empty() && !waiting_since_) return;
  whole_ = figures_of(successes_);
  whole_->longest_outage = longest_;
  whole_->failures = failures_;
}

Duration ClientMeter::value(Measure measure, Instant now) const {
  if (measure == Measure::kOutage) {
    if (stopped_at_) return longest_.length();
    if (open_.empty() && now - last_waited_ > kClientsPause) return {};
    const Outage present = present_outage(now).value_or(Outage());
    return counts(present) ? present.length() : Duration();
  }
  if (successes_.empty()) return {};
  if (!whole_ && !recent_) recent_ = figures_of(since(successes_.back().at - kLatencyWindow));
  const ClientFigures figures = whole_.value_or(recent_.value_or(ClientFigures()));
  if (measure == Measure::kLatencyP50) return figures.p50;
  return measure == Measure::kLatencyP99 ? figures.p99 : figures.max;
}

std::vector<TimeSlice> ClientMeter::slices() const {
  std::vector<TimeSlice> all;
  const Duration whole = stopped_at_.value_or(Instant()) - Instant();
  for (std::int64_t slice = 0; whole_ && slice < kTimeSlices; ++slice) {
    const Instant from = Instant() + whole * slice / kTimeSlices;
    const Instant to = Instant() + whole * (slice + 1) / kTimeSlices;
    const ClientFigures figures =
        figures_of(since(from).first(since(from).size() - since(to).size()));
    all.push_back(
        {from, to, figures.successes, figures.p50, figures.max, figures.p99, figures.successes});
  }
  return all;
}

}  // namespace vesper::sim
