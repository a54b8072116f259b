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

// A backup that nobody has read for this time may be closed, to admit a new backup or to free
// memory.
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
    std::function<BackupImage(BackupImage::Form)> capture;  // captures the applied state
    Answers& answers;
    WaitScales waits = {};
  };
  explicit Backups(Inputs inputs) : in_(std::move(inputs)) {}

  // OpenBackup is answered when its backup can be read. Reads are answered at once.
  void take(RequestId id, const OpenBackup& request);
  void take(RequestId id, const ReadBackup& request);
  void take(RequestId id, const CloseBackup& request);
  // Returns false, without answering, unless the request asks for the next part of an open backup
  // or repeats the previous read.
  bool take(RequestId id, const ReadSnapshot& request);
  // Opens a backup as a substitute for a snapshot that a client has requested, but that does not
  // fit on the disk. offered() returns the newest such backup once it can be read.
  void offer();
  std::optional<BackupOpened> offered() const;

  bool empty() const { return open_.empty(); }
  // Whether a backup waits to capture the store. The caller must not begin to apply another entry
  // meanwhile, because a capture needs a store with no change in progress.
  bool is_awaiting_state() const;
  // Does one turn's share of preparing the backups. Returns whether work remains.
  bool serve();
  // Advances the backups past the compacted changes. Call it before the store frees history, and
  // pass the `work` that the store gets for freeing. Returns whether work remains.
  bool follow(const kv::Work& work);
  // The oldest revision that the store must keep for the backups. Nullopt: the store must free
  // nothing now.
  std::optional<kv::Revision> oldest_revision() const;
  // Closes the backups that can already be read. Backups that are still being prepared start again.
  // Call it when a snapshot replaces the store, or the node stops.
  void release_store();
  // Rejects each OpenBackup whose capture has not begun within StoreOptions::call_timeout.
  void expire_requests(Instant now);
  Instant next_deadline() const;

  // The memory of the records that only backups keep alive.
  std::uint64_t kept_memory() const;
  // The part of kept_memory() that exceeds the backups' own share, and so takes room from the
  // store.
  std::uint64_t excess_memory() const;
  void on_write_delayed(Instant now) { delayed_since_ = std::min(delayed_since_, now); }
  void on_write_admitted() { delayed_since_ = Instant::never(); }
  // Closes backups that are abandoned, or that have held urgently needed memory for too long. Needs
  // no timer, because heartbeats cause enough turns.
  void expire(Instant now, bool is_memory_tight);
  void verify() const;

 private:
  struct Open {
    std::optional<RequestId> id;  // none: offer() has opened the backup
    OpenBackup::Form form = OpenBackup::Form::kByOffset;
    std::optional<BackupImage> backup;    // set from the capture until the last part is read
    std::optional<BackupOpened> opened;   // set once the backup can be read
    Instant deadline = Instant::never();  // the request is rejected if no capture begins by then
    Instant read_at;
    // The next two fields are used only for ReadSnapshot.
    std::uint64_t offset = 0;
    SharedBytes last_part;  // kept for a retry, because the reply may get lost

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
