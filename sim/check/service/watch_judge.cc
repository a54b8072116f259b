// Checks a watch stream as its client sees it. A notice is a progress notification. A client is
// steady while it keeps reading (core/node/api/steady.h). In addition to the invariants of judge.h:
//   watch-stream    Requests are answered in order. Each watcher gets each of the model's changes
//                   once, and can resume after any revision that it is told. A watcher ends only
//                   for a valid reason, and must end if it began at a compacted revision. A notice
//                   carries the member's revision.
//   watch-size      A message is within the size limit, unless it cannot be split.
//   watch-batch     A message has several revisions only if the watcher is catching up.
//   watch-notice    A notice for one watcher goes only to a watcher that wants notices. If all
//                   watchers want notices, a notice for the whole stream is sent only on request.
//                   All watchers of etcd's Go client count as wanting notices.
//   watch-stalls    A client that reads gets its replies, events and notices in time.
//   watch-quiet     An idle watcher is told a newer revision before the last revision that it was
//                   told is old enough to be compacted.
//   flow-control    The service stops fetching events for a client that does not read.
//   watch-account   A stream is charged memory for exactly the watchers that it has.
//   watch-position  Rereading unsent events from their position in the history gives equal events.
//   watch-steady    A steady client loses no event and no previous value to compaction.
#include "core/raft/raft.h"
#include "sim/check/service/judge.h"

namespace vesper::sim {

namespace {

class WatchJudge final : public Judge {
 public:
  explicit WatchJudge(const Case& of) : Judge(of) { needs_ = for_any_user(); }

 private:
  struct Watcher {
    service::CreateWatch wanted;
    Arrival asked;
    kv::Revision next = 0;
    kv::Revision created = 0;
    std::vector<kv::Event> fragments;
    // The next three times are values of MemberFacts::uptime.
    Duration heard_at;
    Duration current_at;       // when the watcher last knew the member's revision
    Duration complete_at;      // when the watcher last had all its events
    kv::Revision scanned = 0;  // the watcher lacks no event up to this revision
    // The compacted revision at the watcher's creation. The member must keep all later history for
    // the watcher. Empty if that guarantee does not apply (see note_lapse).
    std::optional<kv::Revision> kept;

    bool has_empty_range() const {
      return !wanted.end.empty() && wanted.end != kv::kNoEnd && wanted.end <= wanted.key;
    }
    kv::Operation read() const { return {kv::Range{{wanted.key, wanted.end}}}; }
  };

  bool may_succeed() const override { return false; }
  // Includes the unanswered create and cancel requests, which the service may still have queued.
  std::uint64_t memory() const override {
    return Judge::memory() + 1024 * (watchers_.size() + unconfirmed_.size() + cancelled_.size());
  }

  void on_account(std::uint64_t bytes) const override {
    const auto cost = [](const Watcher& each) {
      return 512 + 2 * (std::max<std::size_t>(each.wanted.key.size(), 1) + each.wanted.end.size());
    };
    std::uint64_t sure = 4096;
    std::uint64_t unsure = 0;
    for (const auto& [id, each] : watchers_)
      (cancelled_.contains(id) ? unsure : sure) += cost(each);
    for (const Watcher& each : unconfirmed_) unsure += cost(each);
    if (sure <= bytes && bytes <= sure + unsure) return;
    report("watch-account",
           fmt::format("counts {} bytes, but needs {} to {}", bytes, sure, sure + unsure));
  }

  // Tracks whether the client is steady. A client that reads at least twice the size of its
  // flow-control window in each second certainly is.
  void on_unsent(std::size_t bytes) override {
    note_lapse();
    taken_ += unsent_ - std::min(unsent_, bytes);
    if (unsent_ == 0 || taken_ >= 2 * facts_.spec.window_bytes.value()) {
      taken_ = 0;
      progress_at_ = facts_.now(member_.id);
    }
    Judge::on_unsent(bytes);
    if (bytes == 0) unsent_from_.reset();
    if (unsent_from_ && *unsent_from_ < table().oldest() && !has_gap(*unsent_from_))
      report(
          "watch-steady",
          fmt::format("keeps reading, but loses the unsent events of revision {}", *unsent_from_));
  }

