// Keeps the facts about each member's service up to date, and passes each event to the checkers in
// this folder. This file checks these invariants itself:
//   nothing-left   each stream in a node belongs to an open, long-lived call, and the node is told
//                  of each put that is cancelled
//   graceful-stop  a stopping leader hands over; the process ends when its calls have ended, or
//                  after half a second
//   limit          a member answers "too many requests" only near a limit, and admits no calls
//                  beyond the limit
//   has-leader     a sick follower passes no put on to its node; if the put's client rotates, nor
//                  does a follower that has completed no read since it lost its leader
//   token          a member relays a call with a token that is valid at every member
//   needless-work  a member remembers a correct password, instead of hashing it again and again
//   memory-limit   a node's usable memory shrinks as fragmentation grows, and recovers afterwards
//   watch-resume   across all its streams, a program gets each change once and in order
#include "sim/check/service/checker.h"

#include "core/raft/raft.h"
#include "sim/check/coverage/inputs.h"
#include "sim/check/service/effects.h"
#include "sim/check/service/judge.h"
#include "sim/check/service/locks.h"
#include "sim/check/service/password_guesses.h"
#include "sim/service/crypto.h"

namespace vesper::sim {

namespace {

// The most that one turn adds to MemberFacts::uptime. Also the interval between two checks of a
// member's open calls.
constexpr Duration kUptimeStep = Duration::milliseconds(100);
constexpr FixedWait kDrainTime{WaitKind::kDrain, Duration::milliseconds(500)};

class ServiceChecker final : public ServiceObserver, public ModelListener {
 public:
  ServiceChecker(Facts facts, std::shared_ptr<Tokens> tokens)
      : facts_(std::move(facts)), shared_tokens_(std::move(tokens)) {}

 private:
  struct Life : MemberFacts {
    std::map<std::uint64_t, std::unique_ptr<Judge>> judges;  // one for each open attempt, by its id
    std::set<RequestId> streams;
    std::set<RequestId> orphans;  // puts whose calls are over
    // Failed or cancelled calls count against the limits while the node still works on them. The
    // key is the uptime until which a call may count, and the value is the call's memory.
    std::multimap<Duration, std::uint64_t> lingering;
    // `changes` maps each open membership change to the attempt that submitted it. `undecided` has
    // the attempts whose change ended with an unknown outcome.
    std::map<RequestId, std::uint64_t> changes;
    std::set<std::uint64_t> undecided;
    Index kept;  // the last entry that is both applied and durable
    Duration checked_at;
    Duration drained_uptime;
    bool must_hand_over = false;
    bool is_prepared = false;              // the node was told of the stop
    std::optional<Duration> ready_uptime;  // when the member first caught up with a leader
    Duration setback_uptime;               // when the member last had no leader, or began to lag
    bool was_lagging = false;
    bool has_setback = false;    // the member has no leader, or begins to lag in this turn
    bool may_be_proven = false;  // the member has led or completed a read since its last setback
    std::uint64_t fragmentation = 0;
    // How often the member has hashed each password. The key is the version of the access rules and
    // the password's hash.
    std::map<std::pair<std::uint64_t, std::string>, int> hashed;
    PasswordGuesses guesses;
  };
  Life& life_of(NodeId member) { return lives_[member.value()]; }
  Judge* judge_of(const Attempt& attempt) {
    const auto& judges = life_of(attempt.member).judges;
    const auto found = judges.find(attempt.id);
    return found == judges.end() ? nullptr : found->second.get();
  }

  // --- The model ---

  void on_write(const kv::Operation& operation, const StoreModel::Expected& result) override {
    const auto* outcome = std::get_if<kv::Outcome>(&result);
    if (outcome == nullptr) return;
    if (const auto* grant = std::get_if<kv::Grant>(&operation.what))
      note_lease(grant->lease, false);
    if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what))
      note_lease(revoke->lease, true);
    effects_.on_write(operation);
    locks_.on_write(operation, *outcome);
  }

  void on_own_lease(kv::LeaseId lease, bool has_ended) override { note_lease(lease, has_ended); }

  void note_lease(kv::LeaseId lease, bool has_ended) {
    const Index entry = facts_.calls.last();
    if (!has_ended) return facts_.leases.push_back({lease, entry});
    std::ranges::find(facts_.leases.rbegin(), facts_.leases.rend(), lease, &Facts::Lease::id)
        ->ended = entry;
  }

  void on_inherited(kv::LeaseId lease) override {
    facts_.leases.push_back({lease, facts_.calls.first()});
  }

