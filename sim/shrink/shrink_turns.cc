#include <algorithm>
#include <map>

#include "sim/shrink/shrink.h"
#include "sim/shrink/shrink_parts.h"

namespace vesper::sim {

namespace {

class TurnRecorder final : public WorldObserver {
 public:
  void on_client_turn(Instant /*at*/, std::optional<std::uint32_t> group,
                      const ClientTurn& turn) override {
    turns_[group][{turn.at, turn.client, turn.draw}] = turn;
  }

  ClientTurns turns_of(std::optional<std::uint32_t> group) {
    ClientTurns all;
    for (const auto& [when, turn] : turns_[group]) all.push_back(turn);
    return all;
  }

 private:
  using Key = std::tuple<Duration, std::uint64_t, std::uint64_t>;
  std::map<std::optional<std::uint32_t>, std::map<Key, ClientTurn>> turns_;
};

// Calls `goes` once for each client, turn or call (as `grain` says), in order, and removes the item
// if the result is true. A turn here is one operation of a random client.
void remove_from(std::optional<ClientTurns>& turns, Grain grain,
                 const std::function<bool()>& goes) {
  if (!turns) return;
  std::map<std::uint64_t, bool> is_gone;  // by client
  for (ClientTurn& turn : std::exchange(*turns, {})) {
    if (grain == Grain::kClient && !is_gone.contains(turn.client)) is_gone[turn.client] = goes();
    if (is_gone[turn.client] || (grain == Grain::kTurn && goes())) continue;
    if (grain == Grain::kCall && turn.calls) {
      for (const std::uint64_t call : std::exchange(*turn.calls, {})) {
        if (!goes()) turn.calls->push_back(call);
      }
    }
    turns->push_back(std::move(turn));
  }
}

}  // namespace

Scenario with_listed_turns(Scenario scenario, RunOptions options) {
  TurnRecorder recorder;
  options.observers.add(recorder);
  // Skip the final check of progress, because the random clients have stopped by then.
  Scenario unprobed = scenario;
  unprobed.at_end.progress = false;
  run_scenario(unprobed, options);
  for (std::uint32_t group = 0; group < scenario.clients.size(); ++group)
    scenario.clients[group].only = recorder.turns_of(group);
  if (scenario.service && scenario.service->has_clients())
    scenario.service->only = recorder.turns_of({});
  return scenario;
}

std::size_t remove_listed(Scenario& scenario, Grain grain, std::size_t begin, std::size_t end) {
  std::size_t count = 0;
  const auto goes = [&] {
    const std::size_t number = count++;
    return begin <= number && number < end;
  };
  for (ClientsSpec& group : scenario.clients) remove_from(group.only, grain, goes);
  if (scenario.service) remove_from(scenario.service->only, grain, goes);
  return count;
}

}  // namespace vesper::sim
