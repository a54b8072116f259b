#include "sim/check/safety/timelines.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/store/term_history.h"
#include "sim/world/disasters.h"

namespace vesper::sim {

namespace {

bool is_skip(const raft::Entry& entry) {
  const Result<kv::Command> command = kv::decode_command(entry.payload());
  const auto* call = command.ok() ? std::get_if<kv::DecodedCall>(&command.value()) : nullptr;
  return call != nullptr && std::holds_alternative<kv::Skip>(call->operation.what);
}

}  // namespace

TimelineChecker::TimelineChecker(std::size_t nodes, bool may_keep_revision)
    : may_keep_revision_(may_keep_revision), new_clusters_(nodes, violations_) {
  for (std::uint32_t id = 0; id < nodes; ++id) machines_.push_back({.volume = VolumeId(id)});
}

// --- Directories ---

const TimelineChecker::Directory* TimelineChecker::find(NodeId node, ClusterId cluster,
                                                        Incarnation incarnation) const {
  const auto found = std::ranges::find_if(directories_, [&](const Directory& each) {
    return each.node == node && each.cluster == cluster && each.incarnation == incarnation;
  });
  return found == directories_.end() ? nullptr : &*found;
}

bool TimelineChecker::is_restored_again(ClusterId cluster) const {
  return std::ranges::any_of(directories_, [&](const Directory& each) {
    return each.cluster == cluster && each.restore > 1;
  });
}

TimelineChecker::Directory& TimelineChecker::directory_in(const node::NodeView& view) {
  Directory*& own = machine_of(view).directory;
  if (own != nullptr && own->cluster == view.cluster && own->incarnation == view.incarnation)
    return *own;
  Directory next{view.id, view.cluster, view.incarnation, machine_of(view).volume};
  if (own != nullptr && own->incarnation == view.incarnation) {
    marks_.hit("new cluster forced");
    next.is_forced = true;
    next.is_damaged = own->is_damaged;
    next.durable_revision = own->durable_revision;
    if (altered_.contains(own->cluster)) altered_.insert(view.cluster);
  }
  own = &directories_.emplace_back(std::move(next));
  return *own;
}

void TimelineChecker::on_directory_restored(Instant at, const storage::Identity& identity,
                                            const StoreContents& promised) {
  on_wipe(at, identity.node);
  std::uint32_t restore = 1;
  for (const Directory& each : directories_) {
    if (each.cluster != identity.cluster) continue;
    restore = std::max(restore, each.restore + (each.node == identity.node ? 1 : 0));
  }
  new_clusters_.on_restored(identity);
  marks_.hit("directory restored");
  if (restore > 1) marks_.hit("restored again, with the same token");
  machines_[identity.node.value()].directory =
      &directories_.emplace_back(Directory{.node = identity.node,
                                           .cluster = identity.cluster,
                                           .incarnation = identity.incarnation,
                                           .volume = machines_[identity.node.value()].volume,
                                           .restore = restore,
                                           .promised = promised});
}

void TimelineChecker::on_damage(Instant /*at*/, NodeId node) {
  if (Directory* const own = machines_[node.value()].directory) own->is_damaged = true;
  new_clusters_.on_damage(node);
}

void TimelineChecker::on_altered(Instant /*at*/, NodeId node) {
  if (const Directory* const own = machines_[node.value()].directory) altered_.insert(own->cluster);
  new_clusters_.on_damage(node);
}

void TimelineChecker::on_fault(Instant /*at*/, const Fault& fault) {
  using enum ProcessFault::Kind;
  const auto* const struck = std::get_if<ProcessFault>(&fault);
  if (struck == nullptr) return;
  Machine& machine = machines_[struck->node.value()];
  // The flag acts only on the directory that a start finds.
  if (struck->kind == kForced && machine.is_up) new_clusters_.on_forced(struck->node);
  if (struck->kind == kMounted)
    machine.is_leaving = machine.process != nullptr && !machine.has_stopped;
  if (struck->kind == kMarkerRefused) machine.is_leaving = false;
  if (struck->kind == kCopiedBack && machine.directory != nullptr)
    machine.directory->is_left = false;
  if (struck->kind != kExited && struck->kind != kCrashed) return;
  const bool has_ended_itself = struck->kind == kExited || machine.has_stopped;
  if (std::exchange(machine.is_leaving, false) && has_ended_itself && machine.directory != nullptr)
    machine.directory->is_left = true;
  if (machine.process != nullptr) new_clusters_.on_ending(struck->node, *machine.process);
}

void TimelineChecker::on_wipe(Instant /*at*/, NodeId node) {
  const VolumeId volume = machines_[node.value()].volume;
  machines_[node.value()] = {.volume = volume};
  asked_.erase(volume);
  for (Directory& each : directories_) each.is_wiped |= each.volume == volume;
}

void TimelineChecker::on_volume(Instant /*at*/, NodeId node, VolumeId volume) {
  Machine& machine =
      machines_[node.value()] = {.volume = volume, .is_up = machines_[node.value()].is_up};
  for (Directory& each : directories_) {
    if (each.volume == volume && !each.is_wiped) machine.directory = &each;
  }
}

void TimelineChecker::on_swapped(Instant /*at*/, NodeId former, NodeId node) {
  std::swap(machines_[former.value()], machines_[node.value()]);
  new_clusters_.on_swapped(former, node);
}

void TimelineChecker::on_stopped(Instant /*at*/, NodeId node, const Error& /*reason*/) {
  machines_[node.value()].has_stopped = true;
}

void TimelineChecker::on_opened(Instant at, const node::Node& node) {
  machine_of(node.view()).process = &node;
  machine_of(node.view()).opened_at = node.now();
  violations_.set_now(at);
  new_clusters_.on_opened(namesake_.value_or(node.config().id), node);
  if (node.raft() != nullptr && directory_in(node.view()).is_left) {
    violations_.blame({node.view().id}, "covered-directory",
                      " runs as a member on the directory that it has left for its volume");
  }
  if (node.machine() != nullptr)
    on_recovered(at, node.view(), contents_of(node.machine()->store()));
}

void TimelineChecker::on_recovered(Instant at, const node::NodeView& view,
                                   const StoreContents& contents) {
  violations_.set_now(at);
  Directory& own = directory_in(view);
  const std::optional<StoreContents> promised = std::exchange(own.promised, std::nullopt);
  if (own.is_damaged) return;
  if (promised && contents != *promised) {
    violations_.blame({view.id}, "restored-state",
                      " begins at revision {} with contents {:016x}, but its "
                      "restore should give revision {} with {:016x}",
                      contents.revision, contents.hash, promised->revision, promised->hash);
  }
  if (own.has_applied || contents.revision >= own.durable_revision) return;
  violations_.blame({view.id}, "restored-state",
                    " forces a new cluster at revision {}, but its disk had {}", contents.revision,
                    own.durable_revision);
}

// --- Who follows whom ---

void TimelineChecker::on_node_event(Instant at, const node::NodeEvent& event) {
  violations_.set_now(at);
  if (const auto* const formed = std::get_if<node::Formed>(&event.body)) {
    directory_in(event.view);
    if (!formed->told_by) check_listening(event.view);
    if (!formed->told_by && awaits_init_ && !asked_.contains(machine_of(event.view).volume))
      violations_.blame({event.view.id}, "one-cluster", " bootstraps a cluster unasked");
  }
  if (!std::holds_alternative<node::StateDiffers>(event.body)) return;
  if (altered_.contains(event.view.cluster)) return;
  violations_.blame({event.view.id}, "lineages-mix", " finds that a peer has another state");
}

void TimelineChecker::on_submitted(Instant /*at*/, NodeId /*node*/, RequestId /*id*/,
                                   const node::Request& request, OperationId /*operation*/) {
  if (!node::is_any_of<node::Bootstrap>(request)) return;
  for (const Machine& each : machines_) asked_.insert(each.volume);
}

// The members of an existing cluster may be silent for an election timeout. The first processes of
// a run do not listen, because the run begins when they have done so.
void TimelineChecker::check_listening(const node::NodeView& founder) {
  const Machine& machine = machine_of(founder);
  if (machine.process == nullptr || machine.process->config().listen_intervals == 0) return;
  const Duration listened = machine.process->now() - machine.opened_at;
  if (listened >= machine.process->config().raft.election_timeout_min) return;
  violations_.blame({founder.id}, "one-cluster",
                    " bootstraps a cluster after it has listened for an existing one for only {} "
                    "ms, which is less than the election timeout",
                    listened.nanoseconds() / 1'000'000);
}

void TimelineChecker::on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) {
  violations_.set_now(at);
  Directory& own = directory_in(view);
  if (view.vote == view.id) own.campaigns.insert(view.term);
  if (view.role == node::Role::kLeader) on_leader(own, view);
  for (const raft::Message& each : ready.send_now) on_reply_of(machine_of(view), each);
  for (const raft::Message& each : ready.send_after_durable) on_reply_of(machine_of(view), each);
}