  // Ends the guarantee `watch-steady` for the current watchers if the member may drop their
  // history: the client has stalled, a leader's snapshot has replaced the store, or memory is
  // short.
  void note_lapse() {
    const node::Node& node = facts_.world.node(member_.id);
    if (node.machine() == nullptr) return;
    has_stalled_ =
        unsent_ > 0 && (has_stalled_ || facts_.now(member_.id) - progress_at_ >
                                            facts_.wait(WaitKind::kStall, Duration::seconds(1)));
    const std::uint64_t restored = node.view().restored;
    const bool is_replaced = std::exchange(restored_, restored) != restored || is_store_freed();
    // A member that has not yet applied an entry of the current term may be a new leader. A new
    // leader that is short of memory does not wait for slow readers.
    const Term applied =
        node.raft()->log().term_at(std::max(node.view().applied, node.view().base));
    const bool takes_over =
        std::exchange(term_, applied) != node.raft()->term() && node.memory().limit != 0;
    const bool was_short =
        std::exchange(shortages_, member_.lasting_shortages) != member_.lasting_shortages;
    if (!has_stalled_ && !is_replaced && !takes_over && !was_short &&
        node.memory().shortage != node::Shortage::kLasting)
      return;
    for (auto& [id, watcher] : watchers_) watcher.kept.reset();
    unsent_from_.reset();
  }

  // Whether some revision from `from` up to the compacted revision has no change. Only kv::Skip,
  // which makes the revision jump ahead, leaves such a gap. A kv::Skip is meant to end all
  // watchers.
  bool has_gap(kv::Revision from) const {
    const kv::Revision to = table().compacted();
    from = std::max<kv::Revision>(from, 2);
    for (const kv::Event& each : facts_.model.events({{kv::kNoEnd, kv::kNoEnd}}, from, to)) {
      if (each.revision() == from) ++from;
    }
    return from <= to;
  }

  const kv::Table& table() const { return facts_.world.node(member_.id).machine()->store().keys(); }
  // Whether the member has freed its store to make room for a leader's snapshot.
  bool is_store_freed() const {
    return facts_.world.node(member_.id).machine() != nullptr && table().changes().empty() &&
           table().revision() > 1;
  }

  // Checks `watch-position`. A real transport may reread unsent events from their position in the
  // history. The simulated transport never does, so the judge rereads them here.
  void read_again(const service::WatchEvents& news, const service::Reply& reply) const {
    if (!news.unread || news.unread->is_lost()) return;
    std::vector<kv::Event> again;
    service::UnreadEvents::Position& next = news.unread->next();
    while (again.size() < news.events.size() && next.reader.next() <= reply.revision) {
      news.unread->read(next, [&](const kv::Event& event) {
        if (again.size() == news.events.size()) return false;
        again.push_back(event);
        return true;
      });
    }
    expect(are_same_events(again, {news.events.begin(), news.events.end()}, 0), reply,
           "but its position has other events", "watch-position");
  }

  void on_message(const service::Message& message) override {
    reached_ = facts_.state_of(member_.id).revision;
    if (unconfirmed_.empty() && !progress_asked_at_) answered_at_ = member_.uptime;
    if (const auto* create = std::get_if<service::CreateWatch>(&message)) {
      if (unconfirmed_.empty()) unconfirmed_since_ = member_.uptime;
      unconfirmed_.push_back({*create, facts_.arrival(member_)});
    } else if (const auto* cancel = std::get_if<service::CancelWatch>(&message)) {
      cancelled_[cancel->id] = member_.uptime;
    } else {
      ++progress_requests_;
      if (!progress_asked_at_) progress_asked_at_ = member_.uptime;
    }
  }

  void require(bool holds, const service::Reply& reply, const char* otherwise) const {
    expect(holds, reply, otherwise, "watch-stream");
  }

  Watcher* find(node::WatchId id, const service::Reply& reply) {
    judged_.part = id;
    require(watchers_.contains(id), reply, "but has no such watcher");
    return watchers_.contains(id) ? &watchers_.at(id) : nullptr;
  }

  std::vector<kv::Event> owed(const Watcher& watcher, kv::Revision until) const {
    kv::Interest interest = watcher.wanted.interest;
    interest.keys = {watcher.wanted.key, watcher.wanted.end};
    return facts_.model.events(interest, std::max(watcher.next, watcher.scanned + 1), until);
  }

