#include "sim/picture/picture.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/base/json_object.h"
#include "core/base/text.h"
#include "core/node/api/wire.h"
#include "core/raft/raft.h"
#include "sim/check/coverage/guarantees.h"
#include "sim/check/meanings.h"
#include "sim/picture/client_words.h"
#include "sim/picture/cluster_state.h"
#include "sim/picture/story_json.h"
#include "sim/picture/summaries.h"
#include "sim/run/trace.h"
#include "sim/world/disk.h"

namespace vesper::sim {

namespace {

// The page compares its own state with so many checks, spread over the run.
constexpr std::size_t kChecks = 20;
// In the thinned part: the events that are recorded after a fault or a change of a role, and how
// often the nodes' states are recorded in between.
constexpr std::uint64_t kDetailedEvents = 300;
constexpr std::uint64_t kThinnedStates = 1000;
constexpr std::size_t kKeysShown = 100;

std::int64_t microseconds(Instant at) {
  return at.nanoseconds() / 1000;
}

std::uint64_t number_of(const std::optional<NodeId>& node) {
  return node ? node->value() + 1 : 0;
}

std::string text_of(const raft::Entry& entry) {
  if (entry.kind() == raft::EntryKind::kConfiguration) {
    const auto members = raft::Configuration::decode(entry.payload());
    if (!members.ok()) return "unknown";
    return "members " + node::describe(node::MembersInForce{members.value()});
  }
  if (entry.kind() != raft::EntryKind::kCommand) return "start of the term";
  if (kv::registers(entry.payload())) return "register";
  if (kv::is_check_point(entry.payload())) return "check point";
  if (kv::decode_lease_checkpoint(entry.payload())) return "lease checkpoint";
  if (const auto to = kv::raises_to(entry.payload())) return fmt::format("version {}", to->value());
  if (const auto call = kv::decode_call(entry.payload())) return in_brief(*call);
  const auto put = kv::decode_put(entry.payload());
  if (!put.ok()) return "unknown";
  const ByteView value = entry.payload().subspan(put.value().value_offset);
  return summary_of(node::Put{as_text(put.value().key), as_text(value)}).text;
}

std::string text_of_frame(ByteView bytes) {
  const Result<node::Frame> frame = node::decode_frame(SharedBytes::copy_of(bytes));
  const auto* forward = frame.ok() ? std::get_if<node::Forward>(&frame.value().body) : nullptr;
  const auto call = forward ? kv::decode_call(forward->command.view()) : std::nullopt;
  if (!call || !call->origin) return describe_frame(bytes);
  return fmt::format("Forward write {}: {}", call->origin->number, shortened(in_brief(*call)));
}

std::vector<NodeId> nodes_of(const Fault& fault) {
  return std::visit(
      [](const auto& each) -> std::vector<NodeId> {
        if constexpr (std::is_same_v<std::decay_t<decltype(each)>, LinkFault>) {
          return {each.from, each.to};
        } else if constexpr (requires { NodeId(each.node); }) {
          return {each.node};
        } else {
          return {};
        }
      },
      fault);
}

}  // namespace

bool only_fires_timer(const Fault& fault) {
  const auto* process = std::get_if<ProcessFault>(&fault);
  return process != nullptr && process->kind == ProcessFault::Kind::kTimerFired;
}

Picture::Picture(std::uint64_t begin) : OperationLog(begin) {
  json_.StartArray();
}

// --- Records ---

void Picture::add_stamp(Stamp stamp) {
  const std::int64_t time = microseconds(stamp.at);
  if (stamp.event == told_event_ && time == told_time_) return;
  json_.StartArray();
  json_.Uint(static_cast<unsigned>(Kind::kEvent));
  json_.Uint64(stamp.event - std::exchange(told_event_, stamp.event));
  json_.Int64(time - std::exchange(told_time_, time));
  json_.EndArray();
}

void Picture::add_moment(std::uint64_t event, Instant at) {
  add_seen();
  add_stamp({at, event});
}

template <class... Values>
void Picture::begin_record(Kind kind, const Values&... values) {
  json_.StartArray();
  json_.Uint(static_cast<unsigned>(kind));
  (add_value(values), ...);
}

template <class... Values>
void Picture::add(Kind kind, Instant at, const Values&... values) {
  if (!is_recording()) return;
  add_moment(event_ + 1, at);
  append(kind, values...);
}

template <class... Values>
void Picture::append(Kind kind, const Values&... values) {
  begin_record(kind, values...);
  json_.EndArray();
}

void Picture::add_value(const std::optional<Stamp>& stamp) {
  json_.Uint64(stamp ? stamp->event : 0);
  json_.Int64(stamp ? microseconds(stamp->at) : 0);
}

void Picture::add_value(std::string_view text) {
  json_.String(text.empty() ? "" : text.data(), static_cast<rapidjson::SizeType>(text.size()));
}

void Picture::add_pattern(std::string_view text) {
  constexpr std::size_t kDigitsMost = 15;  // JavaScript keeps these exactly
  std::string pattern;
  std::vector<std::uint64_t> numbers;
  while (!text.empty()) {
    const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
    const bool is_number = digits > 0 && digits <= kDigitsMost && (digits == 1 || text[0] != '0');
    if (is_number) {
      numbers.push_back(*parse_integer<std::uint64_t>(text.substr(0, digits)));
      pattern += '\t';
    } else {
      pattern += text.substr(0, std::max<std::size_t>(digits, 1));
    }
    text.remove_prefix(std::max<std::size_t>(digits, 1));
  }
  json_.Uint64(patterns_.try_emplace(std::move(pattern), patterns_.size()).first->second);
  for (const std::uint64_t number : numbers) json_.Uint64(number);
}

void Picture::add_entry(Instant at, const raft::Entry& entry) {
  if (!is_recording() || !entries_.insert(entry.position()).second) return;
  add(Kind::kEntry, at, entry.term().value(), entry.index().value(), text_of(entry));
}

void Picture::add_groups(const std::vector<std::vector<NodeId>>& groups) {
  for (const std::vector<NodeId>& group : groups) {
    json_.StartArray();
    add_value(group);
    json_.EndArray();
  }
}

// Also before the picture begins, because a link stays cut.
void Picture::add_links(Instant at, const Fault& fault) {
  using enum ProcessFault::Kind;
  const auto* network = std::get_if<NetworkFault>(&fault);
  const auto* process = std::get_if<ProcessFault>(&fault);
  if (const auto* link = std::get_if<LinkFault>(&fault)) {
    add_moment(event_ + 1, at);
    begin_record(Kind::kLink, link->from, link->to, static_cast<std::uint64_t>(link->kind));
  } else if (process != nullptr && (process->kind == kUnplugged || process->kind == kPluggedIn)) {
    const auto kind =
        process->kind == kUnplugged ? LinkFault::Kind::kCut : LinkFault::Kind::kMended;
    add_moment(event_ + 1, at);
    begin_record(Kind::kLink, process->node, process->node, static_cast<std::uint64_t>(kind));
  } else if (const auto* partition = std::get_if<Partition>(&fault)) {
    add_moment(event_ + 1, at);
    begin_record(Kind::kGroups);
    add_groups(partition->groups);
  } else if (network != nullptr && network->kind == NetworkFault::Kind::kHealed) {
    add_moment(event_ + 1, at);
    begin_record(Kind::kGroups);
  } else {
    return;
  }
  json_.EndArray();
}

void Picture::add_seen() {
  for (std::uint32_t number = 0; number < nodes_.size(); ++number) {
    Seen& node = nodes_[number];
    if (!node.log_changed_from && !node.has_new_state && !node.new_disk && !node.has_new_members)
      continue;
    const NodeId id(number);
    add_stamp(seen_at_);
    if (node.log_changed_from) add_log(id, node);
    if (node.has_new_state)
      std::apply([&](auto... numbers) { append(Kind::kState, id, numbers...); }, *node.state);
    if (node.new_disk) add_disk(id, *node.new_disk);
    if (node.has_new_members) {
      begin_record(Kind::kVoters, id);
      add_groups(node.members);
      json_.EndArray();
    }
    node.log_changed_from.reset();
    node.new_disk.reset();
    node.has_new_state = node.has_new_members = false;
  }
  if (std::exchange(store_.is_new, false)) add_keys();
}

void Picture::add_disk(NodeId id, const OnDisk& disk) {
  append(Kind::kDisk, id, disk.last.value(), disk.term.value(), number_of(disk.vote));
}

void Picture::add_log(NodeId id, const Seen& node) {
  begin_record(Kind::kLog, id, node.log_changed_from->value());
  for (Index from = *node.log_changed_from; from <= *node.last;) {
    const auto later = node.terms.upper_bound(from);
    const Index end = later == node.terms.end() ? node.last->next() : later->first;
    add_value(std::prev(later)->second.value());
    add_value(end.value() - from.value());
    from = end;
  }
  json_.EndArray();
}

void Picture::add_keys() {
  add_stamp(seen_at_);
  begin_record(Kind::kKeys, number_of(store_.node), static_cast<std::uint64_t>(store_.revision),
               store_.count);
  for (const auto& [key, value] : store_.keys) {
    const auto old = keys_.extract(key);
    if (old && old.mapped() == value) continue;
    add_value(key);
    add_value(value);
  }
  for (const auto& [gone, value] : std::exchange(keys_, store_.keys)) {
    add_value(gone);
    add_value(std::string_view());
  }
  json_.EndArray();
}

void Picture::add_check(std::uint64_t event) {
  if (++recorded_events_ % check_each_ != 0) return;
  std::string check = fmt::format("[{}", event);
  for (const Seen& each : nodes_) {
    if (each.node == nullptr || each.node->raft() == nullptr) {
      check += ",null";
      continue;
    }
    const node::NodeView& view = each.node->view();
    const raft::Log& log = each.node->raft()->log();
    std::uint64_t terms = 0;
    for (Index index = log.first_index(); index <= log.last_index(); index = index.next()) {
      terms += log.term_at(index).value();
    }
    check += fmt::format(",[{},{},{},{},{},{},{}]", static_cast<unsigned>(view.role),
                         view.term.value(), number_of(view.vote), view.commit.value(),
                         view.applied.value(), log.last_index().value(), terms);
  }
  checks_.push_back(check + ']');
  if (checks_.size() < kChecks) return;
  // Half as many, at half the rate.
  check_each_ *= 2;
  std::vector<std::string> kept;
  for (std::size_t i = 1; i < checks_.size(); i += 2) kept.push_back(std::move(checks_[i]));
  checks_ = std::move(kept);
}

// --- States ---

void Picture::look_at_nodes(Instant at) {
  if (!is_recording() && event_ < begin_ && std::ranges::any_of(nodes_, has_news)) begin_details();
  const auto kept = kept_times_.lower_bound(microseconds(seen_at_.at));
  if (is_recording() || (kept != kept_times_.end() && *kept < microseconds(at))) add_seen();
  seen_at_ = {at, event_ + 1};
  for (Seen& node : nodes_) {
    if (node.node != nullptr) look_at(node);
  }
  look_at_store();
  if (is_recording() || (microseconds(at) == told_time_ && at_once_ < kAtOnceMost)) add_seen();
}

void Picture::look_at(Seen& node) {
  const node::NodeView& view = node.node->view();
  node.milestones = milestones_of(view);
  const decltype(node.state) state{{static_cast<std::uint64_t>(view.role), view.term.value(),
                                    number_of(view.vote), view.commit.value(), view.applied.value(),
                                    view.base.value(), view.doubt ? 1U : 0U,
                                    view.disk_full ? 1U : 0U, view.snapshot.value()}};
  if (std::exchange(node.state, state) != state) node.has_new_state = true;
  if (node.durable) node.new_disk = std::exchange(node.durable, std::nullopt);
  if (node.node->raft() == nullptr) return;
  look_at_log(node);
  constexpr std::size_t kStandings = 4;
  std::vector<std::vector<NodeId>> members(kStandings);
  for (const raft::Member& member : node.node->raft()->configuration().members())
    members.at(static_cast<std::size_t>(member.standing)).push_back(member.id);
  if (members == node.members) return;
  node.members = std::move(members);
  node.has_new_members = true;
}

bool Picture::has_seen_entry(const Seen& node, Index index) {
  const auto later = node.terms.upper_bound(index);
  return later != node.terms.begin() &&
         std::prev(later)->second == node.node->raft()->log().term_at(index);
}

// Compares the log with what was last seen, because an input changes it before a Ready says so.
void Picture::look_at_log(Seen& node) {
  const raft::Log& log = node.node->raft()->log();
  Index same = std::min(node.last.value_or(Index()), log.last_index());
  while (same >= log.first_index() && !has_seen_entry(node, same)) same = Index(same.value() - 1);
  if (same == log.last_index() && same == node.last) return;
  const Index from = std::max(same.next(), log.first_index());
  node.terms.erase(node.terms.lower_bound(from), node.terms.end());
  node.last = log.last_index();
  node.log_changed_from =
      std::max(std::min(node.log_changed_from.value_or(from), from), log.first_index());
  for (Index index = from; index <= log.last_index(); index = index.next()) {
    if (!has_seen_entry(node, index)) node.terms.emplace(index, log.term_at(index));
  }
}

void Picture::look_at_store() {
  std::vector<const node::Node*> running;
  for (const Seen& each : nodes_) {
    if (each.node != nullptr) running.push_back(each.node);
  }
  const node::Node* const shown = node_with_newest_store(running);
  if (shown == nullptr) {
    if (store_.node) store_ = {.is_new = true};
    return;
  }
  const kv::Store& store = shown->machine()->store();
  const std::tuple now(shown->config().id, shown->identity().cluster, store.keys().revision(),
                       store.size());
  if (now == std::tie(store_.node, store_.cluster, store_.revision, store_.count)) return;
  store_ = {.is_new = true};
  std::tie(store_.node, store_.cluster, store_.revision, store_.count) = now;
  for (const kv::Record& record : first_records(store, kKeysShown))
    store_.keys.emplace(quote(record.key()), describe_record(record));
}

// --- Thinning ---

void Picture::begin_details() {
  if (event_ >= begin_) return;
  const std::uint64_t events = std::min(kDetailedEvents, details_left_);
  const std::uint64_t until = std::max(detailed_until_, event_ + 1 + events);
  details_left_ -= std::min(details_left_, until - std::max(detailed_until_, event_));
  detailed_until_ = until;
}

void Picture::keep_states_of(const Story& story) {
  for (const StepMoment& each : story.steps) kept_times_.insert(microseconds(each.at));
  for (const ExpectationMoment& each : story.expectations)
    kept_times_.insert(microseconds(each.at));
  for (const Outage& each : story.outages)
    kept_times_.insert({microseconds(each.from), microseconds(each.to)});
}

Picture::Milestones Picture::milestones_of(const node::NodeView& view) {
  return {view.role,     view.term, view.vote, view.configuration, view.doubt.has_value(),
          view.disk_full};
}

bool Picture::has_news(const Seen& node) {
  if (node.node == nullptr) return false;
  const node::NodeView& view = node.node->view();
  const bool is_overwritten = node.node->raft() != nullptr && node.last > view.base &&
                              (node.last > view.last || !has_seen_entry(node, *node.last));
  return is_overwritten || node.milestones != milestones_of(view);
}

// --- What happens ---

Picture::Seen& Picture::seen(NodeId node) {
  if (node.value() >= nodes_.size()) nodes_.resize(node.value() + 1);
  return nodes_[node.value()];
}

void Picture::on_world(const WorldConfig& config) {
  limits_ = describe_limits(config);
}

void Picture::on_busy(Instant at, NodeId node, Duration lasts) {
  add(Kind::kBusy, at, node, static_cast<std::uint64_t>(lasts.nanoseconds() / 1000));
}

void Picture::on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) {
  const NodeId id = node.config().id;
  if (is_recording() && disk.size() &&
      std::exchange(seen(id).disk_used, disk.used()) != disk.used())
    add(Kind::kSpace, at, id, disk.used(), *disk.size());
  look_at_nodes(at);  // a step causes turns between two events
}

