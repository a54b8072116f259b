// Checks the calls that the service turns into a single request to its node. The reply must be the
// node's answer to that request. In addition to the invariants of judge.h:
//   needless-work  a member that can authenticate the caller from its own state sends the request
//                  at once, without a linearizable read first
#include "core/store/verifier.h"
#include "sim/check/clients/validity_model.h"
#include "sim/check/service/judge.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

class ExecuteJudge final : public Judge {
 public:
  explicit ExecuteJudge(const Case& of) : Judge(of) {
    needs_ = call_.decoded ? call_.decoded->operation : for_any_user();
    if (!call_.decoded && kv::changes_rules(call_.as<service::Execute>()->operation))
      needs_ = for_root();
    is_linearizable_ = !StoreModel::may_be_stale(*needs_);
    steps_ = expires_ ? 6 : 2;  // an older cluster first grants a lease for each put
  }

 private:
  bool must_begin_at_once() const {
    const node::NodeView& view = facts_.world.view(member_.id);
    const kv::StateMachine* const machine = facts_.world.node(member_.id).machine();
    if (!machine || !view.is_current || attempt_.options.needs_leader ||
        kv::changes_rules(call_.as<service::Execute>()->operation))
      return false;
    if (expires_ && !machine->rules().has_own_leases) return false;  // a grant comes first
    if (may_await_proof_ && call_.as<service::Execute>()->access != kv::Access::kLocalRead)
      return false;
    const service::Authorization& said = attempt_.options.credentials.authorization;
    if (!machine->store().users().is_enabled()) return is_any_of<std::monostate>(said);
    // A member can check a token only if the user's password verifier has vesper's own hash, and
    // not just a bcrypt hash (core/store/verifier.h). The model does not track that, so look at the
    // member's real store.
    const kv::Users::User* const user = machine->store().users().user(identity_.user());
    if (user == nullptr || kv::own_part(user->verifier).empty()) return false;
    return is_any_of<service::Token>(said) && !identity_.may_have_expired() &&
           identity_.is_proved_since(opened_.own);
  }

  // Turns each ttl of `asked` into what `sent` may have in its place: the ttl that the service
  // allows, or a lease that was granted during the call.
  void adopt_expiries(kv::Operation& asked, const kv::Operation& sent) const {
    auto* const put = std::get_if<kv::Put>(&asked.what);
    const auto* const sent_put = std::get_if<kv::Put>(&sent.what);
    if (put != nullptr && sent_put != nullptr && put->ttl != 0) {
      const bool has_new_lease = std::ranges::any_of(facts_.leases, [&](const Facts::Lease& each) {
        return each.id == sent_put->lease && each.granted > opened_.newest;
      });
      put->ttl = has_new_lease ? 0 : facts_.lease_seconds(put->ttl);
      if (has_new_lease) put->lease = sent_put->lease;
    }
    auto* const all = std::get_if<kv::Transaction>(&asked.what);
    const auto* const sent_all = std::get_if<kv::Transaction>(&sent.what);
    if (all == nullptr || sent_all == nullptr) return;
    for (const auto branch : {&kv::Transaction::success, &kv::Transaction::failure}) {
      for (std::size_t i = 0; i < std::min((all->*branch).size(), (sent_all->*branch).size()); ++i)
        adopt_expiries((all->*branch)[i], (sent_all->*branch)[i]);
    }
  }

  bool is_sent_as(const DrawnCall& sent) const {
    if (!expires_ || !call_.decoded) return sent.encoded == call_.as<service::Execute>()->operation;
    kv::Operation asked = call_.decoded->operation;
    adopt_expiries(asked, sent.operation);
    return sent.encoded == service::Execute(asked).operation;
  }

  void judge(const service::Reply& reply) override {
    const auto* done = body_of<service::Executed>(reply);
    const auto fits = [&](const Exchange& each) {
      const auto* called = std::get_if<node::Called>(&each.answer);
      return called && is_sent_as(*each.call) &&
             kv::hash_of(*called->outcome) == kv::hash_of(*done->outcome) &&
             reply.revision == called->outcome->revision;
    };
    expect(done && has_answer(fits), reply, "which is not the store's result");
    const auto is_first = [&](const Exchange& each) {
      return each.serial == opened_.submitted + 1;
    };
    expect(!begins_at_once_ || has_answer(is_first), reply,
           "but has waited for its login without a cause", "needless-work");
    expect(flaws_.empty(), reply, "although the operation is invalid");
  }

