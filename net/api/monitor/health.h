// GET /health, /livez, /readyz and their single checks, with etcd's names and words.
#pragma once

#include <bitset>

#include "core/service/environment.h"
#include "net/api/replies.h"

namespace vesper::net::api {

HttpReply text_reply(int status, std::string text);

struct CheckHealth {
  // Nullopt: there is no such probe.
  static std::optional<CheckHealth> parse(std::string_view target);

  // Whether the reply depends on a linearizable read.
  bool needs_read() const { return checks[kLinearizableRead]; }
  // Each follows etcd's words for the failure, unless it is empty (net/api/refusal_cause.h).
  struct Causes {
    std::string no_leader;
    std::string corruption;
  };
  HttpReply reply(const service::Replica& node, const std::optional<service::RpcError>& read_error,
                  const Causes& causes = {}) const;
  // By the answer to that read alone.
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
  HttpReply healthy() const;
  static HttpReply text(int status, const std::string& line) {
    return text_reply(status, line + '\n');
  }

  enum Check : std::uint8_t {
    kNoSpace,
    kCorruption,
    kLocalRead,
    kLinearizableRead,
    kVoter,
    kChecks
  };

  bool is_json = true;  // as /health answers
  bool is_verbose = false;
  bool is_readiness = false;
  std::bitset<kChecks> checks;
};

}  // namespace vesper::net::api
