// Generates the random plans of property tests, and defines how they shrink. A plan shrinks as a
// whole, not part by part, because simplifying one part may make another part removable.
#include <algorithm>
#include <set>

#include "sim/property/plan_limits.h"
#include "sim/property/plan_shape.h"
#include "sim/property/values.h"

namespace vesper::property {

namespace {

// Operations and faults begin in a few time slots, because otherwise they would seldom overlap.
constexpr Time kSlot = 250ms;
constexpr int kSlots = 20;

int below(rc::Random& random, int bound) {
  return static_cast<int>(random.next() % static_cast<std::uint64_t>(bound));
}

template <class T>
T one_of(rc::Random& random, std::initializer_list<T> all) {
  return all.begin()[random.next() % all.size()];
}

// Draws the length of a fault: from less than an election timeout to more than any lease or
// timeout. The rare length of 150 s is for programs that measure their own timeouts with
// Client::now(), because Fault::kLong does not take such timeouts into account.
Time any_length(rc::Random& random, int long_percent) {
  if (below(random, 100) < long_percent) return below(random, 16) == 0 ? 150s : Fault::kLong;
  return one_of<Time>(random, {100ms, 1s, 3s, 4s, 6s, 8s, 15s});
}

// Makes `value` shrinkable. `simpler` returns the candidates to replace a value, the best first.
template <class T>
rc::Shrinkable<T> shrinking(T value, std::vector<T> (*simpler)(const T&)) {
  return rc::shrinkable::shrinkRecur(
      std::move(value), [simpler](const T& each) { return rc::seq::fromContainer(simpler(each)); });
}

// For each of `values` that is less than `whole.*field`, adds a copy of `whole` with that value.
template <class T, class Field>
void add_lower(std::vector<T>& out, const T& whole, Field T::*field,
               std::initializer_list<std::type_identity_t<Field>> values) {
  for (const Field& each : values) {
    if (each < whole.*field) out.emplace_back(whole).*field = each;
  }
}

std::vector<Cluster> simpler_clusters(const Cluster& cluster) {
  std::vector<Cluster> out;
  add_lower(out, cluster, &Cluster::nodes, {1, 3});
  add_lower(out, cluster, &Cluster::loss_percent, {0});
  add_lower(out, cluster, &Cluster::snapshot_entries, {0});
  add_lower(out, cluster, &Cluster::latency, {1ms});
  return out;
}

std::vector<Fault> simpler_faults(const Fault& fault) {
  std::vector<Fault> out;
  if (fault.node == Fault::kAll) out.emplace_back(fault).node = Fault::kLeader;
  add_lower(out, fault, &Fault::length, {100ms, 1s, 3s, 6s, Fault::kLong});
  add_lower(out, fault, &Fault::at, {0ms, fault.at % kSlot});
  return out;
}

std::vector<ClientFault> simpler_client_faults(const ClientFault& fault) {
  std::vector<ClientFault> out;
  add_lower(out, fault, &ClientFault::kind, {ClientFault::kPauseBefore});
  add_lower(out, fault, &ClientFault::length, {100ms, 1s, 3s, 6s, Fault::kLong});
  return out;
}

// A plan whose parts are still rc::Shrinkable, so that each part can be shrunk.
struct Draft {
  struct Step {
    int client;
    Time at;
    rc::Shrinkable<std::any> what;
    std::optional<rc::Shrinkable<ClientFault>> fault;
    std::vector<ClientFault> more_faults;
  };
  rc::Shrinkable<Cluster> cluster;
  std::vector<rc::Shrinkable<Fault>> faults;
  std::vector<Step> operations;
  std::vector<BackgroundFault> background_faults;
};

void sort_by_time(auto& all) {
  std::stable_sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.at < b.at; });
}

Plan<std::any> plan_of(const Draft& draft) {
  Plan<std::any> plan{.cluster = draft.cluster.value(),
                      .background_faults = draft.background_faults};
  for (const auto& fault : draft.faults) plan.faults.push_back(fault.value());
  for (const Draft::Step& each : draft.operations) {
    plan.operations.push_back({each.client, each.at, each.what.value(), {}, each.more_faults});
    if (each.fault) plan.operations.back().fault = each.fault->value();
  }
  sort_by_time(plan.faults);
  sort_by_time(plan.operations);
  return plan;
}

