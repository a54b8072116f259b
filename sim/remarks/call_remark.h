// A remark reports a mistake of the user's program that shows in the program's calls, such as the
// use of an expired lease. The judge in sim/remarks/judge.h finds these mistakes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace vesper::sim {

struct CallRemark {
  enum class Kind : std::uint8_t {
    kAbandonedWatch,
    kCompactionLoop,
    kSkippedEvents,
    kLateWatch,
    kLostRevision,
    kDeadLease,
    kLostRegistration,
    kRefusedToken,
  };
  // The call that shows the mistake.
  struct Source {
    std::string client;
    std::uint64_t call = 0;     // ClientCall::id
    std::int64_t watcher = -1;  // the watcher's id, if the call is a watch stream
    bool operator==(const Source&) const = default;
  };

  Kind kind = Kind::kAbandonedWatch;
  Duration at;  // since the start of the run
  Source source;
  std::string text;  // what has happened, and what a correct client does
  // If false, the remark is only a suspicion: the program had too little time to react, or may have
  // reacted on another connection. A suspicion can explain a failure, but proves nothing.
  bool is_certain = false;

  bool operator==(const CallRemark&) const = default;
};
using CallRemarks = std::vector<CallRemark>;

// The name of each CallRemark::Kind, as used in reports and in the manual.
inline constexpr std::string_view kCallRemarkWords[] = {
    "abandoned watch", "compaction loop", "skipped events",    "late watch",
    "lost revision",   "dead lease",      "lost registration", "refused token"};

// Returns a text such as "remark: dead lease at 1.250s (connection 2): ...". The text begins with
// "suspicion" instead if the remark is not certain.
std::string describe(const CallRemark& remark);
// These return one line for each certain remark, and for each suspicion, respectively. Print
// suspicions only in the report of a failure.
std::string lines_of_remarks(const CallRemarks& remarks);
std::string lines_of_suspicions(const CallRemarks& remarks);

}  // namespace vesper::sim