void Picture::on_start(Instant at, NodeId node, std::uint64_t /*life*/) {
  seen(node).node = nullptr;
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kStarted));
}

void Picture::on_opened(Instant at, const node::Node& node) {
  const node::NodeView& view = node.view();
  add_seen();
  Seen& opened = seen(view.id) = {};
  opened.node = &node;
  opened.durable = opened.written = {view.last, view.term, view.vote};
  look_at_nodes(at);
}

void Picture::on_crash(Instant at, NodeId node) {
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kCrashed));
  seen(node) = {};
  look_at_nodes(at);
}

void Picture::on_stopped(Instant at, NodeId node, const Error& reason) {
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kStopped));
  add(Kind::kNote, at, node, "stops: " + reason.message);
}

void Picture::on_wipe(Instant at, NodeId node) {
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kWiped));
}

// The revision stays the same, so look_at_store() alone would miss the change.
void Picture::on_altered(Instant at, NodeId /*node*/) {
  add_seen();
  store_.node.reset();
  look_at_nodes(at);
}

void Picture::on_pause(Instant at, NodeId node) {
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kPaused));
}

void Picture::on_stall(Instant at, NodeId node, Duration lasts) {
  begin_details();
  look_at_nodes(at);
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kStalled));
  add(Kind::kFault, at, fmt::format("stall {} for {}", name_of(node), rounded_time(lasts)), node);
}

