#include "apps/vesperctl/client/cluster_client.h"

#include <algorithm>
#include <thread>
#include <utility>

namespace vesper::ctl {

namespace {

using Clock = std::chrono::steady_clock;

// Pause between attempts: shorter than an election, and too short for a person to notice.
constexpr std::chrono::milliseconds kPause{100};
// Redirects followed without a pause: one is normal, and a second may come during a leader change.
constexpr int kHopsAtOnce = 2;
// Longer than any node's own time limit for an answer.
constexpr std::chrono::milliseconds kAnswerTimeout{3000};

}  // namespace

ClusterClient::ClusterClient(std::string address, std::chrono::milliseconds timeout)
    : address_(std::move(address)),
      timeout_(timeout),
      end_(Clock::now() + timeout),
      api_(kAnswerTimeout),
      at_(address_) {}

Reply ClusterClient::send(const char* method, const char* path, const std::string& body,
                          const std::string& idempotency_key) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(end_ - Clock::now());
  api_.set_answer_timeout(std::clamp(left, kPause, kAnswerTimeout));
  asked_ = at_;
  Reply reply = api_.send(asked_, method, path, body, idempotency_key);
  is_reached_ = is_reached_ || reply.delivery == Delivery::kAnswered;
  return reply;
}

bool ClusterClient::go_on_after(const Reply& reply) {
  if (reply.redirect && Api::is_address(*reply.redirect)) {
    at_ = *reply.redirect;
    if (++hops_ <= kHopsAtOnce) return true;
  } else {
    at_ = members_.empty() ? address_ : members_[next_member_++ % members_.size()];
  }
  hops_ = 0;
  return pause();
}

bool ClusterClient::pause() {
  if (Clock::now() + kPause >= end_) return false;
  std::this_thread::sleep_for(kPause);
  return true;
}

}  // namespace vesper::ctl
