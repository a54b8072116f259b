#include "sim/remarks/watches.h"

#include <algorithm>

namespace vesper::sim::remarks {

namespace {

constexpr std::size_t kGapsMax = 256;
constexpr std::size_t kListingsMax = 64;
constexpr std::size_t kKnownRevisionsMax = 256;  // per listing
constexpr std::size_t kListedKeyBytesMax = 4096;

void raise_to(kv::Revision& revision, kv::Revision least) {
  revision = std::max(revision, least);
}

}  // namespace

void Watches::for_each_watcher(const auto& act) {
  for (auto& [attempt, stream] : streams_) {
    for (Watcher& each : stream.unconfirmed) act(each);
    for (auto& [id, each] : stream.confirmed) act(each);
  }
}

bool Watches::is_watched(const Keys& keys) const {
  for (const auto& [attempt, stream] : streams_) {
    for (const auto& [id, each] : stream.confirmed) {
      if (each.is_wanted && each.need.keys == keys) return true;
    }
  }
  return false;
}

// --- A new watcher ---

void Watches::on_create(std::uint64_t stream, const service::CreateWatch& wanted,
                        const CallRemark::Source& source, Transport transport) {
  if (watchers_ == kWatchersMax) {
    forget();
    streams_.clear();
    watchers_ = 0;
    has_given_up_ = true;
  }
  if (has_given_up_) return;
  Watcher next{
      {{wanted.key, wanted.end}, wanted.interest.skips_puts, wanted.interest.skips_deletes},
      source,
      std::max<kv::Revision>(wanted.from, 0),
      transport};
  if (!refusals_.is_empty())
    refusals_.end_unless({Refusal::Of::kWatch, next.need.keys.words(), next.from});
  continue_orphan(next);
  // A fresh watch from a revision that the program itself has compacted is probably a test that
  // provokes the compaction error on purpose.
  if (next.basis == Basis::kNothing && next.from > 0 && next.from < compacted_)
    next.is_wanted = false;
  continue_listing(next);
  streams_[stream].unconfirmed.push_back(std::move(next));
  ++watchers_;
}

// Finds the orphan (ended watcher) that `next` replaces. Several orphans may have the same keys.
// The criteria, in order of priority:
// 1. `next` continues the orphan without a gap. Among such orphans, the furthest behind wins.
// 2. The orphan used the same connection as `next`.
// 3. No compaction ended the orphan. After a compaction, a correct program would read the keys
//    before it watches them again, and that read would have removed the orphan.
std::list<Watches::Orphan>::iterator Watches::predecessor_of(const Watcher& next) {
  const auto rank = [&](const Orphan& each) {
    const kv::Revision after = each.watcher.need.after;
    const bool fits = next.from > 0 && next.from - 1 <= after;
    return std::tuple(fits, fits ? -after : 0, each.watcher.source.client == next.source.client,
                      each.end != End::kCompacted, after);
  };
  auto best = orphans_.end();
  for (auto each = orphans_.begin(); each != orphans_.end(); ++each) {
    if (each->watcher.need.keys != next.need.keys) continue;
    if (best == orphans_.end() || rank(*each) >= rank(*best)) best = each;
  }
  return best;
}

void Watches::continue_orphan(Watcher& next) {
  const auto found = predecessor_of(next);
  if (found == orphans_.end()) {
    // No orphan has exactly the keys of `next`, so assume that `next` replaces every orphan with
    // overlapping keys.
    orphans_.remove_if([&](const Orphan& each) {
      const bool is_replaced = each.watcher.need.keys.overlaps(next.need.keys.view());
      if (is_replaced) facts_.withdraw(each.remark, next.source.client);
      return is_replaced;
    });
    return;
  }
  next.need.after = std::max(found->watcher.need.after, found->compared);
  if (found->end != End::kOnPurpose && next.need.after > 0) {
    next.basis = found->end == End::kBroken ? Basis::kBrokenWatcher : Basis::kCompactedWatcher;
    next.has_listed = found->watcher.has_listed;
  }
  orphans_.erase(found);
}

void Watches::continue_listing(Watcher& next) {
  const auto found = std::ranges::find_if(
      listings_, [&](const Listing& each) { return each.need.keys == next.need.keys; });
  if (found == listings_.end()) return;
  next.basis = Basis::kListing;
  next.has_listed = true;
  raise_to(next.need.after, found->need.after);
  next.need.known = std::move(found->need.known);
  listings_.erase(found);
}

void Watches::on_created(Watcher& watcher, kv::Revision revision) {
  const kv::Revision start = watcher.from > 0 ? watcher.from : revision + 1;
  const Keys& keys = watcher.need.keys;
  gaps_.remove_if([&](const Gap& each) {
    return each.watcher.need.keys.overlaps(keys.view()) &&
           (each.is_lost_revision ? start < each.start : start - 1 <= each.watcher.need.after);
  });
  const bool is_lost_revision = start - 1 > std::max(revision, facts_.changes.revision()) &&
                                start - 1 <= facts_.lost_revision;
  // A program that never lists the keys, and watches from the current revision, may want only
  // future events. Such a program misses nothing.
  const bool continues =
      watcher.basis != Basis::kNothing && (watcher.from > 0 || watcher.has_listed);
  if (watcher.is_wanted &&
      (is_lost_revision || (continues && facts_.changes.missed(watcher.need, start))))
    add_gap({watcher, start, is_lost_revision, facts_.now});
  raise_to(watcher.need.after, start - 1);
  watcher.need.known.clear();
}

void Watches::on_future_revision(kv::KeyRange keys, kv::Revision start,
                                 const CallRemark::Source& source) {
  if (has_given_up_ || start - 1 > facts_.lost_revision) return;
  add_gap({.watcher = {.need = {.keys = Keys::of(keys)}, .source = source},
           .start = start,
           .is_lost_revision = true,
           .at = facts_.now,
           .is_refused = true});
}

void Watches::add_gap(Gap gap) {
  const bool is_known = std::ranges::any_of(gaps_, [&](const Gap& each) {
    return each.start == gap.start && each.watcher.need.keys == gap.watcher.need.keys;
  });
  if (!is_known && gaps_.size() < kGapsMax) gaps_.push_back(std::move(gap));
}

// --- The life of a watcher ---

void Watches::on_reply(std::uint64_t stream, const service::Reply& reply) {
  const auto found = streams_.find(stream);
  if (found == streams_.end()) return;
  auto& [unconfirmed, confirmed] = found->second;
  const auto* const created = std::get_if<service::WatchCreated>(&reply.body);
  if (created == nullptr && !std::holds_alternative<service::WatchRefused>(reply.body))
    return on_watcher_reply(found->second, reply);
  if (unconfirmed.empty()) return;
  Watcher watcher = std::move(unconfirmed.front());
  unconfirmed.pop_front();
  if (created == nullptr || confirmed.contains(created->id))
    return orphan(std::move(watcher), End::kBroken);
  watcher.source.watcher = created->id;
  on_created(watcher, reply.revision);
  confirmed.emplace(created->id, std::move(watcher));
}

void Watches::on_watcher_reply(Stream& stream, const service::Reply& reply) {
  auto& confirmed = stream.confirmed;
  if (const auto* news = std::get_if<service::WatchEvents>(&reply.body)) {
    if (confirmed.contains(news->id)) raise_to(confirmed.at(news->id).need.after, reply.revision);
    for (const kv::Event& each : news->events) on_known(each.revision());
  } else if (const auto* progress = std::get_if<service::WatchProgress>(&reply.body)) {
    for (auto& [id, each] : confirmed) {
      if (progress->id == id || progress->id == service::kAllWatchers)
        raise_to(each.need.after, reply.revision);
    }
  } else if (const auto* ended = std::get_if<service::WatchEnded>(&reply.body)) {
    auto taken = confirmed.extract(ended->id);
    if (!taken) return;
    Watcher& watcher = taken.mapped();
    if (ended->compacted != 0 && watcher.from > 0)
      refusals_.add({Refusal::Of::kWatch, watcher.need.keys.words(), watcher.from}, watcher.source);
    orphan(std::move(watcher), ended->compacted != 0 ? End::kCompacted : End::kOnPurpose);
  }
}

void Watches::on_cancel(std::uint64_t stream, node::WatchId id) {
  if (!streams_.contains(stream)) return;
  if (auto taken = streams_.at(stream).confirmed.extract(id))
    orphan(std::move(taken.mapped()), End::kOnPurpose);
}

void Watches::on_end(std::uint64_t stream, End end) {
  auto taken = streams_.extract(stream);
  if (!taken) return;
  for (auto& [id, each] : taken.mapped().confirmed) orphan(std::move(each), end);
  for (Watcher& each : taken.mapped().unconfirmed) orphan(std::move(each), end);
}

void Watches::orphan(Watcher watcher, End end) {
  VESPER_CHECK(watchers_ > 0);
  --watchers_;
  if (!watcher.is_wanted) end = End::kOnPurpose;
  if (orphans_.size() == kWatchersMax) {
    if (orphans_.front().remark) facts_.keep(*orphans_.front().remark);
    orphans_.pop_front();
  }
  orphans_.push_back({std::move(watcher), end, facts_.now, facts_.now});
}

// --- The other calls ---

void Watches::on_read(const Read& read, const std::string& client) {
  const bool compares_one_key = read.keys.end.empty() && (read.kind == Read::Kind::kCompare ||
                                                          read.kind == Read::Kind::kFailedCompare);
  // A compare of one key does not refresh the program's cached copy of a whole range.
  const auto informs = [&](const Watcher& watcher) {
    return watcher.need.keys.overlaps(read.keys) &&
           !(compares_one_key && watcher.has_listed && !watcher.need.keys.end.empty());
  };
  const auto learns = [&](Watcher& watcher) {
    if (informs(watcher)) raise_to(watcher.need.after, read.revision);
    return informs(watcher);
  };
  for_each_watcher(learns);
  orphans_.remove_if([&](Orphan& each) {
    if (each.end == End::kCompacted && read.kind == Read::Kind::kFailedCompare &&
        each.watcher.source.client != client) {
      if (informs(each.watcher)) raise_to(each.compared, read.revision);
      return false;
    }
    if (!learns(each.watcher) || each.end != End::kCompacted) return false;
    facts_.withdraw(each.remark, client);
    return true;
  });
  gaps_.remove_if([&](Gap& each) {
    if (!learns(each.watcher) || (read.revision < each.start - 1 && !each.is_refused)) return false;
    facts_.withdraw(each.remark, client);
    return true;
  });
  if (read.kind != Read::Kind::kListing ||
      read.keys.key.size() + read.keys.end.size() > kListedKeyBytesMax)
    return;
  Listing listing{{.keys = Keys::of(read.keys), .after = read.revision}, facts_.now};
  listings_.remove_if([&](const Listing& each) { return each.need.keys == listing.need.keys; });
  if (listings_.size() == kListingsMax) listings_.pop_front();
  listings_.push_back(std::move(listing));
}

void Watches::on_known(kv::Revision revision) {
  listings_.remove_if([&](Listing& each) {
    each.need.known.insert(revision);
    return each.need.known.size() > kKnownRevisionsMax;
  });
}

// The program has moved on to other keys, so it may no longer need a watcher that a compaction has
// ended. Only changes from now on count as missed by such a watcher. Likewise, the program may no
// longer need a watch that was refused.
void Watches::on_new_topic(kv::KeyRange keys) {
  gaps_.remove_if([&](const Gap& each) {
    return each.is_refused && !each.remark && !each.watcher.need.keys.overlaps(keys);
  });
  for (Orphan& each : orphans_) {
    if (each.end == End::kCompacted && !each.remark && !each.watcher.need.keys.overlaps(keys))
      raise_to(each.watcher.need.after, facts_.changes.revision());
  }
}

void Watches::on_left(const std::string& client) {
  for_each_watcher([&](Watcher& each) { each.is_wanted &= each.source.client != client; });
  on_disconnected(client);
}

void Watches::on_disconnected(const std::string& client) {
  for (Orphan& each : orphans_) {
    if (each.watcher.source.client == client && each.watcher.transport == Transport::kGrpc)
      each.is_connected = false;
  }
}

void Watches::forget() {
  for_each_watcher([](Watcher& each) { each.is_wanted = false; });
  for (const Orphan& each : std::exchange(orphans_, {})) {
    if (each.remark) facts_.keep(*each.remark);
  }
  for (const Gap& each : std::exchange(gaps_, {})) {
    if (each.remark) facts_.keep(*each.remark);
  }
  listings_.clear();
}

}  // namespace vesper::sim::remarks
