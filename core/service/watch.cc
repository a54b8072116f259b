// A stream of watchers. The node decides what each watcher gets (core/node/driver/watches.h). The
// handler keeps the client's ids and options, and polls only as fast as the client reads.
#include <fmt/format.h>
#include <algorithm>

#include "core/node/api/steady.h"
#include "core/service/handlers.h"
#include "core/service/stream_handler.h"

namespace vesper::service {

namespace {

constexpr std::size_t kWatcherBytes = 512;  // here and in the node, without its keys
// A quiet watcher that wants notices gets one with the first poll that ends after this time.
constexpr FixedWait kNoticeTime{WaitKind::kNotice, Duration::seconds(5)};
// How often a stream looks whether compaction is near its watchers, at least.
constexpr FixedWait kHistoryCheckTime{WaitKind::kNotice, Duration::seconds(2)};
// A stream lags if more messages than this wait for its client. etcd's queue has this length.
constexpr std::size_t kLagMessages = 128;

// How many messages the events up to `until` need, with one for each watcher and revision.
std::size_t count_messages(const node::News& news, kv::Revision until) {
  std::size_t count = 0;
  for (const node::Delivery& delivery : news.deliveries) {
    kv::Revision last = 0;
    for (const kv::Event& event : delivery.events) {
      if (event.revision() > until) break;
      if (std::exchange(last, event.revision()) != event.revision()) ++count;
    }
  }
  return count;
}

// The events that may share a message: those of the backlog, or else those of one revision. Many
// clients read only the first event of a message, because etcd batches nothing else.
std::span<const kv::Event> next_batch(std::span<const kv::Event> events, kv::Revision backlog_end) {
  const kv::Revision last = std::max(events.front().revision(), backlog_end);
  const auto is_later = [last](const kv::Event& each) { return each.revision() > last; };
  return {events.begin(), std::ranges::find_if(events, is_later)};
}

struct MessageSize {
  std::size_t events = 0;
  std::uint64_t bytes = 0;
};

// As many whole revisions as fit. If the first one does not: all of it, or a fragment.
MessageSize next_message(std::span<const kv::Event> events, std::uint64_t bytes_max,
                         bool takes_fragments) {
  MessageSize size;
  MessageSize whole;
  for (const kv::Event& event : events) {
    if (size.events > 0) {
      if (event.revision() != events[size.events - 1].revision()) whole = size;
      const bool is_full = size.bytes + event.memory() > bytes_max;
      if (is_full && whole.events > 0) return whole;
      if (is_full && takes_fragments) return size;
    }
    size = {size.events + 1, size.bytes + event.memory()};
  }
  return size;
}

// Go's text of the error, which etcd's client compares to know when it must log in again.
std::string cancel_reason(kv::Failure why) {
  const char* code = "PermissionDenied";
  if (why == kv::Failure::kOldPassword) code = "Unauthenticated";
  if (why == kv::Failure::kNoUser) code = "InvalidArgument";
  return fmt::format("rpc error: code = {} desc = {}", code, error_of(why).message);
}

std::shared_ptr<const kv::Interest> shared_copy(const kv::Interest& interest) {
  struct Owner {
    std::string key;
    std::string end;
    kv::Interest interest;
  };
  const auto owner = std::make_shared<Owner>(
      Owner{std::string(interest.keys.key), std::string(interest.keys.end), interest});
  owner->interest.keys = {owner->key, owner->end};
  return {owner, &owner->interest};
}

class WatchHandler final : public StreamHandler {
  using StreamHandler::StreamHandler;

  struct Watcher {
    std::size_t memory = 0;
    bool takes_fragments = false;
    kv::Revision told = 0;     // its client would continue after this revision
    kv::Revision created = 0;  // the node's revision at that time
    std::shared_ptr<const kv::Interest> interest;
  };

  void follow_leader() override { poll(); }

  void take(const Message& message) override {
    if (const auto* wanted = std::get_if<CreateWatch>(&message)) {
      create(*wanted);
    } else if (const auto* unwanted = std::get_if<CancelWatch>(&message)) {
      remove(unwanted->id);
    } else {
      ask<node::Watching>(node::WantProgress{stream()}, [this](auto) { owes_progress_ = true; });
    }
    poll();
  }

  // As in etcd, the stream stays open, and each of its watchers is refused.
  void on_refused(const RpcError& error) override {
    has_bad_token_ = error.code == Code::kUnauthenticated;
    has_bad_token_ || error == error_of(kv::Failure::kNoUser) ? run() : finish(error);
  }

