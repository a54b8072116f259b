// Checks how a member admits the writes of its clients to the log.
//   admission  the member limits the bytes of writes in flight, and admits no cancelled write
//   fairness   while one client's write waits, the bytes that the member admits from any other
//              client do not much exceed the limit on bytes in flight
#include "core/node/flow/write_window.h"
#include "core/store/cost.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class AdmissionInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  // A flow is a queue of writes. Each client has two flows: one for its light writes
  // (WriteCost::is_light) and one for its heavy writes. The pair holds the client and is_light().
  using FlowId = std::pair<std::uint64_t, bool>;
  struct Write {
    FlowId flow;
    node::WriteCost cost;
    bool has_put = false;
    bool is_passed = false;  // forwarded or proposed
    bool is_cancelled = false;
    // For each other flow, the bytes admitted while this write was the first to wait in its own
    // flow.
    std::map<FlowId, std::uint64_t> overtaken = {};
  };

  void on_request(OpenRequest& asked) override {
    if (const auto* cancel = std::get_if<node::Cancel>(&asked.request)) {
      // Ignore a cancellation while a put of the REST API is open. Before the node proposes such a
      // put, it immediately proposes the calls that it admitted earlier. So the cancelled call may
      // already be in the log, although this checker has not seen that yet.
      const auto write = writes_.find(cancel->call);
      if (write != writes_.end() && !has_puts()) write->second.is_cancelled = true;
    }
    const auto* call = std::get_if<node::Call>(&asked.request);
    if (call == nullptr || !asked.writes()) return;
    kv::Operation operation;
    VESPER_CHECK(
        !kv::decode_operation(as_bytes(call->operation), operation, RequestLimits::widest()));
    const node::WriteCost cost{asked.bytes - call->caller.user.size(),
                               kv::scan_cost(operation, facts_.table())};
    heaviest_ = std::max(heaviest_, cost.weight());
    writes_.emplace(asked.id,
                    Write{{call->requester.client, cost.is_light()}, cost, kv::has_put(operation)});
  }

  bool has_puts() const { return facts_.has_open<node::Put, node::Register>(); }
  // The most bytes that may be in flight. forwarded_bytes_max is only a target: the node may exceed
  // the target with light writes, and with one heavy write.
  std::uint64_t window_max() const { return 2 * options_.forwarded_bytes_max + heaviest_; }

  void on_answer(const OpenRequest& asked, const node::Answer& /*answer*/) override {
    const auto gone = writes_.extract(asked.id);
    if (!gone) return;
    const Write& write = gone.mapped();
    if (write.is_passed) passed_bytes_ -= write.cost.bytes;
  }

  void on_sent(const node::Frame& frame) override {
    if (const auto* forward = std::get_if<node::Forward>(&frame.body))
      on_passed(kv::decode_call(forward->command.view()).value().origin.value().request);
  }

  void on_proposed(const raft::Entry& /*entry*/, const kv::DecodedCall* call) override {
    if (call != nullptr && call->call.origin && call->call.origin->node == facts_.config.id)
      on_passed(call->call.origin->request);
  }

  void on_passed(RequestId id) {
    const auto found = writes_.find(id);
    if (found == writes_.end() || std::exchange(found->second.is_passed, true)) return;
    const Write& passed = found->second;
    facts_.require(!passed.is_cancelled, "admission", "admits a write whose client has left");
    passed_bytes_ += passed.cost.bytes;
    // Fairness is not checked while REST puts are open, because their admission is not visible
    // here.
    if (facts_.node.counts().backlog == 0 || has_puts()) return;
    std::set<FlowId> flows{passed.flow};
    for (auto& [other, each] : writes_) {
      if (each.is_passed || !flows.insert(each.flow).second) continue;
      if (each.has_put && !passed.has_put) continue;  // a put may wait for memory or disk space
      // Starvation is reported only at the end of the turn, because the node may yet refuse the
      // write.
      each.overtaken[passed.flow] += passed.cost.bytes;
      if (each.overtaken[passed.flow] > window_max() + 2 * heaviest_) starved_.push_back(other);
    }
  }

  void on_turn_end() override {
    facts_.require(passed_bytes_ <= window_max(), "admission",
                   "has {} bytes of writes on their way", passed_bytes_);
    for (const RequestId id : std::exchange(starved_, {})) {
      if (writes_.contains(id))
        facts_.report("fairness", "lets a write wait for many of another client", {{id, "waits"}});
    }
  }

  const node::StoreOptions& options_ = facts_.config.store;
  std::map<RequestId, Write> writes_;  // the open calls
  std::uint64_t passed_bytes_ = 0;
  std::uint64_t heaviest_ = 0;  // the largest weight of any write so far
  std::vector<RequestId> starved_;
};

}  // namespace

std::unique_ptr<NodeInvariants> admission_invariants(const NodeFacts& facts) {
  return std::make_unique<AdmissionInvariants>(facts);
}

}  // namespace vesper::sim
