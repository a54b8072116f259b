#include "core/node/driver/watches.h"

#include "core/node/api/policy.h"
#include "core/node/api/steady.h"
#include "core/store/rights.h"

namespace vesper::node {

// --- Requests ---

// Nullptr: there is no such stream, and the request is answered.
Watches::Stream* Watches::find(RequestId stream, RequestId asked) {
  if (const auto found = streams_.find(stream); found != streams_.end()) return &found->second;
  in_.answers.add(asked, Rejected());
  return nullptr;
}

void Watches::confirm(RequestId id) {
  in_.answers.add(id, Watching{table().revision()});
}

void Watches::take(RequestId id, const OpenStream& open) {
  if (streams_.empty()) {
    announced_ = table().listed();
    passed_ = 0;
    has_lost_leader_ = false;
    kept_ = table().compacted();
  }
  streams_.emplace(id, Stream{.id = id,
                              .needs_leader = open.needs_leader,
                              .stalls_at = in_.clock.now() + in_.times.waits.of(kStallTime)});
  confirm(id);
}

void Watches::take(RequestId id, const CloseStream& close) {
  Stream* const stream = find(close.stream, id);
  if (stream == nullptr) return;
  if (stream->poll) answer_poll(*stream, Rejected());
  early_.erase({stream->awaited, stream->id});
  closed_.push_back(streams_.extract(close.stream));
  confirm(id);
}

void Watches::take(RequestId id, const Watch& watch) {
  Stream* const stream = find(watch.stream, id);
  if (stream == nullptr) return;
  const auto [place, is_new] = stream->watchers.try_emplace(watch.id);
  if (!is_new) return in_.answers.add(id, Impossible{"the watch id is in use"});
  const auto [key, end] = watch.interest.keys;
  const kv::Revision from = watch.from == 0 ? table().revision() + 1 : watch.from;
  Watcher& watcher = place->second;
  watcher = {.stream = stream,
             .id = watch.id,
             .serial = ++serials_,
             .bytes = std::string(key).append(end),
             .interest = watch.interest,
             .from = from,
             .next = from,
             .is_too_late = from < table().compacted(),
             .caller = kv::KeptCaller::of(watch.caller),
             .compacted = table().compacted()};
  const std::string_view bytes = watcher.bytes;
  watcher.interest.keys = {bytes.substr(0, key.size()), bytes.substr(key.size())};
  stream->starts.insert(from);
  if (refusal_of(watcher)) {
    queue(watcher);
  } else {
    from > table().listed() ? idle_.add(watcher) : queue(watcher);
  }
  confirm(id);
}

void Watches::take(RequestId id, const Unwatch& unwatch) {
  Stream* const stream = find(unwatch.stream, id);
  if (stream == nullptr) return;
  const auto found = stream->watchers.find(unwatch.id);
  if (found != stream->watchers.end()) remove(found->second);
  make_ready(*stream);
  confirm(id);
}

void Watches::take(RequestId id, const Poll& poll) {
  Stream* const stream = find(poll.stream, id);
  if (stream == nullptr) return;
  if (stream->poll || (stream->needs_leader && has_lost_leader_)) {
    return in_.answers.add(id, Rejected());
  }
  stream->poll = id;
  stream->sending = INT64_MAX;
  Duration wait = in_.options.call_timeout;
  if (in_.options.progress_interval != Duration())
    wait = std::min(wait, in_.options.progress_interval);
  stream->deadline = in_.clock.now() + wait;
  stream->in_polls = polls_.insert(polls_.end(), stream);
  make_ready(*stream);
}

void Watches::take(RequestId id, const WantProgress& want) {
  Stream* const stream = find(want.stream, id);
  if (stream == nullptr) return;
  stream->wants_progress = true;
  make_ready(*stream);
  confirm(id);
}

void Watches::take(RequestId id, const StillReading& reading) {
  Stream* const stream = find(reading.stream, id);
  if (stream == nullptr) return;
  stream->stalls_at = in_.clock.now() + in_.times.waits.of(kStallTime);
  confirm(id);
}

void Watches::remove(Watcher& watcher) {
  Stream& stream = *watcher.stream;
  if (!watcher.behind) {
    idle_.remove(watcher);
  } else {
    if (stream.behind.front() == &watcher) stream.reader.reset();
    stream.behind.erase(*watcher.behind);
  }
  stream.starts.erase(stream.starts.find(watcher.from));
  stream.watchers.erase(stream.watchers.find(watcher.id));
}

std::optional<kv::Failure> Watches::refusal_of(const Watcher& watcher) const {
  return kv::refusal_of({kv::Range{watcher.interest.keys}}, watcher.caller.view(), in_.store);
}

// --- From idle to behind ---

void Watches::wake(Watcher& watcher) {
  idle_.remove(watcher);
  watcher.next = std::max(watcher.next, announced_ + 1);
  queue(watcher);
}

void Watches::queue(Watcher& watcher) {
  Stream& stream = *watcher.stream;
  watcher.behind = stream.behind.insert(stream.behind.end(), &watcher);
  make_ready(stream);
}

void Watches::make_ready(Stream& stream) {
  const bool has_work = stream.poll && (stream.wants_progress || !stream.behind.empty());
  if (has_work && !std::exchange(stream.is_ready, true)) ready_.push_back(stream.id);
}

void Watches::announce(kv::Work work) {
  if (announced_ == table().listed()) return;
  const auto& changes = table().changes();
  std::size_t at = table().first_change(announced_ + 1) + passed_;
  std::vector<Watcher*> found;
  for (; announced_ < table().listed(); ++announced_, passed_ = 0) {
    for (; at < changes.size() && changes[at].revision() == announced_ + 1; ++at, ++passed_) {
      found.clear();
      const bool has_all = work.is_left() && idle_.find(changes[at], work, found);
      for (Watcher* const watcher : found) wake(*watcher);
      if (!has_all) return;
      work.spend();
    }
  }
}

// The rules have changed, or changes are gone before they were announced, as after a snapshot from
// the leader. Nobody knows which watchers that concerns. False: call it again, and let no watcher
// read until then.
bool Watches::wake_all(kv::Work work) {
  for (; Watcher* const watcher = idle_.first(); work.spend()) {
    if (!work.is_left()) return false;
    wake(*watcher);
  }
  announced_ = table().listed();
  passed_ = 0;
  rules_ = in_.store.users().revision();
  return true;
}

// --- From behind to idle ---

bool Watches::serve(Instant now, std::optional<NodeId> leader) {
  const std::uint64_t slice = in_.options.slice_keys;
  for (kv::Work work(slice); !closed_.empty() && work.is_left(); work.spend()) {
    auto& watchers = closed_.back().mapped().watchers;
    watchers.empty() ? closed_.pop_back() : remove(watchers.begin()->second);
  }
  if (leader) led_at_ = now;
  if (streams_.empty()) return !closed_.empty();
  follow_leader(now);
  if (rules_ != in_.store.users().revision() && !wake_all(kv::Work(slice))) return true;
  if (announced_ + 1 < table().oldest() && !wake_all(kv::Work(slice))) return true;
  announce(kv::Work(4 * slice));  // more than a turn applies
  for (; !early_.empty() && early_.begin()->first <= announced_; early_.erase(early_.begin())) {
    make_ready(streams_.at(early_.begin()->second));
  }
  serve(ready_, kv::Work(slice));
  serve(long_, kv::Work(slice));
  return !closed_.empty() || !ready_.empty() || !long_.empty() || announced_ < table().listed();
}

void Watches::serve(std::deque<RequestId>& streams, kv::Work work) {
  const std::uint64_t slice = work.left();
  for (; !streams.empty() && work.is_left(); work.spend()) {
    const auto found = streams_.find(streams.front());
    streams.pop_front();
    if (found == streams_.end()) continue;
    Stream& stream = found->second;
    if (stream.poll) serve(stream, work);
    stream.is_ready = stream.poll && !stream.behind.empty();
    if (!stream.is_ready) continue;
    const std::uint64_t passed = stream.reader ? stream.reader->passed() : 0;
    // Only the first of each queue holds events. The others keep their positions.
    if (passed == 0) {
      ready_.push_back(stream.id);
    } else if (&streams == &long_ || passed < in_.options.slice_keys) {
      streams.push_front(stream.id);
    } else {
      if (!long_.empty() && passed <= 2 * in_.options.slice_keys) stream.reader.reset();
      long_.push_back(stream.id);
    }
  }
  work_ += slice - work.left();
}

void Watches::serve(Stream& stream, kv::Work& work) {
  std::vector<Delivery> deliveries;
  for (; !stream.behind.empty() && work.is_left(); work.spend()) {
    std::optional<Delivery> delivery = read(stream, work);
    if (!delivery) continue;
    for (const kv::Event& event : delivery->events) {
      if (!work.is_left()) break;
      work.spend_bytes(event.memory());
    }
    deliveries.push_back(std::move(*delivery));
  }
  const kv::Revision progress = progress_of(stream);
  if (!deliveries.empty() || (stream.wants_progress && progress != 0)) {
    if (progress != 0) stream.wants_progress = false;
    stream.reader.reset();  // the next poll may never come
    return answer_poll(stream, std::make_shared<const News>(News{std::move(deliveries), progress}));
  }
  if (!stream.behind.empty() || !stream.wants_progress) return;
  early_.erase({stream.awaited, stream.id});
  stream.awaited = least_progress(stream);
  early_.emplace(stream.awaited, stream.id);
}

// Gives the first watcher its turn. Nullopt: there is nothing to send for it yet.
std::optional<Delivery> Watches::read(Stream& stream, kv::Work& work) {
  Watcher& watcher = *stream.behind.front();
  if (const auto refusal = refusal_of(watcher)) {
    const Delivery last{.id = watcher.id, .refusal = refusal};
    remove(watcher);
    return last;
  }
  kv::ChangeReader& reader =
      stream.reader ? *stream.reader : stream.reader.emplace(watcher.next, watcher.compacted);
  if (watcher.is_too_late || reader.next() < table().oldest()) {
    const Delivery last{.id = watcher.id,
                        .compacted = std::max<kv::Revision>(table().compacted(), 1)};
    remove(watcher);
    return last;
  }
  if (!reader.run(table(), watcher.interest, work)) return std::nullopt;
  watcher.next = reader.next();
  Delivery delivery{.id = watcher.id, .events = reader.take_events(), .until = watcher.next - 1};
  stream.reader.reset();
  stream.behind.pop_front();
  watcher.behind.reset();
  watcher.next > table().listed() ? idle_.add(watcher) : queue(watcher);
  if (delivery.events.empty()) return std::nullopt;
  stream.sending = std::min(stream.sending, delivery.events.front().revision() - 1);
  return delivery;
}

// A client continues after the last progress that it has heard. If that were before one of its
// events, or before the start of a watcher, it would see changes twice.
kv::Revision Watches::least_progress(const Stream& stream) const {
  const kv::Revision start = stream.starts.empty() ? 0 : *stream.starts.rbegin();
  return start > table().revision() ? start - 1 : table().revision();
}

kv::Revision Watches::progress_of(const Stream& stream) const {
  if (rules_ != in_.store.users().revision()) return 0;
  return stream.behind.empty() && announced_ >= least_progress(stream) ? announced_ : 0;
}

WatchCounts Watches::counts() const {
  WatchCounts sum{.streams = streams_.size()};
  for (const auto& [id, stream] : streams_) {
    sum.watchers += stream.watchers.size();
    sum.behind += stream.behind.size();
  }
  return sum;
}

// --- Compacted history ---

// With many watchers it looks less often, so that this takes a small part of the node's time.
void Watches::release_history(Instant now) {
  if (streams_.empty() || kept_ == table().compacted() || now < release_at_) return;
  kept_ = table().compacted();
  const auto keep_after = [this](kv::Revision revision) {
    const bool is_lost = revision < table().oldest() - 1;
    if (!is_lost) kept_ = std::min(kept_, std::max(revision, table().oldest()));
  };
  keep_after(announced_);
  std::int64_t visited = std::ssize(streams_);
  for (const auto& [id, stream] : streams_) {
    if (!stream.poll && now >= stream.stalls_at) continue;
    keep_after(stream.sending);
    for (const Watcher* const watcher : stream.behind) {
      if (!watcher->is_too_late) keep_after(watcher->next - 1);
    }
    visited += std::ssize(stream.behind);
  }
  release_at_ = now + Duration::microseconds(visited);
}

// --- Polls ---

void Watches::answer_poll(Stream& stream, Answer answer) {
  in_.answers.add(*stream.poll, std::move(answer));
  stream.poll.reset();
  stream.stalls_at = in_.clock.now() + in_.times.waits.of(kStallTime);
  polls_.erase(stream.in_polls);
}

void Watches::expire(Instant now) {
  while (!polls_.empty() && polls_.front()->deadline <= now) {
    Stream& stream = *polls_.front();
    answer_poll(stream, std::make_shared<const News>(News{{}, progress_of(stream)}));
  }
}

void Watches::follow_leader(Instant now) {
  const bool is_lost = now - led_at_ >= policy::kLeaderless.in(in_.times);
  if (std::exchange(has_lost_leader_, is_lost) || !is_lost) return;
  for (auto& [id, stream] : streams_) {
    if (stream.needs_leader && stream.poll) answer_poll(stream, Rejected());
  }
}

void Watches::verify() const {
  std::size_t idle = 0;
  std::size_t polls = 0;
  const auto verify_watchers = [&](const Stream& stream) {
    std::size_t behind = 0;
    for (const auto& [id, watcher] : stream.watchers) {
      VESPER_CHECK(watcher.stream == &stream && watcher.next >= watcher.from);
      VESPER_CHECK(!watcher.behind || **watcher.behind == &watcher);
      ++(watcher.behind ? behind : idle);
    }
    VESPER_CHECK(stream.behind.size() == behind && stream.starts.size() == stream.watchers.size());
    VESPER_CHECK(!stream.reader || behind > 0);
    if (stream.reader) stream.reader->verify();
  };
  for (const auto& closed : closed_) verify_watchers(closed.mapped());
  for (const auto& [id, stream] : streams_) {
    verify_watchers(stream);
    VESPER_CHECK(std::ranges::count(ready_, id) + std::ranges::count(long_, id) ==
                 (stream.is_ready ? 1 : 0));
    if (!stream.poll) continue;
    ++polls;
    VESPER_CHECK(*stream.in_polls == &stream);
    VESPER_CHECK(stream.behind.empty() || stream.is_ready);  // or its events would wait for ever
  }
  idle_.verify(idle);
  VESPER_CHECK(polls_.size() == polls && std::ranges::is_sorted(polls_, {}, &Stream::deadline));
  for (const auto& [revision, id] : early_) VESPER_CHECK(streams_.at(id).awaited == revision);
}

}  // namespace vesper::node
