// Sends requests to the node, and keeps what to do with their answers. That is done after the
// node's turn, because it may ask the node again. Service owns it.
#pragma once

#include <functional>
#include <map>

#include "core/service/environment.h"
#include "core/service/requests.h"

namespace vesper::service {

// How long to wait for a leader.
enum class Wait : std::uint8_t { kBriefly, kThroughElection };

// When this read is done, the node has all that was committed before. The rules may deny it.
inline node::Request read_barrier(Wait wait) {
  static const Execute kNothing({kv::Transaction()});
  if (wait == Wait::kBriefly) return node::Get{.key = "health", .at_follower = true};
  return node::Call{as_text(kNothing.operation)};
}

// When this read is done, the node has all that it has shown before its restart.
inline node::Request local_barrier() {
  static const Execute kNothing({kv::Range{.keys = {"health", {}}, .serializable = true}});
  return node::Call{as_text(kNothing.operation)};
}

class NodeClient {
 public:
  using Then = std::function<void(const node::Answer&)>;

  explicit NodeClient(Replica& replica) : replica_(replica) {}

  // Without `then`, the answer is ignored. After stop(), it does nothing.
  RequestId ask(const node::Request& request, Then then = {}) {
    if (has_stopped_) return {};
    const RequestId id = replica_.submit(request);
    if (then) expect(id, std::move(then));
    return id;
  }
  void expect(RequestId id, Then then) {
    waiting_.emplace_hint(waiting_.end(), id, std::move(then));
  }

  void on_answer(RequestId id, const node::Answer& answer) {
    if (auto found = waiting_.extract(id)) due_.emplace_back(std::move(found.mapped()), answer);
  }
  bool has_due() const { return !due_.empty(); }
  void run() {
    for (const auto& [then, answer] : due_) then(answer);
    due_.clear();
  }

  std::size_t size() const { return waiting_.size() + due_.size(); }
  bool has_stopped() const { return has_stopped_; }
  void stop() {
    has_stopped_ = true;
    waiting_.clear();
    due_.clear();
  }

 private:
  Replica& replica_;
  bool has_stopped_ = false;
  std::map<RequestId, Then> waiting_;
  std::vector<std::pair<Then, node::Answer>> due_;
};

}  // namespace vesper::service
