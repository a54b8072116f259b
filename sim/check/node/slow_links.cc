// A leader with slow links (core/node/link_health.h).
//   handover          it looks for a successor while heartbeats are answered late. It hands over
//                     only to a voter that has offered, and only if they are late on empty links.
//                     A voter offers only if a quorum has answered it much faster
//   needless-message  a leader with timely answers does not ask
#include <map>
#include <set>

#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class SlowLinkInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;
  using ProbeStep = node::LinkProbe::Step;

  // A lower bound of the time for which a heartbeat has been waiting for its quorum.
  Duration delay() {
    if (std::exchange(epoch_, facts_.epoch) != facts_.epoch) rounds_.clear();
    const raft::Raft& raft = facts_.raft;
    while (!rounds_.empty() && raft.is_confirmed_by(raft.configuration(), rounds_.front().first))
      rounds_.pop_front();
    return rounds_.empty() ? Duration() : facts_.now() - rounds_.front().second;
  }

  void on_turn_end() override {
    if (!facts_.raft.is_leader()) return;
    if (facts_.raft.commit() < facts_.raft.log().last_index()) loaded_at_ = facts_.last_turn;
    const Round round = facts_.as_leader()->last_round;
    if (std::exchange(round_, round) == round) return;
    delay();
    rounds_.emplace_back(round, facts_.last_turn);
  }

  void on_received(const node::Frame& frame) override {
    if (const auto* forward = std::get_if<node::Forward>(&frame.body))
      forwarded_bytes_ += forward->command.size();
    const auto* probe = std::get_if<node::LinkProbe>(&frame.body);
    if (probe == nullptr) return;
    if (probe->step == ProbeStep::kOffer && probe->id == question_) offers_.insert(frame.from);
    // The id of a ping is the time at which it was sent.
    const Instant sent = Instant::from_nanoseconds(static_cast<std::int64_t>(probe->id));
    if (probe->step == ProbeStep::kPong && facts_.now() - sent <= limit_ * 2 / 3)
      near_.insert(frame.from);
  }

  void on_sent(const node::Frame& frame) override {
    const auto* probe = std::get_if<node::LinkProbe>(&frame.body);
    if (probe == nullptr) return;
    if (probe->step == ProbeStep::kAsk && std::exchange(question_, probe->id) != probe->id) {
      facts_.marks.hit("slow leader asked for a better one");
      facts_.require(delay() >= limit_ && facts_.machine.version() >= kVersion4, "needless-message",
                     "looks for a voter with faster links without need");
      offers_.clear();
    } else if (probe->step == ProbeStep::kOffer) {
      const raft::Configuration& all = facts_.raft.configuration();
      const auto is_near = [&](std::size_t i) {
        return all.members()[i].id == frame.from || near_.contains(all.members()[i].id);
      };
      facts_.require(raft::has_quorum(all, is_near), "handover",
                     "offers to lead, although its own links are slow");
    }
  }

  void on_event(const node::NodeEvent& event) override {
    const auto* handover = std::get_if<node::HandsOver>(&event.body);
    if (handover == nullptr || !is_for_slow_links(*handover)) return;
    facts_.marks.hit("slow leader handed over");
    const bool is_slow = !rounds_.empty() && facts_.now() - rounds_.front().second >= limit_;
    facts_.require(offers_.contains(handover->to) && is_slow, "handover",
                   "hands over, although it does not know that n{} has faster links",
                   handover->to.value());
    facts_.require(facts_.now() - loaded_at_ >= limit_, "handover",
                   "hands over for a delay that its own entries may cause");
  }

  void on_sample(const node::NodeView& /*view*/) override {
    const bool is_slow = facts_.raft.is_leader() && delay() > limit_ + facts_.heartbeat * 3 &&
                         facts_.machine.version() >= kVersion4;
    // It rests after an offer, and after many forwarded writes.
    if (!offers_.empty() || forwarded_bytes_ > kManyForwardedBytes) {
      later_question_.check({is_slow, true, question_ + forwarded_bytes_ / kManyForwardedBytes});
    } else {
      question_due_.check({is_slow, true, question_});
    }
  }

  static constexpr std::uint64_t kManyForwardedBytes = std::uint64_t{64} * 1024;

  const Duration limit_ = facts_.slow_round_trip();
  std::uint64_t epoch_ = 0;
  Round round_;
  std::deque<std::pair<Round, Instant>> rounds_;  // of this term, and when they were sent
  Instant loaded_at_;                             // when it last had uncommitted entries
  std::uint64_t forwarded_bytes_ = 0;
  std::uint64_t question_ = 0;
  std::set<NodeId> offers_;  // for it
  std::set<NodeId> near_;    // they have answered a ping quickly
  Overdue question_due_{facts_, "handover", "look for a voter with faster links",
                        (limit_ + facts_.heartbeat) * 10};
  Overdue later_question_{facts_, "handover", "look again for a voter with faster links",
                          (limit_ + facts_.heartbeat) * 50};
};

}  // namespace

bool is_for_slow_links(const node::HandsOver& handover) {
  return handover.why != nullptr && std::string_view(handover.why).ends_with("links are slow");
}

std::unique_ptr<NodeInvariants> slow_link_invariants(const NodeFacts& facts) {
  return std::make_unique<SlowLinkInvariants>(facts);
}

}  // namespace vesper::sim