void Picture::on_unrecorded(Instant at, NodeId node) {
  begin_details();
  add(Kind::kLife, at, node, static_cast<std::uint64_t>(Life::kUnrecorded));
  seen(node) = {};
  look_at_nodes(at);
}

void Picture::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  Seen& node = seen(view.id);
  for (const raft::Entry& entry : ready.entries) add_entry(at, entry);
  if (ready.write == WriteId()) return;
  node.written.last = view.last;
  if (ready.hard_state) node.written = {view.last, ready.hard_state->term, ready.hard_state->vote};
  node.writes.emplace_back(ready.write, node.written);
}

void Picture::on_log_submitted(Instant /*at*/, const node::NodeView& view, std::uint64_t ticket,
                               WriteId last) {
  Seen& node = seen(view.id);
  while (!node.writes.empty() && node.writes.front().first <= last) {
    node.batches[ticket] = node.writes.front().second;
    node.writes.pop_front();
  }
}

void Picture::on_log_durable(Instant at, NodeId id, std::uint64_t ticket) {
  Seen& node = seen(id);
  const auto batch = node.batches.find(ticket);
  if (batch == node.batches.end()) return;
  node.durable = batch->second;
  // The record must come before those of the messages that have waited for the disk.
  if (is_recording()) {
    add_moment(event_ + 1, at);
    add_disk(id, *std::exchange(node.durable, std::nullopt));
  }
  node.batches.erase(batch);
}

