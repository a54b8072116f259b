#include "sim/check/node/leases.h"

namespace vesper::sim {

namespace {

class LeaseInvariants final : public NodeInvariants {
 public:
  LeaseInvariants(const NodeFacts& facts, LeaseLedger& ledger)
      : NodeInvariants(facts), ledger_(ledger) {}

 private:
  // The node's time as leader, from the turn in which it applies the first entry of its term.
  struct Leadership {
    Term term;
    Instant began;
    Duration clock;
    std::int64_t samples = 0;
    Round round;                                      // the heartbeat round at the last sample
    Index last;                                       // the log's last index at the last sample
    std::map<kv::Revision, Instant> checkpointed_at;  // by kv::Lease::serial
    std::map<kv::Revision, Instant> promised_until;   // the same
    std::set<kv::Revision> ended;                     // serials whose end is in the log
    std::map<Index, kv::LeaseCheckpoint> unapplied;
    // The keep-alives that members have passed on, by member and batch.
    std::map<std::pair<NodeId, std::uint64_t>, std::vector<node::KeepAlive>> questions;
  };

  const kv::Store& store() const { return facts_.machine.store(); }
  bool leads() const { return facts_.raft.is_leader() && leadership_.term == facts_.raft.term(); }

  void touch(const node::KeepAlive* asked) {
    if (asked != nullptr && asked->renews) ledger_.idle.erase(asked->lease);
  }
  void on_request(OpenRequest& asked) override {
    touch(std::get_if<node::KeepAlive>(&asked.request));
  }
  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    const auto* keep_alive = std::get_if<node::KeepAlive>(&asked.request);
    touch(keep_alive);
    // After a change of leader, the answer may be an earlier leader's.
    const auto* time = std::get_if<node::LeaseTime>(&answer);
    if (time != nullptr && leads() && asked.epoch == facts_.epoch)
      judge_promise(keep_alive->lease, *time);
  }
  void on_received(const node::Frame& frame) override {
    if (const auto* request = std::get_if<node::LeaseRequest>(&frame.body)) {
      for (const node::KeepAlive& each : request->questions) touch(&each);
      if (leads()) leadership_.questions[{frame.from, request->batch}] = request->questions;
    }
  }

  void on_sent(const node::Frame& frame) override {
    const auto* reply = std::get_if<node::LeaseReply>(&frame.body);
    if (reply == nullptr || !leads()) return;
    const auto asked = leadership_.questions.extract({frame.to, reply->batch});
    if (!asked || asked.mapped().size() != reply->times.size()) return;
    for (std::size_t i = 0; i < reply->times.size(); ++i) {
      if (const auto& time = reply->times[i]) judge_promise(asked.mapped()[i].lease, *time);
    }
  }

  // The next leader may begin with any part of this leader's unapplied entries. It gives a lease
  // the time from the stored lease clock to the stored deadline.
  void judge_promise(kv::LeaseId id, node::LeaseTime time) {
    constexpr std::int64_t kLongestSeconds = 1'000'000;  // avoids an overflow
    const auto lease = store().lease(id);
    if (!lease || time.left == 0) return;
    const Duration left = Duration::seconds(std::min(time.left, kLongestSeconds));
    Instant& until = leadership_.promised_until[lease->serial];
    until = std::max(until, facts_.last_turn + left);
    Duration clock = store().lease_clock();
    Duration deadline = lease->deadline;
    const auto is_kept = [&] { return deadline == Duration() || deadline - clock >= left; };
    bool holds = is_kept() && !leadership_.ended.contains(lease->serial);
    for (const auto& [index, checkpoint] : leadership_.unapplied) {
      clock = std::max(clock, checkpoint.clock);
      for (const kv::LeaseDeadline& each : checkpoint.deadlines) {
        if (each.serial == lease->serial) deadline = each.at;
      }
      holds = holds && is_kept();
    }
    facts_.require(holds, "lease-time",
                   "promises lease {} another {} s, but the next leader could end it earlier", id,
                   time.left);
  }

  // The leader has appended an entry by which the lease ends after `left`.
  void judge_end(kv::LeaseId id, kv::Revision serial, Duration left) const {
    const auto promised = leadership_.promised_until.find(serial);
    if (promised == leadership_.promised_until.end()) return;
    facts_.require(promised->second - facts_.now() <= left, "lease-time",
                   "appends an end for lease {} before the time that it has promised", id);
  }

