// Breaks each safety invariant once, and checks that the checkers name it. Each test also has
// similar behaviour that is allowed. The tests call the checkers as a world does.
#include <doctest/doctest.h>

#include "core/store/command.h"
#include "sim/check/safety/applied.h"
#include "sim/check/safety/logs.h"
#include "sim/check/safety/terms.h"
#include "tests/sim/fed_checker.h"

namespace vesper::sim::check_safety_test {
namespace {

using testing::entry;
using testing::invariant;

node::NodeView view_of(std::uint32_t id, std::uint64_t term) {
  node::NodeView view;
  view.id = NodeId(id);
  view.phase = node::Phase::kRunning;
  view.term = Term(term);
  return view;
}

node::NodeView leader_of(std::uint32_t id, std::uint64_t term) {
  node::NodeView view = view_of(id, term);
  view.role = node::Role::kLeader;
  view.vote = NodeId(id);
  return view;
}

raft::Message message(std::uint32_t from, std::uint32_t to, std::uint64_t term,
                      raft::MessageBody body) {
  return {NodeId(from), NodeId(to), Term(term), std::move(body)};
}

// --- Terms ---

struct Terms {
  Violations violations;
  TermChecker checker{3, violations};

  Terms() {
    for (std::uint32_t id = 0; id < 3; ++id) checker.on_start(NodeId(id));
  }
  void lead(std::uint32_t id, std::uint64_t term) { checker.is_new_leader(leader_of(id, term)); }
  void grant(std::uint32_t id, std::uint32_t to, std::uint64_t term, raft::HardState durable) {
    checker.on_send(view_of(id, term), message(id, to, term, raft::VoteReply{true}), durable);
  }
};

raft::HardState hard_state(std::uint64_t term, std::uint32_t vote) {
  return {Term(term), NodeId(vote)};
}

TEST_CASE("two leaders in one term break election safety, two in different terms do not") {
  Terms two;
  two.lead(0, 1);
  two.lead(1, 1);
  CHECK(invariant(two.violations) == "election-safety");

  Terms other_terms;
  other_terms.lead(0, 1);
  other_terms.lead(1, 2);
  other_terms.lead(0, 1);
  CHECK(invariant(other_terms.violations) == "none");
}

TEST_CASE("a node that leads a term again in another life breaks election safety") {
  Terms again;
  again.checker.on_recovered(view_of(0, 0));
  again.lead(0, 1);
  again.checker.on_start(NodeId(0));
  again.checker.on_recovered(view_of(0, 0));
  again.lead(0, 1);
  CHECK(invariant(again.violations) == "election-safety");
}

TEST_CASE("in one life a term never decreases; a crash may lose a term that was never sent") {
  Terms back;
  back.checker.on_view(view_of(0, 2));
  back.checker.on_view(view_of(0, 1));
  CHECK(invariant(back.violations) == "term-monotonic");

  Terms crashed;
  crashed.checker.on_view(view_of(0, 2));
  crashed.checker.on_start(NodeId(0));
  crashed.checker.on_recovered(view_of(0, 1));
  crashed.checker.on_view(view_of(0, 1));
  CHECK(invariant(crashed.violations) == "none");
}

TEST_CASE("a vote changes neither in memory nor in messages within a term") {
  Terms in_memory;
  in_memory.checker.on_view(leader_of(0, 1));
  node::NodeView changed = view_of(0, 1);
  changed.vote = NodeId(2);
  in_memory.checker.on_view(changed);
  CHECK(invariant(in_memory.violations) == "vote-once");

  Terms in_messages;
  in_messages.grant(0, 1, 1, hard_state(1, 1));
  in_messages.checker.on_start(NodeId(0));
  in_messages.grant(0, 2, 1, hard_state(1, 2));
  CHECK(invariant(in_messages.violations) == "vote-once");

  Terms repeated;
  repeated.grant(0, 1, 1, hard_state(1, 1));
  repeated.grant(0, 1, 1, hard_state(1, 1));
  repeated.grant(0, 2, 2, hard_state(2, 2));
  CHECK(invariant(repeated.violations) == "none");
}

TEST_CASE("no term and no vote is sent before it is on disk") {
  Terms term;
  term.checker.on_send(view_of(0, 2), message(0, 1, 2, raft::HeartbeatReply{}), hard_state(1, 0));
  CHECK(invariant(term.violations) == "hard-state-durable");

  Terms vote;
  vote.grant(0, 1, 1, {Term(1), std::nullopt});
  CHECK(invariant(vote.violations) == "hard-state-durable");

  // A pre-vote contains a term that no node has entered.
  Terms pre_vote;
  pre_vote.checker.on_send(view_of(0, 1), message(0, 1, 2, raft::PreVoteRequest{}),
                           hard_state(1, 0));
  pre_vote.checker.on_send(view_of(0, 1), message(0, 1, 2, raft::PreVoteReply{true}),
                           hard_state(1, 0));
  CHECK(invariant(pre_vote.violations) == "none");
}

TEST_CASE("a restart loses neither a term that was sent nor a vote that was granted") {
  Terms term;
  term.checker.on_send(view_of(0, 2), message(0, 1, 2, raft::HeartbeatReply{}), hard_state(2, 0));
  term.checker.on_recovered(view_of(0, 1));
  CHECK(invariant(term.violations) == "hard-state-durable");

  Terms vote;
  vote.grant(0, 1, 1, hard_state(1, 1));
  vote.checker.on_recovered(view_of(0, 1));
  CHECK(invariant(vote.violations) == "hard-state-durable");
}

// --- Logs ---

// The logs of three nodes. A write is durable when the test calls sync().
struct Logs {
  Violations violations;
  LogChecker checker{3, 0, violations};
  std::vector<std::uint64_t> writes = std::vector<std::uint64_t>(3);
  std::vector<std::uint64_t> tickets = std::vector<std::uint64_t>(3);

