#include "sim/check/watches.h"

#include <fmt/core.h>

namespace vesper::sim {

bool are_same_events(const std::vector<kv::Event>& got, const std::vector<kv::Event>& wanted,
                     kv::Revision compacted) {
  const auto is_same = [&](const kv::Event& one, const kv::Event& other) {
    if (one.record.hash() != other.record.hash()) return false;
    if (!one.previous) return !other.previous || one.record.revision() <= compacted;
    return other.previous && one.previous.hash() == other.previous.hash();
  };
  return std::equal(got.begin(), got.end(), wanted.begin(), wanted.end(), is_same);
}

void WatchChecker::report(const char* invariant, NodeId node, const Watcher& watcher,
                          const std::string& what, const Witnesses& others) {
  Witnesses witnesses{{judged_, "gets a wrong answer for the watcher"}};
  if (watcher.request) witnesses.push_back({*watcher.request, "the watcher"});
  violations_.report(
      invariant,
      fmt::format("at {}, the watcher of {} from revision {} {}", name_of(node),
                  kv::describe(kv::KeyRange{watcher.key, watcher.end}), watcher.next, what),
      {.nodes = {node}, .witnesses = witnesses + others});
}

void WatchChecker::on_taken(RequestId id, const node::Request& request, StoreModel::Moment state) {
  if (const auto* watch = std::get_if<node::Watch>(&request)) {
    Watcher& watcher = streams_[watch->stream][watch->id];
    watcher = {.key = std::string(watch->interest.keys.key),
               .end = std::string(watch->interest.keys.end),
               .interest = watch->interest,
               .next = watch->from == 0 ? state.revision + 1 : watch->from,
               .caller = kv::KeptCaller::of(watch->caller),
               .request = id};
    watcher.interest.keys = {};
    watcher.must_end = watcher.next < state.compacted;
    asked_[id] = {watch->stream, state.revision};
  } else if (const auto* unwatch = std::get_if<node::Unwatch>(&request)) {
    streams_[unwatch->stream].erase(unwatch->id);
  } else if (const auto* poll = std::get_if<node::Poll>(&request)) {
    asked_[id] = {poll->stream, state.revision};
  }
}

std::vector<kv::Event> WatchChecker::owed(const Watcher& watcher, kv::Revision until) const {
  kv::Interest interest = watcher.interest;
  interest.keys = {watcher.key, watcher.end};
  return model_.events(interest, watcher.next, until);
}

void WatchChecker::on_answer(NodeId node, RequestId id, const node::Answer& answer,
                             StoreModel::Moment state) {
  const auto asked = asked_.extract(id);
  if (!asked) return;
  judged_ = id;
  const auto refuse = [&](kv::Revision told) {
    violations_.report("watch-progress",
                       fmt::format("{} tells a stream revision {}; it had {} when it was asked",
                                   name_of(node), told, asked.mapped().revision),
                       {.nodes = {node}, .witnesses = {{id, "is told a wrong revision"}}});
  };
  const auto* watching = std::get_if<node::Watching>(&answer);
  if (watching && watching->revision != asked.mapped().revision) refuse(watching->revision);
  const auto* news = std::get_if<node::Polled>(&answer);
  if (news == nullptr) return;
  Stream& stream = streams_[asked.mapped().stream];
  for (const node::Delivery& delivery : (*news)->deliveries) judge(node, stream, delivery, state);
  const kv::Revision progress = (*news)->progress;
  if (progress == 0) {
    if ((*news)->deliveries.empty() && is_prompt_)
      judge_silence(node, stream, asked.mapped().revision, state);
    return;
  }
  if (progress < asked.mapped().revision || progress > state.revision) refuse(progress);
  for (auto& [watch, watcher] : stream) {
    judge_rights(node, watcher, std::nullopt, state);
    if (watcher.must_end) report("watch-compacted", node, watcher, "is not told of the compaction");
    if (const auto missed = owed(watcher, progress);
        !missed.empty() || progress < watcher.next - 1) {
      report("watch-progress", node, watcher,
             fmt::format("is told progress {}, and lacks {}", progress, kv::describe(missed)),
             first_difference({}, missed));
    }
    watcher.next = progress + 1;
  }
}

void WatchChecker::judge_silence(NodeId node, const Stream& stream, kv::Revision asked_at,
                                 StoreModel::Moment state) {
  const auto is_ahead = [&](const auto& each) { return each.second.next > state.revision + 1; };
  if (asked_at != state.revision || std::any_of(stream.begin(), stream.end(), is_ahead)) return;
  Witnesses witnesses{{judged_, "gets neither an event nor the progress"}};
  for (const auto& [id, watcher] : stream) {
    witnesses.push_back({*watcher.request, "a watcher of that stream"});
    witnesses = witnesses + first_difference({}, owed(watcher, asked_at));
  }
  violations_.report("watch-silent",
                     fmt::format("{} has been at revision {} during a whole poll, and tells "
                                 "neither an event nor the progress",
                                 name_of(node), asked_at),
                     {.nodes = {node}, .witnesses = witnesses});
}

bool WatchChecker::judge_rights(NodeId node, const Watcher& watcher,
                                std::optional<kv::Failure> told, StoreModel::Moment state) {
  const auto due =
      model_.refusal({kv::Range{{watcher.key, watcher.end}}}, watcher.caller.view(), state);
  if (told != due) {
    report("watch-rights", node, watcher,
           fmt::format("{} is told {}; the model says {}", kv::describe(watcher.caller.view()),
                       told ? kv::describe(*told) : "news", due ? kv::describe(*due) : "news"),
           deciding_rule(model_, {kv::Range{{watcher.key, watcher.end}}}, watcher.caller.view(),
                         state));
  }
  return told.has_value();
}

void WatchChecker::judge(NodeId node, Stream& stream, const node::Delivery& delivery,
                         StoreModel::Moment state) {
  if (!stream.contains(delivery.id)) return report("watch-events", node, {}, "has ended before");
  Watcher& watcher = stream.at(delivery.id);
  if (judge_rights(node, watcher, delivery.refusal, state)) return void(stream.erase(delivery.id));
  if (delivery.compacted != 0 || watcher.must_end) {
    if (watcher.next >= state.compacted ||
        delivery.compacted != std::max<kv::Revision>(state.compacted, 1)) {
      report("watch-compacted", node, watcher,
             fmt::format("is told the compacted revision {}; it is {}", delivery.compacted,
                         state.compacted));
    }
    stream.erase(delivery.id);
    return;
  }
  const std::vector<kv::Event>& got = delivery.events;
  const std::vector<kv::Event> wanted = owed(watcher, delivery.until);
  if (delivery.until > state.revision || !are_same_events(got, wanted, state.compacted)) {
    report("watch-events", node, watcher,
           fmt::format("gets {} up to revision {} of the node's {}; the model has {}",
                       kv::describe(got), delivery.until, state.revision, kv::describe(wanted)),
           first_difference(got, wanted));
  }
  watcher.next = delivery.until + 1;
}

}  // namespace vesper::sim