  void on_applied(const raft::Entry& entry, kv::Verdict /*verdict*/) override {
    if (facts_.raft.is_leader() && entry.term() == facts_.raft.term() && !leads())
      leadership_ = {
          .term = entry.term(), .began = facts_.last_turn, .clock = store().lease_clock()};
    leadership_.unapplied.erase(entry.index());
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    if (call != nullptr && !call->call.origin) {
      const auto* end = std::get_if<kv::Revoke>(&call->operation.what);
      const auto lease = end ? store().lease(end->lease) : std::nullopt;
      if (lease && lease->deadline != Duration() &&
          !leadership_.checkpointed_at.contains(lease->serial))
        facts_.marks.hit("lease ended at an inherited deadline");
      if (end != nullptr) {
        judge_end(end->lease, end->serial, {});
        leadership_.ended.insert(end->serial);
      }
    }
    const auto checkpoint = kv::decode_lease_checkpoint(entry.payload());
    if (entry.kind() != raft::EntryKind::kCommand || !checkpoint) return;
    facts_.require(
        leads() && checkpoint->clock - leadership_.clock <= facts_.now() - leadership_.began,
        "lease-clock", "counts time in entry {} in which it did not lead", entry.index().value());
    const auto has_deadline = [](const kv::Record& each) {
      return kv::lease_in(each).deadline != Duration();
    };
    facts_.require(
        !checkpoint->deadlines.empty() || std::ranges::any_of(store().all_leases(), has_deadline),
        "needless-entry", "stores the lease clock, although no lease has a deadline");
    for (const kv::LeaseDeadline& each : checkpoint->deadlines) {
      judge(each);
      if (each.at != Duration()) judge_end(each.lease, each.serial, each.at - checkpoint->clock);
    }
    leadership_.unapplied.emplace(entry.index(), *checkpoint);
  }

  void judge(const kv::LeaseDeadline& deadline) {
    if (deadline.at == Duration()) return facts_.marks.hit("checkpointed lease renewed");
    facts_.marks.hit("lease checkpointed");
    const Duration interval = facts_.config.store.lease_checkpoint_interval;
    const auto [last, is_first] = leadership_.checkpointed_at.try_emplace(deadline.serial);
    facts_.require(is_first || (interval != Duration() && facts_.now() - last->second >= interval),
                   "needless-entry", "checkpoints lease {} too often", deadline.lease);
    last->second = facts_.last_turn;
  }

  void on_sample(const node::NodeView& /*view*/) override {
    constexpr std::int64_t kSamplesToSettle = 4;
    if (store().lease_count() == 0 || !leads()) return;
    const Round earlier = std::exchange(leadership_.round, facts_.as_leader()->last_round);
    const bool commits =
        facts_.applied >= std::exchange(leadership_.last, facts_.raft.log().last_index());
    if (!commits || !raft::is_confirmed_by(facts_.raft, facts_.raft.configuration(), earlier) ||
        !facts_.is_active_leader() || facts_.may_lack_space() ||
        ++leadership_.samples <= kSamplesToSettle)
      return;
    ledger_.served = ledger_.served + facts_.heartbeat;
    if (leadership_.samples % kSamplesToSettle != 1) return;
    for (const kv::Record& each : store().all_leases()) check_age(kv::lease_in(each));
  }

  // Allows four times the TTL, because two leaders may each let almost a whole TTL pass before a
  // third leader stores a deadline for the lease.
  void check_age(const kv::Lease& lease) {
    LeaseLedger::Idle& idle = ledger_.idle[lease.id];
    if (idle.cluster != facts_.cluster || idle.serial != lease.serial)
      idle = {facts_.cluster, lease.serial, ledger_.served};
    const Duration age = ledger_.served - idle.since;
    facts_.require((age - facts_.election * 4) / 4 <= Duration::seconds(lease.seconds),
                   "lease-abandoned",
                   "keeps lease {} of {} s, although leaders have served for {} ms since a renewal",
                   lease.id, lease.seconds, age.nanoseconds() / 1'000'000);
  }

  LeaseLedger& ledger_;
  Leadership leadership_;
};

}  // namespace

std::unique_ptr<NodeInvariants> lease_invariants(const NodeFacts& facts, LeaseLedger& ledger) {
  return std::make_unique<LeaseInvariants>(facts, ledger);
}

}  // namespace vesper::sim
