#include "sim/run/sick_or_dead.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sim/clients/stock_client.h"

namespace vesper::sim {

namespace {

constexpr Duration kTimeToNotice = Duration::seconds(20);
constexpr Duration kComparedTime = Duration::seconds(20);
constexpr int kEarlyCounts = 4;                // kTimeToNotice is split into this many intervals
constexpr std::uint64_t kCallsInProgress = 2;  // calls that may be unfinished when an interval ends
constexpr std::uint64_t kShareOfControl = 4;

std::uint64_t stock_calls_in(Duration time) {
  return static_cast<std::uint64_t>(time.nanoseconds() / StockClient::kInterval.nanoseconds());
}

// If one member of five fails all puts, 85 % of a StockClient's calls still succeed. The threshold
// of 90 % is high enough to detect that case.
bool is_nearly_all(std::uint64_t part, std::uint64_t whole) {
  return part * 10 >= whole * 9;
}

}  // namespace

std::vector<NodeId> sick_minority(const World& world) {
  std::vector<NodeId> running;
  for (const raft::Member& each : world.members().members()) {
    if (world.is_up(each.id) && !world.has_stopped(each.id)) running.push_back(each.id);
  }
  const Works is_healthy = at_least(world, Reach::kFair);
  // Repeatedly remove the least healthy member, until all remaining members and links are healthy.
  std::vector<NodeId> sick;
  const auto faults_of = [&](NodeId node) {
    return std::pair(!is_healthy(node, node), std::ranges::count_if(running, [&](NodeId other) {
      return !is_healthy(node, other);
    }));
  };
  while (!running.empty()) {
    const auto worst = std::ranges::max_element(running, {}, faults_of);
    if (faults_of(*worst).second == 0) break;
    sick.push_back(*worst);
    running.erase(worst);
  }
  const Works remains = [&](NodeId a, NodeId b) {
    return raft::has(running, a) && raft::has(running, b);
  };
  return has_quorum(whole_cluster(world), remains) ? sick : std::vector<NodeId>();
}

ServiceMeter::ServiceMeter(World& world, const Crowd& crowd, ServiceRun& service,
                           std::function<bool()> step)
    : world_(world), crowd_(crowd), stock_(service.start_stock_client()), step_(std::move(step)) {}

ServiceMeter::~ServiceMeter() {
  stock_.stop();
}

Served ServiceMeter::count(Duration time) {
  const auto so_far = [this] {
    const WorldCounts& counts = world_.counts();
    return Served{counts.successes + counts.served, stock_.successes()};
  };
  const Served before = so_far();
  const Instant end = world_.now() + time;
  while (!has_failed_ && world_.next_at() <= end) has_failed_ = !step_();
  const Served after = so_far();
  return {after.of_all - before.of_all, after.of_stock_client - before.of_stock_client,
          stock_.last_failure()};
}

Served ServiceMeter::measure() {
  count(kTimeToNotice);
  return count(kComparedTime);
}

std::optional<Served> ServiceMeter::measure_if_poor() {
  const Duration time = kTimeToNotice / kEarlyCounts;
  const std::uint64_t offered = stock_calls_in(time) + crowd_.turns_in(time);
  for (int i = 0; i < kEarlyCounts; ++i) {
    const Served early = count(time);
    if (early.of_stock_client + kCallsInProgress >= stock_calls_in(time) &&
        early.of_all * kShareOfControl >= offered)
      return std::nullopt;
  }
  return count(kComparedTime);
}

std::optional<std::string> worse_than_dead(const World& world, const std::vector<NodeId>& sick,
                                           const Served& served, const Served& control,
                                           Marks& marks) {
  std::vector<std::string> names;
  std::ranges::transform(sick, std::back_inserter(names), [](NodeId id) { return name_of(id); });
  const auto text = [&](const char* who, std::uint64_t Served::*successes) {
    return fmt::format(
        "{} had {} successes in {} s beside the sick {}, but {} after a crash instead{}{}", who,
        served.*successes, kComparedTime.nanoseconds() / 1'000'000'000, fmt::join(names, " and "),
        control.*successes, served.last_failure.empty() ? "" : "; ", served.last_failure);
  };
  // If the control run has fewer successes than this, a difference between the runs could be
  // chance.
  constexpr std::uint64_t kLeastSuccesses = 40;
  if (control.of_all >= kLeastSuccesses && served.of_all * kShareOfControl < control.of_all)
    return text("the clients", &Served::of_all);
  if (!is_nearly_all(control.of_stock_client, stock_calls_in(kComparedTime)) ||
      is_nearly_all(served.of_stock_client, control.of_stock_client))
    return std::nullopt;
  const auto is_frozen = [&](NodeId id) {
    return world.is_paused(id) || !world.is_clock_as_usual(id);
  };
  if (std::ranges::none_of(sick, is_frozen))
    return text("a stock client", &Served::of_stock_client);
  marks.hit("excused: frozen member");
  return std::nullopt;
}

}  // namespace vesper::sim