  void create(const CreateWatch& wanted) {
    // Without the password: a watcher depends only on its user's rights.
    node::Watch watch{stream(), wanted.id, wanted.interest, wanted.from, {.user = caller().user}};
    kv::KeyRange& keys = watch.interest.keys = {wanted.key, wanted.end};
    if (keys.key.empty()) keys.key = kv::kNoEnd;  // the least key
    if (!keys.reaches(keys.key)) return refuse("mvcc: watcher range is empty");
    if (const auto why = refusal_of({kv::Range{keys}})) {
      if (!is_taken_again()) return take_again(wanted);
      return refuse(cancel_reason(has_bad_token_ ? kv::Failure::kOldPassword : *why));
    }
    if (watch.id == 0) {
      while (watchers_.contains(next_id_)) ++next_id_;
      watch.id = next_id_++;
    }
    if (watchers_.contains(watch.id))
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    const Watcher watcher{.memory = kWatcherBytes + 2 * (keys.key.size() + keys.end.size()),
                          .takes_fragments = wanted.takes_fragments,
                          .told = watch.from > 0 ? watch.from - 1 : revision(),
                          .created = revision(),
                          .interest = shared_copy(watch.interest)};
    if (!hold(memory_ + watcher.memory)) return refuse("etcdserver: too many watchers");
    memory_ += watcher.memory;
    least_told_ = std::min(least_told_, watcher.told);
    if (watchers_.empty()) plan_history_check();
    watchers_.emplace(watch.id, watcher);
    if (wanted.wants_notices) is_quiet_.emplace(watch.id, true);
    confirm(watch, WatchCreated{watch.id});
  }

  // Asks the node too, so that the replies keep the order of the requests.
  void refuse(const std::string& why) { confirm(node::WantProgress{stream()}, WatchRefused{why}); }

  void confirm(const node::Request& request, const ReplyBody& body) {
    ask<node::Watching>(request, [this, body](node::Watching now) { send(now.revision, body); });
  }

  void remove(node::WatchId id) {
    if (!watchers_.contains(id)) return;
    forget(id);
    confirm(node::Unwatch{stream(), id}, WatchEnded{id});
  }

  void forget(node::WatchId id) {
    VESPER_CHECK(watchers_.contains(id));
    hold(memory_ -= watchers_.extract(id).mapped().memory);
    is_quiet_.erase(id);
    VESPER_CHECK(watchers_.empty() == (memory_ == 0));
  }

  // --- From the node ---

  // A poll lets the node free the history of the earlier events, so no unsent event may still
  // depend on that history.
  void poll() {
    if (unsent() > (unread_.empty() ? context_.config.unsent_bytes : 0)) return await_client();
    unread_.clear();
    client_check_.cancel();
    if (std::exchange(is_polling_, true)) return;
    ask<node::Polled>(node::Poll{stream()}, [this, polled = revision()](const node::Polled& news) {
      VESPER_CHECK(is_polling_);
      is_polling_ = false;
      if (!news->deliveries.empty()) use_token();
      const kv::Revision lag_end = count_messages(*news, polled) > kLagMessages ? polled : 0;
      for (const node::Delivery& delivery : news->deliveries) deliver(news, delivery, lag_end);
      if (news->progress != 0) on_progress(news->progress);
      poll();
    });
  }

  void await_client() {
    when_written([this] { poll(); });
    if (client_check_.is_pending()) return;
    unsent_before_ = unsent();
    progress_ = 0;
    check_client_later();
  }

  void check_client_later() {
    client_check_.set(context_.waits.of(node::kStallTime) / 6, [this] {
      if (is_over()) return;
      std::uint64_t within_messages = 0;
      for (const auto& each : unread_) within_messages += each->take_progress();
      progress_ += std::max<std::uint64_t>(within_messages,
                                           unsent_before_ - std::min(unsent_before_, unsent()));
      unsent_before_ = unsent();
      if (progress_ >= 2 * context_.config.unsent_bytes) {
        progress_ = 0;
        tell(node::StillReading{stream()});
      }
      check_client_later();
    });
  }

  // A reply has the watcher's revision, not the node's: some clients continue after it.
  void deliver(const node::Polled& news, const node::Delivery& delivery, kv::Revision lag_end) {
    if (delivery.compacted != 0 || delivery.refusal) {
      forget(delivery.id);
      const std::string reason = delivery.refusal ? cancel_reason(*delivery.refusal) : "";
      return send(0, WatchEnded{delivery.id, delivery.compacted, reason});
    }
    if (is_quiet_.contains(delivery.id)) is_quiet_[delivery.id] = false;
    Watcher& watcher = watchers_.at(delivery.id);
    watcher.told = delivery.until;
    const std::shared_ptr<UnreadEvents> unread = keep_if_long(watcher, delivery.events);
    for (std::span later(delivery.events); !later.empty();) {
      std::span rest = next_batch(later, std::max(watcher.created, lag_end));
      later = later.subspan(rest.size());
      const kv::Revision until = later.empty() ? delivery.until : rest.back().revision();
      while (!rest.empty()) {
        const MessageSize size =
            next_message(rest, context_.config.watch_message_bytes, watcher.takes_fragments);
        const auto part = rest.first(size.events);
        rest = rest.subspan(part.size());
        const bool is_fragment = watcher.takes_fragments && !rest.empty();  // clients join them
        const kv::Revision reached = rest.empty() || is_fragment ? until : part.back().revision();
        send(reached, WatchEvents{delivery.id, news, part, size.bytes, is_fragment, unread});
      }
    }
  }

