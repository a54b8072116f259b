// Runs single cases of properties.
#pragma once

#include "sim/property/case.h"

namespace vesper::property {

using Body = std::function<Task<>(Client&)>;

inline void run_once(Simulation& simulation, const Body& body,
                     std::optional<ClientFault> fault = {}) {
  const Plan<int> plan{.operations = {{.what = 0, .fault = fault}}};
  simulation.run(plan, [&](Client& client, int) { return body(client); });
}

inline void run_plan(Simulation& simulation, const Plan<Body>& plan) {
  simulation.run(plan, [](Client& client, const Body& body) { return body(client); });
}

inline CaseReport run_case(const std::function<void(Simulation&)>& property,
                           const sim::Observers& observers = {}) {
  CaseReport report;
  run_case(property, observers, report);
  return report;
}

inline std::string verdict_of(const std::function<void(Simulation&)>& property) {
  const CaseReport report = run_case(property);
  return report.has_failed() ? report.result.violation + ": " + report.result.detail : "passes";
}

inline Task<> put_one(Client& client) {
  return client.put("k", "1");
}

}  // namespace vesper::property
