#include "tests/raft/scripts/cluster.h"

#include <fmt/format.h>

#include "tests/raft/scripts/text.h"

namespace vesper::raft::scripts {

Cluster::Cluster(const Shape& shape, Print print)
    : print_(std::move(print)), nodes_(shape.voters + shape.learners) {
  Configuration& members = config_.configuration;
  members = Configuration::of_founders(std::vector(shape.voters, Incarnation(1)));
  while (members.members().size() < nodes_.size())
    members = members.with_learner("")
                  .value()
                  .with_incarnation(members.next_id(), Incarnation(1))
                  .value();
  config_.append_entries_max = shape.batch;
  for (NodeId id; id.value() < nodes_.size(); id = id.next()) start(id);
}

// --- Nodes ---

void Cluster::start(NodeId id) {
  Node& node = nodes_[id.value()];
  config_.id = id;
  const Raft& raft = node.raft.emplace(config_, node.hard_state, node.log, now_at(id));
  node.shown = {text_of(raft.role()), raft.term(), node.hard_state.vote,
                text_of(raft.configuration())};
}

void Cluster::load(NodeId id, Term term, const std::vector<Term>& entries) {
  Node& node = nodes_[id.value()];
  node.hard_state = {term, std::nullopt};
  node.log = Log();
  for (const Term each : entries)
    node.log.append(
        Entry::make({each, node.log.last_index().next()}, EntryKind::kCommand, as_bytes("x")));
  start(id);
}

void Cluster::crash(NodeId id) {
  Node& node = nodes_[id.value()];
  node.hard_state = node.raft->hard_state();
  node.log = node.raft->log();
  node.raft.reset();
}

Status Cluster::restart(NodeId id) {
  if (nodes_[id.value()].log.base().index > Index())
    return Error{ErrorCode::kInvalid, "a node with a snapshot cannot restart in a script"};
  start(id);
  say(id, fmt::format("is a follower in term {}", nodes_[id.value()].hard_state.term.value()));
  return {};
}

void Cluster::act(NodeId id, const std::function<Status(Raft&, Instant)>& input) {
  const Status status = input(*nodes_[id.value()].raft, now_at(id));
  if (!status.ok()) say(id, "refuses: " + status.error().message);
  drain(id);
}

void Cluster::fire_timer(NodeId id) {
  Raft& raft = *nodes_[id.value()].raft;
  now_ = now_ + std::max(Duration(), raft.next_deadline() - now_at(id));
  raft.tick(now_at(id));
  drain(id);
}

void Cluster::fire_timer_early(NodeId id) {
  Node& node = nodes_[id.value()];
  node.ahead = std::max(node.ahead, node.raft->next_deadline() - now_);
  fire_timer(id);
}

void Cluster::compact(NodeId id) {
  Raft& raft = *nodes_[id.value()].raft;
  const LogPosition last = raft.log().position_at(raft.commit());
  in_snapshots_[last.index] = raft.configurations().at(last.index);
  raft.compact({.last = last, .bytes = 2}, last.index);
  say(id, "replaces its entries up to " + text_of(last) + " by a snapshot");
}

// --- The output of a node ---

void Cluster::drain(NodeId id) {
  Raft& raft = *nodes_[id.value()].raft;
  Ready ready;
  while (raft.collect(ready)) {
    print_changes(id, ready);
    in_flight_.insert(in_flight_.end(), ready.send_now.begin(), ready.send_now.end());
    in_flight_.insert(in_flight_.end(), ready.send_after_durable.begin(),
                      ready.send_after_durable.end());
    serve_snapshot(id, ready);
    if (ready.write != WriteId()) raft.persisted(now_at(id), ready.write);
  }
  print_changes(id, ready);  // a leader may step down without any output
  if (const auto& found = raft.contradiction()) {
    say(id, fmt::format("has committed {}, but the leader offers {}", text_of(found->committed),
                        text_of(found->offered)));
  }
}

void Cluster::print_changes(NodeId id, const Ready& ready) {
  Node& node = nodes_[id.value()];
  const Raft& raft = *node.raft;
  const Shown now{text_of(raft.role()), raft.term(), raft.hard_state().vote,
                  text_of(raft.configuration())};
  const Shown before = std::exchange(node.shown, now);
  if (now.role != before.role || now.term != before.term)
    say(id, fmt::format("is a {} in term {}", now.role, now.term.value()));
  if (now.vote && (now.vote != before.vote || now.term != before.term))
    say(id, "votes for " + name_of(*now.vote));
  if (ready.truncate_from)
    say(id, fmt::format("deletes its entries from index {} on", ready.truncate_from->value()));
  if (!ready.entries.empty()) say(id, "appends " + text_of(ready.entries));
  if (now.members != before.members) say(id, "uses " + now.members);
  if (!ready.committed.empty()) say(id, "commits " + text_of(ready.committed));
  for (const GrantedRead& each : ready.reads)
    say(id, fmt::format("may answer the read once it has applied index {}", each.index.value()));
  if (!ready.lost_reads.empty()) say(id, "fails the read");
}

// Each piece of a snapshot is one byte.
void Cluster::serve_snapshot(NodeId id, const Ready& ready) {
  Raft& raft = *nodes_[id.value()].raft;
  for (const ChunkWanted& each : ready.chunks_wanted)
    raft.chunk_read(now_at(id), each, SharedBytes::copy_of(as_bytes("s")));
  for (const ChunkReceived& each : ready.chunks_received) {
    if (each.offset + 1 < each.snapshot.bytes) {
      raft.chunk_stored(now_at(id), each.snapshot, each.offset + 1);
    } else if (raft.restore(now_at(id), each.snapshot,
                            in_snapshots_.at(each.snapshot.last.index))) {
      say(id, "installs the snapshot, and its log continues after " + text_of(each.snapshot.last));
    }
  }
}

void Cluster::say(NodeId id, const std::string& text) const {
  print_("  " + name_of(id) + ' ' + text);
}

// --- The network ---

bool Cluster::deliver() {
  const std::deque<Message> messages = std::exchange(in_flight_, {});
  for (const Message& each : messages) {
    if (!is_up(each.to) || side_.contains(each.from) != side_.contains(each.to)) continue;
    print_(text_of(each));
    nodes_[each.to.value()].raft->step(now_at(each.to), each);
    drain(each.to);
  }
  return !messages.empty();
}

void Cluster::drop() {
  for (const Message& each : std::exchange(in_flight_, {})) print_("lost: " + text_of(each));
}

void Cluster::print_logs() const {
  for (NodeId id; id.value() < nodes_.size(); id = id.next()) {
    const Node& node = nodes_[id.value()];
    const Log& log = node.raft ? node.raft->log() : node.log;
    std::string line = fmt::format("{} {:13} term {}  commit {:2}  log", name_of(id),
                                   node.raft ? text_of(node.raft->role()) : "down",
                                   (node.raft ? node.raft->term() : node.hard_state.term).value(),
                                   node.raft ? std::to_string(node.raft->commit().value()) : "-");
    if (log.base().index > Index()) line += " (snapshot up to " + text_of(log.base()) + ')';
    for (Index at = log.first_index(); at <= log.last_index(); at = at.next())
      line += ' ' + text_of(log.position_at(at));
    print_(line);
  }
}

}  // namespace vesper::raft::scripts