  Logs() {
    for (std::uint32_t id = 0; id < 3; ++id) checker.on_recovered(view_of(id, 0), nullptr);
  }
  void write(node::NodeView view, std::vector<raft::Entry> entries,
             std::optional<Index> truncate_from = std::nullopt) {
    raft::Ready ready;
    ready.write = WriteId(++writes[view.id.value()]);
    ready.truncate_from = truncate_from;
    ready.entries = std::move(entries);
    checker.on_ready(view, ready);
  }
  void sync(std::uint32_t id) {
    const std::uint64_t ticket = ++tickets[id];
    checker.on_log_submitted(NodeId(id), ticket, WriteId(writes[id]));
    checker.on_log_durable(NodeId(id), ticket);
  }
  void commit(node::NodeView view, std::uint64_t index) {
    view.commit = Index(index);
    checker.on_ready(view, {});
  }
  void acknowledge(std::uint32_t id, std::uint64_t match) {
    const raft::AppendReply reply{
        .accepted = true, .match = Index(match), .rejected = {}, .hint = {}};
    checker.on_send(view_of(id, 1), message(id, 0, 1, reply));
  }
};

TEST_CASE("logs with an entry of the same index and term are identical up to it") {
  Logs other_content;
  other_content.write(leader_of(0, 1), {entry(1, 1, "1")});
  other_content.write(view_of(1, 1), {entry(1, 1, "2")});
  CHECK(invariant(other_content.violations) == "log-matching");

  Logs other_past;
  other_past.write(view_of(0, 3), {entry(1, 1), entry(2, 3)});
  other_past.write(view_of(1, 3), {entry(1, 2), entry(2, 3)});
  CHECK(invariant(other_past.violations) == "log-matching");

  Logs other_term;
  other_term.write(leader_of(0, 1), {entry(1, 1, "1")});
  other_term.write(leader_of(1, 2), {entry(1, 2, "2")});
  other_term.write(view_of(2, 2), {entry(1, 2, "2")});
  CHECK(invariant(other_term.violations) == "none");
}

TEST_CASE("the counts of a verdict rise only where the checker compares") {
  Logs logs;
  const Marks& marks = logs.checker.marks();
  logs.checker.on_new_leader(leader_of(0, 1));
  logs.write(leader_of(0, 1), {entry(1, 1), entry(2, 1), entry(3, 1)});
  CHECK(marks["checked: copy of an entry"] == 0);
  logs.write(view_of(1, 1), {entry(1, 1), entry(2, 1)});
  logs.write(view_of(2, 2), {entry(1, 2)});  // the first entry with this index and term
  CHECK(marks["checked: copy of an entry"] == 2);
  CHECK(marks["checked: write of a leader"] == 1);

  logs.sync(0);
  logs.sync(1);
  logs.commit(leader_of(0, 1), 2);
  logs.commit(view_of(1, 1), 2);
  CHECK(marks["checked: entry on a quorum's disks"] == 2);
  CHECK(marks["checked: entry before an election"] == 0);
  logs.checker.on_new_leader(leader_of(1, 3));
  logs.checker.on_new_leader(leader_of(0, 4));
  CHECK(marks["checked: entry before an election"] == 2);
  CHECK(invariant(logs.violations) == "none");
}

TEST_CASE("a log grows without gaps") {
  Logs gap;
  gap.write(leader_of(0, 1), {entry(2, 1)});
  CHECK(invariant(gap.violations) == "log-matching");
}

TEST_CASE("a leader never removes its entries, a follower may") {
  Logs leader;
  leader.write(leader_of(0, 1), {entry(1, 1)});
  leader.write(leader_of(0, 1), {}, Index(1));
  CHECK(invariant(leader.violations) == "leader-append-only");

  Logs follower;
  follower.write(view_of(0, 1), {entry(1, 1)});
  follower.write(view_of(0, 2), {entry(1, 2)}, Index(1));
  CHECK(invariant(follower.violations) == "none");
}

TEST_CASE("a leader commits only what is on the disks of a majority") {
  Logs one_disk;
  one_disk.write(leader_of(0, 1), {entry(1, 1)});
  one_disk.write(view_of(1, 1), {entry(1, 1)});
  one_disk.sync(0);
  one_disk.commit(leader_of(0, 1), 1);
  CHECK(invariant(one_disk.violations) == "commit-durable");

  Logs two_disks;
  two_disks.write(leader_of(0, 1), {entry(1, 1)});
  two_disks.write(view_of(1, 1), {entry(1, 1)});
  two_disks.write(view_of(2, 1), {entry(1, 1)});
  two_disks.sync(1);
  two_disks.sync(2);
  two_disks.commit(leader_of(0, 1), 1);
  CHECK(invariant(two_disks.violations) == "none");
}

TEST_CASE("a follower also commits only what is on the disks of a majority") {
  Logs logs;
  for (std::uint32_t id = 0; id < 2; ++id) logs.write(view_of(id, 1), {entry(1, 1)});
  logs.sync(0);
  logs.commit(view_of(1, 1), 1);
  CHECK(invariant(logs.violations) == "commit-durable");
}

TEST_CASE("a new leader needs the entries committed in earlier terms, but not in later terms") {
  Logs logs;
  for (std::uint32_t id = 0; id < 2; ++id) {
    logs.write(id == 0 ? leader_of(0, 2) : view_of(1, 2), {entry(1, 2)});
    logs.sync(id);
  }
  logs.commit(leader_of(0, 2), 1);
  logs.checker.on_new_leader(leader_of(2, 1));  // elected late, in an earlier term
  CHECK(invariant(logs.violations) == "none");
  logs.checker.on_new_leader(leader_of(1, 3));
  CHECK(invariant(logs.violations) == "none");
  logs.checker.on_new_leader(leader_of(2, 4));
  CHECK(invariant(logs.violations) == "leader-completeness");
}

TEST_CASE("a commit index never decreases or exceeds the log, but a restart resets it") {
  Logs back;
  for (std::uint32_t id = 0; id < 2; ++id) {
    back.write(view_of(id, 1), {entry(1, 1), entry(2, 1)});
    back.sync(id);
  }
  back.commit(view_of(0, 1), 2);
  back.commit(view_of(0, 1), 1);
  CHECK(invariant(back.violations) == "commit-monotonic");

  Logs beyond;
  beyond.commit(view_of(0, 1), 1);
  CHECK(invariant(beyond.violations) == "commit-monotonic");

  Logs restarted;
  for (std::uint32_t id = 0; id < 2; ++id) {
    restarted.write(view_of(id, 1), {entry(1, 1)});
    restarted.sync(id);
  }
  restarted.commit(view_of(0, 1), 1);
  const raft::Log log({entry(1, 1)});
  restarted.checker.on_recovered(view_of(0, 0), &log);
  restarted.commit(view_of(0, 1), 0);
  CHECK(invariant(restarted.violations) == "none");
}

TEST_CASE("acknowledged entries are on disk") {
  Logs early;
  early.write(view_of(1, 1), {entry(1, 1), entry(2, 1)});
  early.acknowledge(1, 2);
  CHECK(invariant(early.violations) == "durable-acknowledgement");

  Logs late;
  late.write(view_of(1, 1), {entry(1, 1), entry(2, 1)});
  late.sync(1);
  late.write(view_of(1, 1), {entry(3, 1)});
  late.acknowledge(1, 2);
  CHECK(invariant(late.violations) == "none");

  // The disk still has an entry that a later write removes. That entry does not count.
  Logs rewritten;
  rewritten.write(view_of(1, 1), {entry(1, 1)});
  rewritten.sync(1);
  rewritten.write(view_of(1, 2), {entry(1, 2)}, Index(1));
  rewritten.acknowledge(1, 1);
  CHECK(invariant(rewritten.violations) == "durable-acknowledgement");
}

TEST_CASE("a restart finds all that was durable, perhaps more that was written, and nothing else") {
  const raft::Log none;
  const raft::Log one({entry(1, 1)});
  const raft::Log two({entry(1, 1), entry(2, 1)});
  const raft::Log three({entry(1, 1), entry(2, 1), entry(3, 1)});
  const raft::Log other({entry(1, 1), entry(2, 2)});
  struct Row {
    const raft::Log* found;
    const char* expected;
    const char* why;
  };
  const Row rows[] = {
      {&none, "durable-log", "all is lost"},
      {&one, "none", "exactly what was synced"},
      {&two, "none", "a part of the write under way"},
      {&three, "none", "all of it"},
      {&other, "durable-log", "an entry that nobody wrote"},
  };
  for (const Row& row : rows) {
    Logs logs;
    logs.write(view_of(0, 1), {entry(1, 1)});
    logs.sync(0);
    logs.write(view_of(0, 1), {entry(2, 1), entry(3, 1)});
    logs.checker.on_recovered(view_of(0, 0), row.found);
    CAPTURE(row.why);
    CHECK(invariant(logs.violations) == row.expected);
  }
}

// --- What is applied, and what clients are told ---

struct Clients {
  Violations violations;
  AppliedChecker checker{2, violations};
  std::uint64_t next = 1;

