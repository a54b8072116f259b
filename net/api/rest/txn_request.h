// Parses POST /txn (apps/manual/reference/rest.md) into one transaction of the store.
#pragma once

#include <string>
#include <vector>

#include "core/service/requests.h"
#include "net/http/message.h"

namespace vesper::net::api {

class KeyTransaction {
 public:
  struct Condition {
    std::string key;
    // A key that does not exist compares as if its revision were 0.
    kv::Revision revision = 0;
    bool must_differ = false;
  };

  // Errors: kInvalid (400), which names the place in the body.
  static Result<KeyTransaction> parse(const HttpRequest& request, RequestLimits limits);
  // If a condition fails, the transaction reads the key of each condition. Only call this once.
  service::Execute call(const HttpRequest& /*request*/) { return std::move(call_); }
  // The keys whose conditions have failed, each once, in the order of the request.
  std::vector<std::string_view> failed_keys(const kv::Outcome& outcome) const;

 private:
  KeyTransaction(std::vector<Condition> conditions, service::Execute call)
      : conditions_(std::move(conditions)), call_(std::move(call)) {}

  std::vector<Condition> conditions_;
  service::Execute call_;
};

}  // namespace vesper::net::api
