// Measures which features of requests a run uses, for coverage reports. Each feature is called an
// input. Each alternative of a variant is an input, and so is each value of an enum or a bool. Any
// other field is one input, which counts as used if the field is neither zero nor empty. The list
// of inputs is derived from the request types, and each input has one bit in Marks.
#pragma once

#include <string>
#include <vector>

#include "core/service/requests.h"
#include "sim/world/marks.h"

namespace vesper::sim {

// Sets the bits of the inputs that the argument uses. The operation or request inside an Execute,
// an AskNode or a node::Call is not visited: pass it to mark_inputs separately.
void mark_inputs(const service::Request& request, Marks& marks);
void mark_inputs(const service::CallOptions& options, Marks& marks);
void mark_inputs(const service::Message& message, Marks& marks);
void mark_inputs(const node::Request& request, Marks& marks);
void mark_inputs(const kv::Operation& operation, Marks& marks);

// Returns the names of the inputs that are not set in `marks`, such as "kv::Skip", "kv::Put.lease"
// and "kv::Range.sort_by=kLease". The fields of an unused alternative are left out.
std::vector<std::string> unused_inputs(const Marks& marks);

}  // namespace vesper::sim