  void judge(const service::Reply& reply) override {
    note_lapse();
    unsent_from_.reset();
    if (const auto* news = std::get_if<service::WatchEvents>(&reply.body)) {
      if (Watcher* const watcher = find(news->id, reply)) on_events(*watcher, *news, reply);
    } else if (const auto* progress = std::get_if<service::WatchProgress>(&reply.body)) {
      facts_.marks.hit("progress notice");
      require(reached_ <= reply.revision && reply.revision <= facts_.state_of(member_.id).revision,
              reply, "which is not the member's revision");
      if (progress->id == service::kAllWatchers) {
        progress_asked_at_.reset();
        const auto wants_own = [](const auto& each) { return each.second.wanted.wants_notices; };
        if (attempt_.options.rotates || std::ranges::all_of(watchers_, wants_own))
          expect(progress_requests_-- > 0, reply, "but has not asked for it", "watch-notice");
        for (auto& [id, watcher] : watchers_) {
          judged_.part = id;
          advance(watcher, reply);
        }
      } else if (Watcher* const watcher = find(progress->id, reply)) {
        expect(watcher->wanted.wants_notices || attempt_.options.rotates, reply,
               "but wants no notices", "watch-notice");
        advance(*watcher, reply);
      }
    } else if (const auto* ended = std::get_if<service::WatchEnded>(&reply.body)) {
      if (const Watcher* const watcher = find(ended->id, reply)) {
        require(may_end(*watcher, *ended), reply, "without a cause");
        expect(ended->compacted == 0 || !watcher->kept || has_gap(watcher->next), reply,
               "although it keeps reading", "watch-steady");
      }
      watchers_.erase(ended->id);
      cancelled_.erase(ended->id);
    } else {
      require(!unconfirmed_.empty(), reply, "but has not asked for a watcher");
      if (unconfirmed_.empty()) return;
      on_created(unconfirmed_.front(), reply);
      unconfirmed_.pop_front();
      answered_at_ = member_.uptime;
    }
  }

  void on_created(Watcher& watcher, const service::Reply& reply) {
    if (const auto* refused = std::get_if<service::WatchRefused>(&reply.body))
      return require(may_refuse(watcher, refused->reason), reply, "without a cause");
    const auto* created = body_of<service::WatchCreated>(reply);
    if (created == nullptr) return;
    judged_.part = created->id;
    require(!watcher.has_empty_range(), reply, "although its range is empty");
    require(watcher.wanted.id == 0 || watcher.wanted.id == created->id, reply,
            "but has asked for another id");
    require(reply.revision >= facts_.calls.state_after(watcher.asked.own).revision, reply,
            "which is older than the request");
    require(reply.revision <= facts_.state_of(member_.id).revision, reply,
            "which the member has not reached");
    const bool has_replayed = member_.knew_leader_at &&
                              reply.revision >= facts_.calls.state_after(member_.enforced).revision;
    require(has_replayed || facts_.now(member_.id) - member_.started >=
                                facts_.config.raft.election_timeout_max * 3,
            reply, "from a member that has yet to replay its log");
    expect_rights(watcher.read(), watcher.asked.own, watcher.asked);
    watcher.created = reply.revision;
    watcher.next = watcher.wanted.from == 0 ? reply.revision + 1 : watcher.wanted.from;
    if (watcher.next >= table().compacted()) watcher.kept = table().compacted();
    watcher.heard_at = watcher.current_at = watcher.complete_at = member_.uptime;
    require(watchers_.emplace(created->id, watcher).second, reply, "but that id is in use");
    if (own_or(cancelled_, created->id, {}) < watcher.asked.uptime) cancelled_.erase(created->id);
  }

  bool may_refuse(const Watcher& watcher, std::string_view reason) const {
    const service::CreateWatch& wanted = watcher.wanted;
    if (reason.ends_with("range is empty")) return watcher.has_empty_range();
    if (reason.ends_with("on the WatchStream"))
      return wanted.id != 0 && watchers_.contains(wanted.id);
    // checker.cc checks this refusal, with the rule "limit".
    if (reason.ends_with("too many watchers")) return true;
    // etcd's client compares the whole text, to know when it must log in again.
    if (reason != "rpc error: code = PermissionDenied desc = etcdserver: permission denied" &&
        reason != "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token" &&
        reason != "rpc error: code = InvalidArgument desc = etcdserver: user name is empty")
      return false;
    return may_be_unknown(opened_.own) || facts_.ever(watcher.asked.newest, [&](Moment at) {
      return !identity_.user_may(watcher.read(), at);
    });
  }

