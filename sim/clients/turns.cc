#include "sim/clients/turns.h"

namespace vesper::sim {

Turns::Turns(Client& client, std::uint64_t id)
    : client_(client), first_draws_(client.draws()), counted_draws_(first_draws_), told_{id} {
  const std::optional<ClientTurns>& only = client.cluster().spec.only;
  if (!only) return;
  std::copy_if(only->begin(), only->end(), std::back_inserter(listed_.emplace()),
               [id](const ClientTurn& turn) { return turn.client == id; });
}

void Turns::take(const std::function<void()>& turn) {
  if (listed_) return take_after({}, turn);
  begin(client_.cluster().world.now());
  turn();
}

void Turns::take_after(Duration delay, const std::function<void()>& turn) {
  if (has_none()) return;
  const Instant now = client_.cluster().world.now();
  const Instant due = listed_ ? std::max(now, Instant() + listed_->front().at) : now + delay;
  client_.after(due - now, [this, due, turn] {
    begin(due);
    turn();
  });
}

void Turns::begin(Instant due) {
  calls_ = 0;
  if (listed_) {
    counted_draws_ = first_draws_;
    for (told_.draw = 0; told_.draw < listed_->front().draw; ++told_.draw) counted_draws_.next();
    client_.draws() = counted_draws_;
    admitted_ = std::move(listed_->front().calls);
    listed_->pop_front();
  }
  if (!is_heard()) return;
  // Count how many random numbers the client has drawn. A RandomStream does not expose its
  // position, so advance a copy until both streams would return the same next number.
  const auto peek = [](RandomStream draws) { return draws.next(); };
  for (; peek(counted_draws_) != peek(client_.draws()); ++told_.draw) counted_draws_.next();
  told_.at = due - Instant();
  told_.calls.emplace();
  tell();
}

bool Turns::admit_call() {
  ++calls_;
  if (admitted_ && std::count(admitted_->begin(), admitted_->end(), calls_) == 0) return false;
  if (is_heard()) {
    told_.calls->push_back(calls_);
    tell();
  }
  return true;
}

bool Turns::is_heard() const {
  return client_.cluster().world.audience().is_heard<&WorldObserver::on_client_turn>();
}

void Turns::tell() const {
  const World& world = client_.cluster().world;
  world.audience().tell<&WorldObserver::on_client_turn>(world.now(), std::nullopt, told_);
}

}  // namespace vesper::sim
