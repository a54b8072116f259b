// Judges every answer to a call at its place in the log, against StoreModel. The model follows the
// first node that applies each entry, and takes the operation from the client, not from the entry.
// No order is searched, so the time is linear in the number of calls.
//   store-model     an answer is the model's, and a node has as many keys as the model
//   stale-read      unless it is serializable, a read sees all that any node had applied before
//   exactly-once    a write takes effect at most once, and only if a client sent it
//   rights          GET and PUT /request are denied exactly if the model's rules deny them
//   lost-write, rejected-write  as in applied.h
// leases.h lists more.
#pragma once

#include "core/node/node.h"
#include "sim/check/clients/evidence.h"
#include "sim/check/clients/leases.h"
#include "sim/check/safety/altered.h"
#include "sim/service/call.h"
#include "sim/world/marks.h"
#include "sim/world/observers.h"

namespace vesper::sim {

// Follows the model.
class ModelListener {
 public:
  virtual ~ModelListener() = default;
  // The model has just taken this entry's operation.
  virtual void on_write(const kv::Operation& operation, const StoreModel::Expected& result) = 0;
  // The entry that the model has just applied has begun or ended the own lease of a key.
  virtual void on_own_lease(kv::LeaseId lease, bool has_ended) = 0;
  // The history begins with this lease.
  virtual void on_inherited(kv::LeaseId lease) = 0;
};

class CallChecker final : public Checker {
 public:
  // `fastest`: the highest drift of a clock, at least 0. `altered` must outlive this.
  CallChecker(const Altered& altered, std::uint64_t memory_max, Drift fastest,
              RequestLimits request_limits = {})
      : altered_(altered),
        memory_max_(memory_max),
        request_limits_(request_limits),
        leases_(fastest, violations_) {}

  const LeaseChecker& leases() const { return leases_; }
  const StoreModel& model() const { return model_; }
  const Marks& marks() const { return marks_; }
  bool is_any_altered() const { return altered_.any(); }
  // The history begins with this store, which is the state after the entry `last`.
  void begin_with(Instant at, LogPosition last, const kv::Store& store);
  // The first leader's no-op will raise the revision. TimelineChecker judges the new revision.
  void await_new_revision() { awaits_new_revision_ = true; }
  // The entry with which the history begins; 0 if it begins with an empty store.
  Index first() const { return first_; }
  // The last entry that any node has applied.
  Index last() const { return first_.plus(moments_.size() - 1); }
  // A member that is before first() has not received the first snapshot, so its store is empty.
  StoreModel::Moment state_after(Index entry) const {
    if (entry < first_) return {};
    return moments_[static_cast<std::size_t>(std::min(entry, last()).value() - first_.value())];
  }
  // The last node::Call that any node has taken.
  const SharedCall& submitted() const { return submitted_; }
  // It must outlive the last event.
  void set_listener(ModelListener& listener) { listener_ = &listener; }
  // They hear of each change of the model.
  void set_audience(const Observers& audience) { audience_ = audience; }

  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_opened(Instant /*at*/, const node::Node& node) override {
    applied_[node.view().id] = node.view().applied;
  }
  void on_clock_jumped(Instant /*at*/, Duration by) override { leases_.on_clock_jumped(by); }
  void on_restored(Instant, const node::NodeView& view, LogPosition last, std::uint64_t) override {
    applied_[view.id] = last.index;
  }
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_request_answered(Instant at, NodeId node, RequestId request,
                           const node::Answer& answer) override;

 private:
  void follow_own_leases(Instant at, NodeId node);
  void raise_revision(Instant at, NodeId node, const raft::Entry& entry);
  struct Taken {
    RequestId request;
    SharedCall call;
    Index newest;  // the last entry that any node had applied at that time
    Index entry;   // of a write that has taken effect
    StoreModel::Expected expected;
    bool is_rejected = false;
  };

  StoreModel::Moment state_of(NodeId node) { return state_after(applied_[node]); }
  void apply_first(Instant at, const node::NodeView& view, const raft::Entry& entry,
                   const node::Applied& applied);
  void apply_write(Instant at, NodeId node, const kv::CallCommand& call);
  void judge_rights(NodeId node, OperationRef asked, const kv::Operation& operation,
                    kv::Caller caller, StoreModel::Moment at, bool is_denied);
  void apply_upkeep(Instant at, NodeId node, ByteView bytes);
  void judge(NodeId node, Taken& taken, Index place, const StoreModel::Expected& answer);
  void report(const char* invariant, NodeId node, const Taken& taken, const std::string& what,
              const Witnesses& others = {});
  void tell_change(Instant at, const kv::Operation& operation) const;

  const Altered& altered_;
  const std::uint64_t memory_max_;
  const RequestLimits request_limits_;
  StoreModel model_;
  Observers audience_;
  ModelListener* listener_ = nullptr;
  Index first_;
  std::vector<StoreModel::Moment> moments_{1};  // after each entry, from `first_` on
  std::map<RequestId, Taken> taken_;            // until nothing more may happen to them
  std::map<RequestId, std::pair<std::string, kv::KeptCaller>> gets_;
  std::map<NodeId, Index> applied_;
  Term term_;  // of the last entry
  LeaseChecker leases_;
  SharedCall submitted_;
  Marks marks_;
  bool awaits_new_revision_ = false;
};

}  // namespace vesper::sim
