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

// 0 if there are no times. Reorders them.
Duration percentile_of(std::vector<Duration>& times, std::size_t percent) {
  if (times.empty()) return {};
  const auto nth =
      times.begin() + static_cast<std::ptrdiff_t>(nearest_rank(times.size(), percent) - 1);
  std::ranges::nth_element(times, nth);
  return *nth;
}

// The name of a client of [[clients]], equal to CallStep::client in that client's calls.
std::string client_name(std::uint64_t id) {
  return 'c' + std::to_string(id);
}

}  // namespace

// --- Operations ---

void ClientMeter::on_world(const WorldConfig& config) {
  usual_start_ = config.node.raft.election_timeout_max * kTimeoutsOfStart;
  node_timeout_ = config.node.shorter_timeout();
  for (std::uint32_t node = 0; node < config.nodes; ++node) starting_.emplace(node);
  ungrouped_.timeout = node_timeout_;
  for (const ClientsSpec& group : config.clients) {
    for (std::uint64_t i = 0; i < group.count.value(); ++i)
      askers_.emplace(client_name(askers_.size()), Asker{groups_.size()});
    groups_.push_back(
        {group.timeout.value(), !group.watchers && !group.keepers, group.put.value().per_million});
  }
}

void ClientMeter::on_node_event(Instant at, const node::NodeEvent& event) {
  if (!event.view.leader) return;
  first_election_ = first_election_.value_or(at);
  starting_.erase(event.view.id);
}

void ClientMeter::on_fault(Instant /*at*/, const Fault& /*fault*/) {
  if (first_election_) starting_.clear();
}

// The service's put is also told as an operation of its own, but its call is measured already.
void ClientMeter::on_submitted(Instant /*at*/, NodeId /*node*/, RequestId /*id*/,
                               const node::Request& request, OperationId operation) {
  is_put_of_service_ = operation == OperationId() && std::holds_alternative<node::Put>(request);
}

void ClientMeter::on_invoke(Instant at, const Operation& operation) {
  if (!std::exchange(is_put_of_service_, false))
    begin(at, {false, operation.id.value()}, client_name(operation.client.value()),
          operation.kind == OperationKind::kPut);
}

void ClientMeter::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  const auto open = open_.find({false, id.value()});
  if (open == open_.end()) return;
  Outcome outcome = is_done(answer) ? Outcome::kSuccess : Outcome::kFailure;
  // A step that asks one node does not follow that node's redirect.
  const bool is_at_wrong_node = leader_in(answer) && !open->second.asker->group;
  const auto* const failed = std::get_if<node::Failed>(&answer);
  if (is_at_wrong_node || (failed != nullptr && failed->why == kv::Failure::kDenied))
    outcome = Outcome::kUncounted;
  end(at, open->first, outcome);
}

ClientMeter::Outcome ClientMeter::outcome_of(const std::optional<service::RpcError>& error) {
  using enum service::Code;
  if (!error) return Outcome::kSuccess;
  // The client has cancelled the call, or has asked for something that the store must refuse.
  constexpr service::Code kOfClient[] = {kCancelled,        kInvalidArgument,    kNotFound,
                                         kPermissionDenied, kFailedPrecondition, kOutOfRange,
                                         kUnauthenticated};
  return std::ranges::contains(kOfClient, error->code) ? Outcome::kUncounted : Outcome::kFailure;
}

void ClientMeter::on_call_step(Instant at, const CallStep& step) {
  if (const auto* began = std::get_if<CallStep::Began>(&step.what)) {
    if (is_any_of<service::Execute, service::AskNode>(began->call.request))
      begin(at, {true, step.call}, step.client, began->call.operation<kv::Range>() == nullptr);
  } else if (const auto* finished = std::get_if<CallStep::Finished>(&step.what)) {
    end(at, {true, step.call}, outcome_of(finished->error));
  }
}

void ClientMeter::on_refused_connection(Instant at, ClientId client) {
  const std::string name = client_name(client.value());
  if (!group_of(askers_.at(name)).has_operations) return;
  const Key no_call{true, 0};
  begin(at, no_call, name, /*is_write=*/true);
  end(at, no_call, Outcome::kFailure);
}

void ClientMeter::on_skipped_turn(Instant /*at*/, ClientId client) {
  ++askers_.at(client_name(client.value())).skipped_turns;
}

void ClientMeter::begin(Instant at, Key key, const std::string& client, bool is_write) {
  if (stopped_at_) return;
  note_asking(at);
  Asker& asker = askers_[client];
  asker.skipped_turns = 0;
  const bool is_early = !starting_.empty() && at - Instant() < usual_start_;
  open_.emplace(key, Open{at, &asker, is_write, is_early});
}

// The wait for the first election is no latency, if that election came in the usual time.
Duration ClientMeter::waited(Instant since, Instant now) const {
  const bool has_started = first_election_ && *first_election_ - Instant() < usual_start_;
  return now - (has_started ? std::max(since, *first_election_) : since);
}

