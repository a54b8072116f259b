// Checks how often each call takes effect, over all its attempts. The checker recognises a call's
// write by a tag: the id of the lease that the call grants, or a value or member address that
// contains '#'. The effects of calls without a tag are not counted.
//   at-most-once  a call takes effect at most once, and no client library repeats an attempt that
//                 may have taken effect
//   no-effect     a call whose attempts all ended "without an effect" changes nothing
#pragma once

#include "sim/check/service/facts.h"

namespace vesper::sim {

class EffectChecker {
 public:
  explicit EffectChecker(const Facts& facts) : facts_(facts) {}

  void on_open(const Attempt& attempt);
  void on_end(const Attempt& attempt, const service::Ending& ending);
  void on_retry(const Attempt& attempt, const service::Ending& ending) const;
  // The model of the store has carried out this operation.
  void on_write(const kv::Operation& operation);
  void on_members(const raft::Configuration& committed);

 private:
  struct Tally {
    Attempt last;
    std::set<std::uint64_t> calls;  // the calls with this tag; a program may write a value twice
    int possible = 0;               // attempts that may take effect
    int effects = 0;
  };
  void check(const Tally& tally) const;

  const Facts& facts_;
  std::map<std::string, Tally> tallies_;  // by tag
};

}  // namespace vesper::sim
