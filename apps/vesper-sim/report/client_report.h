// Prints the latency and the outages that the clients have seen, in one run and in a hunt.
#pragma once

#include <map>
#include <string>

#include "apps/vesper-sim/hunt/plan.h"
#include "core/base/json_object.h"
#include "sim/run/runner.h"

namespace vesper::app {

// A line with its newline. Empty if the clients have made no operation.
std::string clients_line(const sim::RunResult& result);
// Adds the members "latency" and "outage", with times in seconds.
void add_clients(const sim::RunResult& result, JsonObject& json);

// For each scenario of a hunt, and for each value of --set. HuntReport owns one.
class ClientReport {
 public:
  // The plan must outlive this object.
  explicit ClientReport(const HuntPlan& plan) : plan_(plan) {}

  // Takes the results in any order.
  void add(std::size_t run, const sim::RunResult& result);
  // One line, or a table if the hunt has several scenarios or values.
  std::string text() const;
  // Adds the member "clients".
  void add_to(JsonObject& json) const;

 private:
  using Times = std::map<Duration, std::uint64_t>;  // how many seeds have had each time
  struct Row {
    std::uint64_t seeds = 0;
    std::uint64_t seeds_with_clients = 0;
    std::uint64_t failures = 0;
    std::uint64_t elections = 0;
    std::uint64_t served = 0;  // operations
    std::uint64_t ended = 0;   // likewise
    Times p50;
    Times p99;
    Times outages;  // the longest of each seed
    std::size_t worst_run = 0;
  };

  std::string label_of(std::size_t group) const;

  const HuntPlan& plan_;
  std::map<std::size_t, Row> rows_;  // by HuntPlan::group_of
};

}  // namespace vesper::app
