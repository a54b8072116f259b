// Tests backups that a node serves from memory while its store keeps changing. Also tests how much
// memory is needed to load a snapshot.
#include <doctest/doctest.h>

#include "core/base/random.h"
#include "core/node/driver/backups.h"
#include "core/offline/flat_state.h"
#include "core/snapshot/loader.h"

namespace vesper::node::backup_test {

const storage::SnapshotHeader kEnd{ClusterId(7), {Term(1), Index(9)}};
constexpr std::size_t kPart = storage::kSnapshotBlockBytes;

struct Member final : Clock {
  Instant now() const override { return time; }

  void run(const kv::Operation& operation) {
    kv::Work work = kv::Work::unlimited();
    kv::Execution execution;
    execution.begin(operation, machine.store());
    REQUIRE(machine.read(execution, work));
    machine.sweep(work);
  }
  void fill(int keys, const std::string& prefix = "k") {
    for (int i = 0; i < keys; ++i) run({kv::Put{prefix + std::to_string(i), "value"}});
  }
  void compact() { run({kv::Compact{machine.store().keys().revision()}}); }
  void free(kv::Work work = kv::Work::unlimited()) {
    backups.follow(work);
    if (const auto oldest = backups.oldest_revision()) machine.free(*oldest, work);
  }
  void churn(int keys) {
    fill(keys);
    compact();
    free();
  }
  void change(RandomStream& draws) {
    const std::string key =
        std::to_string(draws.below(30)) + std::string(draws.below(2) * 200, 'k');
    const auto lease = static_cast<kv::LeaseId>(draws.below(9) * 100) - 450;
    const kv::Revision old = machine.store().keys().revision() - std::ssize(key) % 3;
    const kv::Operation others[] = {{kv::Delete{{key, "2"}}},
                                    {kv::Delete{{key, {}}}},
                                    {kv::Grant{lease, 60}},
                                    {kv::Revoke{lease}},
                                    {kv::Compact{old}}};
    run(draws.below(2) == 0 ? others[draws.below(5)] : kv::Operation{kv::Put{key, key}});
    free(kv::Work(draws.below(8)));
  }

  RequestId open(OpenBackup::Form form = OpenBackup::Form::kBlocks) {
    backups.take(last = last.next(), OpenBackup{form});
    while (backups.serve()) continue;
    return last;
  }
  BackupRead read(RequestId backup) {
    backups.take(RequestId(), ReadBackup{backup});
    return std::get<BackupRead>(answers.list.back().second);
  }
  std::string read_at(std::uint64_t offset) {
    if (!backups.take(RequestId(), ReadSnapshot{kEnd.last.index, offset})) return "";
    return std::string(std::get<SnapshotRead>(answers.list.back().second).block->text());
  }
  SharedBytes snapshot() { return whole_snapshot(kEnd, members, machine); }