  std::shared_ptr<UnreadEvents> keep_if_long(const Watcher& watcher,
                                             std::span<const kv::Event> events) {
    std::uint64_t bytes = 0;
    for (const kv::Event& event : events) {
      bytes += event.memory();
      if (bytes <= context_.config.short_event_bytes) continue;
      return unread_.emplace_back(std::make_shared<UnreadEvents>(store()->keys(), watcher.interest,
                                                                 events, context_.event_cache));
    }
    return nullptr;
  }

  void notify(node::WatchId id, kv::Revision progress) {
    send(progress, WatchProgress{id});
    (id == kAllWatchers ? least_told_ : watchers_.at(id).told) = progress;
  }

  Duration notice_time() const {
    const Duration given = context_.store_options.progress_interval;
    return given == Duration() ? context_.waits.of(kNoticeTime) : given;
  }

  void on_progress(kv::Revision progress) {
    if (std::exchange(owes_progress_, false)) notify(kAllWatchers, progress);
    if (least_told_ < at_risk_) notify_at_risk(progress);
    if (is_quiet_.empty() || context_.timers.now() - noticed_at_ < notice_time()) return;
    noticed_at_ = context_.timers.now();
    for (auto& [id, is_quiet] : is_quiet_) {
      if (std::exchange(is_quiet, true)) notify(id, progress);
    }
  }

  // --- Quiet watchers. After a broken connection, a client continues at the last revision that it
  // has heard. So it hears a new one, even unasked, before vesper's own compaction removes that ---

  void plan_history_check() {
    const Duration time = context_.store_options.history_time / 5;
    const Duration longest = context_.waits.of(kHistoryCheckTime);
    history_check_.set(time == Duration() ? longest : std::min(time, longest),
                       [this] { check_history(); });
  }

  void check_history() {
    if (is_over() || watchers_.empty() || store() == nullptr) return;
    at_risk_ = std::max(at_risk_, context_.replica.compaction_horizon());
    if (least_told_ < at_risk_) tell(node::WantProgress{stream()});
    plan_history_check();
  }

  // Each client gets a notice that it survives. python-etcd3 takes a notice with an id for
  // an event, and ignores one for the whole stream. Node's etcd3 throws at the latter, but all its
  // watchers want their own. Older Go clients continue at the revision of a notice, so one for the
  // whole stream would give a busy watcher the event of that revision twice.
  void notify_at_risk(kv::Revision progress) {
    least_told_ = at_risk_;
    for (const auto& [id, watcher] : watchers_) {
      if (watcher.told >= at_risk_) continue;
      if (!is_quiet_.contains(id) && !options_.rotates) return notify(kAllWatchers, progress);
      notify(id, progress);
    }
  }

  void verify() const override {
    StreamHandler::verify();
    std::size_t charged = 0;
    for (const auto& [id, watcher] : watchers_) charged += watcher.memory;
    VESPER_CHECK(charged == memory_ && charged < memory());
    for (const auto& [id, is_quiet] : is_quiet_) VESPER_CHECK(watchers_.contains(id));
    for (const auto& each : unread_) each->verify();
    if (watchers_.empty()) return;
    // The stream waits for the node or for its client, and goes on watching the compactions.
    VESPER_CHECK(is_polling_ || client_check_.is_pending());
    VESPER_CHECK(history_check_.is_pending());
  }

  std::map<node::WatchId, Watcher> watchers_;
  std::map<node::WatchId, bool> is_quiet_;  // of those that want notices: no event since the last
  Instant noticed_at_ = context_.timers.now();
  Timers::Timer history_check_{context_.timers};
  kv::Revision at_risk_ = 0;             // earlier revisions may soon be compacted
  kv::Revision least_told_ = INT64_MAX;  // every watcher has heard of this revision
  // While it waits for its client.
  Timers::Timer client_check_{context_.timers};
  std::vector<std::shared_ptr<UnreadEvents>> unread_;
  std::size_t unsent_before_ = 0;  // at the last check
  std::uint64_t progress_ = 0;     // in bytes, since the node was last told
  node::WatchId next_id_ = 0;
  std::size_t memory_ = 0;
  bool has_bad_token_ = false;
  bool is_polling_ = false;
  bool owes_progress_ = false;
};

}  // namespace

SharedHandler handler_for(Opening&& opening, OpenWatchStream /*request*/) {
  return std::make_shared<WatchHandler>(std::move(opening));
}

}  // namespace vesper::service
