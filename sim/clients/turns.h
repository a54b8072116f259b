// Schedules the turns of one client's random program. A turn is one call of Workload::step()
// (workload.h). Usually the program chooses the time of each turn. If ServiceSpec::only is set, the
// program gets only the turns and calls that are listed there. The schedule outlives the client's
// crashes.
#pragma once

#include "sim/clients/client.h"

namespace vesper::sim {

class Turns {
 public:
  // Requires: the client has not drawn any random number yet.
  Turns(Client& client, std::uint64_t id);

  bool has_none() const { return listed_ && listed_->empty(); }
  // These schedule the program's next turn, for now or after `delay`. If ServiceSpec::only lists
  // the turns, the listed time is used instead.
  void take(const std::function<void()>& turn);
  void take_after(Duration delay, const std::function<void()>& turn);
  // Counts a call of the current turn. Returns false if ServiceSpec::only leaves this call out.
  bool admit_call();

 private:
  void begin(Instant due);
  bool is_heard() const;
  void tell() const;

  Client& client_;
  const RandomStream first_draws_;
  RandomStream counted_draws_;                    // first_draws_, advanced by told_.draw numbers
  std::optional<std::deque<ClientTurn>> listed_;  // the listed turns that are still to come
  std::optional<std::vector<std::uint64_t>> admitted_;
  std::uint64_t calls_ = 0;
  ClientTurn told_;
};

}  // namespace vesper::sim
