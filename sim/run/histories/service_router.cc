#include "sim/run/histories/service_router.h"

#include "sim/check/service/checker.h"
#include "sim/check/service/identity.h"

namespace vesper::sim {

namespace {

class ServiceRouter final : public ServiceObserver {
 public:
  using History = Histories::History;

  ServiceRouter(const World& world, const ServiceSpec& spec, Histories& histories,
                Violations& violations, Marks& marks)
      : histories_(histories) {
    const auto add = [&](History& history) {
      const auto knows_members = [&](NodeId member) {
        return world.is_in_newest_cluster(member) && !histories.has_twin(history);
      };
      checkers_[&history] = make_service_checker(world, spec, history.checks.calls(), violations,
                                                 marks, tokens_, knows_members);
    };
    add(histories.all().front());
    histories.on_each_new(add);
  }

 private:
  ServiceObserver& of(const History* history) {
    return history != nullptr && history->is_checked ? *checkers_.at(history) : nobody_;
  }
  const History* history_of(NodeId member) const {
    return histories_.has_moved(member) ? nullptr : &histories_.history_of(member);
  }
  ServiceObserver& of(NodeId member) { return of(history_of(member)); }

  void on_open(const Attempt& attempt) override {
    if (histories_.has_moved(attempt.member))
      return of(&histories_.history_of(attempt.member)).on_unseen_open(attempt);
    of(attempt.member).on_open(attempt);
  }
  void on_watched(const kv::Interest& interest, kv::Revision after,
                  const std::vector<kv::Event>& events, std::uint64_t call,
                  node::WatchId watcher) override {
    of(streams_.at(call)).on_watched(interest, after, events, call, watcher);
  }
  void on_retry(const Attempt& attempt, const service::Ending& ending) override {
    of(attempt.member).on_retry(attempt, ending);
  }
  void on_start(NodeId member) override { of(member).on_start(member); }
  void on_submit(NodeId member, RequestId id, const node::Request& request) override {
    of(member).on_submit(member, id, request);
  }
  void on_answer(NodeId member, RequestId id, const node::Answer& answer) override {
    of(member).on_answer(member, id, answer);
  }
  void on_relay(NodeId member, const service::Authorization& proof) override {
    of(member).on_relay(member, proof);
  }
  void on_hash(NodeId member, std::string_view password, std::string_view salt) override {
    of(member).on_hash(member, password, salt);
  }
  void on_fragmentation(NodeId member, std::uint64_t bytes) override {
    of(member).on_fragmentation(member, bytes);
  }
  void before_run(NodeId member) override { of(member).before_run(member); }
  void after_run(NodeId member, Instant next_deadline) override {
    of(member).after_run(member, next_deadline);
  }
  void on_drain(NodeId member) override { of(member).on_drain(member); }
  void on_stop(NodeId member, bool is_graceful) override {
    of(member).on_stop(member, is_graceful);
  }
  void on_message(const Attempt& attempt, const service::Message& message) override {
    of(attempt.member).on_message(attempt, message);
  }
  void on_half_close(const Attempt& attempt) override { of(attempt.member).on_half_close(attempt); }
  void on_long_lived(const Attempt& attempt) override { of(attempt.member).on_long_lived(attempt); }
  void on_unsent(const Attempt& attempt, std::size_t bytes) override {
    of(attempt.member).on_unsent(attempt, bytes);
  }
  void on_account(const Attempt& attempt, std::uint64_t bytes) override {
    of(attempt.member).on_account(attempt, bytes);
  }
  void on_reply(const Attempt& attempt, const service::Reply& reply) override {
    if (attempt.call->as<service::OpenWatchStream>())
      streams_[attempt.call->id] = history_of(attempt.member);
    const auto* token = std::get_if<service::Token>(&reply.body);
    if (token != nullptr && &of(attempt.member) == &nobody_) tokens_->unjudged.insert(*token);
    of(attempt.member).on_reply(attempt, reply);
  }
  void on_end(const Attempt& attempt, const service::Ending& ending) override {
    of(attempt.member).on_end(attempt, ending);
  }
  void on_cancel(const Attempt& attempt) override { of(attempt.member).on_cancel(attempt); }

  const Histories& histories_;
  const std::shared_ptr<Tokens> tokens_ = std::make_shared<Tokens>();
  std::map<const History*, std::unique_ptr<ServiceObserver>> checkers_;
  // The history that has sent the latest reply of each watch stream, by the call's id. The
  // member may be in another history by the time that the last events reach the client.
  std::map<std::uint64_t, const History*> streams_;
  ServiceObserver nobody_;
};

}  // namespace

std::unique_ptr<ServiceObserver> make_service_router(const World& world, const ServiceSpec& spec,
                                                     Histories& histories, Violations& violations,
                                                     Marks& marks) {
  if (!histories.may_branch())
    return make_service_checker(world, spec, histories.all().front().checks.calls(), violations,
                                marks);
  return std::make_unique<ServiceRouter>(world, spec, histories, violations, marks);
}

}  // namespace vesper::sim