void TimelineChecker::on_leader(Directory& leader, const node::NodeView& view) {
  leader.campaigns.insert(view.term);
  if (leader.timeline) return;
  for (const auto& [node, voter] : leader.partners) {
    if (voter->has_applied) leader.timeline = voter->timeline;
  }
  if (leader.timeline) return;
  issued_[next_timeline_].is_recovered = leader.restore > 0 || leader.is_forced;
  leader.timeline = std::exchange(next_timeline_, next_timeline_.next());
}

void TimelineChecker::on_frame(Instant /*at*/, const FrameStep& step) {
  if (step.kind != FrameStep::Kind::kArrived ||
      (!has_namesakes_ && std::ranges::count(directories_, step.from, &Directory::node) < 2))
    return;
  const Result<node::Frame> frame = node::decode_frame(SharedBytes::copy_of(step.bytes));
  const auto* message = frame.ok() ? std::get_if<raft::Message>(&frame.value().body) : nullptr;
  if (message == nullptr ||
      !node::is_any_of<raft::VoteRequest, raft::AppendRequest, raft::SnapshotRequest>(
          message->body))
    return;
  const NodeId from = frame.value().from;
  for (Directory& each : directories_) {
    if (each.node == from && each.incarnation == frame.value().incarnation &&
        &each != directory_of(from))
      machines_[step.to.value()].late_senders.push_back(&each);
  }
}

