#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <thread>

#include "apps/vesperctl/backup/backup.h"
#include "apps/vesperctl/backup/part_file.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/cluster/status.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/progress.h"
#include "core/base/text.h"
#include "core/snapshot/loader.h"

namespace vesper::ctl {

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kPiecePause{50};
constexpr std::chrono::milliseconds kPieceTimeout{5000};
// How often the node may drop the snapshot that is being fetched.
constexpr int kRoundsMax = 10;
// It waits for a quorum for so long, and for two election timeouts: the first vote may be split.
constexpr std::chrono::seconds kQuorumPatience{2};

// 0: it is missing.
std::uint64_t number_in(const Reply& reply, const char* name) {
  return parse_integer<std::uint64_t>(text_of(reply.body, name)).value_or(0);
}

class Backup {
 public:
  explicit Backup(const BackupOptions& options) : options_(options), api_(kPieceTimeout) {}

  int run() {
    for (int round = 0; round < kRoundsMax; ++round) {
      if (!ask_for_snapshot() || !wait_for_snapshot()) return exit_status_;
      if (fetch()) return options_.is_quiet ? kSuccess : report();
      if (!was_replaced_) return exit_status_;
    }
    fails(
        "the node dropped the snapshot too often before it was read. Use a faster link, "
        "wait until fewer keys change, or give the node more memory");
    return exit_status_;
  }

 private:
  // After a failed attempt: pauses and returns true, or returns false after the timeout.
  bool may_go_on(const std::string& why) {
    if (Clock::now() >= until_) return fails(why);
    std::this_thread::sleep_for(kPiecePause);
    return true;
  }
  void made_progress() { until_ = Clock::now() + options_.timeout; }

  // Sets `index_` and `bytes_`. The snapshot contains only entries
  // that the node knew to be committed. Unless it is local, it has all writes that were
  // acknowledged before.
  bool ask_for_snapshot() {
    made_progress();
    const char* const path = options_.is_local ? "/snapshot?memory&local" : "/snapshot?memory";
    // The node answers when it has listed all its keys.
    Api patient(std::max<std::chrono::milliseconds>(kPieceTimeout, options_.timeout));
    for (Clock::time_point refused_since = Clock::now();;) {
      const Reply reply = patient.send(options_.address, "POST", path, "");
      if (reply.is_success) {
        index_ = number_in(reply, "index");
        bytes_ = number_in(reply, "bytes");
        return true;
      }
      std::string why = "no leader was found";
      if (reply.delivery == Delivery::kNotSent) why = "no node could be reached";
      if (const std::string error = text_of(reply.body, "error"); !error.empty()) why = error;
      if (reply.is_denied()) return fails(why);
      if (reply.status == 200) {
        status_ = ask_status(options_.address, kPieceTimeout);
        why = why_refused();
        // A node that has a leader is catching up, which may take long.
        if (status_.leader && !status_.is_current) refused_since = Clock::now();
        if (Clock::now() - refused_since > kQuorumPatience + 2 * status_.election_timeout_max)
          return fails(why);
      } else {
        refused_since = Clock::now();
      }
      if (!may_go_on(why)) {
        if (reply.delivery == Delivery::kNotSent) exit_status_ = kUnreachable;
        return false;
      }
    }
  }

  std::string why_refused() const {
    if (!status_.lost_files.empty())
      return "the node has lost its files. To copy what it has in memory, add --local";
    if (status_.phase == "forming") return "the node is not in a cluster yet";
    if (status_.leader && !status_.is_current) return "the node has not caught up since its start";
    if (!status_.is_current) {
      return "the node has restarted without a quorum, and cannot know how far it had applied. Ask "
             "another member. If the quorum is lost for good, start this one with "
             "--force-new-cluster, or use vesperctl recover-with-data-loss";
    }
    if (options_.is_local) {
      return "the node makes no local copy: that needs release 0.3.0. Stop it, and use vesperctl "
             "recover-with-data-loss";
    }
    if (status_.leader && status_.is_disk_full) {
      return "the node's disk is full, so it may lack acknowledged writes. Ask another member. To "
             "copy what it has, add --local";
    }
    return "the node reaches no quorum, so it may lack acknowledged writes. To copy what it has, "
           "add --local";
  }

  // Before 0.3.0, a node names no size: it writes a file, which goes at least up to `index_`.
  bool wait_for_snapshot() {
    made_progress();
    while (true) {
      status_ = ask_status(options_.address, kPieceTimeout);
      if (status_.is_reachable && bytes_ == 0 && status_.snapshot >= index_) {
        index_ = status_.snapshot;
        bytes_ = status_.snapshot_bytes;
      }
      if (status_.is_reachable && bytes_ > 0) return true;
      const char* const why = status_.is_disk_full ? "the node's disk has no space for a snapshot"
                                                   : "the node did not finish a snapshot in time";
      if (!may_go_on(status_.is_reachable ? why : "the node can no longer be reached")) {
        return false;
      }
    }
  }

  bool fetch() {
    was_replaced_ = false;
    PartFile file(options_.file);
    if (const Status begun = file.begin(); !begun.ok()) return fails(begun.error().message);
    const std::uint64_t cluster = std::strtoull(status_.cluster.c_str(), nullptr, 16);
    loader_ = std::make_unique<node::SnapshotLoader>(bytes_, ClusterId(cluster),
                                                     kv::SessionBounds(), /*memory_max=*/0);
    made_progress();
    Progress progress("fetching", bytes_);
    while (!loader_->is_complete()) {
      const std::string path = fmt::format("/snapshot?index={}&offset={}", index_, loader_->fed());
      const Reply reply = api_.send(options_.address, "GET", path.c_str(), "");
      if (reply.status == 404) {
        was_replaced_ = true;
        return false;
      }
      if (reply.status != 200 || !reply.outcome.empty() || reply.body.empty()) {
        if (!may_go_on("the node did not send a part of the snapshot")) return false;
        continue;
      }
      const Status fed = loader_->feed(as_bytes(reply.body));
      if (!fed.ok()) return fails("the received snapshot is damaged: " + fed.error().message);
      if (const Status written = file.append(reply.body); !written.ok()) {
        return fails(written.error().message);
      }
      progress.add(reply.body.size());
      made_progress();
    }
    if (const Status whole = loader_->finish(); !whole.ok()) {
      return fails("the received snapshot is damaged: " + whole.error().message);
    }
    const Status named = file.finish();
    return named.ok() || fails(named.error().message);
  }

  bool fails(const std::string& why) const {
    fail(fmt::format("the backup of {} failed: {}", options_.address, why));
    return false;
  }
  int report() {
    const storage::SnapshotHeader header = loader_->header();
    const kv::Table& table = loader_->machine().store().keys();
    const std::int64_t keys = loader_->is_whole() ? table.size() : table.loaded().keys;
    const kv::StateMachine machine = loader_->take_machine();
    fmt::print("{}: cluster {} up to entry {} of term {}: {} keys, {} sessions, {} bytes\n",
               options_.file, status_.cluster, header.last.index.value(), header.last.term.value(),
               keys, machine.sessions().size(), header.file_bytes());
    return kSuccess;
  }

  const BackupOptions& options_;
  Api api_;
  Clock::time_point until_;
  std::uint64_t index_ = 0;
  std::uint64_t bytes_ = 0;
  NodeStatus status_;
  std::unique_ptr<node::SnapshotLoader> loader_;
  bool was_replaced_ = false;
  int exit_status_ = kFail;  // if it fails
};

}  // namespace

int run_backup(const BackupOptions& options) {
  return Backup(options).run();
}

}  // namespace vesper::ctl
