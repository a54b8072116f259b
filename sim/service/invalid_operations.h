// Operations that fail in every state, each with its failure. Clients send them, and a checker
// expects these failures, without asking the store's own validation.
#pragma once

#include "core/service/requests.h"

namespace vesper::sim {

struct InvalidOperation {
  service::Execute request;
  kv::Failure why;
};

const std::vector<InvalidOperation>& invalid_operations();

}  // namespace vesper::sim
