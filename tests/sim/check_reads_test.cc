// The checker of reads, tested with the behaviour of a broken cluster.
#include "sim/check/clients/reads.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace vesper::sim::check_reads_test {
namespace {

constexpr std::size_t kNodes = 5;

Instant at(std::int64_t ms) {
  return Instant() + Duration::milliseconds(ms);
}

struct Fed {
  explicit Fed(bool has_leases = false) : checker(kNodes, has_leases) {
    const auto founders =
        raft::Configuration::of_founders({Incarnation(1), Incarnation(2), Incarnation(3)});
    for (std::uint32_t id = 0; id < 3; ++id) configure(id, founders);
  }
  void configure(std::uint32_t id, const raft::Configuration& configuration) {
    checker.on_configuration(at(0), view_of(id, 1), Index(1), configuration);
  }
  static node::NodeView view_of(std::uint32_t id, std::uint64_t term) {
    node::NodeView view;
    view.id = NodeId(id);
    view.term = Term(term);
    return view;
  }
  template <class Body>
  void send(Instant when, std::uint32_t from, std::uint32_t to, std::uint64_t term, Body body) {
    raft::Message message;
    message.from = NodeId(from);
    message.to = NodeId(to);
    message.term = Term(term);
    message.body = std::move(body);
    checker.on_send(when, view_of(from, term), message);
  }
  void round(Instant when, std::uint64_t number, std::uint64_t term = 1) {
    send(when, 0, 1, term, raft::HeartbeatRequest{Index(0), Round(number)});
  }
  void acknowledge(Instant when, std::uint32_t from, std::uint64_t number, std::uint64_t term = 1) {
    send(when, from, 0, term, raft::HeartbeatReply{Round(number), Term()});
  }
  void elect(std::uint32_t id, std::uint64_t term) {
    node::NodeEvent event{.body = node::RoleChanged(), .view = view_of(id, term)};
    event.view.role = node::Role::kLeader;
    checker.on_node_event(at(0), event);
  }
  void ask(Instant when, std::uint32_t id) {
    checker.on_invoke(when, {.id = OperationId(++operations),
                             .client = ClientId(0),
                             .node = NodeId(id),
                             .kind = OperationKind::kGet,
                             .key = "k",
                             .value = {},
                             .once = {}});
  }
  std::string answer(Instant when, const node::Answer& told = node::Got()) {
    checker.on_answer(when, OperationId(operations), told);
    return checker.violation() ? checker.violation()->invariant : "none";
  }

  ReadChecker checker;
  std::uint64_t operations = 0;
};

}  // namespace

TEST_CASE("a read needs a round that was sent after it arrived and that a majority acknowledged") {
  Fed fed;
  fed.round(at(10), 1);
  fed.acknowledge(at(12), 1, 1);
  fed.ask(at(20), 0);
  fed.round(at(30), 2);
  SUBCASE("acknowledged") {
    fed.acknowledge(at(32), 2, 2);
    CHECK(fed.answer(at(33)) == "none");
  }
  SUBCASE("an earlier round is acknowledged again") {
    fed.acknowledge(at(32), 2, 1);
    CHECK(fed.answer(at(33)) == "read-confirmed");
  }
  SUBCASE("the acknowledgement is for a round of another term") {
    fed.acknowledge(at(32), 2, 2, 7);
    CHECK(fed.answer(at(33)) == "read-confirmed");
  }
  SUBCASE("a read that failed needs nothing") {
    CHECK(fed.answer(at(33), node::Rejected()) == "none");
  }
}

TEST_CASE("in a joint configuration a read needs both majorities") {
  auto changed = raft::Configuration::of_founders({Incarnation(1), Incarnation(2), Incarnation(3)});
  for (const std::uint32_t id : {3U, 4U}) {
    changed = changed.with_learner("n" + std::to_string(id)).value();
    changed = changed.with_incarnation(NodeId(id), Incarnation(id + 1)).value();
  }
  const raft::Configuration joint =
      changed.with_change({.promote = {NodeId(3), NodeId(4)}, .remove = {NodeId(1), NodeId(2)}})
          .value();
  REQUIRE(joint.is_joint());
  for (const std::uint32_t other : {1U, 3U}) {
    Fed fed;
    fed.configure(0, joint);
    fed.ask(at(20), 0);
    fed.round(at(30), 1);
    fed.acknowledge(at(32), 4, 1);
    fed.acknowledge(at(32), other, 1);
    CHECK(fed.answer(at(33)) == (other == 1 ? "none" : "read-confirmed"));
  }
}

TEST_CASE("a follower may answer a read only if it asked a leader that was then confirmed") {
  for (const bool asks : {true, false}) {
    Fed fed;
    fed.ask(at(20), 2);
    if (asks) fed.send(at(21), 2, 0, 1, raft::ReadIndexRequest{.batch = raft::ReadBatch(1)});
    fed.round(at(30), 1);
    fed.acknowledge(at(32), 1, 1);
    CHECK(fed.answer(at(33)) == (asks ? "none" : "read-confirmed"));
  }
}

TEST_CASE("a request for a read index that repeats its number confirms no newer get") {
  for (const std::uint64_t batch : {1U, 2U}) {
    Fed fed;
    fed.send(at(10), 2, 0, 1, raft::ReadIndexRequest{.batch = raft::ReadBatch(1)});
    fed.ask(at(20), 2);
    fed.send(at(21), 2, 0, 1, raft::ReadIndexRequest{.batch = raft::ReadBatch(batch)});
    fed.round(at(30), 1);
    fed.acknowledge(at(32), 1, 1);
    CHECK(fed.answer(at(33)) == (batch == 2 ? "none" : "read-confirmed"));
  }
}

TEST_CASE("a read by lease is valid only if no later leader was elected before it arrived") {
  for (const bool is_deposed : {true, false}) {
    Fed fed(true);
    fed.elect(0, 1);
    fed.round(at(10), 1);
    if (is_deposed) fed.elect(1, 2);
    fed.ask(at(20), 0);
    CHECK(fed.answer(at(21)) == (is_deposed ? "read-confirmed" : "none"));
  }
}

TEST_CASE("a stale read by lease names the old leader and the new one") {
  for (const std::uint32_t asked : {0U, 2U}) {
    Fed fed(true);
    fed.elect(0, 1);
    fed.round(at(10), 1);
    fed.elect(1, 2);
    fed.ask(at(20), asked);
    if (asked != 0) fed.send(at(20), asked, 0, 1, raft::ReadIndexRequest{});

    REQUIRE(fed.answer(at(21)) == "read-confirmed");
    CHECK(fed.checker.violation()->detail ==
          std::string(asked == 0 ? "n0 answers a get"
                                 : "n2 answers a get with a read index from n0") +
              ". n0 relied on its lease as leader of term 1, while n1 already led term 2, since "
              "0.000 s");
  }
}

}  // namespace vesper::sim::check_reads_test
