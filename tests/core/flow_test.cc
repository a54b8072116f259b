// Flow control: which writes a leader admits, and the budgets and timers behind that decision.
#include "core/node/flow/admission.h"
#include "core/node/flow/write_window.h"
#include "tests/core/node_bench.h"

namespace vesper::node::flow_test {
namespace {

using bench::each_row;
using bench::kMiB;
using bench::ms;
using bench::NodeBench;

// A leader that has applied its whole log, and the inputs of its Admission.
struct Gate : NodeBench {
  Gate() {
    elect();
    accept_entries();
    apply();
  }
  // Appends an entry, and leaves it uncommitted for `span`. Raft's timers do not run meanwhile, so
  // the leader does not step down.
  void leave_uncommitted(Duration span) {
    REQUIRE(admit(Kind::kDelete) == "admitted");
    time = time + span;
  }
  enum class Kind : std::uint8_t { kPut, kUrgentPut, kDelete, kGrant };
  std::string admit(Kind kind) {
    const bool has_put = kind == Kind::kPut || kind == Kind::kUrgentPut;
    kv::Operation operation{kv::Put{"key", "value"}};
    if (kind == Kind::kDelete) operation = {kv::Delete{{"key", {}}}};
    if (kind == Kind::kGrant) operation = {kv::Grant{7, 10}};
    const std::vector<std::byte> command = bench::command_of(operation);
    const Index before = raft.log().last_index();
    const std::optional<Answer> refusal = admission.admit(
        {command, has_put, kind == Kind::kUrgentPut}, {0, room_to_apply, 0, memory}, time);
    admission.verify();
    CHECK(raft.log().last_index() == (refusal ? before : before.next()));
    if (!refusal) return "admitted";
    if (const auto* overloaded = std::get_if<Overloaded>(&*refusal))
      return kOverloads.at(static_cast<std::size_t>(overloaded->why)).label;
    return std::holds_alternative<DiskFull>(*refusal) ? "full" : "rejected";
  }

