// What the clients and the faults of one case did, for its report and for the witnesses of a
// failure.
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
    std::uint64_t id;  // of the sim::ClientCall
    int client;
    std::vector<Keys> keys;
    Kind kind = Kind::kRead;
    // Its answer reflects the changes of these keys after the one revision, up to the other.
    Revision after = 0;
    Revision revision = 0;  // 0: it has no answer
  };
  // One call of the user's program, for the systematic search (pair_search.h).
  struct Visit {
    enum class Kind : std::uint8_t { kRead, kWrite, kWatch, kWait };
    std::string site;  // in words: the call without its values, and the call before it
    Kind kind = Kind::kRead;
    bool has_stream = false;  // the process watches, or renews a lease
    bool is_background = false;
    int client = 0;     // or the number of the background program
    int operation = 0;  // among those of its client, from 0
    int call = 1;       // as in ClientFault
    Time at;            // as in the plan
  };
  using Errors = std::map<std::string, std::uint64_t>;  // how often each has occurred

  const Running* running = nullptr;
  std::vector<Line> lines;
  std::vector<Call> calls;
  std::map<std::string, std::string> open_writes;  // by client: its write that has no answer yet
  std::vector<Visit> visits;                       // the first few thousand
  std::set<std::pair<std::string, ClientFault::Kind>> strikes;  // each fault with its site
  std::uint64_t operations = 0;                                 // that began
  std::uint64_t completed = 0;  // operations whose program ran to its end
  std::uint64_t faults = 0;
  Time long_fault = 0ms;                   // what Fault::kLong has stood for at the end
  std::string last_error;                  // that ended an operation before any fault
  std::map<std::string, Errors> uncaught;  // by the function of Client

  void add(Instant at, std::string who, std::string text) {
    lines.push_back({to_time(at), std::move(who), std::move(text)});
  }
  // A change that came after the client's last look at its key, and before its last watch.
  std::optional<KeyValue> missed_by(int client, const sim::StoreModel& model) const;
  // Since this index of `calls`, the client has got changes, has written, and now watches the same
  // keys again.
  bool has_reacted(int client, std::size_t first_call) const;
};

}  // namespace vesper::property