// The plan without the values of its operations.
Plan<int> outline_of(const Draft& draft) {
  Plan<int> plan;
  for (const auto& fault : draft.faults) plan.faults.push_back(fault.value());
  for (const Draft::Step& each : draft.operations) {
    plan.operations.push_back({each.client, each.at, 0});
    if (each.fault) plan.operations.back().fault = each.fault->value();
  }
  return plan;
}

// Adds copies of the draft that each lack a part of `list`: the whole list, each half, each
// quarter, and so on down to each element.
template <class T>
void add_removals(std::vector<Draft>& out, const Draft& draft, std::vector<T> Draft::*list) {
  const std::ptrdiff_t size = std::ssize(draft.*list);
  for (std::ptrdiff_t count = size; count > 0; count /= 2) {
    for (std::ptrdiff_t end = size; end >= count; end -= count) {
      std::vector<T>& left = out.emplace_back(draft).*list;
      left.erase(left.begin() + (end - count), left.begin() + end);
    }
  }
}

// Adds copies of the draft in which one part is shrunk. `part` returns a reference to that part.
void add_shrinks(std::vector<Draft>& out, const Draft& draft, const auto& part) {
  constexpr int kShrinksMax = 200;  // a user's generator may offer infinitely many shrinks
  auto shrinks = part(draft).shrinks();
  for (int count = 0; count < kShrinksMax; ++count) {
    auto next = shrinks.next();
    if (!next) return;
    part(out.emplace_back(draft)) = std::move(*next);
  }
}

// An operation or a fault may matter only because it delays another operation. So this function
// adds drafts that lack some operations or faults, and start one remaining operation later.
void add_removals_with_delay(std::vector<Draft>& out, const Draft& draft) {
  constexpr std::size_t kOperationsMax = 8;
  if (draft.operations.size() > kOperationsMax) return;
  std::vector<Draft> smaller;
  add_removals(smaller, draft, &Draft::operations);
  add_removals(smaller, draft, &Draft::faults);
  for (const Draft& each : smaller) {
    Time last = 0ms;
    for (const Draft::Step& step : each.operations) last = std::max(last, step.at);
    for (std::size_t i = 0; i < each.operations.size(); ++i)
      out.emplace_back(each).operations[i].at = last + kSlot;
  }
}

std::vector<Draft> simpler_drafts(const Draft& draft) {
  std::vector<Draft> out;
  std::set<int> clients;
  for (const Draft::Step& each : draft.operations) clients.insert(each.client);
  const std::size_t count = draft.operations.size();

  add_removals(out, draft, &Draft::faults);
  for (const int client : clients) {
    std::erase_if(out.emplace_back(draft).operations,
                  [client](const Draft::Step& each) { return each.client == client; });
  }
  add_removals(out, draft, &Draft::operations);
  for (std::size_t i = 0; i < count; ++i) {
    if (draft.operations[i].fault) out.emplace_back(draft).operations[i].fault.reset();
    if (!draft.operations[i].more_faults.empty())
      out.emplace_back(draft).operations[i].more_faults.pop_back();
  }
  add_removals(out, draft, &Draft::background_faults);
  add_shrinks(
      out, draft, [](auto& in) -> auto& { return in.cluster; });
  for (std::size_t i = 0; i < draft.faults.size(); ++i)
    add_shrinks(
        out, draft, [i](auto& in) -> auto& { return in.faults[i]; });
  for (std::size_t i = 0; i < count; ++i) {
    const Draft::Step& step = draft.operations[i];
    if (step.fault)
      add_shrinks(
          out, draft, [i](auto& in) -> auto& { return *in.operations[i].fault; });
    add_shrinks(
        out, draft, [i](auto& in) -> auto& { return in.operations[i].what; });
    for (const Time at : std::set<Time>{0ms, kSlot, step.at / kSlot / 2 * kSlot}) {
      if (at < step.at) out.emplace_back(draft).operations[i].at = at;
    }
  }
  for (const int client : clients) {
    for (int lower = 0; lower < client; ++lower) {
      for (Draft::Step& each : out.emplace_back(draft).operations)
        each.client = each.client == client ? lower : each.client;
    }
  }
  add_removals_with_delay(out, draft);
  return out;
}

