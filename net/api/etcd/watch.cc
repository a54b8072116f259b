// The service Watch. The node decides what each watcher gets (core/node/watches.h). This file keeps
// the client's ids and options, and polls only as fast as the client reads.
#include "net/api/etcd/conversation.h"

#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

constexpr node::WatchId kNoWatch = -1;
constexpr std::size_t kWatcherBytes = 512;  // here and in the node, without its keys
constexpr std::size_t kUnreadBytes = 16 * 1024;
// Well below the 4 MiB that most clients accept.
constexpr std::uint64_t kWatchMessageBytes = 1536 * 1024;
// A quiet watcher that wants notices gets one with the first poll that ends after this time.
constexpr std::chrono::seconds kNoticeTime{5};
// How often a stream looks whether compaction is near its watchers, at least.
constexpr std::chrono::nanoseconds kHistoryCheckTime = std::chrono::seconds(2);

struct MessageSize {
  std::size_t events = 0;
  std::uint64_t bytes = 0;
};

// As many whole revisions as fit. If the first one does not: all of it, or a fragment.
MessageSize next_message(std::span<const kv::Event> events, bool takes_fragments) {
  MessageSize size;
  MessageSize whole;
  for (const kv::Event& event : events) {
    if (size.events > 0) {
      if (event.record.revision() != events[size.events - 1].record.revision()) whole = size;
      const bool is_full = size.bytes + event.memory() > kWatchMessageBytes;
      if (is_full && whole.events > 0) return whole;
      if (is_full && takes_fragments) return size;
    }
    size = {size.events + 1, size.bytes + event.memory()};
  }
  return size;
}

void write_event(const kv::Event& event, const FieldOutput& to) {
  to.message(kWatchResponse["events"], [&] {
    to.number(kEvent["type"], event.record.is_tombstone());
    to.record(kEvent["kv"], event.record);
    if (event.previous) to.record(kEvent["prev_kv"], event.previous);
  });
}

// Go's text of the error, which etcd's client compares to know when it must log in again.
std::string cancel_reason(kv::Failure why) {
  const char* code = "PermissionDenied";
  if (why == kv::Failure::kOldPassword) code = "Unauthenticated";
  if (why == kv::Failure::kNoUser) code = "InvalidArgument";
  return fmt::format("rpc error: code = {} desc = {}", code, error_of(why).message);
}