  Instant time;
  RequestId last;
  StoreOptions options{.slice_keys = 1, .memory_limit = 16'000};
  kv::StateMachine machine{{}, kNewestVersion};
  raft::Configuration members = raft::Configuration::of_founders({Incarnation(1)});
  Answers answers;
  Backups backups{
      {options, kPart, *this, machine,
       [this](BackupImage::Form form) { return BackupImage(kEnd, members, machine, form); },
       answers}};
};

std::string text_of(const auto& lists) {
  std::string text;
  for (const kv::Record& each : lists.records) text += as_text(each.encoded());
  for (const kv::Lease& each : lists.leases) text += std::to_string(each.id) + " ";
  return text;
}

TEST_CASE("a backup has the state of its beginning, whatever is changed and freed meanwhile") {
  for (std::uint64_t seed = 0; seed < 400; ++seed) {
    CAPTURE(seed);
    RandomStream draws(Random(seed), {Purpose::kTest});
    Member member;
    for (std::uint64_t i = draws.below(150); i > 0; --i) member.change(draws);
    const bool has_blocks = seed % 2 == 0;
    const std::string expected =
        has_blocks ? std::string(member.snapshot().text()) : text_of(flatten(member.machine, kEnd));
    const RequestId id(1);
    member.backups.take(
        id, OpenBackup{has_blocks ? OpenBackup::Form::kBlocks : OpenBackup::Form::kRecords});
    while (member.backups.serve()) member.change(draws);

    std::string got;
    while (const BackupRead part = member.read(id)) {
      got += std::string(part->blocks.text()) + text_of(*part);
      CHECK(part->blocks.size() <= kPart);
      for (std::uint64_t i = draws.below(30); i > 0; --i) member.change(draws);
    }

    REQUIRE(got == expected);
  }
}

TEST_CASE("a backup keeps only unread records of its own state") {
  for (const bool is_compacted : {false, true}) {
    Member member;
    member.fill(100);
    if (is_compacted) member.compact();
    const RequestId id = member.open(OpenBackup::Form::kRecords);
    member.fill(100, "other");
    member.churn(0);
    CHECK(member.backups.kept_memory() == 0);

    for (int round = 0; round < 5; ++round) member.churn(100);

    CHECK(member.machine.store().keys().compacted_memory() == 0);
    std::uint64_t unread = member.backups.kept_memory();
    while (const BackupRead part = member.read(id)) {
      for (const kv::Record& each : part->records) unread -= each.memory();
      CHECK(member.backups.kept_memory() == unread);
    }
  }
}

TEST_CASE("when writes have waited for memory, the slower backup ends") {
  Member member;
  member.fill(100);
  const RequestId steady = member.open();
  const RequestId stalled = member.open();
  member.churn(100);
  member.time = member.time + Duration::seconds(100);
  member.backups.expire(member.time, false);
  REQUIRE(member.read(stalled));

  member.backups.on_write_delayed(member.time);
  member.time = member.time + member.options.call_timeout / 2;
  REQUIRE(member.read(steady));
  member.backups.expire(member.time, true);

  CHECK(!member.read(stalled));
  CHECK(member.read(steady));
}

TEST_CASE("with little memory, a third backup can only replace one that has stalled") {
  Member member;
  member.fill(100);
  const RequestId steady = member.open();
  const RequestId stalled = member.open();
  member.open();
  CHECK(is_any_of<Overloaded>(member.answers.list.back().second));
  member.time = member.time + kBackupStalled.real;
  REQUIRE(member.read(steady));

  CHECK(member.read(member.open()));
  CHECK(member.read(steady));
  CHECK(!member.read(stalled));
}

TEST_CASE("a backup is rejected if the node has no state to capture in time") {
  Member member;
  member.backups.take(RequestId(1), OpenBackup());
  member.backups.expire_requests(member.time);
  REQUIRE(member.backups.is_awaiting_state());

  member.backups.expire_requests(member.backups.next_deadline());

  REQUIRE(member.backups.empty());
  CHECK(is_any_of<Rejected>(member.answers.list.back().second));
}

TEST_CASE("two clients read by offset, and each may ask again for its last part") {
  Member member;
  member.fill(100);
  member.open(OpenBackup::Form::kByOffset);
  member.open(OpenBackup::Form::kByOffset);
  const SharedBytes expected = member.snapshot();
  CHECK(member.read_at(kPart).empty());
  for (const bool repeats : {false, true}) {
    std::string got;
    for (std::string part; !(part = member.read_at(got.size())).empty(); got += part) {
      if (repeats) CHECK(member.read_at(got.size()) == part);
    }
    CHECK(got == expected.text());
  }
  member.backups.expire(member.time + kBackupAbandoned.real, false);
  CHECK(member.backups.empty());
}

TEST_CASE("a snapshot after a delete of long keys loads into the memory that the keys took") {
  Member member;
  member.fill(50, std::string(1000, 'k'));
  const std::uint64_t before = member.machine.store().memory();
  member.run({kv::Delete{{"k", "l"}}});
  const auto fits = [&](std::uint64_t memory) {
    const SharedBytes file = member.snapshot();
    SnapshotLoader loader(file.size(), kEnd.cluster, {}, memory);
    REQUIRE(loader.load(storage::source_of(file), "snapshot").ok());
    CHECK(loader.is_whole() == (loader.memory() <= memory));
    return loader.is_whole();
  };
  CHECK(fits(before));
  CHECK(!fits(before / 2));
  member.compact();  // now only the tombstones hold the long keys
  CHECK(fits(before));
  CHECK(!fits(before / 2));
}

}  // namespace vesper::node::backup_test
