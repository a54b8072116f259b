#include "sim/property/history.h"

#include <algorithm>

#include "sim/check/clients/store_model.h"

namespace vesper::property {

std::optional<KeyValue> History::missed_by(int client, const sim::StoreModel& model) const {
  const auto watch = std::find_if(calls.rbegin(), calls.rend(), [client](const Call& call) {
    return call.client == client && call.kind == Call::Kind::kWatch;
  });
  if (watch == calls.rend()) return std::nullopt;
  for (const kv::Event& event : model.events({watch->keys.front().view()}, 1, watch->after)) {
    const KeyValue change = to_key_value(event.record().fields());
    const auto covers = [key = Keys::only(change.key)](const Keys& keys) {
      return keys.overlaps(key);
    };
    bool knows_key = false;
    bool knows_change = false;
    for (const Call& call : calls) {
      if (call.client != client || !std::ranges::any_of(call.keys, covers)) continue;
      if (call.revision == 0 || call.after >= change.modified) continue;
      (call.revision < change.modified ? knows_key : knows_change) = true;
    }
    if (knows_key && !knows_change) return change;
  }
  return std::nullopt;
}

bool History::has_reacted(int client, std::size_t first_call) const {
  const Call* news = nullptr;
  bool has_written = false;
  bool is_back = false;
  for (const Call& call : std::span(calls).subspan(first_call)) {
    if (call.client != client) continue;
    const bool watches = call.kind == Call::Kind::kWatch;
    has_written = has_written || (news != nullptr && call.kind == Call::Kind::kWrite);
    is_back = has_written && watches && call.keys == news->keys;
    if (watches && call.revision != 0) {
      has_written = is_back;
      news = &call;
    }
  }
  return is_back;
}

}  // namespace vesper::property
