// Serves one watch stream, which can carry many watchers. The node decides what each watcher gets
// (core/node/driver/watches.h). The handler keeps the client's ids and options, and polls the node
// only as fast as the client reads.
//
// A "notice" is etcd's progress notification: a message with a revision but without events. A
// "quiet" watcher is one that has had no recent event.
#include <fmt/format.h>
#include <algorithm>

#include "core/node/api/steady.h"
#include "core/service/handlers.h"
#include "core/service/stream_handler.h"

namespace vesper::service {

namespace {

// The memory of one watcher in the handler and the node together, not counting its keys.
constexpr std::size_t kWatcherBytes = 512;
// The default interval between notices for a quiet watcher. A notice that is due is sent when the
// next poll of the node returns.
constexpr FixedWait kNoticeTime{WaitKind::kNotice, Duration::seconds(5)};
// The longest interval between two runs of check_history().
constexpr FixedWait kHistoryCheckTime{WaitKind::kNotice, Duration::seconds(2)};
// A stream lags if more messages than this wait for its client. The number is the length of a watch
// stream's queue in etcd.
constexpr std::size_t kLagMessages = 128;

// Counts the messages for the events up to the revision `until`, assuming one message for each pair
// of watcher and revision.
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

// Returns the leading events that may share a message: all events up to the revision `backlog_end`,
// or, if there are none, the events of one revision. etcd, too, puts several events into one
// message only for a backlog or for a single revision. Batching more would break the many clients
// that read only the first event of a message.
std::span<const kv::Event> next_batch(std::span<const kv::Event> events, kv::Revision backlog_end) {
  const kv::Revision last = std::max(events.front().revision(), backlog_end);
  const auto is_later = [last](const kv::Event& each) { return each.revision() > last; };
  return {events.begin(), std::ranges::find_if(events, is_later)};
}

struct MessageSize {
  std::size_t events = 0;
  std::uint64_t bytes = 0;
};

// Sizes the next message: as many whole revisions as fit into `bytes_max`. If even the first
// revision does not fit, the message has a fragment of that revision, or the whole revision if
// `takes_fragments` is false.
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

// Formats the error as Go's gRPC library does. etcd's client compares this text to know when it
// must log in again.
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
    kv::Revision told = 0;     // after a reconnect, the client would resume after this revision
    kv::Revision created = 0;  // the node's revision when the watcher was created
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

  // As in etcd, a bad or missing token leaves the stream open; each watcher is refused instead.
  void on_refused(const RpcError& error) override {
    has_bad_token_ = error.code == Code::kUnauthenticated;
    has_bad_token_ || error == error_of(kv::Failure::kNoUser) ? run() : finish(error);
  }

  void create(const CreateWatch& wanted) {
    // The node gets only the user's name, so that a password change does not end the watcher.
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

  // A refusal also makes a round trip to the node, so that replies keep the order of the requests.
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

  // A new poll lets the node free the part of the history that holds the previous poll's events.
  // The events in unread_ are encoded from that history, so the new poll waits until they are sent.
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

  // A reply carries the revision that the watcher has reached, not the node's revision, because
  // some clients resume after the reply's revision when they reconnect.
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
        // The client joins the fragments into one response.
        const bool is_fragment = watcher.takes_fragments && !rest.empty();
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

  // --- Protecting quiet watchers from compaction ---
  //
  // After a broken connection, a client resumes at the last revision that it was told. Before
  // automatic compaction removes that revision, the handler sends a notice with a newer revision,
  // even if the client has not asked for notices.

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

  // A notice is either for one watcher or for the whole stream. The choice depends on the client:
  // - python-etcd3 mistakes a watcher's notice for an event, so the default is a stream's notice.
  // - etcd3 for Node.js throws on a stream's notice. All its watchers ask for notices, so such
  //   watchers each get their own notice.
  // - Older Go clients resume at a notice's revision, so a stream's notice could make a busy
  //   watcher get an event twice. Go clients (options_.rotates) get a notice for each watcher.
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
    // The stream waits for the node or for its client, and its check for compaction is scheduled.
    VESPER_CHECK(is_polling_ || client_check_.is_pending());
    VESPER_CHECK(history_check_.is_pending());
  }

  std::map<node::WatchId, Watcher> watchers_;
  // The watchers that want notices. True: no event since the last round of periodic notices.
  std::map<node::WatchId, bool> is_quiet_;
  Instant noticed_at_ = context_.timers.now();
  Timers::Timer history_check_{context_.timers};
  kv::Revision at_risk_ = 0;             // earlier revisions may soon be compacted
  kv::Revision least_told_ = INT64_MAX;  // every watcher was told at least this revision
  // The next four fields track the client's progress while the handler waits for the client to
  // read.
  Timers::Timer client_check_{context_.timers};
  std::vector<std::shared_ptr<UnreadEvents>> unread_;
  std::size_t unsent_before_ = 0;  // unsent() at the last check of the client
  std::uint64_t progress_ = 0;     // bytes read since the last StillReading to the node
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
