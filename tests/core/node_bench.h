// A fixture for testing one component of a node. It provides the Raft instance, store and disk of
// n0, in a cluster of three voters. The test advances the clock, and acts as the other two members.
// Raft's writes are durable at once, and do not pass through the WAL.
#pragma once

#include <doctest/doctest.h>

#include "core/node/flow/disk_limits.h"
#include "core/node/flow/memory_budget.h"
#include "core/node/health/health.h"
#include "core/node/log/stored_state.h"
#include "tests/raft/round_timeouts.h"
#include "tests/storage/memory_disk.h"

namespace vesper::node::bench {

constexpr Duration ms(std::int64_t count) {
  return Duration::milliseconds(count);
}
constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;

// Runs `check` for each row. A failure shows the row's `why`.
template <class Row, class Check>
void each_row(std::initializer_list<Row> rows, Check check) {
  for (const Row& row : rows) {
    INFO(std::string(row.why));
    check(row);
  }
}

// An in-memory disk whose measure() always returns `volume`, whatever files the disk holds.
struct MeasuredDisk final : storage::Disk {
  explicit MeasuredDisk(storage::Volume of_size) : volume(of_size) {}
  Result<std::vector<storage::FileInfo>> list() override { return files.list(); }
  Result<SharedBytes> read(const std::string& name) override { return files.read(name); }
  void submit(storage::DiskBatch batch) override { files.submit(std::move(batch)); }
  storage::Volume measure() override { return volume; }

  storage::Volume volume;
  testing::MemoryDisk files;
};

struct NodeBench : Clock, FrameSink, Reporter {
  static constexpr std::uint64_t kSegmentBytes = std::uint64_t{64} * 1024;

  explicit NodeBench(storage::Volume volume = {}) : measured(volume) {}

  void receive(std::uint32_t from, Term term, raft::MessageBody body) {
    raft.step(time, {NodeId(from), NodeId(0), term, std::move(body)});
    settle();
  }
  void follow(std::uint32_t leader, Term term) { receive(leader, term, raft::HeartbeatRequest{}); }
  // Makes n0 the leader, but does not commit the first entry of its term.
  void elect() {
    elapse(raft.config().election_timeout_max);
    receive(1, raft.term().next(), raft::PreVoteReply{true});
    receive(1, raft.term(), raft::VoteReply{true});
    REQUIRE(raft.is_leader());
  }
  void elapse(Duration span) {
    time = time + span;
    raft.tick(time);
    settle();
  }
  void answer_heartbeats() {
    const Round round = std::get<raft::Leader>(raft.role()).last_round;
    for (const std::uint32_t from : {1U, 2U})
      receive(from, raft.term(), raft::HeartbeatReply{round});
  }
  void accept_entries() {
    for (const std::uint32_t from : {1U, 2U})
      receive(from, raft.term(),
              raft::AppendReply{.accepted = true, .match = raft.log().last_index()});
  }
  void apply() {
    for (const raft::Entry& entry : std::exchange(committed, {})) {
      REQUIRE(apply_at_once(entry, machine).ok());
      applied = entry.index();
    }
  }
  void settle() {
    for (raft::Ready ready; raft.collect(ready);) {
      committed.insert(committed.end(), ready.committed.begin(), ready.committed.end());
      granted.insert(granted.end(), ready.reads.begin(), ready.reads.end());
      if (ready.write != WriteId()) raft.persisted(time, ready.write);
    }
  }
  storage::Wal empty_log() {
    const storage::WalOptions small{.segment_bytes = kSegmentBytes};
    const storage::Identity identity{NodeId(0), Incarnation(1), ClusterId(1), {Incarnation(1)}};
    disk.submit({storage::DiskLane::kLog, 1, storage::Wal::format(identity, small)});
    while (disk.has_work(storage::DiskLane::kLog)) disk.step(storage::DiskLane::kLog);
    return std::move(storage::Wal::recover(disk, identity, small).value().wal);
  }

  Instant now() const override { return time; }
  void send_frame(NodeId to, FrameBody body) override { sent.emplace_back(to, std::move(body)); }
  void emit(EventBody body) override { events.push_back(std::move(body)); }
  void emit_configuration(Index /*index*/, const raft::Configuration& /*members*/) override {}
  void ignore(std::string /*why*/) override { ++ignored; }
  void stop(Error error) override { FAIL(error.message); }
  void stop_for_good(const std::string& why) override { FAIL(why); }

  Instant time;
  std::vector<std::pair<NodeId, FrameBody>> sent;
  std::vector<EventBody> events;
  int ignored = 0;
  std::vector<raft::Entry> committed;  // not applied yet
  std::vector<raft::GrantedRead> granted;

  // Election timeouts from 500 to 1000 ms, and heartbeats every 50 ms.
  raft::Raft raft{
      raft::testing::with_round_timeouts({.configuration = raft::Configuration::of_founders(
                                              {Incarnation(1), Incarnation(2), Incarnation(3)})}),
      {},
      raft::Log({}, {}),
      Instant()};
  kv::StateMachine machine;
  Index applied;
  StoreOptions options;
  MemoryBudget memory{{options, raft, machine, [] { return std::uint64_t{0}; }, *this}};
  Answers answers;
  Waiters waiters{answers};
  ReadIndex read_index{raft};

  testing::MemoryDisk disk;
  MeasuredDisk measured;
  storage::Wal wal = empty_log();
  Freshness freshness{{raft, wal, applied, machine, read_index, waiters}, {}};
  Snapshots snapshots{disk, {}, {}};
  SnapshotIntake intake{disk, {}, {}, 0};
  DiskBudget disk_budget{
      {kSegmentBytes, {}, measured, raft, wal, snapshots, intake, machine, applied}};
  DiskHealth disk_health{{raft, wal, snapshots, intake, disk_budget, *this}};
};

// The command that a member's call puts into the log.
inline std::vector<std::byte> command_of(const kv::Operation& operation,
                                         std::optional<kv::Origin> origin = std::nullopt) {
  std::vector<std::byte> bytes;
  std::vector<std::byte> command;
  kv::encode_operation(operation, bytes);
  kv::encode_call({.origin = origin, .memory_max = kMiB, .operation = bytes}, command);
  return command;
}

}  // namespace vesper::node::bench