void TimelineChecker::on_turn_end(Instant /*at*/, const node::Node& node, const SimDisk& /*disk*/) {
  machine_of(node.view()).late_senders.clear();
}

// Returns the directory whose request `reply` answers. Several directories of one node may have
// campaigned in the reply's term. The function then prefers a directory that the sender has heard
// from or worked with, and otherwise the newest directory with the sender's cluster id.
TimelineChecker::Directory* TimelineChecker::addressee(const Machine& machine,
                                                       const raft::Message& reply) {
  const Directory& sender = *machine.directory;
  const auto has_asked = [&](const Directory& each) {
    return each.node == reply.to && each.campaigns.contains(reply.term);
  };
  const auto partner = sender.partners.find(reply.to);
  for (Directory* const late : machine.late_senders) {
    if (has_asked(*late) && late->cluster == sender.cluster &&
        (partner == sender.partners.end() || partner->second == late))
      return late;
  }
  const Directory* const now = directory_of(reply.to);
  if (partner != sender.partners.end() && has_asked(*partner->second) &&
      (now == nullptr || !has_asked(*now) || now->cluster != sender.cluster))
    return partner->second;
  Directory* found = nullptr;
  for (Directory& each : directories_) {
    if (!has_asked(each)) continue;
    if (found == nullptr || each.cluster == sender.cluster) found = &each;
  }
  return found;
}

void TimelineChecker::on_reply_of(const Machine& machine, const raft::Message& reply) {
  const auto* vote = std::get_if<raft::VoteReply>(&reply.body);
  const auto* append = std::get_if<raft::AppendReply>(&reply.body);
  if (!(vote != nullptr && vote->granted) && !(append != nullptr && append->accepted)) return;
  Directory* const asker = addressee(machine, reply);
  if (asker == nullptr) return;
  Directory& sender = *machine.directory;
  meet(sender, *asker, append != nullptr);
  if (append != nullptr && asker->timeline) sender.timeline = asker->timeline;
}

void TimelineChecker::meet(Directory& one, Directory& other, bool takes_entries) {
  const auto [of_one, is_new] = one.partners.try_emplace(other.node, &other);
  const auto of_other = other.partners.try_emplace(one.node, &one).first;
  if (is_new && one.restore != other.restore && std::min(one.restore, other.restore) > 0)
    marks_.hit("member joined another restore");
  const char* why = nullptr;
  if (one.cluster != other.cluster) {
    why = "which has another cluster id";
  } else if (of_one->second != &other || of_other->second != &one) {
    why = "although one of them has worked with another directory of the other";
  } else if (one.has_applied && (other.has_applied || takes_entries) &&
             one.timeline != other.timeline) {
    why = "which belongs to another timeline";
  }
  if (why == nullptr) return;
  violations_.report(
      "lineages-mix",
      fmt::format("{} {} {}, {}", name_of(one.node),
                  takes_entries ? "takes entries from" : "votes for", name_of(other.node), why),
      {.nodes = {one.node, other.node}});
}

void TimelineChecker::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                                 const node::Applied& /*applied*/) {
  violations_.set_now(at);
  Directory& own = directory_in(view);
  const node::Node* const process = machine_of(view).process;
  if (!own.timeline) return;
  own.has_applied = true;
  if (process == nullptr) return;
  const kv::Revision revision = process->machine()->store().keys().revision();
  if (entry.index() <= view.durable)
    own.durable_revision = std::max(own.durable_revision, revision);
  const kv::Revision before = std::exchange(machine_of(view).revision, revision);
  if (entry.kind() != raft::EntryKind::kCommand || before == revision) return;
  if (is_skip(entry)) issued_[*own.timeline].has_skipped = true;
  if (before == revision - 1) on_issued(view.id, *own.timeline, revision);
}

void TimelineChecker::on_issued(NodeId node, TimelineId timeline, kv::Revision revision) {
  Issued& own = issued_[timeline];
  if (own.has_skipped) return;
  // A client may have chosen a higher revision for the timeline of the backup.
  const auto has_skipped = [](const auto& each) { return each.second.has_skipped; };
  if (revision >= kv::kExactRevisions && std::ranges::none_of(issued_, has_skipped)) {
    violations_.blame({node}, "restored-state", " gives a write the revision {}, of over 14 digits",
                      revision);
  }
  own.first = std::min(own.first, revision);
  own.last = std::max(own.last, revision);
  for (const auto& [id, other] : issued_) {
    const bool is_younger_recovered = (id < timeline ? own : other).is_recovered;
    if (may_keep_revision_ || id == timeline || !is_younger_recovered) continue;
    if (revision < other.first || revision > other.last) continue;
    violations_.blame({node}, "revision-once",
                      " gives a write the revision {}, which another write has had in another "
                      "timeline",
                      revision);
  }
}

}  // namespace vesper::sim
