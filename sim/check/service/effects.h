// Counts the effects of each call over all its attempts. It knows a write by a value, a lease id or
// an address that contains '#'.
//   at-most-once  a call takes effect at most once, and no library repeats one that may take effect
//   no-effect     a call whose attempts all ended "without an effect" has none
#pragma once

#include "sim/check/service/facts.h"

namespace vesper::sim {

class EffectChecker {
 public:
  explicit EffectChecker(const Facts& facts) : facts_(facts) {}

  void on_open(const Attempt& attempt);
  void on_end(const Attempt& attempt, const service::Ending& ending);
  void on_retry(const Attempt& attempt, const service::Ending& ending) const;
  // The model has carried it out.
  void on_write(const kv::Operation& operation);
  void on_members(const raft::Configuration& committed);

 private:
  struct Tally {
    Attempt last;
    std::set<std::uint64_t> calls;  // a user's program may repeat a value
    int possible = 0;               // attempts that may take effect
    int effects = 0;
  };
  void check(const Tally& tally) const;

  const Facts& facts_;
  std::map<std::string, Tally> tallies_;  // by tag
};

}  // namespace vesper::sim