void Picture::on_restored(Instant at, const node::NodeView& view, LogPosition last,
                          std::uint64_t /*state_hash*/) {
  begin_details();
  add_seen();
  seen(view.id).last.reset();
  add(Kind::kNote, at, view.id, fmt::format("restores a snapshot up to {}", last.index.value()));
}

void Picture::on_node_event(Instant at, const node::NodeEvent& event) {
  seen(event.view.id);
  add(Kind::kNote, at, event.view.id, describe(event));
}

void Picture::on_frame(Instant at, const FrameStep& step) {
  using StepKind = FrameStep::Kind;
  seen(std::max(step.from, step.to));
  const bool leaves = step.kind == StepKind::kSent || step.kind == StepKind::kRepeated;
  if (!leaves) {
    if (!frames_under_way_.contains(step.number)) return;
    if (step.kind != StepKind::kWaits && step.kind != StepKind::kDeparted)
      frames_under_way_.erase(step.number);
    add_moment(event_ + 1, at);
    return append(Kind::kFate, step.number, static_cast<std::uint64_t>(step.kind));
  }
  if (!is_recording()) return;
  frames_under_way_.insert(step.number);
  add_moment(event_ + 1, at);
  begin_record(Kind::kFrame, step.number, step.from, step.to, step.original);
  add_pattern(text_of_frame(step.bytes));
  json_.EndArray();
}