void ClientMeter::add_sample(Sample sample, const Open& open) {
  constexpr std::uint64_t kMillion = 1'000'000;
  samples_.push_back(sample);
  const std::uint64_t writes = group_of(*open.asker).writes_ppm;
  std::uint64_t& skipped = row_of(open).skipped_ppm;
  skipped +=
      std::exchange(open.asker->skipped_turns, 0) * (open.is_write ? writes : kMillion - writes);
  samples_.insert(samples_.end(), skipped / kMillion, {sample.at, sample.latency, sample.is_write});
  skipped %= kMillion;
}

ClientMeter::Row& ClientMeter::row_of(const Open& open) {
  Group& group = group_of(*open.asker);
  return open.is_write ? group.writes : group.reads;
}

void ClientMeter::count_failure(Instant at, const Open& open) {
  ++failures_;
  Row& row = row_of(open);
  if (!row.failing_since) row.failing_since = std::max(open.began, row.served_at);
  const Duration retried = std::min(waited(*row.failing_since, at), group_of(*open.asker).timeout);
  add_sample({at, std::max(waited(open.began, at), retried), open.is_write}, open);
}

void ClientMeter::end(Instant at, Key key, Outcome outcome) {
  const auto found = open_.extract(key);
  if (!found) return;
  const Open& open = found.mapped();
  Asker& asker = *open.asker;
  last_waited_ = at;
  if (outcome == Outcome::kUncounted) {
    // Such an operation does not begin an outage, but neither does it end one.
    if (open_.empty() && waiting_since_ == open.began) waiting_since_.reset();
    return;
  }
  const Duration own = waited(open.began, at);
  // The turns that were skipped before the first election do not count either.
  if (own != at - open.began) asker.skipped_turns = 0;
  if (outcome == Outcome::kFailure) {
    if (!open.is_early || own >= node_timeout_) count_failure(at, open);
    return;
  }
  row_of(open).served_at = at;
  row_of(open).failing_since.reset();
  add_sample({at, own, open.is_write, true}, open);
  keep({waiting_since_.value_or(at), at});
  last_served_start_ = std::max(last_served_start_.value_or(Instant()), open.began);
  waiting_since_ = open_.empty() ? std::nullopt : std::optional(at);
}

// --- Outages ---

bool ClientMeter::counts(const Outage& outage) const {
  return last_served_start_ || outage.length() > usual_start_;
}

void ClientMeter::note_asking(Instant at) {
  if (waiting_since_ && open_.empty() && at - last_waited_ > kClientsPause) {
    keep({*waiting_since_, last_waited_, false});
    for (Group& each : groups_) each.reads = each.writes = {};
    ungrouped_.reads = ungrouped_.writes = {};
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

ClientFigures ClientMeter::figures_of(Samples samples) {
  ClientFigures figures{.measured = samples.size()};
  std::vector<Duration> reads;
  std::vector<Duration> writes;
  for (const Sample& each : samples) {
    (each.is_write ? writes : reads).push_back(each.latency);
    if (each.is_success) ++figures.successes;
  }
  const auto worse = [&](std::size_t percent) {
    return std::max(percentile_of(reads, percent), percentile_of(writes, percent));
  };
  figures.p50 = worse(50);
  figures.p99 = worse(99);
  figures.max = worse(100);
  return figures;
}

ClientMeter::Samples ClientMeter::since(Instant from) const {
  return {std::ranges::upper_bound(samples_, from, {}, &Sample::at), samples_.end()};
}

Duration ClientMeter::recent(std::size_t percent) const {
  if (!windows_.contains(percent))
    windows_.emplace(percent, Window{RunningPercentile(percent), RunningPercentile(percent)});
  Window& window = windows_.at(percent);
  const auto kind_of = [&](const Sample& sample) -> RunningPercentile& {
    return sample.is_write ? window.writes : window.reads;
  };
  for (; window.end < samples_.size(); ++window.end) {
    const Sample& added = samples_[window.end];
    kind_of(added).add(added.latency);
    for (; samples_[window.first].at <= added.at - kLatencyWindow; ++window.first)
      kind_of(samples_[window.first]).remove(samples_[window.first].latency);
  }
  return std::max(window.reads.value(), window.writes.value());
}

void ClientMeter::stop(Instant now) {
  if (stopped_at_) return;
  stopped_at_ = now;
  if (const std::optional<Outage> last = present_outage(now)) keep(*last);
  for (const auto& [key, open] : std::exchange(open_, {})) {
    const Duration so_far = waited(open.began, now);
    if (so_far >= node_timeout_) add_sample({now, so_far, open.is_write}, open);
  }
  if (samples_.empty() && !waiting_since_) return;
  whole_ = figures_of(samples_);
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
  if (measure == Measure::kLatencyP50) return whole_ ? whole_->p50 : recent(50);
  if (measure == Measure::kLatencyP99) return whole_ ? whole_->p99 : recent(99);
  return whole_ ? whole_->max : recent(100);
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
        {from, to, figures.successes, figures.p50, figures.max, figures.p99, figures.measured});
  }
  return all;
}

}  // namespace vesper::sim
