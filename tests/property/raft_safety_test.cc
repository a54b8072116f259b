// Each condition of examples/raft_safety.cc fails by itself on a history that breaks its property.
// The histories are written by hand, so no cluster runs and no built-in checker can take the
// credit.
#include <doctest/doctest.h>

#include <set>

// NOLINTNEXTLINE(readability-identifier-naming): the example is a program, and so is this test
#define main example_main
#include "tests/property/examples/raft_safety.cc"  // NOLINT(bugprone-suspicious-include)
#undef main

namespace vesper::property::raft_safety_test {
namespace {

struct Server {
  Node node;
  Log log;
};
using Moment = std::vector<Server>;
using Names = std::set<std::string>;

Server follower(Term term, std::vector<Term> terms, Index commit = 0, Index first = 1) {
  return {{.is_up = true, .term = term},
          {.first = first, .terms = std::move(terms), .commit = commit}};
}

Server leader(Term term, std::vector<Term> terms, Index commit = 0, Index first = 1) {
  Server server = follower(term, std::move(terms), commit, first);
  server.node.is_leader = true;
  return server;
}

Server down() {
  return {};
}

class WrittenState final : public State {
 public:
  explicit WrittenState(const Moment& servers) : servers_(servers) {}

  Time now() const override { return {}; }
  Revision revision() const override { return 0; }
  KeyValue get(std::string_view /*key*/) const override { return {}; }
  std::vector<KeyValue> list(std::string_view /*prefix*/) const override { return {}; }
  std::vector<Node> nodes() const override {
    std::vector<Node> all;
    for (const Server& each : servers_) all.push_back(each.node);
    return all;
  }
  Log log(std::size_t node) const override { return servers_.at(node).log; }

 private:
  const Moment& servers_;
};

// Keeps the conditions that the example demands.
class Demands final : public Simulation {
 public:
  void given(std::string /*key*/, std::string /*value*/) override {}
  void always(std::string name, Condition condition) override {
    conditions.emplace(std::move(name), std::move(condition));
  }
  void eventually(std::string /*name*/, Condition /*condition*/) override {}
  void set_timeout(Time /*timeout*/) override {}
  void sometimes(std::string /*name*/, Condition /*condition*/) override {}
  void set_long_fault(Time /*length*/) override {}
  void background(std::string /*name*/, std::function<Task<>(Client&)> /*program*/) override {}

  std::map<std::string, Condition> conditions;

 private:
  void run_programs(const Plan<std::function<Task<>(Client&)>>& /*plan*/) override {}
};

Names broken_by(const std::vector<Moment>& history) {
  Demands demands;
  demand_raft_safety(demands);
  Names broken;
  for (const Moment& moment : history) {
    for (const auto& [name, holds] : demands.conditions) {
      if (!holds(WrittenState(moment))) broken.insert(name);
    }
  }
  return broken;
}

TEST_CASE("a second leader of a term breaks only Election Safety, even after the first is down") {
  CHECK(broken_by({{leader(2, {1}), follower(2, {1})}, {down(), leader(2, {1})}}) ==
        Names{"Election Safety"});
}

TEST_CASE("a leader that deletes or overwrites its entry breaks only Leader Append-Only") {
  CHECK(broken_by({{leader(2, {1, 2})}, {leader(2, {1})}}) == Names{"Leader Append-Only"});
  CHECK(broken_by({{leader(2, {1, 1})}, {leader(2, {1, 2})}}) == Names{"Leader Append-Only"});
}

TEST_CASE("logs that differ before a common entry break only Log Matching") {
  CHECK(broken_by({{follower(5, {1, 1, 3, 4}), follower(5, {1, 2, 3, 5})}}) ==
        Names{"Log Matching"});
  CHECK(broken_by({{follower(3, {1, 1, 3}), follower(3, {2, 3}, 0, 2)}}) == Names{"Log Matching"});
}

TEST_CASE("a later leader without a committed entry breaks only Leader Completeness") {
  CHECK(broken_by({{leader(1, {1, 1}, 2), follower(1, {1})}, {down(), leader(2, {1, 2})}}) ==
        Names{"Leader Completeness"});
  // The entry is in a snapshot.
  CHECK(broken_by({{leader(1, {1}, 9, 9), follower(1, {1})}, {down(), leader(2, {1, 2})}}) ==
        Names{"Leader Completeness"});
}

TEST_CASE("two committed entries at one index break only State Machine Safety") {
  CHECK(broken_by({{follower(3, {1, 2}, 2), down()}, {down(), follower(3, {1, 3}, 2)}}) ==
        Names{"State Machine Safety"});
}

TEST_CASE("an old leader, an overwritten tail, a crash and a snapshot break nothing") {
  CHECK(broken_by({{leader(1, {1, 1}, 1), follower(1, {1}, 1), follower(1, {1})},
                   {leader(1, {1, 1, 1}, 1), leader(2, {1, 2}, 2), follower(2, {1, 2})},
                   {down(), leader(2, {2, 2}, 3, 2), follower(2, {1, 2, 2}, 2)},
                   {follower(1, {1, 1, 1}), leader(2, {2}, 3, 3), down()},
                   {follower(2, {2}, 3, 3), follower(3, {2}, 3, 3), leader(3, {1, 2, 2, 3})}})
            .empty());
}

}  // namespace
}  // namespace vesper::property::raft_safety_test
