#include "sim/picture/watch_gaps.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/picture/client_words.h"

namespace vesper::sim {

void WatchGaps::on_store_change(Instant /*at*/, const StoreChange& change) {
  events_.insert(events_.end(), change.events.begin(), change.events.end());
}

void WatchGaps::on_call_step(Instant at, const CallStep& step) {
  if (const auto* began = std::get_if<CallStep::Began>(&step.what)) {
    if (const auto* range = began->call.operation<kv::Range>())
      calls_[step.call].read = range->keys.key;
  } else if (const auto* message = std::get_if<const service::Message*>(&step.what)) {
    if (const auto* watch = std::get_if<service::CreateWatch>(*message))
      calls_[step.call].asked.push_back(*watch);
  } else if (const auto* reply = std::get_if<const service::Reply*>(&step.what)) {
    if (calls_.contains(step.call)) on_answered(at, step.call, **reply);
  } else if (is_any_of<CallStep::Finished>(step.what)) {
    calls_.erase(step.call);
  }
}

void WatchGaps::on_answered(Instant at, std::uint64_t call, const service::Reply& reply) {
  auto& [read, asked, watched] = calls_.at(call);
  if (read) known_[*read] = reply.revision;
  const auto* const news = std::get_if<service::WatchEvents>(&reply.body);
  if (news != nullptr && watched.contains(news->id)) known_[watched.at(news->id)] = reply.revision;
  if (asked.empty() || !is_any_of<service::WatchCreated, service::WatchRefused>(reply.body)) return;
  if (const auto* created = std::get_if<service::WatchCreated>(&reply.body)) {
    const service::CreateWatch& watch = asked.front();
    const kv::Revision start = watch.from > 0 ? watch.from : reply.revision + 1;
    if (at >= since_ && found_.empty()) find_gap({call, created->id}, watch, start);
    known_[watch.key] = start - 1;
    watched[created->id] = watch.key;
  }
  asked.pop_front();
}

void WatchGaps::find_gap(CallRef watcher, const service::CreateWatch& watch, kv::Revision start) {
  if (!known_.contains(watch.key)) return;
  const kv::Revision known = known_.at(watch.key);
  kv::Interest interest = watch.interest;
  interest.keys = {watch.key, watch.end};
  auto each = std::partition_point(events_.begin(), events_.end(), [known](const kv::Event& one) {
    return one.revision() <= known;
  });
  for (; each != events_.end() && each->revision() < start && found_.empty(); ++each) {
    if (!interest.covers(each->change)) continue;
    found_ = {{RevisionRef(static_cast<std::uint64_t>(each->revision())),
               "the watcher misses this change: " + ClientWords().of(*each)},
              {watcher, fmt::format("starts after revision {}, but these keys were last seen at {}",
                                    start - 1, known)}};
  }
}

}  // namespace vesper::sim
