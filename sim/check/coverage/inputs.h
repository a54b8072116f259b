// Records which inputs a run uses. An input is an alternative of a variant, a value of an enum or a
// bool, or any other field of a request with a value other than zero or empty. The list of inputs
// is derived from the request types, and each input has one bit in Marks.
#pragma once

#include <string>
#include <vector>

#include "core/service/requests.h"
#include "sim/world/marks.h"

namespace vesper::sim {

// The contents of an Execute, an AskNode and a node::Call need a call of their own.
void mark_inputs(const service::Request& request, Marks& marks);
void mark_inputs(const service::CallOptions& options, Marks& marks);
void mark_inputs(const service::Message& message, Marks& marks);
void mark_inputs(const node::Request& request, Marks& marks);
void mark_inputs(const kv::Operation& operation, Marks& marks);

// Names such as "kv::Skip", "kv::Put.lease" and "kv::Range.sort_by=kLease". The fields of an unused
// alternative are left out.
std::vector<std::string> unused_inputs(const Marks& marks);

}  // namespace vesper::sim