  bool may_end(const Watcher& watcher, const service::WatchEnded& ended) const {
    const Moment state = facts_.state_of(member_.id);
    if (ended.compacted != 0)
      return watcher.next < state.compacted &&
             ended.compacted == std::max<kv::Revision>(state.compacted, 1);
    if (ended.reason.empty()) return cancelled_.contains(ended.id);
    // Either the user has lost the right to read, or the watcher began without a login, before
    // authentication was enabled.
    const auto due = facts_.model.refusal(watcher.read(), {identity_.user()}, state);
    return (due && ended.reason.ends_with(service::error_of(*due).message)) ||
           (ended.reason.ends_with("user name is empty") && may_be_unknown(opened_.own));
  }

  // Whether the stream counts as catching up: with one message for each watcher and revision, these
  // events would overflow etcd's queue of 128 messages.
  static bool lags(const node::News& news) {
    std::set<std::pair<node::WatchId, kv::Revision>> messages;
    for (const node::Delivery& delivery : news.deliveries) {
      for (const kv::Event& event : delivery.events)
        messages.emplace(delivery.id, event.revision());
    }
    return messages.size() > 128;
  }

  void on_events(Watcher& watcher, const service::WatchEvents& news, const service::Reply& reply) {
    if (news.events.empty()) return require(false, reply, "which is empty");
    read_again(news, reply);
    if (watcher.kept && news.unread) unsent_from_ = news.events.front().revision();
    const bool takes_fragments = watcher.wanted.takes_fragments;
    const bool can_split = takes_fragments
                               ? news.events.size() > 1
                               : news.events.front().revision() != news.events.back().revision();
    expect(!can_split || size_of(reply) - size_of({}) <= facts_.spec.message_bytes.value(), reply,
           "which is over the limit of a message", "watch-size");
    require(takes_fragments || !news.is_fragment, reply, "as a fragment");
    if (std::exchange(last_read_, news.owner) != news.owner) {
      blind_reads_ = unsent_ > facts_.spec.window_bytes.value() ? blind_reads_ + 1 : 0;
      expect(blind_reads_ <= 2, reply, "although its client does not read", "flow-control");
    }
    if (!identity_.may_have_expired() && identity_.is_proved_since(opened_.own))
      identity_.on_used(wall_seconds(facts_.world, member_.id));
    watcher.fragments.insert(watcher.fragments.end(), news.events.begin(), news.events.end());
    const kv::Revision last = news.events.back().revision();
    expect(watcher.fragments.front().revision() == last || last <= watcher.created ||
               lags(*news.owner),
           reply, "which joins revisions, although it keeps up", "watch-batch");
    news.is_fragment ? facts_.marks.hit("watch fragment") : advance(watcher, reply);
  }

  // The client now believes that the watcher has all its events up to the reply's revision.
  void advance(Watcher& watcher, const service::Reply& reply) {
    const Moment state = facts_.state_of(member_.id);
    if (!identity_.user_may(watcher.read(), state))
      report("access", fmt::format("gets {}, which its user may not read", describe(reply)),
             identity_.witnesses(watcher.read()));
    require(watcher.next >= facts_.calls.state_after(watcher.asked.own).compacted, reply,
            "but has begun at a compacted revision");
    const std::vector<kv::Event> due = owed(watcher, reply.revision);
    const std::vector<kv::Event> got = std::exchange(watcher.fragments, {});
    if (!are_same_events(got, due, state.compacted) || reply.revision < watcher.next - 1 ||
        reply.revision > state.revision) {
      const std::string role =
          fmt::format("is told that it has all events up to revision {}, with {}", reply.revision,
                      got.empty() ? "no new one"
                                  : fmt::format("those of revisions {} to {}",
                                                got.front().revision(), got.back().revision()));
      facts_.report(
          "watch-stream", member_.id,
          fmt::format("{}, gets {}; from revision {} to there, the model has {}",
                      describe(attempt_), describe(reply), watcher.next, kv::describe(due)),
          Witnesses{{judged_, role}} + first_difference(got, due));
    }
    expect(!watcher.kept || are_same_events(got, due, *watcher.kept), reply,
           "without a previous value, although it keeps reading", "watch-steady");
    watcher.heard_at = member_.uptime;
    if (reply.revision >= watcher.next) watcher.current_at = watcher.complete_at = member_.uptime;
    watcher.next = reply.revision + 1;
  }