// Shrinks only the fault's length, because the user's fault model may not allow another kind.
std::vector<ClientFault> shorter_client_faults(const ClientFault& fault) {
  std::vector<ClientFault> out;
  add_lower(out, fault, &ClientFault::length, {100ms, 1s, 3s, 6s});
  return out;
}

rc::Shrinkable<Cluster> simplest(rc::Shrinkable<Cluster> cluster) {
  constexpr int kStepsMax = 100;  // a user's generator may shrink without end
  for (int step = 0; step < kStepsMax; ++step) {
    const auto simpler = cluster.shrinks().next();
    if (!simpler) break;
    cluster = *simpler;
  }
  return cluster;
}

// Builds the draft that `shape` describes. The value of an operation depends only on a seed and on
// the operation's number `what`, so the same number gives the same value in different shapes.
Draft shaped_draft(const PlanShape& shape, const rc::Gen<std::any>& operations,
                   const gen::PlanOptions& options, rc::Random source, int size) {
  const rc::Shrinkable<Cluster> cluster = options.clusters(source.split(), size);
  Draft draft{.cluster = shape.keeps_cluster ? cluster : simplest(cluster),
              .background_faults = shape.plan.background_faults};
  for (const Fault& fault : shape.plan.faults) draft.faults.push_back(rc::shrinkable::just(fault));
  if (shape.values_seed != 0) source = rc::Random(shape.values_seed);
  std::vector<rc::Random> sources;
  for (const Operation<int>& each : shape.plan.operations) {
    const auto number = static_cast<std::size_t>(each.what);
    while (sources.size() <= number) sources.push_back(source.split());
    draft.operations.push_back(
        {each.client, each.at, operations(sources[number], size), {}, each.more_faults});
    if (each.fault) draft.operations.back().fault = shrinking(*each.fault, shorter_client_faults);
  }
  sort_by_time(draft.operations);
  return draft;
}

}  // namespace

rc::Gen<Cluster> gen::cluster() {
  return [](rc::Random random, int /*size*/) {
    return shrinking(Cluster{.nodes = one_of(random, {1, 3, 3, 3, 5, 5}),
                             .latency = one_of(random, {1ms, 1ms, 5ms, 20ms}),
                             .loss_percent = one_of(random, {0, 0, 1, 3}),
                             .snapshot_entries = one_of(random, {0, 10}),
                             .seed = static_cast<std::uint32_t>(below(random, 1'000'000))},
                     simpler_clusters);
  };
}

rc::Gen<Fault> gen::fault() {
  return [](rc::Random random, int /*size*/) {
    const Time slot = kSlot * below(random, one_of(random, {4, kSlots}));
    if (below(random, 5) < 2) {
      const Time length = one_of<Time>(random, {6s, 30s, 30s, Fault::kLong});
      return shrinking(Fault{.kind = Fault::kCompact, .at = slot, .length = length},
                       simpler_faults);
    }
    const int any = below(random, 5);
    return shrinking(
        Fault{.kind = static_cast<Fault::Kind>(below(random, Fault::kClockJump + 1)),
              .node = one_of(random, {Fault::kLeader, Fault::kLeader, any, any, Fault::kAll}),
              .at = slot + Time(below(random, 40)),
              .length = any_length(random, 15)},
        simpler_faults);
  };
}

rc::Gen<ClientFault> gen::client_fault() {
  return [](rc::Random random, int /*size*/) {
    // A pause or a delayed request makes a client act on stale knowledge. Such faults find most
    // bugs when they are long.
    const bool is_stale = below(random, 2) == 0;
    const ClientFault::Kind kind =
        is_stale ? one_of(random, {ClientFault::kPauseBefore, ClientFault::kPauseAfter,
                                   ClientFault::kDelayRequest})
                 : one_of(random,
                          {ClientFault::kCrashBefore, ClientFault::kCrashAfter,
                           ClientFault::kLoseRequest, ClientFault::kLoseAnswer,
                           ClientFault::kLoseAnswer, ClientFault::kCutOff, ClientFault::kSilence});
    const bool is_crash = kind == ClientFault::kCrashBefore || kind == ClientFault::kCrashAfter;
    return shrinking(ClientFault{.kind = kind,
                                 .call = 1 + below(random, one_of(random, {4, 4, 8, 16})),
                                 .length = any_length(random, is_crash ? 10 : 70)},
                     simpler_client_faults);
  };
}