  StoreLimits store_limits;
  std::size_t room_to_apply = kMiB;
  Admission admission{{.request_timeout = ms(400),
                       .call_timeout = ms(4000),
                       .unwritten_bytes_max = kMiB,
                       .raft = raft,
                       .wal = wal,
                       .applied = applied,
                       .disk_budget = disk_budget,
                       .store_limits = store_limits,
                       .disk_health = disk_health,
                       .machine = machine}};
};

struct AdmissionRow {
  const char* why;
  std::function<void(Gate&)> prepare;
  Gate::Kind kind;
  const char* answer;
};
void check_admission(const AdmissionRow& row) {
  Gate gate;
  row.prepare(gate);
  CHECK(gate.admit(row.kind) == std::string(row.answer));
}

TEST_CASE("a put is refused once an entry has waited for three quarters of its timeout") {
  using enum Gate::Kind;
  const auto waited = [](Duration time) {
    return [=](Gate& gate) { gate.leave_uncommitted(time); };
  };
  const auto committed = [](Gate& gate) {
    gate.leave_uncommitted(ms(400));
    gate.settle();
    gate.accept_entries();
    gate.apply();
  };
  each_row<AdmissionRow>(
      {{"at the share of the request timeout", waited(ms(300)), kUrgentPut, "admitted"},
       {"beyond it", waited(ms(301)), kUrgentPut, "commit"},
       {"a call has more time", waited(ms(3000)), kPut, "admitted"},
       {"beyond the share of the call timeout", waited(ms(3001)), kPut, "commit"},
       {"a delete may make room", waited(ms(3001)), kDelete, "admitted"},
       {"a committed entry waits no more", committed, kUrgentPut, "admitted"}},
      check_admission);
}

TEST_CASE("the first check that refuses a command gives the answer") {
  using enum Gate::Kind;
  const auto fill_disks = [](Gate& gate) { gate.store_limits.put = 0; };
  const auto migrate = [](Gate& gate) {
    gate.store_limits.put = 0;
    gate.machine = kv::StateMachine({}, migration::kVersion4);
  };
  const auto fall_behind = [](Gate& gate) {
    gate.leave_uncommitted(ms(1));
    gate.settle();
    gate.accept_entries();
    gate.room_to_apply = 0;
  };
  const auto exceed_uncommitted = [](Gate& gate) {
    gate.store_limits.uncommitted = 1;
    gate.leave_uncommitted(ms(1));
  };
  each_row<AdmissionRow>(
      {{"the driver is behind", fall_behind, kPut, "apply"},
       {"that does not stop a delete", fall_behind, kDelete, "admitted"},
       {"a migration has not ended", migrate, kDelete, "rejected"},
       {"full disks take no put", fill_disks, kPut, "full"},
       {"nor a new lease", fill_disks, kGrant, "full"},
       {"but a delete", fill_disks, kDelete, "admitted"},
       {"few puts are uncommitted", exceed_uncommitted, kPut, "commit"},
       {"the WAL waits for a segment", [](Gate& gate) { gate.wal.promise(Gate::kSegmentBytes); },
        kDelete, "disk"},
       {"a transfer runs",
        [](Gate& gate) { REQUIRE(gate.raft.transfer(gate.time, NodeId(1)).ok()); }, kPut,
        "rejected"}},
      check_admission);
}

TEST_CASE("an IndexLag tells the age of the oldest index that is not reached") {
  struct Row {
    const char* why;
    std::size_t capacity;
    std::uint64_t reached;
    Duration age;
  };
  each_row<Row>({{"none is reached", 3, 9, ms(90)},
                 {"an index is reached exactly", 3, 10, ms(80)},
                 {"between two notes", 3, 25, ms(70)},
                 {"all are reached", 3, 30, ms(0)},
                 {"a full one keeps its oldest note", 1, 9, ms(90)},
                 {"and has dropped the later ones", 1, 10, ms(0)}},
                [](const Row& row) {
                  IndexLag lag(row.capacity);
                  for (const std::int64_t at : {10, 20, 30})
                    lag.note(Index(static_cast<std::uint64_t>(at)), Instant() + ms(at));
                  lag.reach(Index(row.reached));
                  lag.verify(Index(30));
                  CHECK(lag.age(Instant() + ms(100)) == row.age);
                  CHECK(lag.empty() == (row.age == Duration()));
                });
}

TEST_CASE("a member tells its limit again after a change, and once a second") {
  struct Row {
    const char* why;
    Duration later;
    std::uint64_t term;
    bool is_news;
    std::size_t frames;
  };
  each_row<Row>({{"nothing has changed", ms(999), 1, false, 0},
                 {"a frame may have been lost", ms(1000), 1, false, 2},
                 {"a new term", ms(1), 2, false, 2},
                 {"a new limit", ms(1), 1, true, 2}},
                [](const Row& row) {
                  NodeBench node;
                  PeerLimits<MemoryLimit> limits(node.raft, node);
                  limits.tell({5}, node.time);
                  CHECK(node.sent.empty());  // no leader is known
                  node.follow(1, Term(1));
                  limits.tell({5}, node.time);
                  CHECK(std::exchange(node.sent, {}).size() == 2);
                  node.follow(1, Term(row.term));
                  limits.tell({6}, node.time + row.later, row.is_news);
                  CHECK(node.sent.size() == row.frames);
                  for (const auto& frame : node.sent)
                    CHECK(std::get<MemoryLimit>(frame.second).bytes == 6);
                });
}

TEST_CASE("the budget of a disk keeps room for two snapshots") {
  using enum DiskBudget::Room;
  struct Row {
    const char* why;
    storage::Volume volume;
    DiskLimit limit;
    std::size_t put;
    DiskBudget::Room room;
  };
  each_row<Row>(
      {{"a volume without a size", {}, {UINT64_MAX}, 100 * kMiB, kNow},
       {"the WAL has what a snapshot leaves", {64 * kMiB, 64 * kMiB}, {28 * kMiB}, 35 * kMiB, kNow},
       {"but no more", {64 * kMiB, 64 * kMiB}, {28 * kMiB}, 36 * kMiB, kSoon},
       {"a sixteenth is left", {1024 * kMiB, 64 * kMiB}, {28 * kMiB}, 1, kNow},
       {"less is left", {1024 * kMiB, 32 * kMiB}, {14 * kMiB, true}, 1, kNow}},
      [](const Row& row) {
        NodeBench node(row.volume);
        CHECK(node.disk_budget.limit() == row.limit);
        CHECK(node.disk_budget.claim(DiskBudget::Need::kPut, row.put) == row.room);
        node.disk_budget.verify();
      });
}

TEST_CASE("a follower whose budget waits for a snapshot takes no write, but a raise") {
  NodeBench node({64 * kMiB, 64 * kMiB});
  for (std::size_t bytes = 64 * kMiB; bytes > 0; bytes /= 2) {
    while (node.disk_budget.claim(DiskBudget::Need::kOther, bytes) == DiskBudget::Room::kNow) {
    }
  }
  const auto takes = [&](ByteView command) {
    raft::AppendRequest append;
    append.entries = {raft::Entry::make({Term(1), Index(1)}, raft::EntryKind::kCommand, command)};
    raft::Message message{NodeId(1), NodeId(0), Term(1), std::move(append)};
    return node.disk_health.takes(message, node.time);
  };
  std::vector<std::byte> raise;
  kv::encode_raise({kOldestLiveVersion}, raise);

  CHECK_FALSE(takes(bench::command_of({kv::Delete{{"key", {}}}})));
  CHECK(takes(raise));
}

TEST_CASE("the smallest disk limits the store, unless it has failed and no quorum needs it") {
  struct Row {
    const char* why;
    std::vector<DiskLimit> told;  // the limits that n1 and n2 report, in this order
    std::uint64_t put;
  };
  const DiskLimit small{12 * kMiB};
  const DiskLimit crowded{12 * kMiB, true};
  const DiskLimit full{1};
  each_row<Row>({{"a quarter of this node's 28 MiB", {}, 7 * kMiB},
                 {"one small disk", {small}, 3 * kMiB},
                 {"one crowded disk", {crowded}, 7 * kMiB},
                 {"two crowded disks", {crowded, crowded}, 3 * kMiB},
                 {"one full disk", {full}, 7 * kMiB},
                 {"the quorum needs a full disk", {full, full}, 0}},
                [](const Row& row) {
                  NodeBench node({64 * kMiB, 64 * kMiB});
                  DiskLimits limits({node.disk_budget, node.raft, node.machine, node.applied,
                                     node.snapshots, node});
                  for (std::uint32_t i = 0; i < row.told.size(); ++i)
                    limits.on_limit(NodeId(i + 1), row.told[i]);
                  limits.run_turn(node.time);
                  limits.verify();
                  CHECK(limits.of_store().put == row.put);
                });
}

TEST_CASE("a disk hangs after four long election timeouts, and a slow write counts for two") {
  struct Row {
    const char* why;
    Duration write;
    bool awaits_background;
    Duration later;
    bool hangs;
    bool is_quick;  // the expected result of writes_within(100 ms)
  };
  each_row<Row>({{"a quick write", ms(100), false, ms(0), false, true},
                 {"a slow write", ms(101), false, ms(1999), false, false},
                 {"is forgotten", ms(101), false, ms(2000), false, true},
                 {"slow background work", ms(1), true, ms(3999), false, true},
                 {"hung background work", ms(1), true, ms(4000), true, false}},
                [](const Row& row) {
                  NodeBench node;
                  DiskHealth& health = node.disk_health;
                  const Instant written = node.time + row.write;
                  health.on_log_moved(node.time);
                  health.on_log_written(written);
                  if (row.awaits_background) health.on_background_wait(written);
                  health.verify();
                  CHECK((health.ailment(written + row.later) == Ailment::kDiskHangs) == row.hangs);
                  CHECK(health.writes_within(ms(100), written + row.later) == row.is_quick);
                });
}

TEST_CASE("a disk is judged by its typical write") {
  struct Row {
    const char* why;
    std::vector<int> milliseconds;
    bool is_quick;  // the expected result of writes_within(50 ms)
    int pause = 0;  // between two writes, in milliseconds
  };
  each_row<Row>({{"one spike among quick writes", {1, 1, 1, 101}, true},
                 {"the disk has become slow", {1, 1, 1, 300, 300}, false},
                 {"one very long write", {1, 1, 1, 900, 1}, false},
                 {"the disk has recovered", {100, 1, 1, 1, 1, 1, 1, 1}, true},
                 {"a spike fades with time, even among few writes", {3000, 1, 1, 1}, true, 1500}},
                [](const Row& row) {
                  NodeBench node;
                  Instant now = node.time;
                  for (const int each : row.milliseconds) {
                    now = now + ms(row.pause);
                    node.disk_health.on_log_moved(now);
                    now = now + ms(each);
                    node.disk_health.on_log_written(now);
                  }
                  CHECK(node.disk_health.writes_within(ms(50), now) == row.is_quick);
                });
}

TEST_CASE("a window of writes holds what the cluster completes in 300 ms") {
  struct Row {
    const char* why;
    std::optional<Duration> latency;  // of an earlier write of 50,000 bytes
    std::vector<WriteCost> admitted;
    WriteCost next;
    bool has_room;
  };
  const WriteCost heavy{50'000};
  each_row<Row>({{"the oldest write does not count", {}, {heavy}, heavy, true},
                 {"an unmeasured window is small", {}, {heavy, heavy}, heavy, false},
                 {"a light write fits into it", {}, {heavy, heavy}, {100}, true},
                 {"unless it scans", {}, {heavy, heavy}, {100, 1}, false},
                 {"a quick cluster", ms(100), {heavy, heavy, heavy}, heavy, true},
                 {"a slow cluster", ms(300), {heavy, heavy, heavy}, heavy, false},
                 {"the upper limit", ms(1), {heavy, {270'000}}, heavy, false}},
                [&](const Row& row) {
                  WriteWindow window({.forwarded_bytes_max = 320'000});
                  if (row.latency) {
                    const WriteWindow::Slot slot = window.take(heavy, Instant());
                    window.give_back(heavy);
                    window.on_applied(slot, heavy, Instant() + *row.latency);
                  }
                  for (const WriteCost cost : row.admitted) window.take(cost, Instant());
                  window.verify(row.admitted);
                  CHECK(window.has_room(row.next, row.admitted.front()) == row.has_room);
                });
}

}  // namespace
}  // namespace vesper::node::flow_test
