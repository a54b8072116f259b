#include "sim/serve/open_calls.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/picture/client_words.h"
#include "sim/remarks/facts.h"
#include "sim/service/faults/target.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kWaitsListed = 10;
constexpr std::size_t kBytesOfListedKey = 100;
constexpr Duration kShortestListedWait = Duration::seconds(1);

}  // namespace

void OpenCalls::on_client_step(Instant at, const ClientStep& step) {
  if (!step.is_outside) return;
  if (const auto* const opened = std::get_if<const Attempt*>(&step.what)) {
    Open& open = open_[(*opened)->id] = {step.client};
    const Target call = target_of(*(*opened)->call);
    if (call.method.empty()) return;
    open.call = {
        at,
        fmt::format("a call {}{}", call.method,
                    call.keys.empty() ? "" : " on " + quote(call.keys.front(), kBytesOfListedKey))};
    return;
  }
  const auto found = open_.find(step.attempt);
  if (found == open_.end()) return;
  if (const auto* const message = std::get_if<const service::Message*>(&step.what)) {
    if (const auto* const wanted = std::get_if<service::CreateWatch>(*message)) {
      found->second.unconfirmed_watchers.push_back(
          {at,
           fmt::format("a watch of {}{}", remarks::Keys{wanted->key, wanted->end}.words(),
                       wanted->from > 0 ? fmt::format(" from revision {}", wanted->from) : "")});
    }
  } else if (const auto* const reply = std::get_if<const service::Reply*>(&step.what)) {
    take(found->second, **reply);
  } else {
    open_.erase(found);
  }
}

void OpenCalls::take(Open& open, const service::Reply& reply) {
  if (const auto* const ended = std::get_if<service::WatchEnded>(&reply.body))
    open.watchers.erase(ended->id);
  if (open.unconfirmed_watchers.empty()) return;
  const auto* const created = std::get_if<service::WatchCreated>(&reply.body);
  if (created != nullptr) open.watchers[created->id] = open.unconfirmed_watchers.front();
  if (created != nullptr || is_any_of<service::WatchRefused>(reply.body))
    open.unconfirmed_watchers.pop_front();
}

std::string OpenCalls::lines(Instant now) const {
  std::vector<std::pair<const Wait*, const Open*>> all;
  for (const auto& [attempt, open] : open_) {
    if (open.call && now - open.call->since >= kShortestListedWait)
      all.emplace_back(&*open.call, &open);
    for (const Wait& each : open.unconfirmed_watchers) all.emplace_back(&each, &open);
    for (const auto& [id, each] : open.watchers) all.emplace_back(&each, &open);
  }
  std::ranges::stable_sort(all, std::greater(), [](const auto& each) { return each.first->since; });
  std::string text;
  for (std::size_t i = 0; i < std::min(all.size(), kWaitsListed); ++i) {
    const std::int64_t ms = (all[i].first->since - Instant()).nanoseconds() / 1'000'000;
    text += fmt::format("waiting: {}, since {}.{:03}s ({})\n", all[i].first->what, ms / 1000,
                        ms % 1000, all[i].second->client);
  }
  if (all.size() > kWaitsListed)
    text += fmt::format("waiting: {} older watches and calls\n", all.size() - kWaitsListed);
  return text;
}

}  // namespace vesper::sim
