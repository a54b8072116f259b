// What the cases of a property have done together. It shows whether a pass means anything.
#pragma once

#include <map>
#include <string>

#include "sim/property/case.h"

namespace vesper::property {

class Summary {
 public:
  // A case that has passed.
  void add(const CaseReport& report);

  // Lines for the uncaught errors, the remarks and the conditions of sometimes().
  std::string details() const;
  bool passes() const;
  // The line PASS or FAIL. Throws if the property holds only because nothing has happened.
  std::string verdict(const std::string& property) const;

 private:
  std::uint64_t cases_ = 0;
  History sum_;
  std::map<std::string, std::uint64_t> sometimes_;  // in how many cases each has held
  struct Remarked {
    sim::CallRemark first;
    std::uint64_t cases = 0;
  };
  std::map<sim::CallRemark::Kind, Remarked> remarks_;
};

}  // namespace vesper::property
