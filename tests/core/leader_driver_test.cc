// Tests the parts of core/node/driver that act only on a leader: appending forwarded writes, and
// expiring leases.
#include "core/node/driver/forwards.h"
#include "core/node/driver/lease_timers.h"
#include "tests/core/node_bench.h"

namespace vesper::node::leader_driver_test {
namespace {

using bench::each_row;
using bench::ms;

// Appends each command unless `refusal` is set.
struct Proposing : bench::NodeBench, Proposer {
  Proposing() { elect(); }
  std::optional<Answer> propose(Proposal proposal, Instant /*now*/) override {
    if (!refusal) REQUIRE(raft.propose(proposal.command).ok());
    return refusal;
  }
  std::optional<Answer> refusal;
};

TEST_CASE("a leader appends each forwarded put once, and keeps one that may soon have room") {
  struct Row {
    const char* why;
    std::vector<kv::Origin> puts;  // all arrive from n1
    std::optional<Answer> refusal;
    Duration refused_for;
    std::uint64_t appended;
  };
  const kv::Origin first{NodeId(1), 1, 1};
  const kv::Origin second{NodeId(1), 1, 2};
  const Answer overloaded = Overloaded{Overload::kDisk};
  each_row<Row>({{"two puts", {first, second}, {}, ms(0), 2},
                 {"a repetition", {first, second, first, second}, {}, ms(0), 2},
                 {"a restarted member counts anew", {second, {NodeId(1), 2, 1}}, {}, ms(0), 2},
                 {"another member's put", {{NodeId(2), 1, 1}}, {}, ms(0), 0},
                 {"puts wait for room", {first, first, second}, overloaded, ms(6999), 2},
                 {"but not beyond the call timeout", {first}, overloaded, ms(7000), 0},
                 {"and not for a full disk", {first}, DiskFull(), ms(100), 0}},
                [](const Row& row) {
                  Proposing node;
                  Forwards forwards({node.options, node, node.raft, node.machine, node.applied,
                                     node, node, node.memory});
                  const Index before = node.raft.log().last_index();
                  node.refusal = row.refusal;
                  for (const kv::Origin& origin : row.puts)
                    forwards.on_forward(NodeId(1), bench::command_of({kv::Put{"k", "v"}}, origin));
                  forwards.verify();
                  node.refusal.reset();
                  forwards.run_turn(node.time + row.refused_for);
                  forwards.verify();
                  CHECK(node.raft.log().last_index() == before.plus(row.appended));
                  CHECK(forwards.next_deadline() == Instant::never());
                });
}

TEST_CASE("a leader ends a lease whose time has passed since its last renewal") {
  static constexpr kv::LeaseId kLease = 7;  // has a TTL of two seconds
  struct Row {
    const char* why;
    std::optional<KeepAlive> asked;  // a request that n1 sends after one second
    bool is_refused;                 // whether every proposal after the grant is refused
    Duration time;
    bool is_alive;
  };
  const KeepAlive renewal{kLease, true};
  each_row<Row>({{"before its end", {}, false, ms(1950), true},
                 {"after its end", {}, false, ms(2400), false},
                 {"a renewal gives the whole time again", renewal, false, ms(2950), true},
                 {"but no more", renewal, false, ms(3400), false},
                 {"a question renews nothing", KeepAlive{kLease, false}, false, ms(2400), false},
                 {"only an entry ends it", {}, true, ms(4000), true}},
                [](const Row& row) {
                  Proposing node;
                  node.propose({bench::command_of({kv::Grant{kLease, 2}})}, node.time);
                  if (row.is_refused) node.refusal = Overloaded{Overload::kDisk};
                  LeaseTimers timers({node.options, node, node.raft, node.machine, node.applied,
                                      node.read_index, node, node});
                  for (Duration passed; passed < row.time; passed = passed + ms(50)) {
                    if (row.asked && passed == ms(1000))
                      timers.on_request(NodeId(1), {1, {*row.asked}});
                    timers.run_turn(node.time);
                    node.elapse(ms(50));
                    node.answer_heartbeats();
                    node.accept_entries();
                    node.apply();
                    timers.on_lease(kLease);
                    for (const raft::GrantedRead read : std::exchange(node.granted, {}))
                      timers.on_granted(read);
                    timers.serve(node.time);
                    timers.verify();
                  }
                  CHECK(node.machine.store().lease(kLease).has_value() == row.is_alive);
                  CHECK(node.sent.size() == (row.asked ? 1U : 0U));
                });
}

}  // namespace
}  // namespace vesper::node::leader_driver_test
