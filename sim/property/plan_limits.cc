#include "sim/property/plan_limits.h"

#include <algorithm>
#include <set>

#include "sim/property/values.h"

namespace vesper::property {

namespace {

// Indexed by ClientFault::Kind and Fault::Kind, respectively.
constexpr std::string_view kClientFaultNames[] = {
    "pause",        "pause",      "crash",      "crash",      "lose_request",
    "late_request", "lose_reply", "cut",        "silence",    "error",
    "error_reply",  "end_lease",  "lag_member", "cut_member", "outage"};
constexpr std::string_view kNodeFaultNames[] = {"crash", "stop",  "pause",  "partition",
                                                "cut",   "clock", "compact"};

// The default generator injects faults at this call of an operation, and at later calls too. If no
// random plan has a fault that late, the user's generator must be limiting ClientFault::call, and
// the systematic search keeps that limit.
constexpr int kUsualLastCall = 12;

PlanLimits* current_limits = nullptr;

template <class Kind>
std::map<Kind, PlanLimits::Bounds> common_bounds(
    const std::map<Kind, PlanLimits::Bounds>& of_one,
    const std::map<Kind, PlanLimits::Bounds>& of_other) {
  std::map<Kind, PlanLimits::Bounds> common;
  for (const auto& [kind, one] : of_one) {
    if (!of_other.contains(kind)) continue;
    const PlanLimits::Bounds& other = of_other.at(kind);
    const PlanLimits::Bounds both{.shortest = std::max(one.shortest, other.shortest),
                                  .longest = std::min(one.longest, other.longest),
                                  .has_long = one.has_long && other.has_long,
                                  .first_call = std::max(one.first_call, other.first_call),
                                  .last_call = std::min(one.last_call, other.last_call)};
    if (both.has_long || both.shortest <= both.longest) common[kind] = both;
  }
  return common;
}

}  // namespace

std::string_view name_of(ClientFault::Kind kind) {
  return kind < std::size(kClientFaultNames) ? kClientFaultNames[kind] : "";
}

std::string_view name_of(Fault::Kind kind) {
  return kind < std::size(kNodeFaultNames) ? kNodeFaultNames[kind] : "";
}

FaultFilter::FaultFilter(const gen::PlanOptions& options)
    : model_{.without = options.without_faults, .with = options.with_faults} {
  if (!options.fault_kinds.empty()) model_.kinds = options.fault_kinds;
  if (options.longest_fault) {
    require_time("PlanOptions::longest_fault", *options.longest_fault);
    model_.longest = to_duration(*options.longest_fault);
  }
  if (model_ == sim::FaultModel()) return;
  std::set<std::string> known(std::begin(kClientFaultNames), std::end(kClientFaultNames));
  known.insert(std::begin(kNodeFaultNames), std::end(kNodeFaultNames));
  if (const auto wrong = model_.check_names({known.begin(), known.end()}))
    throw std::invalid_argument("PlanOptions: " + *wrong);
  for (int number = ClientFault::kTimeout; number <= ClientFault::kOutage; ++number) {
    const auto kind = static_cast<ClientFault::Kind>(number);
    if (model_.allows(name_of(kind), true)) rare_.push_back(kind);
  }
}

template <class AnyFault>
std::optional<rc::Shrinkable<AnyFault>> FaultFilter::draw_allowed(const rc::Gen<AnyFault>& faults,
                                                                  rc::Random& source,
                                                                  int size) const {
  if (model_ == sim::FaultModel()) return faults(source.split(), size);
  const auto is_allowed = [model = model_](const AnyFault& fault) {
    return model.allows(name_of(fault.kind), false);
  };
  const auto shorten = [longest = model_.longest](AnyFault fault) {
    const Time most = longest ? to_time(Instant() + *longest) : fault.length;
    if (longest && (fault.length == Fault::kLong || fault.length > most))
      fault.length = most == Fault::kLong ? most - 1ms : most;
    return fault;
  };
  constexpr int kDraws = 60;
  for (int i = 0; i < kDraws; ++i) {
    const auto allowed = rc::shrinkable::filter(faults(source.split(), size), is_allowed);
    if (allowed) return rc::shrinkable::map(*allowed, shorten);
  }
  return std::nullopt;
}

std::optional<rc::Shrinkable<Fault>> FaultFilter::draw(const rc::Gen<Fault>& faults,
                                                       rc::Random& source, int size) const {
  return draw_allowed(faults, source, size);
}

std::optional<rc::Shrinkable<ClientFault>> FaultFilter::draw(const rc::Gen<ClientFault>& faults,
                                                             rc::Random& source, int size) const {
  if (rare_.empty()) return draw_allowed(faults, source, size);
  // Change a quarter of the drawn faults to one of the kinds in rare_. Their call and length stay.
  const rc::Gen<ClientFault> mixed = [faults, rare = rare_](rc::Random random, int of_size) {
    const std::uint64_t choice = random.split().next() % (4 * rare.size());
    return rc::shrinkable::map(faults(random, of_size), [=](ClientFault fault) {
      if (choice < rare.size()) fault.kind = rare[choice];
      return fault;
    });
  };
  return draw_allowed(mixed, source, size);
}

void PlanLimits::Bounds::add(Time length) {
  if (length == Fault::kLong) {
    has_long = true;
  } else {
    shortest = std::min(shortest, length);
    longest = std::max(longest, length);
  }
}

Time PlanLimits::Bounds::limit(Time wanted, Time long_fault) const {
  if (shortest > longest) return long_fault;
  const Time most = std::max(longest, has_long ? long_fault : 0ms);
  const Time length = std::clamp(wanted, shortest, most);
  return length == Fault::kLong ? length - 1ms : length;
}

void PlanLimits::add(const Plan<int>& plan) {
  operations = std::max(operations, plan.operations.size());
  std::size_t count = 0;
  for (const Operation<int>& each : plan.operations) {
    clients = std::max(clients, each.client + 1);
    if (!each.fault) continue;
    ++count;
    last_struck_call = std::max(last_struck_call, each.fault->call);
    Bounds& bounds = of_clients[each.fault->kind];
    bounds.add(each.fault->length);
    bounds.first_call = std::min(bounds.first_call, each.fault->call);
    bounds.last_call = std::max(bounds.last_call, each.fault->call);
  }
  client_faults = std::max(client_faults, count);
  for (const Fault& fault : plan.faults) of_nodes[fault.kind].add(fault.length);
}

PlanLimits PlanLimits::within(const PlanLimits& other) const {
  return {.clients = std::min(clients, other.clients),
          .operations = std::min(operations, other.operations),
          .client_faults = std::min(client_faults, other.client_faults),
          .last_struck_call = std::min(last_struck_call, other.last_struck_call),
          .of_clients = common_bounds(of_clients, other.of_clients),
          .of_nodes = common_bounds(of_nodes, other.of_nodes)};
}

bool PlanLimits::allows(ClientFault::Kind kind, int call) const {
  const auto bounds = of_clients.find(kind);
  return bounds != of_clients.end() && call >= bounds->second.first_call &&
         (call <= bounds->second.last_call || last_struck_call >= kUsualLastCall);
}

LimitsScope::LimitsScope(PlanLimits& drawn) : outer_(std::exchange(current_limits, &drawn)) {}

LimitsScope::~LimitsScope() {
  current_limits = outer_;
}

void LimitsScope::add(const Plan<int>& plan, const gen::PlanOptions& options) {
  if (current_limits == nullptr || options.planned_faults_max == 0) return;
  current_limits->add(plan);
  current_limits->client_faults =
      std::min(current_limits->client_faults, static_cast<std::size_t>(options.planned_faults_max));
}

}  // namespace vesper::property
