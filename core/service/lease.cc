// Handles the calls about leases, except revoking, which is a plain store operation (kv.cc).
#include <algorithm>
#include <deque>

#include "core/service/handlers.h"
#include "core/service/stream_handler.h"

namespace vesper::service {

namespace {

// The memory that is charged for each keep-alive that waits at the node (a "question"). The
// streams' budget is shared fairly between clients, but the node's limit on keep-alives is not. So
// the charge is inflated, to make the budget run out first. A stream's first question is free, so
// every stream makes progress.
std::size_t question_bytes(const Config& config) {
  constexpr std::size_t kRealBytes = 512;
  return std::max(kRealBytes, config.stream_bytes / limits::kWaitingKeepAlives);
}

Records listed_in(const std::shared_ptr<kv::Outcome>& outcome) {
  return {outcome, &std::get<kv::Ranged>(outcome->parts.front()).records};
}

class KeepAliveHandler final : public StreamHandler {
  using StreamHandler::StreamHandler;

  void take(const Message& message) override {
    if (refusal_) return;
    waiting_.push_back(std::get<RenewLease>(message).lease);
    go_on();
  }

  void on_last_message() override {
    has_all_ = true;
    go_on();
  }

  // Polls only to notice the loss of the leader: the node then rejects the poll, which ends the
  // call.
  void follow_leader() override {
    ask<node::Polled>(node::Poll{stream()}, [this](const auto&) { follow_leader(); });
  }

  std::size_t bytes_with(std::size_t asked) const {
    return (asked == 0 ? 0 : asked - 1) * question_bytes(context_.config) +
           waiting_.size() * sizeof(kv::LeaseId);
  }

  // Whether the stream may send another keep-alive to the node. If one is already there, the next
  // can wait. So the next must leave an eighth of the budget free for new streams and their
  // messages, which would fail without room.
  bool may_ask() {
    return asked_ == 0 || hold(bytes_with(asked_ + 1) + context_.config.stream_bytes / 8);
  }

  void go_on() {
    if (!authenticator().users().is_enabled() && !is_confirming_) confirmed_ = waiting_.size();
    VESPER_CHECK(confirmed_ <= waiting_.size());
    const std::size_t window = context_.config.keep_alive_window;
    for (; confirmed_ > 0 && asked_ < window; waiting_.pop_front(), --confirmed_) {
      const kv::LeaseId id = waiting_.front();
      // Renewing a lease needs the same rights as revoking it.
      if (const auto why = refusal_of({kv::Revoke{id}})) {
        refusal_ = why;
        has_all_ = true;
        continue;
      }
      if (!may_ask()) break;
      ++asked_;
      ask<node::LeaseTime>(node::KeepAlive{id}, [this, id](node::LeaseTime time) {
        send(revision(), LeaseRenewed{id, time.granted});
        VESPER_CHECK(asked_ > 0);
        --asked_;
        overdue_.cancel();
        go_on();
      });
    }
    VESPER_CHECK(asked_ <= window);
    if (options_.rotates && asked_ > 0 && !overdue_.is_pending()) await_renewal();
    if (!hold(bytes_with(asked_))) return finish(too_many_requests());
    if (confirmed_ < waiting_.size()) return confirm();
    if (has_all_ && asked_ == 0) refusal_ ? finish(error_of(*refusal_)) : finish();
  }

  // Sends the client to another member if a renewal is overdue and this member is sick or has no
  // leader. The request's own timeout could come long after the lease has expired. Sickness alone
  // is not a reason, because most sick followers can still renew leases.
  void await_renewal() {
    if (is_over()) return;
    overdue_.set(context_.fitness.time_for_renewal(), [this] {
      const auto self = shared_from_this();
      context_.fitness.is_sick() || !view().leader ? finish(try_elsewhere()) : await_renewal();
    });
  }

  // Waits for a read barrier before go_on checks whether the caller may renew the queued leases.
  // Without the barrier, this node might not know of a key that was attached to a lease, or of a
  // change of the access rules.
  void confirm() {
    if (std::exchange(is_confirming_, true)) return;
    after_rights_check([this, count = waiting_.size() - confirmed_] {
      VESPER_CHECK(is_confirming_);
      is_confirming_ = false;
      confirmed_ += count;
      go_on();
    });
  }

  void verify() const override {
    StreamHandler::verify();
    // The stream cannot hang: while a lease is queued or the stream is ending, an answer from the
    // node is outstanding.
    VESPER_CHECK(confirmed_ == waiting_.size() || is_confirming_);
    VESPER_CHECK(confirmed_ == 0 || asked_ > 0);
    VESPER_CHECK(!has_all_ || asked_ > 0 || is_confirming_);
    VESPER_CHECK(memory() > bytes_with(asked_));
  }