void Picture::on_moment(Instant at) {
  if (is_recording()) add_moment(event_ + 1, at);
}

void Picture::on_fault(Instant at, const Fault& fault) {
  add_links(at, fault);
  begin_details();
  is_transfer_asked_ = std::holds_alternative<TransferAsked>(fault);
  if (!is_recording() || (later_events_ && only_fires_timer(fault))) return;
  if (const auto* process = std::get_if<ProcessFault>(&fault)) {
    if (process->kind == ProcessFault::Kind::kResumed) {
      add(Kind::kLife, at, process->node, static_cast<std::uint64_t>(Life::kResumed));
    }
  }
  add(Kind::kFault, at, describe(fault), nodes_of(fault));
}

void Picture::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                           OperationId operation) {
  OperationLog::on_submitted(at, node, id, request, operation);
  if (std::exchange(is_transfer_asked_, false)) transfers_.insert(id);
}

void Picture::on_request_answered(Instant at, NodeId node, RequestId id,
                                  const node::Answer& answer) {
  OperationLog::on_request_answered(at, node, id, answer);
  if (transfers_.erase(id) == 0) return;
  const auto* const moved = std::get_if<node::LeaderMoved>(&answer);
  const auto* const refused = std::get_if<node::Impossible>(&answer);
  std::string why;
  if (moved == nullptr && !std::holds_alternative<node::Unknown>(answer))
    why = refused != nullptr ? refused->why : in_brief(answer);
  begin_details();
  add(Kind::kHandOver, at, node, moved != nullptr ? number_of(moved->leader) : 0, why);
}

