// What the clients and the faults of one case did, for its report and for the witnesses of a
// failure.
#pragma once

#include "sim/property/running.h"
#include "sim/property/values.h"

namespace vesper::property {

struct History {
  struct Line {
    Time at;
    std::string who;
    std::string text;
  };
  struct Call {
    std::uint64_t id;  // of the sim::ClientCall
    int client;
    std::vector<Keys> keys;
  };
  const Running* running = nullptr;
  std::vector<Line> lines;
  std::vector<Call> calls;
  std::uint64_t operations = 0;  // that began
  std::uint64_t completed = 0;   // operations whose program ran to its end
  std::uint64_t faults = 0;
  std::string last_error;  // that ended an operation before any fault

  void add(Instant at, std::string who, std::string text) {
    lines.push_back({to_time(at), std::move(who), std::move(text)});
  }
};

}  // namespace vesper::property
