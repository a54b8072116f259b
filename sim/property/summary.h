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
  // A case of the systematic search that has passed. It counts only for the remarks and for
  // sometimes(), because the other figures describe the user's own generator.
  void add_planned(const CaseReport& report);

  // Lines for the uncaught errors, the remarks and the conditions of sometimes().
  std::string details() const;
  bool passes() const;
  // The line PASS or FAIL. Throws if the property holds only because nothing has happened.
  std::string verdict(const std::string& property) const;

 private:
  // In how many cases something has occurred.
  struct Count {
    std::uint64_t random = 0;
    std::uint64_t planned = 0;
  };
  struct Remarked {
    sim::CallRemark first;
    Count cases;
  };

  void count(const CaseReport& report, std::uint64_t Count::*of_its_kind);
  std::string words_of(const Count& cases) const;

  std::uint64_t cases_ = 0;
  History sum_;
  std::map<std::string, Count> sometimes_;
  std::map<sim::CallRemark::Kind, Remarked> remarks_;
};

}  // namespace vesper::property
