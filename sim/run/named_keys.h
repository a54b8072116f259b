// Tracks the keys that a scenario's conditions name, as of the last entry that any member has
// applied. A live run (`vesper-sim serve`) reads these keys here instead of in the model of the
// store. The model keeps the whole history, so its memory grows as long as the run lasts.
#pragma once

#include "sim/run/key_source.h"
#include "sim/scenario/scenario.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class NamedKeys final : public KeySource, public WorldObserver {
 public:
  explicit NamedKeys(const Scenario& scenario) {
    for (const ConditionValue& value : condition_values(scenario, &Condition::stored_values)) {
      keys_.try_emplace(value.name);
      if (value.stored == Stored::kCount) counts_.try_emplace(value.name);
    }
    for (const auto& [key, value] : scenario.at_end.values) keys_.try_emplace(key);
  }

  std::vector<kv::KeyValue> find(const std::string& key) const override {
    const kv::Record& record = keys_.at(key);
    return record ? std::vector{record.fields()} : std::vector<kv::KeyValue>();
  }
  std::uint64_t count(const std::string& prefix) const override {
    return static_cast<std::uint64_t>(counts_.at(prefix));
  }

  void on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& /*disk*/) override {
    if (keys_.empty() || node.machine() == nullptr) return;
    Index& newest = applied_[node.view().cluster];
    if (node.view().applied <= newest) return;
    newest = node.view().applied;
    for (auto& [key, record] : keys_) {
      const kv::Record* const held = node.machine()->store().get(key);
      record = held != nullptr ? *held : kv::Record();
    }
    for (auto& [prefix, keys] : counts_)
      keys = node.machine()->store().keys().count({prefix, end_of(prefix)});
  }

 private:
  std::map<std::string, kv::Record> keys_;
  std::map<std::string, std::int64_t> counts_;  // by prefix
  std::map<ClusterId, Index> applied_;
};

}  // namespace vesper::sim
