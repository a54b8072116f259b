#include "sim/clients/session_client.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

// After this many attempts the client gives up, because a cluster without a majority never answers.
// An election uses about ten attempts: until it is over, all nodes still name the old leader.
constexpr std::uint64_t kTriesMax = 40;

}  // namespace

void SessionClient::on_registered(SessionId session) {
  VESPER_CHECK(session != SessionId() && !put_);
  session_ = session;
  last_ = RequestNumber();
}

void SessionClient::begin(OperationId id, std::string key, std::string value) {
  VESPER_CHECK(is_registered() && !put_);
  last_ = last_.next();
  put_ = Put{id, std::move(key), std::move(value), {session_, last_}};
  tries_ = 0;
  may_have_effect_ = false;
}

void SessionClient::on_try(std::uint32_t slot) {
  VESPER_CHECK(put_.has_value());
  open_.push_back(slot);
  ++tries_;
}

SessionClient::Ended SessionClient::on_end(std::uint32_t slot, const node::Answer* answer) {
  VESPER_CHECK(std::erase(open_, slot) == 1);
  if (answer != nullptr && is_done(*answer)) return finish(*answer);
  if (answer != nullptr && std::holds_alternative<node::PutRefused>(*answer)) {
    // Whatever the reason, this session is no longer usable.
    session_ = SessionId();
    return finish(*answer);
  }
  const bool is_unknown = answer == nullptr || std::holds_alternative<node::Unknown>(*answer);
  may_have_effect_ = may_have_effect_ || is_unknown;
  if (!open_.empty()) return {};
  if (tries_ < kTriesMax) return {.try_again = true};
  return may_have_effect_ ? finish(std::nullopt) : finish(*answer);
}

SessionClient::Ended SessionClient::finish(std::optional<node::Answer> told) {
  put_.reset();
  return {.is_over = true, .told = std::move(told), .abandoned = std::exchange(open_, {})};
}

}  // namespace vesper::sim
