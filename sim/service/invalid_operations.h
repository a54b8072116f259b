// Lists operations that are invalid whatever the store contains, each with its expected failure.
// Simulated clients send these operations, and a unit test compares the expected failures with the
// verdicts of sim/check/clients/validity_model.h.
#pragma once

#include "core/service/requests.h"

namespace vesper::sim {

struct InvalidOperation {
  service::Execute request;
  kv::Failure why;
};

const std::vector<InvalidOperation>& invalid_operations();

}  // namespace vesper::sim
