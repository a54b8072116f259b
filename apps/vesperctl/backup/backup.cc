#include "apps/vesperctl/backup/backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <thread>

#include "apps/vesperctl/backup/part_file.h"
#include "apps/vesperctl/backup/pipe.h"
#include "apps/vesperctl/backup/schedule.h"
#include "apps/vesperctl/backup/series.h"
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
    if (!open_target()) return exit_status_;
    for (int round = 0; round < kRoundsMax; ++round) {
      if (!ask_for_snapshot() || !wait_for_snapshot()) return exit_status_;
      if (fetch()) return options_.is_quiet ? kSuccess : conclude();
      if (!was_replaced_) return exit_status_;
    }
    fails(
        "the node dropped the snapshot too often before it was read. Use a faster link, "
        "wait until fewer keys change, or give the node more memory");
    return exit_status_;
  }

 private:
  bool is_piped() const { return options_.file == kStandardStream; }
  bool succeeds(const Status& status) const { return status.ok() || fails(status.error().message); }

  bool open_target() {
    if (is_piped()) return succeeds(check_standard_output());
    return options_.keep == 0 || succeeds(series_.open(options_.file));
  }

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
             "another member. If the quorum is lost for good, stop the nodes, and see "
             "vesperctl recover-with-data-loss --help. A node with etcd's flags also has "
             "--force-new-cluster";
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
    const std::uint64_t cluster = std::strtoull(status_.cluster.c_str(), nullptr, 16);
    const Result<std::string> path =
        options_.keep > 0 ? series_.begin_next(cluster) : options_.file;
    if (!path.ok()) return fails(path.error().message);
    path_ = path.value();
    if (is_piped())
      return download(cluster, write_standard_output) && succeeds(sync_standard_output());
    PartFile file(path_);
    const auto append = [&file](std::string_view bytes) { return file.append(bytes); };
    return succeeds(file.begin()) && download(cluster, append) && succeeds(file.finish());
  }

  // The last piece is written only when the whole snapshot is verified. So the output of a failed
  // backup is always too short, and no restore accepts it.
  bool download(std::uint64_t cluster, const std::function<Status(std::string_view)>& write) {
    loader_ = std::make_unique<node::SnapshotLoader>(bytes_, ClusterId(cluster),
                                                     kv::SessionBounds(), /*memory_max=*/0);
    made_progress();
    Progress progress("fetching", bytes_);
    while (!loader_->is_complete()) {
      const std::string path = fmt::format("/snapshot?index={}&offset={}", index_, loader_->fed());
      const Reply reply = api_.send(options_.address, "GET", path.c_str(), "");
      if (reply.status == 404) {
        if (is_piped() && loader_->fed() > 0)
          return fails(
              "the node dropped the snapshot before it was read. Discard the output, and try again "
              "with a faster reader or with a file");
        was_replaced_ = true;
        return false;
      }
      if (reply.status != 200 || !reply.outcome.empty() || reply.body.empty()) {
        if (!may_go_on("the node did not send a part of the snapshot")) return false;
        continue;
      }
      Status fed = loader_->feed(as_bytes(reply.body));
      if (fed.ok() && loader_->is_complete()) fed = loader_->finish();
      if (!fed.ok()) return fails("the received snapshot is damaged: " + fed.error().message);
      if (!succeeds(write(reply.body))) return false;
      progress.add(reply.body.size());
      made_progress();
    }
    return true;
  }

  bool fails(const std::string& why) const {
    fail(fmt::format("the backup of {} failed: {}", options_.address, why));
    return false;
  }

  int conclude() {
    if (options_.next_within) announce_backup(status_, *options_.next_within);
    Result<std::vector<std::string>> removed = std::vector<std::string>();
    if (options_.keep > 0) removed = series_.remove_oldest(options_.keep);
    if (!removed.ok())
      return fail(path_ + " is complete, but an old backup remains: " + removed.error().message);
    fmt::print(is_piped() ? stderr : stdout, "{}\n", summary(removed.value()));
    return kSuccess;
  }

  std::string summary(const std::vector<std::string>& removed) {
    const storage::SnapshotHeader header = loader_->header();
    const kv::Table& table = loader_->machine().store().keys();
    const std::int64_t keys = loader_->is_whole() ? table.size() : table.loaded().keys;
    const kv::StateMachine machine = loader_->take_machine();
    if (options_.json) {
      net::JsonBody json;
      json.add("file", path_).add("cluster", status_.cluster).add("index", header.last.index);
      json.add("term", header.last.term)
          .add("keys", keys)
          .add("sessions", machine.sessions().size());
      return json.add("bytes", header.file_bytes()).add("removed", removed).finish();
    }
    std::string text = fmt::format(
        "{}: cluster {} up to entry {} of term {}: {} keys, {} sessions, {} bytes",
        is_piped() ? "standard output" : path_, status_.cluster, header.last.index.value(),
        header.last.term.value(), keys, machine.sessions().size(), header.file_bytes());
    for (const std::string& path : removed) text += "\nremoved " + path;
    return text;
  }

  const BackupOptions& options_;
  Api api_;
  BackupSeries series_;
  std::string path_;  // of the new backup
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