  // --- A member ---

  void on_start(NodeId member) override {
    const Index kept = life_of(member).kept;
    Life& life = life_of(member) = Life();
    const node::NodeView& view = facts_.world.view(member);
    if (!view.doubt && kept <= view.last) life.enforced = kept;
    life.id = member;
    life.started = life.last_turn = facts_.now(member);
    tokens_.lives.erase(member);
    locks_.on_start(member);
  }

  void on_submit(NodeId member, RequestId id, const node::Request& request) override {
    Life& life = life_of(member);
    const auto* call = std::get_if<node::Call>(&request);
    life.waiting.emplace(
        id, Exchange{++life.submitted, request, call ? facts_.calls.submitted() : nullptr});
    if (call && facts_.calls.submitted())
      mark_inputs(facts_.calls.submitted()->operation, facts_.marks);
    if (is_any_of<node::AddMember, node::MoveMember, node::ChangeMembers>(request))
      on_member_change(life, id);
    if (call && facts_.calls.submitted()) check_fitness(life, *facts_.calls.submitted());
    if (is_any_of<node::OpenStream>(request)) life.streams.insert(id);
    if (const auto* close = std::get_if<node::CloseStream>(&request))
      life.streams.erase(close->stream);
    if (is_any_of<node::MoveLeader>(request)) life.must_hand_over = false;
    if (is_any_of<node::PrepareStop>(request) &&
        (std::exchange(life.is_prepared, true) || !life.drained_at || !life.judges.empty()))
      facts_.report("graceful-stop", member, "the node prepares its stop too early, or again");
    const auto* cancel = std::get_if<node::Cancel>(&request);
    if (cancel && life.waiting.contains(cancel->call))
      life.waiting.at(cancel->call).is_cancelled = true;
  }

  // A put that is passed on may time out with an unknown outcome, and its client then cannot try
  // another member. Several calls may make the same put, so all of them must be unfit.
  void check_fitness(const Life& life, const DrawnCall& call) const {
    if (!is_any_of<kv::Put>(call.operation.what)) return;
    const bool is_sick = facts_.world.view(life.id).ailment.has_value();
    if (!is_sick && life.may_be_proven) return;
    const Attempt* unfit = nullptr;
    for (const auto& [id, judge] : life.judges) {
      const Attempt& attempt = judge->attempt();
      if (!attempt.call->decoded || attempt.call->decoded->encoded != call.encoded) continue;
      if (!attempt.call->as<service::Execute>() || !(is_sick || attempt.options.rotates)) return;
      unfit = &attempt;
    }
    if (unfit == nullptr) return;
    facts_.report("has-leader", life.id,
                  describe(*unfit) + ", is passed on by a follower that is sick or unproven",
                  {witness_of(*unfit, "should wait, or go to another member")});
  }

  // A request to the node does not say which call made it. So a membership change is checked only
  // if exactly one open call can have made it.
  void on_member_change(Life& life, RequestId id) const {
    const auto may_change = [](const auto& each) {
      return is_any_of<service::AddMember, service::UpdateMember, service::PromoteMember,
                       service::RemoveMember, service::AskNode>(
          each.second->attempt().call->request);
    };
    if (std::ranges::count_if(life.judges, may_change) != 1) return;
    const Attempt& attempt = std::ranges::find_if(life.judges, may_change)->second->attempt();
    life.changes[id] = attempt.id;
    if (life.undecided.contains(attempt.id))
      facts_.report("exactly-once", life.id,
                    "a change of the members is repeated, although it may have taken effect",
                    {witness_of(attempt, "is repeated")});
  }

  void on_relay(NodeId member, const service::Authorization& proof) override {
    const auto* token = std::get_if<service::Token>(&proof);
    if (!token || token->expires > wall_seconds(facts_.world, member)) return;
    const RulesModel& rules = facts_.model.rules(facts_.state_of(member));
    const Tokens::Epoch epoch = own_or(tokens_.epochs, *token, {});
    if (rules.disablings() != epoch.least || epoch.is_foreign_to(facts_.model)) return;
    const auto& verifiers = rules.verifiers();
    if (verifiers.contains(token->user) &&
        verifiers.at(token->user) == own_or(tokens_.verifiers, *token, {}))
      facts_.report("token", member,
                    "a change goes to the leader with a token that has expired there",
                    {{own_or(tokens_.logins, *token, {}), "gets the token"}});
  }