  bool explains(const service::RpcError& error) const override {
    if (error.code != service::Code::kInvalidArgument && error.code != service::Code::kOutOfRange)
      return false;
    // A member checks the login before it validates the operation, so a login error need not be
    // among flaws_. kNoUser can be a login error (the login is missing) or a flaw (SetUser has an
    // empty name).
    if (error == service::error_of(kv::Failure::kNoUser))
      return flaws_.contains(kv::Failure::kNoUser);
    if (error == service::wrong_password()) return false;
    if (flaws_.empty() && call_.decoded) return false;  // CallChecker has judged the failure
    if (std::ranges::none_of(flaws_,
                             [&](kv::Failure each) { return error == service::error_of(each); }))
      report("call-error", "is refused for a flaw that it does not have: " + error.message);
    return false;
  }

  Flaws find_flaws() const {
    kv::Operation decoded;
    return flaws_of(call_.as<service::Execute>()->operation, decoded,
                    facts_.config.store.request_limits());
  }

  const Flaws flaws_ = find_flaws();
  const bool expires_ = call_.as<service::Execute>()->least_ttl != 0;
  const bool begins_at_once_ = must_begin_at_once();
};

class AskNodeJudge final : public Judge {
 public:
  explicit AskNodeJudge(const Case& of) : Judge(of) {
    if (!is_any_of<node::ListMembers>(request_)) needs_ = for_root();
    if (is_any_of<node::Get, node::Put, node::Register>(request_)) needs_ = for_any_user();
    is_linearizable_ = false;
    steps_ = 2;
  }

 private:
  void judge(const service::Reply& reply) override {
    const auto* answer = body_of<node::Answer>(reply);
    if (answer == nullptr) return;
    may_write_ =
        is_any_of<node::PutDone, node::Registered, node::MembersChanged, node::Unknown>(*answer);
    const auto fits = [&](const Exchange& each) {
      if (each.request.index() != request_.index()) return false;
      const auto* session = std::get_if<node::Register>(&each.request);
      if (session && identity_.is_proved_since(opened_.own) &&
          session->owner != kv::owner_of(identity_.user()))
        return false;
      return each.answer.index() == answer->index() ||
             (is_any_of<node::Rejected>(*answer) && is_any_of<node::Failed>(each.answer));
    };
    expect(has_answer(fits), reply, "which is not the node's answer for this user");
    if (const auto* backup = std::get_if<node::BackupOpened>(answer)) {
      expect(std::get<node::OpenBackup>(request_).is_local || backup->index >= opened_.newest,
             reply, "of a backup that lacks acknowledged writes");
    }
    if (const auto* get = std::get_if<node::Get>(&request_))
      judge_rights({kv::Range{{get->key, {}}}}, *answer);
    if (const auto* put = std::get_if<node::Put>(&request_))
      judge_rights({kv::Put{put->key}}, *answer);
  }

  void judge_rights(const kv::Operation& operation, const node::Answer& answer) {
    if (is_done(answer)) return expect_rights(operation, opened_.newest, opened_);
    const auto* failed = std::get_if<node::Failed>(&answer);
    if (!failed || failed->why == kv::Failure::kNoSpace || failed->why == kv::Failure::kCorrupt ||
        may_be_unknown(opened_.own))
      return;
    if (!facts_.ever(opened_.newest, [&](Moment at) { return !identity_.user_may(operation, at); }))
      report("access", "is refused, although its user has the rights");
  }

  bool may_take_effect() const override { return may_write_; }

  bool may_write_ = false;
  const node::Request& request_ = call_.as<service::AskNode>()->request;
};

}  // namespace

std::unique_ptr<Judge> key_judge(const Case& of) {
  if (of.attempt.call->as<service::Execute>()) return std::make_unique<ExecuteJudge>(of);
  if (of.attempt.call->as<service::AskNode>()) return std::make_unique<AskNodeJudge>(of);
  return nullptr;
}

}  // namespace vesper::sim
