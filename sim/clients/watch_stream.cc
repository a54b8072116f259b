#include "sim/clients/watch_stream.h"

#include "sim/clients/retries.h"

namespace vesper::sim {

void WatchStream::open() {
  unconfirmed_.clear();
  confirmed_.clear();
  const CallSettings settings{.needs_leader = needs_leader_,
                              .on_reply = [this](const service::Reply& reply) { on_reply(reply); }};
  call_ = client_.call(service::OpenWatchStream(), settings, [this](const Response& end) {
    if (end.error && end.error->code == service::Code::kResourceExhausted) watchers_.clear();
    client_.after(client_.draws().between(Duration::milliseconds(10), Duration::milliseconds(600)),
                  [this] { open(); });
  });
  for (auto& [number, watcher] : watchers_) {
    client_.cluster().marks.hit("watch resumed");
    watcher.fragments.clear();
    create(number);
  }
}

std::uint64_t WatchStream::add(const service::CreateWatch& wanted, OnEvents on_events) {
  watchers_.emplace(++last_number_, Watcher{wanted, std::move(on_events), wanted.from - 1});
  create(last_number_);
  return last_number_;
}

void WatchStream::create(std::uint64_t number) {
  unconfirmed_.push_back(number);
  client_.send(call_, watchers_.at(number).wanted);
}

void WatchStream::remove(std::uint64_t number) {
  watchers_.erase(number);
  for (const auto& [id, each] : confirmed_) {
    if (each == number) client_.send(call_, service::CancelWatch{id});
  }
}

void WatchStream::on_reply(const service::Reply& reply) {
  if (const auto* news = std::get_if<service::WatchEvents>(&reply.body)) {
    const auto found = watchers_.find(confirmed_.at(news->id));
    if (found != watchers_.end()) on_events(found->second, *news, reply.revision);
  } else if (const auto* progress = std::get_if<service::WatchProgress>(&reply.body)) {
    for (const auto& [id, number] : confirmed_) {
      if (has(number) && (progress->id == id || progress->id == service::kAllWatchers))
        watchers_.at(number).wanted.from = reply.revision + 1;
    }
  } else if (const auto* ended = std::get_if<service::WatchEnded>(&reply.body)) {
    watchers_.erase(confirmed_.extract(ended->id).mapped());
  } else {
    on_created(reply);
  }
  if (tap_) tap_(reply);
}

void WatchStream::on_created(const service::Reply& reply) {
  const std::uint64_t number = unconfirmed_.front();
  unconfirmed_.pop_front();
  if (const auto* refused = std::get_if<service::WatchRefused>(&reply.body)) {
    if (!asks_for_login(refused->reason)) return void(watchers_.erase(number));
    client_.renew_token();
    return client_.cancel(call_);
  }
  confirmed_[std::get<service::WatchCreated>(reply.body).id] = number;
  if (!has(number)) return remove(number);
  Watcher& watcher = watchers_.at(number);
  // The watcher may resume in another history, whose events before that revision it will not get.
  if (client_.cluster().world.had_disaster()) watcher.delivered = watcher.wanted.from - 1;
  if (watcher.wanted.from != 0) return;
  watcher.wanted.from = reply.revision + 1;
  watcher.delivered = reply.revision;
}

void WatchStream::on_events(Watcher& watcher, const service::WatchEvents& news,
                            kv::Revision revision) {
  watcher.fragments.insert(watcher.fragments.end(), news.events.begin(), news.events.end());
  if (news.is_fragment) return;
  const std::vector<kv::Event> events = std::exchange(watcher.fragments, {});
  watcher.wanted.from = revision + 1;
  kv::Interest interest = watcher.wanted.interest;
  interest.keys = {watcher.wanted.key, watcher.wanted.end};
  client_.cluster().observer().on_watched(interest, watcher.delivered, events, call_, news.id);
  watcher.delivered = events.back().revision();
  // Call a copy of the callback: the callback may remove the watcher, which destroys the original.
  if (watcher.on_events) OnEvents(watcher.on_events)(events);
}

}  // namespace vesper::sim