  void note_password(Life& life, const Attempt& attempt) const {
    const service::Credentials& credentials = attempt.options.credentials;
    if (const auto* login = attempt.call->as<service::Authenticate>())
      return life.guesses.on_sent(credentials.client, login->login.password);
    const auto* given = std::get_if<service::Password>(&credentials.authorization);
    if (given == nullptr) return;
    life.guesses.on_sent(credentials.client, given->password);
    const auto& users = facts_.model.rules(facts_.state_of(life.id)).verifiers();
    const auto user = users.find(given->user);
    if (user != users.end() && !is_password_of(given->password, user->second))
      life.guesses.on_wrong_call(credentials.client, wall_seconds(facts_.world, life.id));
  }

  void on_hash(NodeId member, std::string_view password, std::string_view salt) override {
    constexpr int kHashesMax = 3;  // concurrent logins may each need one
    Life& life = life_of(member);
    const Moment state = facts_.state_of(member);
    const auto& users = facts_.model.rules(state).verifiers();
    const std::string own = verifier_for(password, salt);
    const std::uint64_t now = wall_seconds(facts_.world, member);
    const auto users_with = [&](std::string_view start) {
      return std::ranges::count_if(users,
                                   [&](auto& each) { return each.second.starts_with(start); });
    };
    // Users can share a salt. One user's correct password may then be a wrong guess for another
    // user.
    if (users_with(own) == 0 || users_with(own) < users_with(salt))
      return life.guesses.on_wrong_hash(password, now);
    // Hashing again is allowed for a client that may be barred from the cache of logins. Hashing
    // again is also allowed if the scenario has resized that cache, because the login may then have
    // been evicted.
    if (life.guesses.may_bypass_cache(password, now) ||
        facts_.spec.tokens_max != ServiceSpec().tokens_max)
      return;
    if (++life.hashed[{state.rules, own}] > kHashesMax)
      facts_.report("needless-work", member, "a correct password is hashed again and again");
  }

  void on_fragmentation(NodeId member, std::uint64_t bytes) override {
    life_of(member).fragmentation = bytes;
  }

  void on_answer(NodeId member, RequestId id, const node::Answer& answer) override {
    Life& life = life_of(member);
    const auto asked = life.waiting.extract(id);
    VESPER_CHECK(!asked.empty());
    Exchange& done = life.answered.emplace_back(std::move(asked.mapped()));
    done.answer = answer;
    life.may_be_proven |= is_any_of<node::Called, node::Failed, node::Got>(answer);
    if (const auto change = life.changes.extract(id); change && is_any_of<node::Unknown>(answer))
      life.undecided.insert(change.mapped());
    if (done.call && StoreModel::writes(done.call->operation) && !is_any_of<node::Called>(answer))
      life.failed_write = std::max(life.failed_write, done.serial);
  }

  void before_run(NodeId member) override {
    Life& life = life_of(member);
    const Instant now = facts_.now(member);
    life.uptime = life.uptime + std::min(now - std::exchange(life.last_turn, now), kUptimeStep);
    if (facts_.config.store.memory_limit != 0 &&
        facts_.world.node(member).memory().shortage == node::Shortage::kLasting)
      ++life.lasting_shortages;
    const Duration leaderless = now - life.knew_leader_at.value_or(life.started);
    if (leaderless >=
        facts_.wait(WaitKind::kLeaderless, facts_.config.raft.election_timeout_max * 2))
      life.lost_uptime = life.uptime;
    if (leaderless >= facts_.config.store.call_timeout) life.alone_uptime = life.uptime;
    if (const raft::Raft* const raft = facts_.world.node(member).raft(); raft && raft->leader()) {
      life.knew_leader_at = now;
      life.led_uptime = life.uptime;
    }
    follow_proof(life, facts_.world.view(member));
  }

  static void follow_proof(Life& life, const node::NodeView& view) {
    const bool was_lagging = std::exchange(life.was_lagging, view.is_lagging);
    life.has_setback = !view.leader || (view.is_lagging && !was_lagging);
    if (life.has_setback) {
      life.is_proven = false;
      life.setback_uptime = life.uptime;
    }
    if (view.leader == view.id) life.is_proven = life.may_be_proven = true;
  }

  // Called after a call has succeeded. Some calls are served only by a proven member, which has
  // completed a linearizable read (core/service/fitness.h). The success of such a call shows that
  // the member is proven, unless the member has lacked a leader or begun to lag since the call
  // began.
  static void note_proof(Life& life, const Judge& served) {
    const auto* execute = served.attempt().call->as<service::Execute>();
    if (served.attempt().options.rotates && execute && execute->access != kv::Access::kLocalRead &&
        served.opened().uptime > life.setback_uptime)
      life.is_proven = true;
  }