  OperationId put(std::string_view value) {
    const OperationId id(next++);
    checker.on_invoke(testing::put(id, value));
    return id;
  }
  void apply(std::uint32_t node, const raft::Entry& applied, std::uint64_t state_hash = 7) {
    checker.on_applied(view_of(node, 1), applied, {kv::Verdict::kApplied, state_hash});
  }
  void answer(OperationId id, const node::Answer& told) { checker.on_answer(id, told); }
};

TEST_CASE("all nodes apply the same entries, each once, in order, with equal states") {
  struct Row {
    raft::Entry second;
    std::uint64_t state_hash;
    const char* expected;
    const char* why;
  };
  const Row rows[] = {
      {entry(1, 1, "1"), 7, "none", "the same"},
      {entry(1, 1, "2"), 7, "state-machine-safety", "another command"},
      {entry(1, 2, "1"), 7, "state-machine-safety", "another term"},
      {entry(1, 1, "1"), 8, "state-machine-safety", "another state"},
      {entry(2, 1, "1"), 7, "state-machine-safety", "a gap"},
  };
  for (const Row& row : rows) {
    Clients clients;
    clients.put("1");
    clients.put("2");
    clients.apply(0, entry(1, 1, "1"));
    clients.apply(1, row.second, row.state_hash);
    CAPTURE(row.why);
    CHECK(invariant(clients.violations) == row.expected);
  }
}

TEST_CASE("an entry is applied once in each life of a node") {
  Clients twice;
  twice.put("1");
  twice.apply(0, entry(1, 1, "1"));
  twice.apply(0, entry(1, 1, "1"));
  CHECK(invariant(twice.violations) == "state-machine-safety");

  Clients restarted;
  restarted.put("1");
  restarted.apply(0, entry(1, 1, "1"));
  restarted.checker.on_recovered(view_of(0, 1), 2, nullptr);
  restarted.apply(0, entry(1, 1, "1"));
  CHECK(invariant(restarted.violations) == "none");
}

TEST_CASE("only entries from clients and from the initial log are applied") {
  Clients invented;
  invented.apply(0, entry(1, 1, "1"));
  CHECK(invariant(invented.violations) == "only-client-commands");

  Clients preset;
  const raft::Log log({entry(1, 1, "1")});
  preset.checker.on_recovered(view_of(0, 1), 1, &log);
  preset.apply(0, entry(1, 1, "1"));
  CHECK(invariant(preset.violations) == "none");
}

TEST_CASE("a put with the answer success was applied, a rejected one is never applied") {
  Clients lost;
  lost.answer(lost.put("1"), node::PutDone());
  CHECK(invariant(lost.violations) == "lost-write");

  Clients kept;
  const OperationId put = kept.put("1");
  kept.apply(0, entry(1, 1, "1"));
  kept.answer(put, node::PutDone());
  CHECK(invariant(kept.violations) == "none");

  Clients rejected_then_applied;
  rejected_then_applied.answer(rejected_then_applied.put("1"), node::Rejected());
  rejected_then_applied.apply(0, entry(1, 1, "1"));
  CHECK(invariant(rejected_then_applied.violations) == "rejected-write");

  Clients applied_then_rejected;
  const OperationId late = applied_then_rejected.put("1");
  applied_then_rejected.apply(0, entry(1, 1, "1"));
  applied_then_rejected.answer(late, node::Elsewhere());
  CHECK(invariant(applied_then_rejected.violations) == "rejected-write");

  Clients unknown;
  unknown.answer(unknown.put("1"), node::Unknown());
  unknown.apply(0, entry(1, 1, "1"));
  CHECK(invariant(unknown.violations) == "none");
}

}  // namespace
}  // namespace vesper::sim::check_safety_test
