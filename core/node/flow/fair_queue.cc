#include "core/node/flow/fair_queue.h"

#include <algorithm>

#include "core/base/check.h"

namespace vesper::node {

void FairQueue::push(FlowId id, RequestId request, std::uint64_t weight) {
  Flow& flow = flows_.try_emplace(id, Flow{.start = virtual_time_}).first->second;
  if (!flow.requests.empty()) turns_.erase({flow.finish(), id});
  VESPER_CHECK(flow.requests.emplace(request, weight).second);
  flow.weight += weight;
  weight_ += weight;
  turns_.emplace(flow.finish(), id);
}

RequestId FairQueue::front() const {
  VESPER_CHECK(!turns_.empty() && turns_.size() == flows_.size());
  return flows_.at(turns_.begin()->second).requests.begin()->first;
}

void FairQueue::erase(FlowId id, RequestId request, Exit exit) {
  Flow& flow = flows_.at(id);
  VESPER_CHECK(turns_.erase({flow.finish(), id}) == 1);
  if (exit == Exit::kServed) flow.start = virtual_time_ = std::max(virtual_time_, flow.finish());
  const std::uint64_t weight = flow.requests.extract(request).mapped();
  flow.weight -= weight;
  weight_ -= weight;
  if (flow.requests.empty()) {
    flows_.erase(id);
  } else {
    turns_.emplace(flow.finish(), id);
  }
}

std::uint64_t FairQueue::weight_before(FlowId id) const {
  const auto flow = flows_.find(id);
  if (flow == flows_.end()) return 0;
  return std::min<std::uint64_t>(weight_, flow->second.weight * flows_.size());
}

void FairQueue::verify(std::size_t requests) const {
  std::uint64_t total = 0;
  std::size_t count = 0;
  for (const auto& [id, flow] : flows_) {
    VESPER_CHECK(!flow.requests.empty() && turns_.contains({flow.finish(), id}));
    VESPER_CHECK(flow.start <= virtual_time_);
    std::uint64_t weight = 0;
    for (const auto& [request, each] : flow.requests) weight += each;
    VESPER_CHECK(flow.weight == weight);
    total += weight;
    count += flow.requests.size();
  }
  VESPER_CHECK(turns_.size() == flows_.size());
  VESPER_CHECK(weight_ == total && count == requests);
}

}  // namespace vesper::node
