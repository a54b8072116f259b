#include "core/service/fitness.h"

#include "core/node/api/policy.h"
#include "core/service/answers.h"

namespace vesper::service {

bool Fitness::run() {
  const node::NodeView& view = replica_.view();
  const State before =
      std::exchange(state_, {view.leader.has_value(), view.is_current, view.is_lagging,
                             replica_.is_stranded(), view.ailment});
  // A follower becomes unproven (fitness.h) when it begins to lag, but not again while the lag
  // lasts. So a follower that keeps lagging needs just one successful read, and then serves slowly.
  const bool begins_to_lag = state_.is_lagging && !before.is_lagging;
  const bool has_proof = std::exchange(has_read_, false) || before.is_proven;
  state_.is_proven = view.leader == view.id || (has_proof && state_.has_leader && !begins_to_lag);
  if (state_.is_proven || state_.has_leader != before.has_leader) patience_ends_.reset();
  if (state_.is_proven || !state_.has_leader) is_read_wanted_ = false;
  if (is_read_wanted_ && !read_) begin_read();
  return state_ != before;
}

void Fitness::begin_read() {
  is_read_wanted_ = false;
  read_ = node_.ask(read_barrier(Wait::kThroughElection), [this](const node::Answer& answer) {
    read_.reset();
    has_read_ = is_read(answer);
  });
}

bool Fitness::is_sick_for(kv::Access access) const {
  if (replica_.is_stranded()) return true;
  const std::optional<node::Ailment> ailment = replica_.view().ailment;
  if (!ailment) return false;
  return access == kv::Access::kWrite ||
         (access == kv::Access::kRead && ailment != node::Ailment::kSlowUplink);
}

bool Fitness::is_stalled() const {
  return replica_.is_stranded() || replica_.view().ailment == node::Ailment::kDiskFull;
}

Duration Fitness::await_proof(Duration time_left) {
  VESPER_CHECK(is_unproven());
  is_read_wanted_ = state_.has_leader;
  if (is_read_wanted_ && !read_ && !has_read_) begin_read();
  const Instant now = timers_.now();
  const auto patience = state_.has_leader ? node::policy::kAwaitProof : node::policy::kAwaitLeader;
  if (!patience_ends_) patience_ends_ = now + patience.in(config_);
  // A call waits for only an eighth of its remaining time, to leave time for the next member and
  // for further calls under the same deadline. Before a cluster's first election, the call waits
  // for half of its time, because no other member could serve the call either.
  const bool is_first_election = !state_.has_leader && replica_.view().last == Index();
  const Duration share = time_left / (is_first_election ? 2 : 8);
  return std::max(std::min(*patience_ends_ - now, share), node::policy::kLeastWaitForProof);
}

Duration Fitness::time_for_renewal() const {
  return std::max(config_.election_timeout_min, node::policy::kLeastWaitForProof);
}

void Fitness::verify() const {
  VESPER_CHECK(!state_.is_proven || (state_.has_leader && !patience_ends_));
  VESPER_CHECK(!is_read_wanted_ || read_);
  // A read that never ends would keep this member unproven.
  VESPER_CHECK(!read_ || node_.has_stopped() || node_.awaits(*read_));
}

}  // namespace vesper::service
