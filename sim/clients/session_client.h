// One simulated client's session and its current put: which attempts are in progress, whether one
// of them may have taken effect, and the final answer for the client. All attempts are one
// operation. Crowd owns one for each client. A plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/node/api/environment.h"
#include "core/store/sessions.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class SessionClient {
 public:
  struct Put {
    OperationId id;
    std::string key;
    std::string value;
    kv::IdempotencyKey once;
  };

  bool is_registered() const { return session_ != SessionId(); }
  void on_registered(SessionId session);

  // Requires: registered, and no put is in progress. Ensures: the put has a new request number.
  void begin(OperationId id, std::string key, std::string value);
  const std::optional<Put>& put() const { return put_; }
  // An attempt of the put is sent, in this slot of the crowd.
  void on_try(std::uint32_t slot);
  // Every attempt has failed, and another may follow.
  bool may_try_again() const { return put_.has_value() && open_.empty(); }

  struct Ended {
    bool is_over = false;    // the put is over
    bool try_again = false;  // no attempt is in progress
    // If is_over: the answer for the client; nullopt: it gives up, and the put may take effect.
    std::optional<node::Answer> told;
    std::vector<std::uint32_t> abandoned;  // slots of attempts that are still in progress
  };
  // The attempt in this slot was answered; nullptr: its client stopped waiting for it.
  Ended on_end(std::uint32_t slot, const node::Answer* answer);

 private:
  Ended finish(std::optional<node::Answer> told);

  SessionId session_;
  RequestNumber last_;
  std::optional<Put> put_;
  std::vector<std::uint32_t> open_;
  std::uint64_t tries_ = 0;
  bool may_have_effect_ = false;  // an attempt that is over has taken effect or may still do so
};

}  // namespace vesper::sim
