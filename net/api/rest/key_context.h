// What the routes /kv, /txn and /watch need in order to call the service.
#pragma once

#include "net/api/backend.h"
#include "net/api/log/observed_responder.h"
#include "net/api/rest/value_body.h"
#include "net/vitals.h"

namespace vesper::net::api {

// The referenced objects outlive all calls.
struct KeyContext {
  Backend& backend;
  Vitals& vitals;
  const CallObservers& observers;
  ValueTypes& types;
  RequestLimits limits;

  // `name` is the call's name in logs, and must be a literal.
  CallOrigin origin_of(const HttpRequest& request, std::string_view name) const {
    return {observers, name, request.credentials.address};
  }
  // Opens the call that serves `request`. The responder may be called before open() returns.
  service::CallId open(const HttpRequest& request, service::Request&& call,
                       service::CallOptions&& options,
                       std::unique_ptr<ObservedResponder> responder) const {
    backend.name_next_call(request);
    responder->observe(call);
    return backend.open(std::move(call), std::move(options), std::move(responder));
  }
};

}  // namespace vesper::net::api