rc::Gen<Txn> gen::txn(std::vector<std::string> keys) {
  std::sort(keys.begin(), keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  require_between("the number of keys of gen::txn", std::ssize(keys), 1, 64);
  // Each key has two numbers: one for its condition and one for its write. 0 means none, 1 means
  // if_absent or erase, and n >= 2 means if_value or put with the value n - 2.
  using Choices = std::vector<int>;
  const auto simpler = +[](const Choices& choices) {
    std::vector<Choices> out;
    for (std::size_t i = 0; i < choices.size(); ++i) {
      if (choices[i] != 0) out.emplace_back(choices)[i] = 0;
    }
    return out;
  };
  const auto to_txn = [keys](const Choices& choices) {
    Txn made;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const int condition = choices[2 * i];
      const int write = choices[2 * i + 1];
      if (condition == 1) made.if_absent(keys[i]);
      if (condition > 1) made.if_value(keys[i], std::to_string(condition - 2));
      if (write == 1) made.erase(keys[i]);
      if (write > 1) made.put(keys[i], std::to_string(write - 2));
    }
    return made;
  };
  return [simpler, to_txn, count = static_cast<int>(keys.size())](rc::Random random, int /*size*/) {
    Choices choices;
    for (int i = 0; i < count; ++i) {
      choices.push_back(below(random, 2 * count) == 0 ? below(random, 6) : 0);
      choices.push_back(below(random, count) < 2 ? below(random, 6) : 0);
    }
    return rc::shrinkable::map(shrinking(std::move(choices), simpler), to_txn);
  };
}

rc::Gen<Plan<std::any>> detail::plans(const rc::Gen<std::any>& operations,
                                      const gen::PlanOptions& options) {
  return [operations, options](rc::Random source, int size) {
    require_between("clients_max", options.clients_max, 1, kClientsMax);
    require_between("operations_max", options.operations_max, 1, 500);
    require_between("faults_max", options.faults_max, 0, 100);
    require_between("client_fault_percent", options.client_fault_percent, 0, 100);
    require_between("planned_faults_max", options.planned_faults_max, 0, 10);
    const FaultFilter filter(options);
    if (const PlanShape* shape = ShapeScope::current();
        shape != nullptr && options.planned_faults_max > 0) {
      Draft draft = shaped_draft(*shape, operations, options, source, size);
      return rc::shrinkable::map(shrinking(std::move(draft), simpler_drafts), &plan_of);
    }
    rc::Random random = source.split();
    // Scales a limit by RapidCheck's `size`, which grows from case to case. Even the first cases
    // get half of the limit, because tiny plans find no bugs.
    const auto scaled = [size](int most) {
      return (most * (100 + std::min(size, 100)) + 199) / 200;
    };
    const auto rather_high = [&random](int most) {
      return 1 + std::max({below(random, most), below(random, most)});
    };
    Draft draft{.cluster = options.clusters(source.split(), size)};
    for (int left = below(random, scaled(options.faults_max) + 1); left > 0; --left) {
      if (auto fault = filter.draw(options.faults, source, size)) draft.faults.push_back(*fault);
    }
    const int clients = rather_high(options.clients_max);
    const int slots = one_of(random, {1, 4, kSlots, kSlots});
    // Long faults spread the operations over time, so that few operations overlap. In a third of
    // the plans, a client fault that turns out long is therefore drawn again.
    const int redraws = one_of(random, {0, 0, 8});
    const auto client_fault = [&] {
      for (int left = redraws;; --left) {
        auto drawn = filter.draw(options.client_faults, source, size);
        if (left == 0 || !drawn || drawn->value().length < Fault::kLong) return drawn;
      }
    };
    for (int left = rather_high(scaled(options.operations_max)); left > 0; --left) {
      draft.operations.push_back({.client = below(random, clients),
                                  .at = kSlot * below(random, slots),
                                  .what = operations(source.split(), size)});
      if (below(random, 100) < options.client_fault_percent)
        draft.operations.back().fault = client_fault();
    }
    sort_by_time(draft.operations);
    LimitsScope::add(outline_of(draft), options);
    return rc::shrinkable::map(shrinking(std::move(draft), simpler_drafts), &plan_of);
  };
}

}  // namespace vesper::property
