// GET /health, /livez, /readyz and their single checks, with etcd's names and words.
#pragma once

#include <bitset>

#include "core/service/environment.h"
#include "net/api/replies.h"

namespace vesper::net::api {

HttpReply text_reply(int status, std::string text);

class CheckHealth {
 public:
  // Nullopt: there is no such probe.
  static std::optional<CheckHealth> parse(std::string_view target);

  // Whether the reply depends on a linearizable read.
  bool needs_read() const { return checks_[kLinearizableRead]; }
  HttpReply reply(const service::Replica& node,
                  const std::optional<service::RpcError>& read_error) const;

 private:
  enum Check : std::uint8_t {
    kNoSpace,
    kCorruption,
    kLocalRead,
    kLinearizableRead,
    kVoter,
    kChecks
  };

  std::bitset<kChecks> checks_;
  bool is_json_ = false;
  bool is_verbose_ = false;
};

}  // namespace vesper::net::api