  void after_run(NodeId member, Instant next_deadline) override {
    Life& life = life_of(member);
    life.answered.clear();
    if (life.has_setback) life.may_be_proven = false;
    for (const RequestId id : life.orphans) {
      if (life.waiting.contains(id) && !life.waiting.at(id).is_cancelled)
        facts_.report("nothing-left", member, "the node goes on with a put whose call is over",
                      {{id, "is not cancelled"}});
    }
    if (!life.orphans.empty()) life.orphans.clear();
    if (life.drained_at) {
      if (!life.is_prepared && life.judges.empty() && life.waiting.empty())
        facts_.report("graceful-stop", member, "the node is idle, and does not prepare its stop");
      if (life.must_hand_over)
        facts_.report("graceful-stop", member, "the leader drains without transferring leadership");
      // The uptime may be off by one kUptimeStep at the beginning of the graceful stop, and by
      // another at the end.
      if (life.uptime - life.drained_uptime >
          facts_.config.raft.waits.of(kDrainTime) + kUptimeStep * 2)
        facts_.report("graceful-stop", member, "the process does not end");
    } else if (life.submitted + life.judges.size() == 0 ||
               life.uptime - life.checked_at < kUptimeStep) {
      return;
    }
    life.checked_at = life.uptime;
    const node::NodeView& view = facts_.world.view(member);
    life.kept = std::min(view.applied, view.durable);
    life.lingering.erase(life.lingering.begin(), life.lingering.lower_bound(life.uptime));
    std::size_t long_lived = 0;
    for (const auto& [id, judge] : life.judges) {
      judge->check_time(next_deadline);
      if (judge->is_long_lived()) ++long_lived;
    }
    if (life.streams.size() > long_lived) {
      Witnesses streams;
      for (const RequestId id : life.streams) streams.push_back({id, "is still open"});
      facts_.report("nothing-left", member,
                    fmt::format("the node has {} streams for {} long-lived calls",
                                life.streams.size(), long_lived),
                    streams);
    }
    check_admission(life, view);
    check_usable_memory(life);
    locks_.check_queues(life);
    if (facts_.knows_members(life.id)) effects_.on_members(facts_.world.members());
  }

  // Checks the node's usable memory against the formula in apps/manual/operate/size.md.
  void check_usable_memory(const Life& life) const {
    const node::Node& node = facts_.world.node(life.id);
    const std::uint64_t limit = node.config().store.memory_limit;
    if (limit == 0 || node.machine() == nullptr) return;
    const std::uint64_t allowed = (std::uint64_t{16} << 20) + limit / 32;
    const std::uint64_t overhead = life.fragmentation + 160 * node.machine()->store().lease_count();
    const std::uint64_t due =
        limit - (std::clamp(overhead, allowed, allowed + limit / 4 * 3) - allowed);
    if (node.memory().usable != due)
      facts_.report("memory-limit", life.id,
                    fmt::format("{} bytes are usable, instead of {}", node.memory().usable, due));
  }

  void check_admission(Life& life, const node::NodeView& view) const {
    if (!life.ready_uptime && view.leader && view.is_current && view.applied == view.commit &&
        facts_.world.node(life.id).raft()->log().term_at(view.commit) == view.term)
      life.ready_uptime = life.uptime;
    std::uint64_t requests = 0;
    std::uint64_t bytes = 0;
    for (const auto& [id, judge] : life.judges) {
      const Attempt& attempt = judge->attempt();
      if (attempt.call->takes_messages()) bytes += 4096;
      if (!attempt.call->as<service::Execute>()) continue;
      ++requests;
      // At a follower, the call of a client that rotates among members may wait for a leader or for
      // a linearizable read (core/service/fitness.h).
      if (attempt.options.rotates && view.leader != view.id &&
          (!view.leader || !life.waiting.empty()))
        continue;
      if (life.ready_uptime && judge->opened().uptime > *life.ready_uptime &&
          judge->opened().submitted == life.submitted)
        facts_.report("call-hangs", life.id,
                      describe(attempt) + ", waits for a member that is ready",
                      {witness_of(attempt, "waits without a cause")});
    }
    if (requests > facts_.spec.requests_max.value() || bytes > facts_.spec.stream_bytes.value())
      facts_.report(
          "limit", life.id,
          fmt::format("{} requests and {} bytes of streams are admitted", requests, bytes));
  }

