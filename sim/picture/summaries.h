// Summarises requests and answers in a few words, for the operation log. To serve a client's call,
// the service submits a request to its node. The call and that request get equal summaries, which
// is how the log matches them.
#pragma once

#include "core/store/command.h"
#include "sim/picture/client_words.h"
#include "sim/picture/operation_log.h"
#include "sim/service/call.h"

namespace vesper::sim {

Summary summary_of(const kv::Operation& operation);
Summary summary_of(const node::Request& request);
Summary summary_of(const ClientCall& call);
Summary summary_of(const service::Message& message);
// Return a suffix that names the caller, such as " as 'ann'", or an empty string.
std::string caller_in(const node::Request& request);
std::string caller_in(const Attempt& attempt);

std::string in_brief(const kv::CallCommand& call);
std::string in_brief(const node::Answer& answer);
std::string in_brief(const service::Reply& reply);

}  // namespace vesper::sim
