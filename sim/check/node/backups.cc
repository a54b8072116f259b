// Checks the backups that a node serves from its memory (apps/manual/operate/backup.md).
//   backup-possible  a node opens a backup whatever the state of its disk, and aborts it only for a
//                    cause; if an operator was promised a snapshot that does not fit on the disk,
//                    the node offers a backup from memory instead
//   backup-content   a backup has exactly the state at its entry, even if the store changes later
//   backup-blocks    the memory that a backup holds does not block writes for long
//   restart-memory   loading a saved state demands no more memory than its records take
#include "core/node/driver/backups.h"

#include "core/base/hash.h"
#include "core/offline/flat_state.h"
#include "core/snapshot/loader.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class BackupInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  struct State {
    std::uint64_t hash = 0;
    std::uint64_t digest = 0;  // a hash over the state's records and leases, in order
  };
  struct Download {
    State expected;
    node::SnapshotLoader file;
    Instant read_at;
    std::uint64_t digest = 0;
    bool may_end = false;
  };

  static std::uint64_t digest_of(const auto& lists, std::uint64_t digest) {
    for (const kv::Record& each : lists.records) digest = mix64(digest, each.hash());
    for (const kv::Lease& each : lists.leases)
      digest = mix64(digest, static_cast<std::uint64_t>(each.id ^ each.seconds));
    return digest;
  }

  void note_state() {
    if (!facts_.machine.can_capture() || states_.contains(facts_.node.view().applied)) return;
    states_[facts_.node.view().applied] = {facts_.machine.state_hash(),
                                           digest_of(node::flatten(facts_.machine, {}), 0)};
  }

  void on_request(OpenRequest& asked) override {
    if (is_any_of<node::OpenBackup>(asked.request)) {
      std::erase_if(by_offset_, [&](Instant at) {
        return facts_.last_turn - at > facts_.config.raft.waits.of(node::kBackupAbandoned) * 2;
      });
      asked.meet(node::Overload::kBackups, opening_++ + downloads_.size() + by_offset_.size() >= 2);
      asked.met_obstacle |= !facts_.node.view().is_current;
    }
    if (const auto* close = std::get_if<node::CloseBackup>(&asked.request))
      downloads_.erase(close->backup);
  }

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    if (const auto* promised = std::get_if<node::SnapshotPromised>(&answer)) {
      // While other backups are open, the node may be at its limit of backups. The node then need
      // not offer a backup in place of a snapshot that does not fit on the disk.
      promised_ = downloads_.empty() && by_offset_.empty() ? promised->index : Index();
      if (facts_.directory.was_limited || facts_.disk.size()) by_offset_.push_back(facts_.now());
    }
    if (const auto* part = std::get_if<node::BackupRead>(&answer))
      on_part(std::get<node::ReadBackup>(asked.request).backup, part->get());
    const auto* open = std::get_if<node::OpenBackup>(&asked.request);
    if (open == nullptr) return;
    --opening_;
    promised_ = {};
    const auto* opened = std::get_if<node::BackupOpened>(&answer);
    if (opened == nullptr) return;
    if (open->form == node::OpenBackup::Form::kByOffset) return by_offset_.push_back(facts_.now());
    note_state();
    downloads_.emplace(asked.id, Download{states_[opened->index],
                                          {opened->bytes, facts_.cluster, facts_.config.sessions},
                                          facts_.now()});
  }

  void on_part(RequestId backup, const node::BackupPart* part) {
    const auto found = downloads_.find(backup);
    if (found == downloads_.end()) return;
    Download& own = found->second;
    const Duration idle = facts_.now() - std::exchange(own.read_at, facts_.now());
    if (part == nullptr) {
      facts_.require(own.may_end || idle >= facts_.config.raft.waits.of(node::kBackupStalled),
                     "backup-possible",
                     "ends a backup that is being read, although it has the memory");
    } else if (part->blocks.empty()) {
      own.digest = digest_of(*part, own.digest);
      expect_state(!part->is_last || own.digest == own.expected.digest);
    } else {
      const bool is_valid = own.file.feed(part->blocks.view()).ok();
      expect_state(is_valid);
      if (is_valid && part->is_last) on_file(own);
    }
    if (part == nullptr || part->is_last) downloads_.erase(found);
  }

  void expect_state(bool holds) const {
    facts_.require(holds || facts_.directory.was_damaged, "backup-content",
                   "sends a backup that differs from its state at that entry");
  }

  void on_file(const Download& own) const {
    expect_state(own.file.finish().ok() && own.file.header().state_hash == own.expected.hash);
    const kv::Store& store = own.file.machine().store();
    std::uint64_t held = store.leases().live_memory();
    for (auto place = store.keys().tree().find({}); place.get() != nullptr; place.advance()) {
      held += place.get()->newest().memory();
      for (const kv::Record& each : place.get()->older()) held += each.memory();
    }
    facts_.require(own.file.memory() <= held, "restart-memory",
                   "would demand {} bytes to load a state that takes {}", own.file.memory(), held);
  }

  void on_turn_end() override {
    opening_ > 0 ? note_state() : states_.clear();
    if (downloads_.empty()) return;
    if (!facts_.is_short_of_memory() && facts_.incoming < facts_.applied) return;
    for (auto& [id, each] : downloads_) each.may_end = true;
  }

  void on_sample(const node::NodeView& view) override {
    const bool has_store = facts_.incoming <= view.applied;
    const auto offered = facts_.node.offered_backup();
    if (!has_store || view.snapshot >= promised_ || (offered && offered->index >= promised_))
      promised_ = {};
    const auto oldest = std::ranges::find_if(
        facts_.open, [](const auto& each) { return is_any_of<node::OpenBackup>(each.request); });
    const bool is_asked = oldest != facts_.open.end();
    opens_.check({is_asked || (promised_ != Index() && view.disk_full),
                  has_store && facts_.machine.is_settled(), is_asked ? oldest->id.value() : 0});
    const bool blocks = facts_.backup_excess() > 0 && facts_.is_short_of_memory();
    yields_.check({blocks, true, facts_.node.memory().backups + reads_seen()});
  }

  std::uint64_t reads_seen() const {
    std::uint64_t sum = 0;
    for (const auto& [id, each] : downloads_) sum += each.digest + each.file.fed();
    return sum;
  }

  std::size_t opening_ = 0;
  std::map<Index, State> states_;  // states that unanswered OpenBackup requests may have captured
  std::map<RequestId, Download> downloads_;
  std::vector<Instant> by_offset_;  // the times at which a kByOffset backup may have been opened
  Index promised_;
  Overdue opens_{facts_, "backup-possible", "open a backup",
                 Duration::seconds(2) + facts_.config.store.slice_pause * 500};
  Overdue yields_{facts_, "backup-blocks", "end a backup that nobody reads, and that stops writes",
                  facts_.config.raft.waits.of(node::kBackupStalled)};
};

}  // namespace

std::unique_ptr<NodeInvariants> backup_invariants(const NodeFacts& facts) {
  return std::make_unique<BackupInvariants>(facts);
}

}  // namespace vesper::sim