  void on_drain(NodeId member) override {
    Life& life = life_of(member);
    life.drained_at = facts_.now(member);
    life.drained_uptime = life.uptime;
    life.must_hand_over = facts_.world.view(member).role == node::Role::kLeader;
  }

  void on_stop(NodeId member, bool is_graceful) override {
    Life& life = life_of(member);
    life.is_stopping = true;
    if (!is_graceful ||
        facts_.now(member) - *life.drained_at >= facts_.config.raft.waits.of(kDrainTime))
      return;
    Witnesses work;
    for (const auto& [id, judge] : life.judges)
      work.push_back(witness_of(judge->attempt(), "is cut off"));
    for (const auto& [id, each] : life.waiting) {
      if (is_any_of<node::Call, node::MoveLeader, node::PrepareStop>(each.request))
        work.push_back({id, "is cut off"});
    }
    if (!work.empty())
      facts_.report("graceful-stop", member, "the process ends early, with work in progress", work);
  }

  // --- An attempt ---

  void on_unseen_open(const Attempt& attempt) override { note_possible_effects(attempt); }

  void on_open(const Attempt& attempt) override {
    Life& life = life_of(attempt.member);
    mark_inputs(attempt.call->request, facts_.marks);
    mark_inputs(attempt.options, facts_.marks);
    note_password(life, attempt);
    const Case of{facts_, life, tokens_, attempt};
    std::unique_ptr<Judge> judge = election_judge(of, locks_);
    for (const auto make : {key_judge, watch_judge, lease_judge, user_judge, operator_judge}) {
      if (!judge) judge = make(of);
    }
    VESPER_CHECK(judge != nullptr);
    life.judges.emplace(attempt.id, std::move(judge));
    note_possible_effects(attempt);
  }

  void note_possible_effects(const Attempt& attempt) {
    effects_.on_open(attempt);
    locks_.on_open(*attempt.call);
  }

  void on_message(const Attempt& attempt, const service::Message& message) override {
    mark_inputs(message, facts_.marks);
    if (Judge* const judge = judge_of(attempt)) judge->on_message(message);
  }
  void on_account(const Attempt& attempt, std::uint64_t bytes) override {
    if (Judge* const judge = judge_of(attempt)) judge->on_account(bytes);
  }
  void on_half_close(const Attempt& attempt) override {
    if (Judge* const judge = judge_of(attempt)) judge->on_half_close();
  }
  void on_long_lived(const Attempt& attempt) override {
    if (Judge* const judge = judge_of(attempt)) judge->on_long_lived();
  }
  void on_unsent(const Attempt& attempt, std::size_t bytes) override {
    if (Judge* const judge = judge_of(attempt)) judge->on_unsent(bytes);
  }

  void on_reply(const Attempt& attempt, const service::Reply& reply) override {
    const auto* refused = std::get_if<service::WatchRefused>(&reply.body);
    if (refused && refused->reason.ends_with("too many watchers")) check_limits(attempt);
    if (Judge* const judge = judge_of(attempt)) return judge->on_reply(reply);
    facts_.report("reply", attempt.member, describe(attempt) + ", gets a reply after its end",
                  {witness_of(attempt, "gets a reply after its end")});
  }

  void on_end(const Attempt& attempt, const service::Ending& ending) override {
    Judge* const judge = judge_of(attempt);
    if (judge == nullptr)
      return facts_.report("reply", attempt.member, describe(attempt) + ", ends twice",
                           {witness_of(attempt, "ends twice")});
    judge->on_end(ending);
    if (judge->claims_limit(ending)) check_limits(attempt);
    if (ending.error) linger(attempt);
    if (!ending.error) note_proof(life_of(attempt.member), *judge);
    effects_.on_end(attempt, ending);
    close(attempt, ending.error && ending.effect == service::Effect::kPossible);
  }

  void on_cancel(const Attempt& attempt) override {
    linger(attempt);
    close(attempt, true);
  }