class WatchStream final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  struct Watcher {
    std::size_t memory = 0;
    bool takes_fragments = false;
    kv::Revision told = 0;  // its client would continue after this revision
  };

  void follow_leader() override { poll(); }

  void take(std::string_view protobuf) override {
    request_ = protobuf;
    std::string_view inner;
    void (WatchStream::*chosen)(std::string_view) = nullptr;
    for (FieldReader in(protobuf); in.next();) {
      if (in.read(kWatchRequest["create_request"], inner)) chosen = &WatchStream::create;
      if (in.read(kWatchRequest["cancel_request"], inner)) chosen = &WatchStream::cancel;
      if (in.read(kWatchRequest["progress_request"], inner)) chosen = &WatchStream::want_progress;
    }
    if (chosen != nullptr) (this->*chosen)(inner);
    poll();
  }

  // As in etcd, the stream stays open, and each of its watchers is refused.
  void on_refused(GrpcError error) override {
    if (error.code != GrpcCode::kUnauthenticated &&
        error.message != error_of(kv::Failure::kNoUser).message)
      return finish(std::move(error));
    has_bad_token_ = error.code == GrpcCode::kUnauthenticated;
  }

  void create(std::string_view protobuf) {
    // Without the password: a watcher depends only on its user's rights.
    node::Watch watch{.stream = stream(), .caller = {.user = caller().user}};
    kv::KeyRange& keys = watch.interest.keys;
    Watcher watcher;
    bool wants_notices = false;
    for (FieldReader in(protobuf); in.next();) {
      in.read(kWatchCreate["key"], keys.key);
      in.read(kWatchCreate["range_end"], keys.end);
      in.read(kWatchCreate["start_revision"], watch.from);
      in.read(kWatchCreate["progress_notify"], wants_notices);
      in.read(kWatchCreate["prev_kv"], watch.interest.wants_previous);
      in.read(kWatchCreate["watch_id"], watch.id);
      in.read(kWatchCreate["fragment"], watcher.takes_fragments);
      in.read_each(kWatchCreate["filters"], [&](std::int64_t filter) {
        watch.interest.skips_puts |= filter == 0;
        watch.interest.skips_deletes |= filter == 1;
      });
    }
    if (keys.key.empty()) keys.key = kv::kNoEnd;  // the least key
    if (!keys.reaches(keys.key)) return refuse("mvcc: watcher range is empty");
    if (const auto why = refusal_of({kv::Range{keys}})) {
      if (!is_taken_again()) return take_again_when_current(request_);
      return refuse(cancel_reason(has_bad_token_ ? kv::Failure::kOldPassword : *why));
    }
    if (watch.id == 0) {
      while (watchers_.contains(next_id_)) ++next_id_;
      watch.id = next_id_++;
    }
    if (watchers_.contains(watch.id))
      return refuse("mvcc: duplicate watch ID provided on the WatchStream");
    watcher.memory = kWatcherBytes + keys.key.size() + keys.end.size();
    if (!hold(memory_ + watcher.memory)) return refuse("etcdserver: too many watchers");
    memory_ += watcher.memory;
    watcher.told = watch.from > 0 ? watch.from - 1 : revision();
    least_told_ = std::min(least_told_, watcher.told);
    if (watchers_.empty()) plan_history_check();
    watchers_.emplace(watch.id, watcher);
    if (wants_notices) is_quiet_.emplace(watch.id, true);
    confirm(watch, watch.id, kWatchResponse["created"]);
  }

  // Asks the node too, so that the replies keep the order of the requests.
  void refuse(const std::string& why) {
    ask<node::Watching>(node::WantProgress{stream()}, [this, why](node::Watching now) {
      reply(now.revision, [&why](const FieldOutput& to) {
        to.number(kWatchResponse["watch_id"], kNoWatch);
        to.number(kWatchResponse["created"], true);
        to.number(kWatchResponse["canceled"], true);
        to.text(kWatchResponse["cancel_reason"], why);
      });
    });
  }

  void confirm(const node::Request& request, node::WatchId id, const Field& flag) {
    ask<node::Watching>(request, [this, id, &flag](node::Watching now) {
      reply(now.revision, [&](const FieldOutput& to) {
        to.number(kWatchResponse["watch_id"], id);
        to.number(flag, true);
      });
    });
  }

  void cancel(std::string_view protobuf) {
    node::WatchId id = 0;
    for (FieldReader in(protobuf); in.next();) in.read(kWatchCancel["watch_id"], id);
    if (!watchers_.contains(id)) return;
    forget(id);
    confirm(node::Unwatch{stream(), id}, id, kWatchResponse["canceled"]);
  }

  void forget(node::WatchId id) {
    hold(memory_ -= watchers_.extract(id).mapped().memory);
    is_quiet_.erase(id);
  }

  // One reply serves all requests that wait for it.
  void want_progress(std::string_view /*protobuf*/) {
    ask<node::Watching>(node::WantProgress{stream()}, [this](auto) { owes_progress_ = true; });
  }

  // --- From the node ---

  void on_written() override { poll(); }

  void poll() {
    if (is_finished() || unsent() > kUnreadBytes || std::exchange(is_polling_, true)) return;
    ask<node::Polled>(node::Poll{stream()}, [this](const node::Polled& news) {
      is_polling_ = false;
      if (!news->deliveries.empty()) gate().keep_alive(opening_.credentials.authorization);
      for (const node::Delivery& delivery : news->deliveries) deliver(news, delivery);
      if (news->progress != 0) on_progress(news->progress);
      poll();
    });
  }

  // The header has the watcher's revision, not the node's: some clients continue after it.
  void deliver(const node::Polled& news, const node::Delivery& delivery) {
    if (delivery.compacted != 0 || delivery.refusal) {
      forget(delivery.id);
      return reply(0, [&](const FieldOutput& to) {
        to.number(kWatchResponse["watch_id"], delivery.id);
        to.number(kWatchResponse["canceled"], true);
        to.number(kWatchResponse["compact_revision"], delivery.compacted);
        if (delivery.refusal)
          to.text(kWatchResponse["cancel_reason"], cancel_reason(*delivery.refusal));
      });
    }
    if (is_quiet_.contains(delivery.id)) is_quiet_[delivery.id] = false;
    Watcher& watcher = watchers_.at(delivery.id);
    watcher.told = delivery.until;
    for (std::span rest(delivery.events); !rest.empty();) {
      const MessageSize size = next_message(rest, watcher.takes_fragments);
      const auto part = rest.first(size.events);
      rest = rest.subspan(part.size());
      const bool is_last = rest.empty() || watcher.takes_fragments;  // clients join fragments
      const kv::Revision reached = is_last ? delivery.until : part.back().record.revision();
      const auto fields = [&](const FieldOutput& to) {
        to.number(kWatchResponse["watch_id"], delivery.id);
        to.number(kWatchResponse["fragment"], watcher.takes_fragments && !rest.empty());
      };
      const auto event = [news, part](std::size_t i, const FieldOutput& to) {
        write_event(part[i], to);
      };
      reply(reached, fields, {kWatchResponse["events"], size.events, event, size.bytes});
    }
  }

  void notify(node::WatchId id, kv::Revision progress) {
    reply(progress, [id](const FieldOutput& to) { to.number(kWatchResponse["watch_id"], id); });
    (id == kNoWatch ? least_told_ : watchers_.at(id).told) = progress;
  }

  void on_progress(kv::Revision progress) {
    if (std::exchange(owes_progress_, false)) notify(kNoWatch, progress);
    if (least_told_ < at_risk_) notify_at_risk(progress);
    if (is_quiet_.empty() || std::chrono::steady_clock::now() - noticed_at_ < kNoticeTime) return;
    noticed_at_ = std::chrono::steady_clock::now();
    for (auto& [id, is_quiet] : is_quiet_) {
      if (std::exchange(is_quiet, true)) notify(id, progress);
    }
  }

  // --- Quiet watchers. After a broken connection, a client continues at the last revision that it
  // has heard. So it hears a new one, even unasked, before automatic compaction removes that ---

  std::chrono::nanoseconds sample_time() const {
    return std::chrono::nanoseconds(runtime().config().store.history_time.nanoseconds()) / 5;
  }

  void plan_history_check() {
    const auto time = sample_time();
    history_check_.set(time.count() == 0 ? kHistoryCheckTime : std::min(time, kHistoryCheckTime),
                       [this] { check_history(); });
  }

  void check_history() {
    if (is_finished() || watchers_.empty() || runtime().store() == nullptr) return;
    const kv::Table& keys = runtime().store()->keys();
    const LoopTime now = std::chrono::steady_clock::now();
    if (sample_time().count() != 0 && now - sampled_at_ >= sample_time()) {
      sampled_at_ = now;
      at_risk_ = std::max(at_risk_, std::exchange(sample_, keys.revision()));
    }
    const std::uint64_t safe = runtime().config().store.history_memory_max / 2;
    if (keys.history_memory() > safe) at_risk_ = std::max(at_risk_, keys.compaction_for(safe));
    if (least_told_ < at_risk_) tell(node::WantProgress{stream()});
    plan_history_check();
  }

  // A notice for the whole stream is better: clients that know no notices ignore it. But older Go
  // clients continue at the revision of a notice, and would get an event of that revision twice.
  void notify_at_risk(kv::Revision progress) {
    least_told_ = at_risk_;
    const auto is_at_risk = [this](const auto& each) { return each.second.told < at_risk_; };
    const auto is_current = [progress](const auto& each) { return each.second.told >= progress; };
    if (std::ranges::none_of(watchers_, is_at_risk)) return;
    if (std::ranges::none_of(watchers_, is_current)) return notify(kNoWatch, progress);
    for (const auto& each : watchers_) {
      if (is_at_risk(each)) notify(each.first, progress);
    }
  }

  std::map<node::WatchId, Watcher> watchers_;
  std::map<node::WatchId, bool> is_quiet_;  // of those that want notices: no event since the last
  LoopTime noticed_at_ = std::chrono::steady_clock::now();
  Timers::Timer history_check_{opening_.calls.timers()};
  LoopTime sampled_at_ = noticed_at_;
  kv::Revision sample_ = 0;              // the node's revision at that time
  kv::Revision at_risk_ = 0;             // earlier revisions may soon be compacted
  kv::Revision least_told_ = INT64_MAX;  // every watcher has heard of this revision
  node::WatchId next_id_ = 0;
  std::size_t memory_ = 0;
  std::string_view request_;  // during take
  bool has_bad_token_ = false;
  bool is_polling_ = false;
  bool owes_progress_ = false;
};

constexpr Method kWatchMethods[] = {
    {"/etcdserverpb.Watch/Watch", "watch", &kWatchRequest, open_conversation<WatchStream>,
     auth::Need::kUser, Shape::kManyBothWays},
};

}  // namespace

std::span<const Method> watch_methods() {
  return kWatchMethods;
}

}  // namespace vesper::net::etcd
