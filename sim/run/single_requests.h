// Records the failures of `put` and `get` steps that have no named client, so that the report of a
// run can show them.
#pragma once

#include <map>
#include <string>

#include "sim/run/trace.h"
#include "sim/world/answers.h"

namespace vesper::sim {

class SingleRequests final : public WorldObserver {
 public:
  // `steps` maps each request to the index of its step. Call this before the first answer arrives.
  void follow(const std::map<OperationId, std::size_t>& steps) { steps_ = &steps; }
  // For the index of each failed step, a text with the answer that the step got.
  const std::map<std::size_t, std::string>& failures() const { return failures_; }

  void on_answer(Instant /*at*/, OperationId id, const node::Answer& answer) override {
    if (!steps_->contains(id) || is_done(answer)) return;
    std::string text = describe(answer);
    if (text.ends_with(' ')) text.pop_back();
    if (const auto leader = leader_in(answer)) text += " to " + name_of(*leader);
    failures_[steps_->at(id)] = "the answer \"" + text + '"';
  }
  void on_give_up(Instant /*at*/, OperationId id) override {
    if (steps_->contains(id)) failures_[steps_->at(id)] = "no answer";
  }

 private:
  const std::map<OperationId, std::size_t>* steps_ = nullptr;
  std::map<std::size_t, std::string> failures_;
};

}  // namespace vesper::sim
