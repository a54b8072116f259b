// Checks the invariants that hold for the service and its parts after Service::run. Only the
// simulator and tests run these checks. The handlers of streams have further assertions in their
// own files.
#include <algorithm>

#include "core/service/service.h"
#include "core/service/stream_handler.h"
#include "core/service/unread_events.h"

namespace vesper::service {

void Service::verify() const {
  timers_.verify();
  budgets_.verify();
  node_.verify();
  authenticator_.verify();
  fitness_.verify();
  results_.verify();
  context_.event_cache->verify();
  VESPER_CHECK(!node_.has_due());
  VESPER_CHECK(!node_.has_stopped() || calls_.empty());
  VESPER_CHECK(phase_ != Phase::kStarting || timers_.now() < phase_ends_);
  VESPER_CHECK(!is_prepared_ || is_draining());
  // The memory pressure that was reported to the node says correctly whether long reads must wait.
  VESPER_CHECK(pressure_.has_unread_replies == results_.is_full());
  for (const auto& [id, handler] : calls_) handler->verify();
}

// --- Calls ---

void Handler::verify() const {
  VESPER_CHECK(!is_over_);
  VESPER_CHECK(is_long_lived_ || !has_replied_);
  // A step that waits until this member is fit to serve cannot wait for ever: the timer patience_
  // will end the call with an error that tells the client to try another member.
  VESPER_CHECK(deferred_.empty() || patience_.is_pending());
  // A call with a deadline always has a timer that will end it.
  VESPER_CHECK(deadline_.is_pending() == options_.timeout.has_value());
  VESPER_CHECK(!operation_ ||
               (context_.node.awaits(*operation_) && ticket_.requests.amount() == 1));
}

void StreamHandler::verify() const {
  Handler::verify();
  std::size_t bytes = 0;
  for (const Message& message : queue_) bytes += memory_of(message);
  VESPER_CHECK(bytes == queued_bytes_ && bytes == queued_.bytes.amount());
  VESPER_CHECK(state_ == State::kWaiting || (queue_.empty() && !is_taken_again_));
}

void CallBudgets::verify() const {
  std::size_t all_requests = 0;
  std::size_t all_bytes = 0;
  for (const auto& [name, client] : clients_) {
    VESPER_CHECK(client.tickets > 0 && client.requests.used <= client.tickets);
    all_requests += client.requests.used;
    all_bytes += client.bytes.used;
  }
  VESPER_CHECK(all_requests == requests_.used() && all_bytes == bytes_.used());
}

void NodeClient::verify() const {
  VESPER_CHECK(!has_stopped_ || size() == 0);
  for (const auto& [id, then] : waiting_) VESPER_CHECK(id != RequestId() && then);
}

void Timers::verify() const {
  for (const auto& [place, then] : pending_) VESPER_CHECK(place.second <= serials_ && then);
}

// --- Logins ---

void HashQueue::verify() const {
  // Each client with a job appears once in turns_ (the order in which clients are served), and each
  // job is in one client's queue.
  VESPER_CHECK(turns_.size() == queues_.size());
  std::size_t queued = 0;
  for (const auto& [client, queue] : queues_) {
    VESPER_CHECK(!queue.empty() && std::ranges::count(turns_, client) == 1);
    for (const Key& fingerprint : queue) VESPER_CHECK(jobs_.contains(fingerprint));
    queued += queue.size();
  }
  std::size_t bytes = 0;
  for (const auto& [fingerprint, job] : jobs_) bytes += job.bytes();
  VESPER_CHECK(queued == jobs_.size() && bytes == bytes_);
}

void Authenticator::verify() const {
  hashes_.verify();
  VESPER_CHECK(accepts_passwords_ || (tokens_.empty() && logins_.empty()));
  // Eviction removes a quarter of the tokens, rounded down, so it does nothing below four tokens.
  constexpr std::size_t kLeastBound = 4;
  VESPER_CHECK(tokens_.size() <= std::max(remembered_max_, kLeastBound));
  VESPER_CHECK(logins_.size() <= std::max<std::size_t>(remembered_max_, 1));
  for (const auto& [name, known] : tokens_) {
    const Token& token = name.second;
    VESPER_CHECK(known.caller.user == token.user && known.epoch <= users().token_epoch());
    // A use extends a token by one lifetime at most, and never shortens it.
    const std::uint64_t latest = renews_tokens_ ? new_expiry() : 0;
    VESPER_CHECK(token.expires <= known.expires &&
                 known.expires <= std::max(token.expires, latest));
  }
}

// --- What clients have not read ---

void UnreadResults::verify() const {
  std::uint64_t own = 0;
  for (const Result* const each : results_) {
    VESPER_CHECK(each->place_ && **each->place_ == each);
    VESPER_CHECK(each->audited_.freed >= each->freed_.bytes);
    own += each->own_;
  }
  VESPER_CHECK(own == own_);
}

void UnreadEvents::verify() const {
  VESPER_CHECK(next_.reader.next() >= first_);
  next_.reader.verify();
  if (cached_.empty()) return;
  std::uint64_t bytes = 0;
  for (const kv::Event& event : cached_) {
    // A cached deletion must hold a tombstone, not the deleted record. That record would keep its
    // value in memory, and the cache would not count the value's size.
    VESPER_CHECK(event.change.deleted_at == 0);
    bytes += event.memory();
  }
  VESPER_CHECK(bytes == bytes_ && *in_cache_ == this);
}

void EventCache::verify() const {
  std::uint64_t cached = 0;
  for (const UnreadEvents* const each : users) {
    VESPER_CHECK(!each->cached_.empty());
    each->verify();
    cached += each->bytes_;
  }
  VESPER_CHECK(cached == bytes && bytes <= bytes_max);
}

}  // namespace vesper::service
