// The pure decisions of a start, as tables: which paths a node refuses, and what it does next.
#include "core/start/decide.h"

#include <doctest/doctest.h>

#include "core/node/config.h"

namespace vesper::node::decide_test {
namespace {

constexpr ClusterId kCluster{9};
const raft::Urls kList{"http://a:1", "http://b:1", "http://c:1"};

Intent with(Intent intent, bool auto_replaces) {
  intent.auto_replaces = auto_replaces;
  return intent;
}
Intent by_line(bool auto_replaces = false) {
  return with(Intent::of_ip_list(NodeId(1), kList), auto_replaces);
}
Intent by_join(std::uint32_t id, bool auto_replaces = false) {
  return with(Intent::of_join(NodeId(id), {kList[0]}), auto_replaces);
}
Intent by_name(bool auto_replaces = false, ClusterState state = ClusterState::kNew) {
  const std::vector<InitialMember> all{{"a", {kList[0]}}, {"b", {kList[1]}}, {"c", {kList[2]}}};
  return with(Intent::of_name(
                  {{"b", {"client"}}, {kList[1]}, InitialCluster::make(all, "t").value(), state}),
              auto_replaces);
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
Heard silence(std::optional<PeerAnswer> earlier = {}) {
  return {.own_urls = {kList[1]},
          .has_listened = true,
          .has_asked = true,
          .answer = std::move(earlier)};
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
    return "run " + name_of(run->place.id) + (run->place.join_by.empty() ? "" : " joining");
  }
  if (const auto* replace = std::get_if<Decision::Replace>(&decision.what))
    return "replace " + name_of(replace->lost);
  return std::array{"prepare", "ask", "", "", "wait", "refuse", "await mount", "listen"}.at(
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
  joining.may_bootstrap = false;
  const std::vector<StartRow> rows{
      {"a first look", by_line(), {}, {}, "prepare"},
      {"a missing volume", by_line(), {.missing_mount = "/srv"}, {}, "await mount"},
      {"the same with --auto-replace", by_name(true), {.missing_mount = "/srv"}, {}, "await mount"},
      {"the same with --join", by_join(3), {.missing_mount = "/srv"}, {}, "await mount"},
      {"a directory that was covered",
       by_line(true),
       {.has_node_files = true, .has_covered_marker = true},
       {},
       "refuse"},
      {"a volume that hides data", by_name(), {.has_covering_marker = true}, {}, "refuse"},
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
  const Intent with_tls =
      Intent::of_ip_list(NodeId(1), {"https://a:1", "https://b:1", "https://c:1"});
  Heard called = silence();
  called.caller = "http://d:1";
  Heard all_empty = silence();
  all_empty.empty_peers = {kList[0], kList[2]};
  Heard not_listened = all_empty;
  not_listened.has_listened = false;
  Heard of_follower = told(replacing());
  of_follower.answer->is_of_leader = false;
  const std::vector<StartRow> rows{
      {"a restart by line", by_line(), data_of(1), {}, "run n1"},
      {"a restart by name", by_name(), data_of(1), {}, "run n1"},
      {"another member's directory", by_line(), data_of(2), {}, "run n1"},
      {"a substitute's directory", by_line(), data_of(3, list_of(replaced())), {}, "run n3"},
      {"the same after a switch to TLS", with_tls, data_of(3, list_of(replaced())), {}, "run n3"},
      {"a joined member", by_join(3), data_of(3), {}, "ask"},
      {"the same, unanswered", by_join(3), data_of(3, list_of(replaced())), silence(),
       "run n3 joining"},

      {"an empty line", by_line(), empty(), {}, "run n1"},
      {"a later member has called before",
       by_line(),
       {.own = OwnFiles{.was_called = true}},
       {},
       "refuse"},
      {"an empty name", by_name(), empty(), {}, "ask"},
      {"nobody answers", by_name(), empty(), silence(), "run n1"},
      {"nobody answers, but somebody has called", by_line(true), empty(), called, "wait"},
      {"a cluster may still call", by_line(true), empty(), not_listened, "listen"},
      {"a follower may be stale", by_line(true), empty(), of_follower, "listen"},
      {"a new member is unanswered", by_name(false, ClusterState::kExisting), empty(), silence(),
       "wait"},
      {"a pod waits for init", by_name(true, ClusterState::kExisting), empty(), all_empty,
       "run n1"},
      {"a peer may still come up with data", by_line(true), empty(), silence(), "wait"},
      {"a lost disk", by_name(), empty(), told(founders()), "refuse"},
      {"the same with the flag", by_name(true), empty(), told(founders()), "replace n1"},
      {"the substitute is added", by_line(true), empty(), told(replacing()), "run n3 joining"},
      {"the substitute is lost too", by_line(true), empty(), told(replaced()), "replace n3"},
      {"no member at the address", by_line(true), empty(), told(without_b()), "wait"},
      {"the members fall silent", by_line(true), empty(), silence(list_of(founders())), "wait"},
      {"an id that is not added yet", by_join(3), empty(), silence(), "wait"},
      {"a removed id", by_join(1), empty(), told(without_b()), "refuse"},
      {"a replaced id, and a known address", by_join(1, true), empty(), told(replaced()),
       "replace n3"},
  };
  check(rows);
}

TEST_CASE("only a list of loopback addresses, or an explicit state, bootstraps without init") {
  const auto awaits_init = [](const raft::Urls& list, std::optional<ClusterState> state = {}) {
    NodeConfig config;
    take_place(Intent::of_ip_list(NodeId(0), list, state), {.is_in_initial_cluster = true}, config);
    return config.awaits_init;
  };
  const raft::Urls loopback{"http://127.0.0.1:1", "http://localhost:2", "http://[::1]:3"};
  CHECK_FALSE(awaits_init(loopback));
  CHECK_FALSE(awaits_init(kList, ClusterState::kNew));
  CHECK(awaits_init(loopback, ClusterState::kExisting));
  CHECK(awaits_init(kList));
  CHECK(awaits_init({"http://127.0.0.1:1", "http://127.example.org:1"}));
  CHECK(awaits_init({"http://0.0.0.0:1"}));
}

TEST_CASE("a node whose own line is 0.0.0.0 finds only its own member") {
  const Intent given = Intent::of_ip_list(NodeId(1), {kList[0], "http://0.0.0.0:1", kList[2]});
  PeerAnswer answer = list_of(founders());
  answer.members[0].address = "http://0.0.0.0:1";  // that member's own line

  const raft::Urls own = find_own_line(given, answer)->peer_urls();

  CHECK(lost_member(answer, own, std::nullopt) == NodeId(1));
  CHECK(answer.members[0].address == kList[0]);
}

TEST_CASE("an empty node listens for an election timeout before it bootstraps") {
  NodeConfig config;
  config.raft.election_timeout_min = Duration::seconds(5);
  Intent intent = by_line();
  intent.listen_time = listen_time_of(intent, config);
  take_place(intent, {.id = NodeId(1)}, config);
  CHECK(config.hello_interval * config.listen_intervals >= Duration::seconds(5));
}

}  // namespace
}  // namespace vesper::node::decide_test
