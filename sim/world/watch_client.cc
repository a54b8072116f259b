#include "sim/world/watch_client.h"

namespace vesper::sim {

constexpr std::uint64_t kWatchIds = 4;

WatchClient::Watcher WatchClient::draw(RandomStream& draws, const CallMix& mix) {
  Watcher watcher{.key = call_key(draws.below(mix.keys))};
  const std::uint64_t shape = draws.below(8);  // above 4: one key
  if (shape == 0) watcher.key = kv::kNoEnd;
  if (shape <= 1) watcher.end = kv::kNoEnd;
  if (shape == 2) ++(watcher.end = watcher.key).back();  // a prefix
  if (shape == 3 || shape == 4) {
    watcher.end = call_key(draws.below(mix.keys));
    if (watcher.end < watcher.key) std::swap(watcher.key, watcher.end);
  }
  watcher.interest = {{}, draws.below(2) == 0, draws.below(6) == 0, draws.below(6) == 0};
  if (draws.below(4) > 0)
    watcher.next = mix.revision + 8 - static_cast<kv::Revision>(draws.below(32));
  if (mix.has_users) watcher.caller = draw_caller(draws);
  return watcher;
}

node::Request WatchClient::next(RandomStream& draws, const CallMix& mix, std::uint32_t nodes) {
  if (!stream_) {
    node_ = NodeId(static_cast<std::uint32_t>(draws.below(nodes)));
    return node::OpenStream{draws.below(2) == 0};
  }
  const auto chosen = static_cast<node::WatchId>(draws.below(kWatchIds));
  if (!watchers_.contains(chosen) && draws.below(2) == 0)
    watchers_.emplace(chosen, draw(draws, mix));
  for (const auto& [id, watcher] : watchers_) {
    if (watcher.stream == stream_) continue;
    node::Watch watch{*stream_, id, watcher.interest, watcher.next, watcher.caller};
    watch.interest.keys = {watcher.key, watcher.end};
    return watch;
  }
  if (draws.below(40) == 0) return node::CloseStream{*stream_};
  if (draws.below(6) == 0) return node::WantProgress{*stream_};
  if (draws.below(8) > 0) return node::Poll{*stream_};
  watchers_.erase(chosen);
  return node::Unwatch{*stream_, chosen};
}

void WatchClient::on_end(RequestId id, const node::Request& request, const node::Answer* answer) {
  if (const auto* news = std::get_if<node::Polled>(answer)) return on_news(**news);
  const auto* watching = std::get_if<node::Watching>(answer);
  if (watching == nullptr || std::holds_alternative<node::CloseStream>(request))
    return stream_.reset();
  if (std::holds_alternative<node::OpenStream>(request)) stream_ = id;
  if (const auto* watch = std::get_if<node::Watch>(&request)) {
    Watcher& watcher = watchers_.at(watch->id);
    watcher.stream = watch->stream;
    if (watcher.next == 0) watcher.next = watching->revision + 1;
  }
}

void WatchClient::on_news(const node::News& news) {
  for (const node::Delivery& delivery : news.deliveries) {
    watchers_[delivery.id].next = delivery.until + 1;
    if (delivery.compacted != 0 || delivery.refusal) watchers_.erase(delivery.id);
  }
  if (news.progress == 0) return;
  for (auto& [id, watcher] : watchers_) watcher.next = news.progress + 1;
}

}  // namespace vesper::sim
