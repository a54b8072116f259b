// Sends requests to the node, and keeps the callbacks for their answers. The callbacks run after
// the node's turn, because they may send further requests. Service owns this class.
#pragma once

#include <functional>
#include <map>

#include "core/service/environment.h"
#include "core/service/requests.h"

namespace vesper::service {

// How long to wait for a leader.
enum class Wait : std::uint8_t { kBriefly, kThroughElection };

// Returns a dummy linearizable read. Once the read is done, the node has applied all entries that
// were committed before the read began. That is true even if RBAC denies the read.
node::Request read_barrier(Wait wait);

// Returns a dummy serializable read. Once the read is done, the node has caught up with the state
// that it had before its restart.
node::Request local_barrier();

class NodeClient {
 public:
  using Then = std::function<void(const node::Answer&)>;

  explicit NodeClient(Replica& replica) : replica_(replica) {}

  // Submits the request. If `then` is empty, the answer is ignored. Does nothing after stop().
  RequestId ask(const node::Request& request, Then then = {}) {
    if (has_stopped_) return {};
    const RequestId id = replica_.submit(request);
    if (then) expect(id, std::move(then));
    return id;
  }
  void expect(RequestId id, Then then);

  void report(node::MemoryPressure pressure) { replica_.report(pressure); }
  void on_answer(RequestId id, const node::Answer& answer);
  bool has_due() const { return !due_.empty(); }
  void run();

  std::size_t size() const { return waiting_.size() + due_.size(); }
  bool has_stopped() const { return has_stopped_; }
  void stop();

  // Whether the answer to this request is still to come.
  bool awaits(RequestId id) const { return waiting_.contains(id); }
  void verify() const;

 private:
  Replica& replica_;
  bool has_stopped_ = false;
  std::map<RequestId, Then> waiting_;
  std::vector<std::pair<Then, node::Answer>> due_;
};

}  // namespace vesper::service
