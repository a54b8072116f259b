// Serves backups to clients from this node's memory (core/snapshot/backup.h), without using the
// disk or the node's own snapshots. Records that only a backup still needs count in the
// MemoryBudget. So when memory is short, writes wait for the backup's reader, and the backup is
// closed if they wait too long. StoreDriver owns this class.
#pragma once

#include <functional>
#include <list>

#include "core/base/waits.h"
#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/snapshot/backup.h"

namespace vesper::node {

// A backup that nobody has read for this time may be closed, to admit a new one or to free memory.
inline constexpr FixedWait kBackupStalled{WaitKind::kBackup, Duration::seconds(10)};
// A backup that is read by offset ends after this time without a read, because its client does not
// say when it leaves.
inline constexpr FixedWait kBackupAbandoned{WaitKind::kBackup, Duration::seconds(60)};

class Backups {
 public:
  struct Inputs {
    const StoreOptions& options;
    std::size_t part_bytes;
    const Clock& clock;
    const kv::StateMachine& machine;
    std::function<BackupImage(BackupImage::Form)> capture;  // the applied state
    Answers& answers;
    WaitScales waits = {};
  };
  explicit Backups(Inputs inputs) : in_(std::move(inputs)) {}

  // OpenBackup is answered when its backup can be read. Reads are answered at once.
  void take(RequestId id, const OpenBackup& request);
  void take(RequestId id, const ReadBackup& request);
  void take(RequestId id, const CloseBackup& request);
  // False: this is neither the next nor the last part of a backup.
  bool take(RequestId id, const ReadSnapshot& request);
  // Opens a backup for the client of a snapshot that the disk has no room for.
  void offer();
  std::optional<BackupOpened> offered() const;

  bool empty() const { return open_.empty(); }
  // No further entry may begin, so that the state settles.
  bool await_state() const;
  // Does a turn's share of the work. True: there is more.
  bool serve();
  // Before the store frees history, with as much work. True: there is more.
  bool follow(const kv::Work& work);
  // As in BackupImage.
  std::optional<kv::Revision> oldest_revision() const;
  // A snapshot replaces the store, or the node stops. Backups that are being read end.
  void release_store();
  // Rejects the requests that have waited for the state as long as a Call may.
  void expire_requests(Instant now);
  Instant next_deadline() const;

  // The memory of the records that only backups keep alive.
  std::uint64_t kept_memory() const;
  // The part of kept_memory() that exceeds the backups' own share, and so takes room from the
  // store.
  std::uint64_t excess_memory() const;
  void on_write_delayed(Instant now) { delayed_since_ = std::min(delayed_since_, now); }
  void on_write_admitted() { delayed_since_ = Instant::never(); }
  // Ends backups that are abandoned or in the way. Needs no timer, because heartbeats cause enough
  // turns.
  void expire(Instant now, bool is_memory_tight);
  void verify() const;

 private:
  struct Open {
    std::optional<RequestId> id;  // none: it is offered
    OpenBackup::Form form = OpenBackup::Form::kByOffset;
    std::optional<BackupImage> backup;    // from the capture to the last part
    std::optional<BackupOpened> opened;   // when it can be read
    Instant deadline = Instant::never();  // for the capture
    Instant read_at;
    // For ReadSnapshot.
    std::uint64_t offset = 0;
    SharedBytes last_part;  // its reply may get lost

    bool awaits_state() const { return !opened && !backup; }
    bool is_done() const { return opened && !backup; }
    std::uint64_t kept_memory() const { return backup ? backup->kept_memory() : 0; }
  };
  bool make_room();
  BackupPart read(Open& open);

  const Inputs in_;
  std::list<Open> open_;  // oldest first
  Instant delayed_since_ = Instant::never();
};

}  // namespace vesper::node