  std::deque<kv::LeaseId> waiting_;
  std::size_t confirmed_ = 0;  // how many leases at the front of `waiting_` need no read barrier
  bool is_confirming_ = false;
  std::optional<kv::Failure> refusal_;  // ends the stream when its other leases are renewed
  std::size_t asked_ = 0;
  bool has_all_ = false;
  Timers::Timer overdue_{context_.timers};
};

class GetLeaseHandler final : public HandlerOf<GetLease> {
  using HandlerOf::HandlerOf;

  void run() override {
    if (!hold(0)) return finish(too_many_requests());
    const kv::LeaseId id = request_.lease;
    ask<node::LeaseTime>(node::KeepAlive{id, false}, [this, id](node::LeaseTime time) {
      if (!request_.wants_keys || time.granted == 0) return reply(revision(), LeaseInfo{id, time});
      execute(Execute({kv::List{id}}), [this, id, time](const Outcome& found) {
        reply(found->revision, LeaseInfo{id, time, listed_in(found)});
      });
    });
  }
};

class ListLeasesHandler final : public Handler {
  using Handler::Handler;

  void run() override {
    execute(Execute({kv::List()}), [this](const Outcome& found) { check_slice(found, 0); });
  }

  // The caller must be allowed to read the keys of every lease.
  void check_slice(const Outcome& found, std::size_t first) {
    const Records all = listed_in(found);
    if (!authenticator().refusal(caller(), Need::kRoot) || first == all->size())
      return sort_slice(found, 0);
    if (!hold(all->capacity() * sizeof(kv::Record))) return finish(too_many_requests());
    kv::Work work(context_.store_options.slice_keys);
    for (; first < all->size() && work.is_left(); ++first, work.spend()) {
      if (const auto why = refusal_of({kv::List{kv::lease_in((*all)[first]).id}}))
        return finish(error_of(*why));
    }
    after({}, [this, found, first] { check_slice(found, first); });
  }

  // Sorts leases by TTL, and then in the order of their grants. Uses a heap sort, because that can
  // pause between any two steps. Each lease takes two steps: a push and a pop.
  void sort_slice(const Outcome& found, std::size_t step) {
    std::vector<kv::Record>& all = std::get<kv::Ranged>(found->parts.front()).records;
    const auto order = [](const kv::Record& each) {
      const kv::Lease lease = kv::lease_in(each);
      return std::pair(lease.seconds, lease.serial);
    };
    const std::size_t steps = 2 * all.size();
    kv::Work work(context_.store_options.slice_keys);
    for (; step < steps && work.is_left(); ++step, work.spend(2)) {
      if (step < all.size()) {
        std::ranges::push_heap(std::span(all).first(step + 1), {}, order);
      } else {
        std::ranges::pop_heap(std::span(all).first(steps - step), {}, order);
      }
    }
    if (step == steps) return reply(found->revision, LeaseList{listed_in(found)});
    if (!hold(all.capacity() * sizeof(kv::Record))) return finish(too_many_requests());
    after({}, [this, found, step] { sort_slice(found, step); });
  }
};

}  // namespace

std::int64_t least_lease_seconds(Duration election_timeout) {
  constexpr std::int64_t kSecond = Duration::seconds(1).nanoseconds();
  const Duration time = election_timeout * 3 / 2;
  return std::max<std::int64_t>(2, (time.nanoseconds() + kSecond - 1) / kSecond);
}

kv::LeaseId new_lease_id(Cryptography& crypto) {
  const std::string bytes = crypto.random_bytes(sizeof(kv::LeaseId));
  return static_cast<kv::LeaseId>(ByteReader(as_bytes(bytes)).u64() % INT64_MAX + 1);
}

SharedHandler handler_for(Opening&& opening, OpenKeepAliveStream /*request*/) {
  return std::make_shared<KeepAliveHandler>(std::move(opening));
}

SharedHandler handler_for(Opening&& opening, GrantLease request) {
  const kv::Grant grant{
      request.lease != 0 ? request.lease : new_lease_id(opening.context.crypto),
      std::max(request.seconds, least_lease_seconds(opening.context.election_timeout_min))};
  return handler_for(std::move(opening), Execute({grant}));
}

SharedHandler handler_for(Opening&& opening, GetLease request) {
  return std::make_shared<GetLeaseHandler>(std::move(opening), request);
}

SharedHandler handler_for(Opening&& opening, ListLeases /*request*/) {
  return std::make_shared<ListLeasesHandler>(std::move(opening));
}

}  // namespace vesper::service
