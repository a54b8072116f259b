// Finds a program that repeats a request which can never succeed again: with a lease that has
// ended, with an invalid token, or for a revision that is compacted. The refusals of one such
// request form a series. A series is first a suspicion, and becomes a certain remark (a reported
// mistake) once it has enough refusals and has lasted long enough.
#pragma once

#include "sim/remarks/facts.h"

namespace vesper::sim::remarks {

struct Refusal {
  enum class Of : std::uint8_t { kWatch, kRead, kLease, kToken };
  Of of = Of::kWatch;
  std::string subject;  // names the keys, the lease or the user in the remark's text
  // The requested revision, or the token's expiry time. A different value begins a new series.
  std::int64_t detail = 0;
};

class Refusals {
 public:
  explicit Refusals(Facts& facts) : facts_(facts) {}

  void add(const Refusal& refusal, const CallRemark::Source& source);
  // Ends a series, because the program has changed its request or the request has succeeded.
  void end(Refusal::Of of, const std::string& subject) { series_.erase({of, subject}); }
  void end_unless(const Refusal& same);
  void forget() { series_.clear(); }
  bool is_empty() const { return series_.empty(); }
  // Whether some series is still going on and has not become a certain remark yet.
  bool has_suspicion() const;
  // Whether the subject's series has enough refusals for a remark, however short its duration is.
  bool is_repeated(Refusal::Of of, const std::string& subject) const;
  // Forgets the series that have stopped.
  void review();
  // Appends the suspicions only. add() has already stored the certain remarks in Facts.
  void report(CallRemarks& remarks) const;

 private:
  struct Series {
    std::int64_t detail = 0;
    Instant first;
    Instant last;
    CallRemark::Source source;  // the call that was refused last
    int count = 0;
    int bursts = 0;  // refusals that arrive together count as one burst
    Instant burst_began;
    bool has_remark = false;
  };

  Facts& facts_;
  std::map<std::pair<Refusal::Of, std::string>, Series> series_;
};

}  // namespace vesper::sim::remarks
