// Records what the clients and the faults did in one case of a property test. The case's report
// uses this record, for example to cite the calls that led to a failure.
#pragma once

#include <map>
#include <set>

#include "sim/property/running.h"
#include "sim/property/values.h"

namespace vesper::sim {
class StoreModel;
}

namespace vesper::property {

struct History {
  struct Line {
    Time at;
    std::string who;
    std::string text;
  };
  struct Call {
    enum class Kind : std::uint8_t { kRead, kWrite, kWatch };
    std::uint64_t id;  // sim::ClientCall::id
    int client;
    std::vector<Keys> keys;
    Kind kind = Kind::kRead;
    // The call's answer reflects the changes of `keys` in the revisions (after, revision].
    Revision after = 0;
    Revision revision = 0;  // 0 if the call has no answer
    int operation = 0;      // as in Visit
    Time at = 0ms;          // as in Visit
  };
  // One call of the user's program, for the systematic search (pair_search.h).
  struct Visit {
    enum class Kind : std::uint8_t { kRead, kWrite, kWatch, kWait };
    // Names the place in the program: this call and the previous call, without their values.
    std::string site;
    Kind kind = Kind::kRead;
    bool has_stream = false;  // the call waits on a watch, or the process renews a lease
    bool is_background = false;
    int client = 0;     // if is_background: the index of the background program
    int operation = 0;  // the index among the client's operations, from 0
    int call = 1;       // the call's number, counted as in ClientFault::call
    Time at;            // since the start of the plan
  };
  using Errors = std::map<std::string, std::uint64_t>;  // how often each error has occurred

  const Running* running = nullptr;
  std::vector<Line> lines;
  std::vector<Call> calls;
  std::map<std::string, std::string> open_writes;  // each client's unanswered write
  std::vector<Visit> visits;                       // only the first few thousand are kept
  // Each injected fault's site and kind.
  std::set<std::pair<std::string, ClientFault::Kind>> strikes;
  std::uint64_t operations = 0;  // operations that have begun
  std::uint64_t completed = 0;   // operations whose program ran to its end
  std::uint64_t faults = 0;
  Time long_fault = 0ms;                   // the real length of Fault::kLong at the case's end
  std::string last_error;                  // the last uncaught error before the first fault
  std::map<std::string, Errors> uncaught;  // by the name of the Client function that threw

  void add(Instant at, std::string who, std::string text) {
    lines.push_back({to_time(at), std::move(who), std::move(text)});
  }
  // Returns a change that the client has missed, if any. Such a change came after the client's last
  // call on that key, but before the revision at which the client's last watch starts.
  std::optional<KeyValue> missed_by(int client, const sim::StoreModel& model) const;
  // Whether, from calls[first_call] on, the client has received changes from a watch, has then
  // written, and now watches the same keys again.
  bool has_reacted(int client, std::size_t first_call) const;
};

}  // namespace vesper::property
