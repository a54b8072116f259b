// Orders requests by self-clocked fair queueing. Each request has a weight (its cost) and belongs
// to a flow. All flows are served the same total weight, however much each flow has queued. Within
// a flow, the lowest request id comes first.
#pragma once

#include <map>
#include <set>

#include "core/base/types.h"

namespace vesper::node {

class FairQueue {
 public:
  // A client has separate flows for its light and its heavy requests, because one client (an
  // address or a user) may stand for many programs.
  struct FlowId {
    std::uint64_t client = 0;
    bool is_light = false;
    auto operator<=>(const FlowId&) const = default;
  };

  void push(FlowId id, RequestId request, std::uint64_t weight);
  // Requires: the queue is not empty.
  RequestId front() const;
  enum class Exit : std::uint8_t { kServed, kDropped };  // only kServed is charged to the flow
  void erase(FlowId id, RequestId request, Exit exit);
  // The approximate weight that is served before a new request of this flow.
  std::uint64_t weight_before(FlowId id) const;
  // `requests` is the number of requests that the owner expects in the queue.
  void verify(std::size_t requests) const;

 private:
  struct Flow {
    std::map<RequestId, std::uint64_t> requests;  // with their weights; not empty
    std::uint64_t weight = 0;
    std::uint64_t start = 0;  // the virtual start time of the first request

    std::uint64_t finish() const { return start + requests.begin()->second; }
  };

  std::map<FlowId, Flow> flows_;
  std::set<std::pair<std::uint64_t, FlowId>> turns_;  // by Flow::finish
  std::uint64_t virtual_time_ = 0;
  std::uint64_t weight_ = 0;
};

}  // namespace vesper::node
