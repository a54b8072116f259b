// Finds a program that repeats a request which can never succeed again: with a lease that has
// ended, with an invalid token, or for a revision that is compacted.
#pragma once

#include "sim/remarks/facts.h"

namespace vesper::sim::remarks {

struct Refusal {
  enum class Of : std::uint8_t { kWatch, kRead, kLease, kToken };
  Of of = Of::kWatch;
  std::string subject;  // words for the keys, the lease or the user
  // The revision, or when the token expires. A request with another one begins a new series.
  std::int64_t detail = 0;
};

class Refusals {
 public:
  explicit Refusals(Facts& facts) : facts_(facts) {}

  void add(const Refusal& refusal, const CallRemark::Source& source);
  // The program has changed its request, or the request has succeeded.
  void end(Refusal::Of of, const std::string& subject) { series_.erase({of, subject}); }
  void end_unless(const Refusal& same);
  void forget() { series_.clear(); }
  bool is_empty() const { return series_.empty(); }
  // Whether a series goes on, and has not got its remark yet.
  bool has_suspicion() const;
  // Whether it has been refused often enough for a remark, though perhaps not for long enough.
  bool is_repeated(Refusal::Of of, const std::string& subject) const;
  // Forgets the series that have stopped.
  void review();
  // The suspicions. Remarks are final, so they are among the facts.
  void report(CallRemarks& remarks) const;

 private:
  struct Series {
    std::int64_t detail = 0;
    Instant first;
    Instant last;
    CallRemark::Source source;  // of the last refusal
    int count = 0;
    bool has_remark = false;
  };

  Facts& facts_;
  std::map<std::pair<Refusal::Of, std::string>, Series> series_;
};

}  // namespace vesper::sim::remarks
