// Sums up statistics over all cases of a property test. They show the user whether a test that
// passes has really exercised the program.
#pragma once

#include <map>
#include <string>

#include "sim/property/case.h"

namespace vesper::property {

class Summary {
 public:
  // Adds a random case that has passed.
  void add(const CaseReport& report);
  // Adds a case of the systematic search that has passed. Such a case counts only for the remarks,
  // the tags and sometimes(), because the other figures describe the user's own generator.
  void add_planned(const CaseReport& report);

  // Lines for the uncaught errors, the remarks, the tags and the conditions of sometimes().
  std::string details() const;
  bool passes() const;
  // Returns the line that begins with PASS or FAIL. Throws if no operation has completed and some
  // operation failed even without a fault, because a pass would then mean nothing.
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
  std::map<std::string, Count> tags_;
  std::map<sim::CallRemark::Kind, Remarked> remarks_;
};

}  // namespace vesper::property