  void linger(const Attempt& attempt) {
    Life& life = life_of(attempt.member);
    const Judge& judge = *judge_of(attempt);
    const auto is_same_put = [&](const SharedCall& call) {
      return attempt.call->operation<kv::Put>() && call &&
             call->encoded == attempt.call->decoded->encoded;
    };
    // If several calls make identical puts, the checker cannot tell which request to the node
    // belongs to which call. So it demands that the requests be cancelled only after the last of
    // these calls has ended.
    const bool is_last = std::none_of(life.judges.begin(), life.judges.end(), [&](auto& other) {
      return other.first != attempt.id && is_same_put(other.second->attempt().call->decoded);
    });
    for (const auto& [id, each] : life.waiting) {
      if (is_last && is_same_put(each.call)) life.orphans.insert(id);
    }
    if (life.submitted > judge.opened().submitted || attempt.call->as<service::SetPassword>())
      life.lingering.emplace(life.uptime + facts_.time_for(2), judge.memory());
  }

  void check_limits(const Attempt& attempt) {
    facts_.marks.hit("call over a limit");
    const Life& life = life_of(attempt.member);
    std::uint64_t requests = life.lingering.size() + life.answered.size();
    std::uint64_t memory = 0;
    for (const Exchange& each : life.answered) {
      if (is_any_of<node::Overloaded>(each.answer)) return;
    }
    for (const auto& [id, each] : life.waiting) requests += each.call ? 1U : 0U;
    for (const auto& [until, bytes] : life.lingering) memory += bytes;
    memory += life.answered.size() * 10 * 1024;  // allows for memory that calls freed in this turn
    for (const auto& [id, judge] : life.judges) {
      // An election's observer counts as a request until its first read returns. That read waits
      // while the member starts, and for a client that rotates also until the member is proven.
      const bool may_wait = judge->attempt().call->as<service::GetLeader>() &&
                            (life.uptime <= facts_.start_time() || judge->may_be_awaiting_proof());
      requests += judge->is_long_lived() && !may_wait ? 0U : 1U;
      memory += judge->memory();
    }
    // One client may use only 8/9 of each limit, so a refusal is justified once 8/9 are in use.
    if (requests * 9 >= facts_.spec.requests_max.value() * 8 ||
        memory * 9 >= facts_.spec.stream_bytes.value() * 8)
      return;
    facts_.report("limit", attempt.member,
                  fmt::format("{}, is refused, but at most {} requests and {} bytes are in use",
                              describe(attempt), requests, memory),
                  {witness_of(attempt, "is refused below the limits")});
  }

  void close(const Attempt& attempt, bool is_abandoned) {
    const auto judge = life_of(attempt.member).judges.extract(attempt.id);
    judge.mapped()->close();
    if (is_abandoned)
      locks_.on_abandoned(attempt, judge.mapped()->opened(), judge.mapped()->is_long_lived());
  }

  // --- A client library ---

  void on_retry(const Attempt& attempt, const service::Ending& ending) override {
    effects_.on_retry(attempt, ending);
  }

  void on_watched(const kv::Interest& interest, kv::Revision after,
                  const std::vector<kv::Event>& events, std::uint64_t call,
                  node::WatchId watcher) override {
    const auto due = facts_.model.events(interest, after + 1, events.back().revision());
    if (are_same_events(events, due, facts_.model.now().compacted)) return;
    facts_.report("watch-resume", {},
                  fmt::format("after revision {}, a watcher of {} gets {}; the model has {}", after,
                              kv::describe(interest.keys), kv::describe(events), kv::describe(due)),
                  Witnesses{{CallRef{call, watcher}, "gives its program wrong events"}} +
                      first_difference(events, due));
  }

  Facts facts_;
  const std::shared_ptr<Tokens> shared_tokens_;
  Tokens& tokens_ = *shared_tokens_;
  EffectChecker effects_{facts_};
  LockChecker locks_{facts_};
  std::vector<Life> lives_ = std::vector<Life>(facts_.world.config().all_nodes());
};

}  // namespace

std::unique_ptr<ServiceObserver> make_service_checker(const World& world, const ServiceSpec& spec,
                                                      CallChecker& calls, Violations& violations,
                                                      Marks& marks) {
  return make_service_checker(world, spec, calls, violations, marks, std::make_shared<Tokens>(),
                              [](NodeId /*member*/) { return true; });
}

std::unique_ptr<ServiceObserver> make_service_checker(const World& world, const ServiceSpec& spec,
                                                      CallChecker& calls, Violations& violations,
                                                      Marks& marks, std::shared_ptr<Tokens> tokens,
                                                      std::function<bool(NodeId)> knows_members) {
  auto checker = std::make_unique<ServiceChecker>(
      Facts{world, spec, calls, violations, marks, std::move(knows_members)}, std::move(tokens));
  calls.set_listener(*checker);
  return checker;
}

}  // namespace vesper::sim
