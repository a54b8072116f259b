#include "sim/property/watchers.h"

namespace vesper::property {

Client::Watch Watchers::open(Position position) {
  require_between("the revision of a watch", position.after, 0, INT64_MAX - 1);
  if (!stream_) {
    stream_.emplace(library_, /*needs_leader=*/true,
                    [this](const service::Reply& reply) { on_reply(reply); });
  }
  const Client::Watch watch{++library_.cluster().last_id};
  const auto keep = [this, watch](const std::vector<kv::Event>& events) {
    for (const kv::Event& each : events)
      open_.at(watch).changes.push_back(to_key_value(each.record().fields()));
  };
  const Keys keys = Keys::with_prefix(position.prefix);
  const service::CreateWatch wanted{
      .key = keys.key, .end = keys.end, .from = position.after + 1, .takes_fragments = true};
  open_[watch] = {std::move(position), stream_->add(wanted, keep)};
  return watch;
}

void Watchers::close(Client::Watch watch) {
  if (const auto closed = open_.extract(watch)) stream_->remove(closed.mapped().number);
}

void Watchers::close_all() {
  while (!open_.empty()) close(open_.begin()->first);
}

Watchers::Position Watchers::position_of(Client::Watch watch) const {
  if (open_.contains(watch)) return open_.at(watch).position;
  throw std::invalid_argument("next_changes needs a watch that this operation has open");
}

bool Watchers::has_news(Client::Watch watch) const {
  return !open_.contains(watch) || !open_.at(watch).changes.empty() ||
         !stream_->has(open_.at(watch).number);
}

std::vector<KeyValue> Watchers::take(Client::Watch watch) {
  if (!has_news(watch)) return {};
  Open& found = open_.at(watch);
  if (found.changes.empty()) {
    if (found.compacted != 0) throw Client::Compacted(found.compacted);
    throw Rejected("the watcher was refused");
  }
  found.position.after = found.changes.back().modified;
  return std::exchange(found.changes, {});
}

void Watchers::on_reply(const service::Reply& reply) {
  if (const auto* ended = std::get_if<service::WatchEnded>(&reply.body)) {
    for (auto& [watch, each] : open_) {
      if (each.compacted == 0 && !stream_->has(each.number)) each.compacted = ended->compacted;
    }
  }
  on_news_();
}

}  // namespace vesper::property
