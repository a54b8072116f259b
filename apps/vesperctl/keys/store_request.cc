#include "apps/vesperctl/keys/store_request.h"

#include <iostream>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/keys/request.h"

namespace vesper::ctl {

StoreReply send_to_store(const StoreCommand& options, const std::string& method,
                         JsonObject& request) {
  // Renewals go on for longer than the timeout, which applies to each of them.
  Reply reply = Api(method == "lease/keepalive" ? options.timeout : time_left_of(options.timeout))
                    .send(options.address, "POST", ("/v3/" + method).c_str(), request.finish());
  const bool reads =
      method == "kv/range" || method == "lease/timetolive" || method == "lease/leases";
  const char* const doubt = reads ? "" : "; the request may still take effect";
  if (reply.delivery != Delivery::kAnswered) {
    const bool is_sent = reply.delivery == Delivery::kBroken;
    return {unreachable(options.address + (is_sent ? std::string(" did not answer in time") + doubt
                                                   : " cannot be reached"))};
  }
  StoreReply result{kSuccess, std::move(reply.body)};
  result.parsed = net::parse_json(result.body);
  const net::JsonFields fields = result.parsed;
  if (reply.status == 200 && (fields["header"].IsObject() || fields["result"].IsObject()))
    return result;
  const bool is_unknown = reply.status == 503 && reply.outcome != "rejected";
  fail(error_in(fields, "the reply is not that of a node") + (is_unknown ? doubt : ""));
  result.status = is_unknown ? kUnreachable : kFail;
  return result;
}

void print_if_json(const StoreCommand& options, const StoreReply& reply) {
  if (options.json && !reply.body.empty())
    std::cout << reply.body << (reply.body.ends_with('\n') ? "" : "\n");
}

// The error of a stream is an object.
std::string error_in(net::JsonFields reply, const char* usual) {
  return reply.object("error").text("message", reply.text("error", usual).c_str());
}

std::int64_t int64_in(net::JsonFields object, const char* name) {
  return std::strtoll(object.text(name).c_str(), nullptr, 10);
}

}  // namespace vesper::ctl
