// The parts that notice old copies of data directories: the history of terms, its comparison, the
// alarm, and the cold start.
#include "core/node/old_copies/cold_start.h"
#include "core/node/old_copies/fork_alarm.h"
#include "core/node/old_copies/history_guard.h"
#include "tests/core/node_bench.h"

namespace vesper::node::old_copies_test {
namespace {

using bench::ms;
using kv::TermStart;
using Finding = HistoryGuard::Finding;

constexpr std::uint64_t kDate = 1'800'000'000'000'000;

raft::Entry noop(std::uint64_t term, std::uint64_t index, std::uint64_t id) {
  std::vector<std::byte> payload;
  kv::encode_raise({kVersion6, id, kDate}, payload);
  return raft::Entry::make({Term(term), Index(index)}, raft::EntryKind::kNoop, payload);
}

raft::Entry put(std::uint64_t term, std::uint64_t index) {
  return raft::Entry::make({Term(term), Index(index)}, raft::EntryKind::kCommand,
                           bench::command_of({kv::Put{"k", "v"}}));
}

TermStart start(std::uint64_t term, std::uint64_t index, std::uint64_t id,
                kv::Revision revision = 0) {
  return {Term(term), Index(index), id, revision};
}

// --- The history of terms ---

TEST_CASE("two logs part where the first of them leaves their last common leader") {
  const std::vector old{TermStart(), start(1, 1, 11, 1), start(2, 4, 22, 3)};
  const std::vector newer{TermStart(), start(1, 1, 11, 1), start(2, 9, 33, 8)};

  for (const auto& common : {kv::common_end({old, Index(20)}, {newer, Index(12)}),
                             kv::common_end({newer, Index(12)}, {old, Index(20)})}) {
    CHECK(common.value_or(kv::CommonEnd()).index == Index(3));
    CHECK(common.value_or(kv::CommonEnd()).revision == 3);
  }
  CHECK_FALSE(kv::differ_at(old, newer, Index(3)));
  CHECK(kv::differ_at(old, newer, Index(4)));
  CHECK_FALSE(kv::common_end({kv::TermStarts(old).last(1), Index(20)}, {newer, Index(12)}));
}

TEST_CASE("the history keeps its last leaders, and survives a snapshot that arrives in pieces") {
  kv::TermHistory history;
  for (std::uint64_t term = 1; term <= limits::kTermStarts + 5; ++term)
    history.add(start(term, 10 * term, term));
  history.add(kv::Fork{NodeId(2), {Index(7), 5}, Index(9)});
  std::vector<std::byte> bytes;
  history.encode(bytes);

  kv::TermHistory loaded;
  ByteView part = ByteView(bytes).first(bytes.size() - 1);
  CHECK_FALSE(loaded.load(part));
  ByteView whole = bytes;
  REQUIRE(loaded.load(whole));

  CHECK(whole.empty());
  CHECK(bytes.size() <= history.encoded_bytes_max());
  CHECK(loaded.state_hash() == history.state_hash());
  CHECK(loaded.starts().size() == limits::kTermStarts);
  CHECK(kv::start_covering(loaded.starts(), Index(59)) == nullptr);
  CHECK(loaded.forks().at(NodeId(2)).common.revision == 5);
}

TEST_CASE("only the first leader after a restore raises the revision, unless a gap was given") {
  const auto revision_after = [](std::optional<kv::Revision> gap) {
    kv::StateMachine machine;
    machine.restore({Term(1), Index(5)}, gap);
    REQUIRE(apply_at_once(noop(2, 7, 22), machine).ok());
    REQUIRE(apply_at_once(noop(3, 8, 33), machine).ok());
    return machine.store().keys().revision();
  };
  CHECK(revision_after(std::nullopt) == kDate);
  CHECK(revision_after(0) == 1);
  CHECK(revision_after(1000) == 1001);
}

TEST_CASE("two restores of one backup begin apart, whatever the backup's revision and the clock") {
  constexpr std::uint64_t kSecond = 1'000'000;
  for (const std::uint64_t now : {kDate, 60 * kSecond}) {
    for (const auto backup : {std::uint64_t{5}, kDate - kSecond, 2 * kDate}) {
      const auto revision = static_cast<kv::Revision>(backup);
      const kv::Revision first = kv::revision_after_restore(revision, now);
      CHECK(first >= revision + 1'000'000);
      CHECK(kv::revision_after_restore(revision, now + kSecond) == first + 1'000'000);
      CHECK(first < kv::Revision{1} << 53);
    }
  }
}

TEST_CASE("a restore keeps the revision below 10^14, and begins above an earlier restore") {
  const auto first_revision = [](kv::Revision backup, std::int64_t seconds) {
    return kv::revision_after_restore(backup,
                                      kv::time_of_restore(backup, Duration::seconds(seconds)));
  };
  constexpr std::int64_t kYear = 365 * 24 * 3600;
  // 1970, March 2026, 2027, 2056 and 2070.
  for (const std::int64_t date : {std::int64_t{60}, 56 * kYear + kYear / 4, 57 * kYear + kYear / 2,
                                  86 * kYear, 100 * kYear}) {
    CAPTURE(date);
    const kv::Revision first = first_revision(5, date);
    CHECK(first > kv::Revision{1} << 40);
    CHECK(first_revision(5, date + 1) == first + 100'000);
    CHECK(first_revision(first + 100, date + 1) > first + 100);
    CHECK(first_revision(first + 100, date + 1) < kv::kExactRevisions);
  }
  // A store that release 0.8.0 has restored keeps its clock.
  CHECK(first_revision(1'790'000'000'000'000, 1'800'000'000) == 1'800'000'000'000'000);
}

// --- The comparison ---

// n0 has entries 1 to 3 of term 1, which are committed, and entries 4 and 5 of term 2.
struct Guarded : bench::NodeBench {
  Guarded() {
    append(2, {{}, Index(3), {noop(1, 1, 11), put(1, 2), put(1, 3), noop(2, 4, 22), put(2, 5)}});
  }
  void append(std::uint64_t term, const raft::AppendRequest& request) {
    receive(1, Term(term), request);
    guard.on_appended(request.entries);
    guard.verify();
  }
  Finding check(raft::MessageBody body, std::vector<TermStart> terms, std::uint64_t term = 3,
                ClusterVersion version = kVersion6) {
    const raft::Message message{NodeId(2), NodeId(0), Term(term), std::move(body)};
    return guard.check({{}, {}, NodeId(2), NodeId(0), message, version, std::move(terms)});
  }

  HistoryGuard guard{{raft, machine}, {}};
};

raft::SnapshotRequest snapshot(std::uint64_t term, std::uint64_t index) {
  return {{{Term(term), Index(index)}}};
}

TEST_CASE_FIXTURE(Guarded, "a leader may replace entries that are not committed") {
  const raft::AppendRequest request{{Term(1), Index(3)}, {}, {noop(3, 4, 33)}};
  CHECK(check(request, {start(1, 1, 11)}) == Finding::kFits);
  CHECK(check(snapshot(3, 90), {TermStart(), start(1, 1, 11), start(3, 4, 33)}) == Finding::kFits);

  append(3, request);

  CHECK(guard.starts().back().is_same(start(3, 4, 33)));
  CHECK(guard.starts().size() == 3);
}

TEST_CASE_FIXTURE(Guarded, "each message of a leader that lacks a committed entry shows the fork") {
  const TermStart own = start(3, 3, 33);
  CHECK(check(raft::AppendRequest{{Term(1), Index(2)}, {}, {noop(3, 3, 33)}}, {start(1, 1, 11)}) ==
        Finding::kFork);
  CHECK(check(raft::AppendRequest{{Term(3), Index(50)}}, {own}) == Finding::kFork);
  CHECK(check(raft::HeartbeatRequest{Index(3)}, {own}) == Finding::kFork);
  CHECK(check(raft::ReadIndexReply{true, {}, Index(3)}, {own}) == Finding::kFork);
  CHECK(check(snapshot(4, 90), {start(1, 1, 11), own, start(4, 80, 44)}) == Finding::kFork);
  CHECK(check(raft::HeartbeatRequest{Index(3)}, {}, 3, kVersion5) == Finding::kFork);
  CHECK(check(raft::HeartbeatRequest{Index(3)}, {own}, 1) == Finding::kFits);  // an old term
}

TEST_CASE_FIXTURE(Guarded, "a second leader of one term shows a fork, even beyond the commit") {
  const TermStart twin = start(2, 4, 99);
  CHECK(check(raft::AppendRequest{{Term(2), Index(5)}}, {twin}) == Finding::kFork);
  CHECK(check(raft::AppendRequest{{Term(1), Index(3)}, {}, {noop(2, 4, 99)}}, {start(1, 1, 11)}) ==
        Finding::kFork);
  CHECK(check(snapshot(2, 5), {twin}) == Finding::kFork);
}

TEST_CASE_FIXTURE(Guarded, "a heartbeat does not commit an entry that the leader has replaced") {
  CHECK(check(raft::HeartbeatRequest{Index(5)}, {start(3, 4, 33)}) == Finding::kLostEntries);
  CHECK(check(raft::HeartbeatRequest{Index(5)}, {start(2, 4, 22)}) == Finding::kFits);
}

TEST_CASE_FIXTURE(Guarded, "a candidate with another history gets no vote") {
  const LogPosition last{Term(3), Index(9)};
  CHECK(check(raft::PreVoteRequest{last}, {start(3, 2, 33)}, 4) == Finding::kForeignCandidate);
  CHECK(check(raft::VoteRequest{last}, {start(3, 2, 33)}, 4) == Finding::kForeignCandidate);
  CHECK(check(raft::VoteRequest{last}, {start(1, 1, 11), start(3, 4, 33)}, 4) == Finding::kFits);
}

// --- The alarm ---

TEST_CASE_FIXTURE(Guarded, "a member tells all others of its fork, until the alarm is raised") {
  ForkAlarm alarm({raft, wal, machine, *this});
  alarm.begin(NodeId(2), guard.starts(), true, time);

  CHECK(alarm.notify(time));
  CHECK(alarm.notify(alarm.next_deadline()));
  CHECK(sent.size() == 4);
  SUBCASE("with an answer") {
    alarm.on_noted();
    CHECK_FALSE(alarm.notify(time));
  }
  SUBCASE("without an answer") {
    CHECK_FALSE(alarm.notify(time + ms(5000)));
  }
}

TEST_CASE_FIXTURE(bench::NodeBench, "the leader records a fork, and raises the alarm") {
  raft.set_noop_payload([] {
    std::vector<std::byte> payload;
    kv::encode_raise({kVersion6, 11, kDate}, payload);
    return payload;
  }());
  elect();
  accept_entries();
  apply();
  ForkAlarm alarm({raft, wal, machine, *this});
  const auto notify = [&] {
    alarm.on_notice(NodeId(2), {Index(8), {TermStart(), start(1, 1, 99)}});
    alarm.run_turn(machine.terms().starts(), time);
    settle();
    accept_entries();
    apply();
  };

  notify();
  CHECK(machine.store().alarms().raised().contains(kv::corrupt_alarm_of(NodeId(2))));
  CHECK(machine.terms().forks().at(NodeId(2)).last == Index(8));
  CHECK(sent.empty());
  notify();
  REQUIRE(sent.size() == 1);
  CHECK(std::holds_alternative<ForkNoted>(sent.front().second));
}

// --- The cold start ---

constexpr LogPosition kEmpty;
constexpr LogPosition kNewer{Term(1), Index(9)};

struct Starting : bench::NodeBench {
  bool helps(LogPosition candidate, Duration after = {}) {
    const raft::Message request{NodeId(1), NodeId(0), Term(2), raft::PreVoteRequest{candidate}};
    return cold.admits(request, time + after);
  }
  void hear(std::uint32_t from, LastEntry last) { cold.on_last_entry(NodeId(from), last, time); }

  ColdStart cold{{raft, *this}, ms(1500), time};
};

TEST_CASE_FIXTURE(Starting, "a starting member waits for all voters, but only for a while") {
  cold.run_turn(true, time);
  CHECK(sent.size() == 2);
  hear(1, {kEmpty, true});

  CHECK_FALSE(helps(kEmpty, ms(1499)));
  CHECK_FALSE(cold.admits({NodeId(1), NodeId(0), Term(1), raft::PreVoteReply{true}}, time));
  CHECK(helps(kEmpty, ms(1500)));
  hear(2, {kEmpty, true});
  CHECK(helps(kEmpty, ms(250)));
}

TEST_CASE_FIXTURE(Starting,
                  "a starting member listens for later members, and asks those that call") {
  hear(1, {kEmpty, true});
  hear(2, {kEmpty, true});
  CHECK_FALSE(helps(kEmpty, ms(249)));

  cold.on_frame_from(NodeId(4), time);
  cold.run_turn(true, time);
  REQUIRE(sent.size() == 1);
  CHECK(sent.front().first == NodeId(4));
  CHECK_FALSE(helps(kEmpty, ms(1499)));
  hear(4, {kNewer, true});
  CHECK_FALSE(helps(kEmpty, ms(1500)));
  CHECK(helps(kNewer, ms(250)));
}

TEST_CASE_FIXTURE(Starting, "a starting member helps only the newest log, for a bounded time") {
  hear(1, {kEmpty, true});
  hear(2, {kNewer, true});

  CHECK(helps(kNewer, ms(250)));
  CHECK_FALSE(helps(kEmpty, ms(3499)));
  CHECK(helps(kEmpty, ms(3500)));
}

TEST_CASE_FIXTURE(Starting, "a request that comes just before the last voter's answer is kept") {
  time = time + ms(250);
  hear(1, {kEmpty, true});
  REQUIRE_FALSE(helps(kEmpty));
  CHECK(cold.release(time).empty());
  hear(2, {kEmpty, true});

  SUBCASE("for a moment") {
    CHECK(cold.release(time + ms(249)).size() == 1);
  }
  SUBCASE("but no longer") {
    CHECK(cold.release(time + ms(250)).empty());
  }
}

TEST_CASE_FIXTURE(Starting, "nobody waits for a log that cannot be elected") {
  hear(1, {kEmpty, true});
  hear(2, {kNewer, false});

  CHECK(helps(kEmpty, ms(250)));
}

TEST_CASE_FIXTURE(Starting, "a failover does not wait for a silent voter") {
  SUBCASE("this member has had a leader") {
    follow(2, Term(1));
  }
  SUBCASE("another voter has had a leader") {
    hear(1, {kEmpty, true, true});
  }

  CHECK(helps(kEmpty));
}

}  // namespace
}  // namespace vesper::node::old_copies_test