  void check_progress() override {
    note_lapse();
    const auto is_late = [&](Duration since) {
      return waited(std::max(since, answered_at_)) > facts_.time_for(3);
    };
    if (!unconfirmed_.empty() && is_late(unconfirmed_since_))
      report("watch-stalls", "gets no reply for a new watcher");
    const kv::Revision revision = reached_ = facts_.state_of(member_.id).revision;
    if (!facts_.is_prompt()) return;
    for (const auto& [id, watcher] : watchers_) {
      if (watcher.next > revision + 1) ahead_at_ = member_.uptime;
    }
    if (is_store_freed()) answered_at_ = member_.uptime;
    // A progress request may be queued behind a login or the creation of a watcher. Otherwise its
    // reply takes only a few turns.
    const bool may_be_queued = watchers_.empty() || !unconfirmed_.empty();
    if (progress_asked_at_ &&
        waited(std::max({*progress_asked_at_, ahead_at_, answered_at_})) >
            (may_be_queued ? facts_.time_for(3) : Duration::milliseconds(400)))
      report("watch-stalls", "is not told the progress");
    for (auto& [id, watcher] : watchers_) {
      judged_.part = id;
      if (cancelled_.contains(id) && cancelled_.at(id) > watcher.asked.uptime &&
          is_late(cancelled_.at(id)))
        report("watch-stalls", fmt::format("has cancelled watcher {} in vain", id));
      check_progress(id, watcher, revision);
    }
  }

  void check_progress(node::WatchId id, Watcher& watcher, kv::Revision revision) {
    if (watcher.next > revision) watcher.current_at = member_.uptime;
    if (owed(watcher, revision).empty()) {
      watcher.scanned = revision;
      watcher.complete_at = member_.uptime;
    }
    if (waited(watcher.complete_at) > Duration::seconds(1))
      report(
          "watch-stalls",
          fmt::format("does not get {} for watcher {}", kv::describe(owed(watcher, revision)), id),
          first_difference({}, owed(watcher, revision)));
    if (watcher.wanted.wants_notices &&
        waited(std::max(watcher.heard_at, ahead_at_)) > Duration::seconds(10) + facts_.time_for(2))
      report("watch-stalls", fmt::format("gets no notices for watcher {}", id));
    const Duration kept = facts_.config.store.history_time;
    if (kept != Duration() && facts_.config.store.is_history_time_own &&
        waited(std::max(watcher.current_at, ahead_at_)) > std::max(kept, Duration::seconds(1)))
      report("watch-quiet",
             fmt::format("leaves watcher {} at revision {}, which is old enough to be compacted",
                         id, watcher.next - 1));
  }

  std::deque<Watcher> unconfirmed_;
  std::map<node::WatchId, Watcher> watchers_;
  std::map<node::WatchId, Duration> cancelled_;
  std::optional<Duration> progress_asked_at_;
  std::int64_t progress_requests_ = 0;  // an upper bound for the unanswered progress requests
  Duration answered_at_;
  Duration unconfirmed_since_;
  // The last uptime at which a watcher was waiting for a future revision. Such a watcher holds back
  // the notices of the whole stream.
  Duration ahead_at_;
  kv::Revision reached_ = 0;  // the member's revision before its current turn
  // When the client last caught up, or finished reading another two flow-control windows of bytes.
  // The time is by the member's clock.
  Instant progress_at_;
  std::size_t taken_ = 0;     // bytes that the client has read since progress_at_
  bool has_stalled_ = false;  // the client has stalled, and has not caught up since
  // The first revision of the last reply, while its unsent events must stay in the history.
  std::optional<kv::Revision> unsent_from_;
  Term term_;  // the term of the last entry that the member had applied
  std::uint64_t restored_ = 0;
  std::uint64_t shortages_ = member_.lasting_shortages;
  node::Polled last_read_;
  int blind_reads_ = 0;  // consecutive fetches of events while the client's window was full
};

}  // namespace

std::unique_ptr<Judge> watch_judge(const Case& of) {
  return of.attempt.call->as<service::OpenWatchStream>() ? std::make_unique<WatchJudge>(of)
                                                         : nullptr;
}

}  // namespace vesper::sim
