// The State that the conditions of a property read: the store at one revision, the nodes with their
// logs, and the time. ObservedState remembers what a condition has read, to explain a failure.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <span>

#include "core/raft/raft.h"
#include "sim/check/clients/store_model.h"
#include "sim/property/values.h"
#include "sim/world/world.h"

namespace vesper::property {

inline constexpr std::size_t kWitnessesMax = 8;

class ObservedState final : public State {
 public:
  ObservedState(const sim::World& world, const sim::StoreModel& model, Revision at)
      : world_(world), model_(model), revision_(at) {}

  Time now() const override {
    has_read_world_ = true;
    return to_time(world_.now());
  }
  Revision revision() const override { return revision_; }
  KeyValue get(std::string_view key) const override {
    return find(read_.emplace_back(Keys::only(key))).front();
  }
  std::vector<KeyValue> list(std::string_view prefix) const override {
    return find(read_.emplace_back(Keys::with_prefix(prefix)));
  }
  std::vector<Node> nodes() const override {
    has_read_world_ = has_read_nodes_ = true;
    std::vector<Node> all(world_.config().nodes);
    for (NodeId id; id.value() < all.size(); id = id.next()) {
      if (!world_.is_up(id)) continue;
      const node::NodeView& view = world_.view(id);
      const kv::StateMachine* const machine = world_.node(id).machine();
      all[id.value()] = {true, view.role == node::Role::kLeader, view.term.value(),
                         machine == nullptr ? 0 : machine->store().keys().revision()};
    }
    return all;
  }
  Log log(std::size_t node) const override {
    has_read_world_ = has_read_nodes_ = true;
    require_between("the node of State::log", static_cast<std::int64_t>(node), 0,
                    static_cast<std::int64_t>(world_.config().nodes) - 1);
    const NodeId id(static_cast<std::uint32_t>(node));
    const raft::Raft* const raft = world_.is_up(id) ? world_.node(id).raft() : nullptr;
    if (raft == nullptr) return {};
    const raft::Log& own = raft->log();
    Log copy{.first = std::max<std::uint64_t>(own.base().index.value(), 1),
             .commit = raft->commit().value()};
    copy.terms.reserve(own.last_index().value() + 1 - copy.first);
    for (Index index(copy.first); index <= own.last_index(); index = index.next())
      copy.terms.push_back(own.term_at(index).value());
    return copy;
  }

  bool has_read(const std::vector<Keys>& keys) const {
    return std::find_first_of(keys.begin(), keys.end(), read_.begin(), read_.end(),
                              std::mem_fn(&Keys::overlaps)) != keys.end();
  }
  // Whether the condition has read the time or the nodes, which any event may change.
  bool has_read_world() const { return has_read_world_; }
  // Whether the write that made this revision has changed a key that was read.
  bool has_read_change() const {
    return std::ranges::any_of(read_, [this](const Keys& keys) {
      return !model_.events({keys.view()}, revision_, revision_).empty();
    });
  }
  std::string describe_reads() const {
    std::string text = fmt::format("at revision {}", revision_);
    std::set<std::string> told;
    for (const Keys& keys : read_) {
      for (const KeyValue& each : find(keys)) {
        if (told.size() < kWitnessesMax && told.insert(each.key).second)
          text += fmt::format(", {}{:.200}", told.size() == 1 ? "where " : "", describe(each));
      }
    }
    return has_read_nodes_ ? text + describe_nodes() : text;
  }

 private:
  // One line for each node, with the terms of its last entries.
  std::string describe_nodes() const {
    constexpr std::size_t kTermsShown = 12;
    std::string text;
    const std::vector<Node> all = nodes();
    for (std::size_t id = 0; id < all.size(); ++id) {
      text += fmt::format("\n  n{}: ", id);
      if (!all[id].is_up) {
        text += "down";
        continue;
      }
      const Log own = log(id);
      const auto last = std::span(own.terms).last(std::min(own.terms.size(), kTermsShown));
      text +=
          fmt::format("{}, term {}, revision {}, commit index {}, last index {}, last terms [{}]",
                      all[id].is_leader ? "leader" : "not leader", all[id].term, all[id].revision,
                      own.commit, own.last(), fmt::join(last, " "));
    }
    return text;
  }

  // Returns the keys in the range. If `keys` is a single key that is absent, returns an empty
  // KeyValue for that key.
  std::vector<KeyValue> find(const Keys& keys) const {
    std::vector<KeyValue> found;
    for (const kv::KeyValue& each : model_.find(keys.view(), revision_))
      found.push_back(to_key_value(each));
    if (found.empty() && keys.end.empty()) found.push_back({.key = keys.key});
    return found;
  }

  const sim::World& world_;
  const sim::StoreModel& model_;
  const Revision revision_;
  mutable std::vector<Keys> read_;
  mutable bool has_read_world_ = false;
  mutable bool has_read_nodes_ = false;
};

}  // namespace vesper::property