void Picture::on_event_end(Instant at, std::uint64_t event) {
  if (!is_recording() && event_ < begin_ && event % (begin_ / kThinnedStates + 1) == 0)
    detailed_until_ = event_ + 1;
  look_at_nodes(at);
  if (is_recording()) add_check(event);
  OperationLog::on_event_end(at, event);
  at_once_ = std::exchange(now_, at) == at ? at_once_ + 1 : 0;
}

// --- The result ---

void Picture::add_operations(const Evidence& evidence) {
  const std::vector<Named> witnesses = OperationLog::witnesses(evidence);
  const auto witness_number = [&](const Logged* operation) -> std::size_t {
    const auto found = std::ranges::find(witnesses, operation, &Named::operation);
    return found == witnesses.end() ? 0 : static_cast<std::size_t>(found - witnesses.begin()) + 1;
  };
  const auto is_before = [this](const std::optional<Stamp>& stamp) {
    return stamp && stamp->event <= begin_;
  };
  for (const Logged& each : operations()) {
    const std::size_t witness = witness_number(&each);
    if (witness == 0 && (each.is_internal || is_before(each.end))) continue;
    const Summary& asked = each.asked;
    append(Kind::kOperation, each.client, number_of(each.node), asked.text + each.caller,
           static_cast<std::uint64_t>(asked.topic), asked.subject, asked.value, each.start,
           each.end, static_cast<std::uint64_t>(each.outcome), each.answer,
           each.is_internal ? 1U : 0U, static_cast<std::uint64_t>(each.lasts.nanoseconds() / 1000));
    for (const auto& [when, text] : each.faults) {
      if (!is_before(when)) append(Kind::kHit, when, text);
    }
    for (const auto& [when, text] : each.notes) {
      if (!is_before(when)) append(Kind::kProgress, when, text);
    }
    if (witness != 0) append(Kind::kWitness, witness - 1, witnesses[witness - 1].role);
  }
  for (const Change& each : changes()) {
    if (is_before(each.when)) continue;
    append(Kind::kChange, each.when, static_cast<std::uint64_t>(each.revision), each.text,
           witness_number(find(each.entry)));
  }
  for (const Lifetime& each : lifetimes()) {
    if (is_before(each.end)) continue;
    append(Kind::kLifetime, std::to_string(each.lease), each.key, each.text, each.start, each.end);
  }
}

std::string Picture::json(std::string_view scenario, const RunResult& result) {
  add_seen();
  // The picture reaches to the violation, even if nothing happened in the time before it.
  if (microseconds(result.at) > told_time_) add_moment(std::max(event_, told_event_), result.at);
  add_operations(result.evidence);
  json_.EndArray();
  JsonObject json;
  json.add("scenario", scenario);
  json.add("seed", std::to_string(result.seed));  // JavaScript would round a long number
  json.add("hash", hash_digits(result.hash)).add("thinned", begin_);
  json.add("isStopped", !result.state.empty()).add("skippedInvariants", result.skipped);
  if (later_events_) json.add("later", *later_events_);
  if (is_real_) json.add("isReal", true);
  if (scenario_ != nullptr) json.add("story", story_json(*scenario_, result));
  json.add("hadDisaster",
           result.marks["directory restored"] + result.marks["new cluster forced"] > 0);
  json.add("uncheckedMs", result.marks["unchecked milliseconds"]).array("guarantees");
  for (const Guarantee& each : kGuarantees) {
    json.object().add("name", each.name);
    json.add("count", each.is_skipped_with(result.skipped) ? 0 : result.marks[each.tested]);
    json.add("of", each.counted).end();
  }
  json.end();
  std::vector<std::string_view> remarks;
  for (const Remark& each : result.remarks) remarks.push_back(each.text);
  json.add("idle", fmt::to_string(fmt::join(remarks, "; "))).add("nodes", nodes_.size());
  json.add("violation", result.violation).add("detail", result.detail).add("found", result.found);
  // A run that has ended its process, or whose command has failed, has no explanation of its own.
  json.add("explanation",
           result.explanation.empty() ? rule_line(result.violation) : result.explanation);
  json.add("stuck", result.stuck).add("limits", limits_);
  json.add("witnesses", result.evidence.nodes).add("entries", result.evidence.entries);
  std::vector<std::string_view> patterns(patterns_.size());
  for (const auto& [pattern, place] : patterns_)
    patterns[static_cast<std::size_t>(place)] = pattern;
  json.add("patterns", patterns);
  json.add("checks", RawJson{fmt::format("[{}]", fmt::join(checks_, ","))});
  return json.add("records", RawJson{{records_.GetString(), records_.GetSize()}}).finish();
}

}  // namespace vesper::sim
