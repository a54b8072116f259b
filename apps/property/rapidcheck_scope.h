// Gives a property what rc::check would give it: RC_TAG, RC_CLASSIFY, RC_LOG and `*generator`.
// RapidCheck's macros find their receivers through variables of the thread, which this class sets.
#pragma once

#include <sstream>

#include "sim/property/case.h"

namespace vesper::property {

class RapidCheckScope final : rc::detail::PropertyContext, rc::gen::detail::GenerationHandler {
 public:
  // `*generator` gives the same values again for the same seed and size.
  RapidCheckScope(std::uint64_t seed, int size) : random_(~seed), size_(size) {}

  void add_to(CaseReport& report) {
    report.tags = std::move(tags_);
    report.log = log_.str();
    report.drawn_values = std::move(drawn_values_);
  }

 private:
  // False makes the macro throw its result, which ends the case.
  bool reportResult(const rc::detail::CaseResult& /*result*/) override { return false; }
  std::ostream& logStream() override { return log_; }
  void addTag(std::string tag) override { tags_.insert(std::move(tag)); }

  rc::detail::Any onGenerate(const rc::Gen<rc::detail::Any>& generator) override {
    try {
      rc::detail::Any value = generator(random_.split(), size_).value();
      std::ostringstream text;
      value.showValue(text);
      drawn_values_.push_back(text.str());
      return value;
    } catch (const rc::GenerationFailure& failure) {
      throw rc::detail::CaseResult(rc::detail::CaseResult::Type::Discard, failure.what());
    }
  }

  rc::Random random_;
  const int size_;
  std::set<std::string> tags_;
  std::ostringstream log_;
  std::vector<std::string> drawn_values_;
  const rc::detail::ImplicitParam<rc::detail::param::CurrentPropertyContext> context_{this};
  const rc::detail::ImplicitParam<rc::gen::detail::param::CurrentHandler> handler_{this};
};

}  // namespace vesper::property
