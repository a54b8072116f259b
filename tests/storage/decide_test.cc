// The pure decisions of a start, as tables: what a node does next, and what a removal means.
#include "core/start/decide.h"

#include <doctest/doctest.h>

#include "core/node/node.h"
#include "core/start/census.h"

namespace vesper::node::decide_test {
namespace {

constexpr ClusterId kCluster{9};
const raft::Urls kList{"http://a:1", "http://b:1", "http://c:1"};

Intent by_line(bool auto_replaces = false) {
  return {.who = ByLine{NodeId(1), kList}, .auto_replaces = auto_replaces};
}
Intent by_join(std::uint32_t id, bool auto_replaces = false) {
  return {.who = ByJoin{NodeId(id), {kList[0]}}, .auto_replaces = auto_replaces};
}
Intent by_name(bool auto_replaces = false) {
  const std::vector<InitialMember> all{{"a", {kList[0]}}, {"b", {kList[1]}}, {"c", {kList[2]}}};
  return {.who = ByName{{"b", {"client"}}, {kList[1]}, InitialCluster::make(all, "t").value()},
          .auto_replaces = auto_replaces};
}

raft::Configuration founders() {
  auto members = raft::Configuration::of_founders({Incarnation(7), Incarnation(8), Incarnation(9)});
  members.fill_addresses(kList);
  return members;
}
raft::Configuration replacing() {
  return founders().with_substitute(NodeId(1), kList[1]).value();
}
raft::Configuration replaced() {
  return replacing()
      .with_incarnation(NodeId(3), Incarnation(5))
      .value()
      .with_change({.promote = {NodeId(3)}, .remove = {NodeId(1)}})
      .value()
      .settled();
}
raft::Configuration abandoned() {
  const raft::Configuration next = replacing().with_change({.remove = {NodeId(3)}}).value();
  return next.is_joint() ? next.settled() : next;
}
raft::Configuration without_b() {
  return founders().with_change({.remove = {NodeId(1)}}).value().settled();
}
PeerAnswer list_of(const raft::Configuration& members) {
  return {members.members(), true, true, kCluster, members.next_id(), kList[0]};
}

Heard told(const raft::Configuration& members) {
  return {
      .own_urls = {kList[1]}, .has_asked = true, .answer = list_of(members), .answered_by = "a"};
}
Heard silence(std::uint32_t rounds, std::optional<PeerAnswer> earlier = {}) {
  return {.own_urls = {kList[1]},
          .has_asked = true,
          .answer = std::move(earlier),
          .silent_rounds = rounds};
}

DirectoryFacts empty() {
  return {.own = OwnFiles()};
}
DirectoryFacts data_of(std::uint32_t id, std::optional<PeerAnswer> stored = {}) {
  const storage::Identity identity{
      NodeId(id), Incarnation(8), kCluster, {Incarnation(7), Incarnation(8), Incarnation(9)}};
  return {.has_node_files = true, .own = OwnFiles{identity, std::move(stored)}};
}

std::string text_of(const Decision& decision) {
  if (const auto* run = std::get_if<Decision::Run>(&decision.what)) {
    return "run " + name_of(run->place.id) + (run->place.join_by.empty() ? "" : " joining") +
           (run->place.may_bootstrap ? "" : " without bootstrap");
  }
  if (const auto* replace = std::get_if<Decision::Replace>(&decision.what))
    return "replace " + name_of(replace->lost);
  return std::array{"prepare", "ask", "", "", "wait", "refuse", "await mount"}.at(
      decision.what.index());
}

struct StartRow {
  const char* situation;
  Intent intent;
  DirectoryFacts facts;
  Heard heard;
  const char* expected;
};

void check(const std::vector<StartRow>& rows) {
  for (const StartRow& row : rows) {
    CAPTURE(std::string(row.situation));
    CHECK(text_of(decide(row.intent, row.facts, row.heard)) == row.expected);
  }
}

TEST_CASE("which paths a start refuses") {
  const Error wrong{ErrorCode::kMismatch, "wrong"};
  const auto marker = std::optional(WalTrace{"marker"});
  Intent forcing = by_name();
  forcing.forces_new_cluster = true;
  Intent joining = forcing;
  std::get<ByName>(joining.who).state = ClusterState::kExisting;
  const std::vector<StartRow> rows{
      {"a first look", by_line(), {}, {}, "prepare"},
      {"a missing volume", by_line(), {.missing_mount = "/srv"}, {}, "await mount"},
      {"the same with --auto-replace", by_name(true), {.missing_mount = "/srv"}, {}, "await mount"},
      {"the same with --join", by_join(3), {.missing_mount = "/srv"}, {}, "await mount"},
      {"a changed name", by_name(), {.under_other_name = "old.etcd"}, {}, "refuse"},
      {"nothing to force", forcing, {}, {}, "refuse"},
      {"the flag at a node that only joins", joining, {}, {}, "prepare"},
      {"something to force", forcing, {.has_node_files = true}, {}, "prepare"},
      {"etcdutl's folder to force", forcing, {.is_restored_by_etcd = true}, {}, "prepare"},
      {"foreign data", by_line(), {.foreign_data = wrong}, {}, "refuse"},
      {"an outdated copy", by_line(), {.last_writes = wrong}, {}, "refuse"},
      {"etcdutl's folder",
       by_name(),
       {.is_restored_by_etcd = true, .foreign_data = wrong},
       {},
       "prepare"},
      {"the same with a list",
       by_line(),
       {.is_restored_by_etcd = true, .foreign_data = wrong},
       {},
       "refuse"},
      {"only the folder member", by_name(), {.has_inner_marker = true}, {}, "refuse"},
      {"all but that folder",
       by_name(),
       {.has_node_files = true, .has_outer_marker = true},
       {},
       "refuse"},
      {"a crash between the markers",
       by_name(),
       {.has_node_files = true, .has_inner_marker = true},
       {},
       "prepare"},
      {"a marker in --wal-dir", by_name(), {.wal_trace = marker}, {}, "refuse"},
      {"the same with the flag", by_name(true), {.wal_trace = marker}, {}, "prepare"},
      {"a retired directory", by_name(), {.retired_folder = "retired-1"}, {}, "prepare"},
  };
  check(rows);
}

TEST_CASE("what a start does next") {
  const Intent existing{.who = ByLine{NodeId(1), kList, true}};
  const Intent with_tls{.who = ByLine{NodeId(1), {"https://a:1", "https://b:1", "https://c:1"}}};
  Heard called = silence(1);
  called.caller = "http://d:1";
  Heard called_long_ago = called;
  called_long_ago.silent_rounds = 20;
  const std::vector<StartRow> rows{
      {"a restart by line", by_line(), data_of(1), {}, "run n1"},
      {"a restart by name", by_name(), data_of(1), {}, "run n1"},
      {"another member's directory", by_line(), data_of(2), {}, "run n1"},
      {"a substitute's directory", by_line(), data_of(3, list_of(replaced())), {}, "run n3"},
      {"the same after a switch to TLS", with_tls, data_of(3, list_of(replaced())), {}, "run n3"},
      {"a joined member", by_join(3), data_of(3), {}, "ask"},
      {"the same, unanswered", by_join(3), data_of(3, list_of(replaced())), silence(1),
       "run n3 joining"},

      {"an empty line", by_line(), empty(), {}, "run n1"},
      {"the same in an existing cluster", existing, empty(), {}, "run n1 without bootstrap"},
      {"an empty name", by_name(), empty(), {}, "ask"},
      {"nobody answers", by_name(), empty(), silence(1), "run n1"},
      {"nobody answers, but somebody has called", by_line(true), empty(), called, "wait"},
      {"the caller stays silent", by_line(true), empty(), called_long_ago,
       "run n1 without bootstrap"},
      {"a lost disk", by_name(), empty(), told(founders()), "refuse"},
      {"the same with the flag", by_name(true), empty(), told(founders()), "replace n1"},
      {"the substitute is added", by_line(true), empty(), told(replacing()), "run n3 joining"},
      {"the substitute is lost too", by_line(true), empty(), told(replaced()), "replace n3"},
      {"no member at the address", by_line(true), empty(), told(without_b()), "wait"},
      {"the members fall silent", by_line(true), empty(), silence(1, list_of(founders())), "wait"},
      {"and stay silent", by_line(true), empty(), silence(20, list_of(founders())),
       "run n1 joining without bootstrap"},
      {"an id that is not added yet", by_join(3), empty(), silence(1), "wait"},
      {"a removed id", by_join(1), empty(), told(without_b()), "refuse"},
      {"a replaced id, and a known address", by_join(1, true), empty(), told(replaced()),
       "replace n3"},
  };
  check(rows);
}

TEST_CASE("what a removal means") {
  using enum RemovalVerdict::Kind;
  struct Row {
    const char* situation;
    std::uint32_t own;
    bool has_data;
    bool auto_replaces;
    raft::Configuration members;
    std::size_t answering;
    RemovalVerdict::Kind expected;
  };
  const std::vector<Row> rows{
      {"an operator has removed it", 1, true, true, without_b(), 2, kFinal},
      {"a substitute has replaced it", 1, true, false, replaced(), 2, kFinal},
      {"the same with the flag", 1, true, true, replaced(), 2, kRetire},
      {"the same without a quorum", 1, true, true, replaced(), 1, kNotFinal},
      {"removed, without a quorum", 1, true, true, without_b(), 1, kFinal},
      {"it was an abandoned substitute", 3, true, false, abandoned(), 1, kRetire},
      {"a peer has not heard of it", 3, true, false, founders(), 1, kFinal},
      {"it is empty, and has a substitute", 1, false, false, replaced(), 2, kNotFinal},
      {"it is empty, and nobody answers", 1, false, false, without_b(), 0, kNotFinal},
      {"it is empty, and so is its address", 1, false, false, without_b(), 2, kFinal},
  };
  for (const Row& row : rows) {
    CAPTURE(std::string(row.situation));
    Census census({.id = NodeId(row.own),
                   .cluster = row.has_data ? kCluster : ClusterId(),
                   .url = kList[1],
                   .peers = {{NodeId(0), kList[0]}, {NodeId(2), kList[2]}}});
    for (std::size_t asked = 0; census.next_peer() != nullptr; ++asked) {
      census.take(asked < row.answering ? Result<PeerAnswer>(list_of(row.members))
                                        : Error{ErrorCode::kUnavailable, "no answer"});
    }
    CHECK(judge_removal(by_line(row.auto_replaces), "DIR", census).kind == row.expected);
  }
}

TEST_CASE("a substitute does not count for the voter at its address") {
  Census census({.id = NodeId(2),
                 .cluster = kCluster,
                 .url = kList[2],
                 .peers = {{NodeId(0), kList[0]}, {NodeId(1), kList[1]}}});
  while (census.next_peer() != nullptr) census.take(list_of(replacing()));
  CHECK_FALSE(census.has_quorum());
}

TEST_CASE("a node whose own line is 0.0.0.0 finds only its own member") {
  const ByLine given{NodeId(1), {kList[0], "http://0.0.0.0:1", kList[2]}};
  PeerAnswer answer = list_of(founders());
  answer.members[0].address = "http://0.0.0.0:1";  // that member's own line

  const raft::Urls own = find_own_line(given, answer)->peer_urls();

  CHECK(lost_member(answer, own, std::nullopt) == NodeId(1));
  CHECK(answer.members[0].address == kList[0]);
}

TEST_CASE("an empty node listens for an election timeout before it bootstraps") {
  NodeConfig config;
  config.raft.election_timeout_min = Duration::seconds(5);
  take_place(by_line(), {.id = NodeId(1)}, config);
  CHECK(config.hello_interval * config.listen_intervals >= Duration::seconds(5));
}

}  // namespace
}  // namespace vesper::node::decide_test
