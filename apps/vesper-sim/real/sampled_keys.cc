#include "apps/vesper-sim/real/sampled_keys.h"

#include "sim/check/liveness/reach.h"

namespace vesper::app::real {

SampledKeys::SampledKeys(const sim::Scenario& scenario, RealWorld& world) : world_(world) {
  for (const auto& value : condition_values(scenario, &sim::Condition::stored_values))
    ranges_.try_emplace(
        {value.name, value.stored == sim::Stored::kCount ? end_of(value.name) : ""});
  if (!ranges_.empty()) sample_again();
}

std::vector<kv::KeyValue> SampledKeys::find(const std::string& key) const {
  const KeyPage& page = ranges_.at({key, ""}).page;
  if (page.keys.empty()) return {};
  const auto& [name, stored] = *page.keys.begin();
  return {{.key = name,
           .value = stored.value,
           .created = stored.created,
           .revision = stored.modified,
           .version = stored.version}};
}

void SampledKeys::sample_again() {
  world_.after(kSampleInterval, [this] { sample_again(); });
  std::optional<NodeId> newest;
  for (const NodeId node : sim::all_machines(world_.config())) {
    if (!sim::takes_part(world_, node) || !world_.has_answered(node)) continue;
    if (!newest || world_.view(node).applied > world_.view(*newest).applied) newest = node;
  }
  if (!newest) return;
  for (auto& [range, sampled] : ranges_) {
    std::uint64_t& call = sampled.calls[*newest];
    if (world_.calls().is_open(call)) continue;
    const auto keep = [&known = sampled.page](const HttpOutcome& outcome) {
      const std::optional<KeyPage> page = page_in(outcome);
      if (page && page->revision > known.revision) known = *page;
    };
    call = world_.calls().begin(*newest, call_for(KeyQuery{range.first, range.second}), keep);
  }
}

}  // namespace vesper::app::real
