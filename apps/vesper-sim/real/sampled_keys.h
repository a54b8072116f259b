// Samples the keys that a scenario's conditions name, at the node that has applied the most.
#pragma once

#include "apps/vesper-sim/real/messages.h"
#include "apps/vesper-sim/real/real_world.h"
#include "sim/run/key_source.h"
#include "sim/scenario/scenario.h"

namespace vesper::app::real {

class SampledKeys final : public sim::KeySource {
 public:
  // The world keeps callbacks into this object, so no event may run after its destruction.
  SampledKeys(const sim::Scenario& scenario, RealWorld& world);

  std::vector<kv::KeyValue> find(const std::string& key) const override;
  std::uint64_t count(const std::string& prefix) const override {
    return ranges_.at({prefix, end_of(prefix)}).page.count;
  }

 private:
  struct Sampled {
    KeyPage page;
    std::map<NodeId, std::uint64_t> calls;  // the latest at each node
  };
  void sample_again();

  RealWorld& world_;
  std::map<std::pair<std::string, std::string>, Sampled> ranges_;  // by key and end
};

}  // namespace vesper::app::real
