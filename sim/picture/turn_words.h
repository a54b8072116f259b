// Says in words what the listed turns of a scenario's random clients (the key `only`) do, and adds
// that to the scenario's text as comments. A turn lists only a number of a draw, and its operations
// also depend on the state of the run, so the words come from watching a run.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/scenario/scenario.h"
#include "sim/world/observer.h"

namespace vesper::sim {

// One thing that a listed turn does.
struct TurnDeed {
  std::size_t table = 0;  // 0: [service]; n: the nth [[clients]]
  std::size_t turn = 0;   // its place in the table's list
  std::string words;      // one line of printable ASCII
};

class TurnWords final : public WorldObserver {
 public:
  // `take` gets each deed at once, because the run may end its process. The scenario must outlive
  // this object.
  TurnWords(const Scenario& scenario, std::function<void(const TurnDeed&)> take)
      : scenario_(scenario), take_(std::move(take)) {}

  void on_client_turn(Instant at, std::optional<std::uint32_t> group,
                      const ClientTurn& turn) override;
  void on_invoke(Instant at, const Operation& operation) override;
  void on_register(Instant at, ClientId client, NodeId node) override;
  void on_call_step(Instant at, const CallStep& step) override;
  void on_event_end(Instant /*at*/, std::uint64_t /*event*/) override { acting_.reset(); }

 private:
  using ClientKey = std::pair<std::size_t, std::uint64_t>;  // the table, and the client in it
  void tell(const ClientKey& client, std::string_view words) const;

  const Scenario& scenario_;
  const std::function<void(const TurnDeed&)> take_;
  std::map<ClientKey, std::size_t> latest_turns_;
  std::optional<ClientKey> acting_;             // whose turn this event belongs to
  std::map<std::uint64_t, ClientKey> streams_;  // by call
};

// Returns `text`, the file of `scenario`, with a comment behind each listed turn. A user's comment
// stays, and so does a list that does not have one line for each turn. No line changes its number.
std::string with_turn_comments(std::string_view text, const Scenario& scenario,
                               const std::vector<TurnDeed>& deeds);

}  // namespace vesper::sim
