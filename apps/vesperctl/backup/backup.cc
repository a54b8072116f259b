#include "apps/vesperctl/backup/backup.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <thread>

#include "apps/vesperctl/backup/part_file.h"
#include "apps/vesperctl/backup/pipe.h"
#include "apps/vesperctl/backup/replacement.h"
#include "apps/vesperctl/backup/schedule.h"
#include "apps/vesperctl/backup/series.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/endpoints.h"
#include "apps/vesperctl/cluster/status.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/progress.h"
#include "core/base/text.h"
#include "core/node/api/advice.h"
#include "core/snapshot/loader.h"

namespace vesper::ctl {

namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kPiecePause{50};
constexpr std::chrono::milliseconds kShortestWait{500};
// How often a transfer may break off and begin again. Its progress renews the timeout, so without
// this limit a backup could go on for ever.
constexpr int kTransfersMax = 10;
// How long a member may send nothing in a transfer before the backup begins again at another one.
constexpr std::chrono::seconds kMemberPatience{5};
// An election is over sooner, so a usual backup prints no reason for waiting.
constexpr std::chrono::seconds kQuietTime{2};

// Why an attempt has ended without a backup.
struct Setback {
  std::string why;
  bool is_final = false;  // another attempt cannot help
  int exit_status = kFail;
};
using Outcome = std::optional<Setback>;  // nullopt: the step has succeeded

Outcome final_unless(const Status& status) {
  if (status.ok()) return std::nullopt;
  return Setback{status.error().message, /*is_final=*/true};
}

// 0: it is missing.
std::uint64_t number_in(const Reply& reply, const char* name) {
  return parse_integer<std::uint64_t>(text_of(reply.body, name)).value_or(0);
}

// How long one request may take. A member that hangs must leave time for the other members.
std::chrono::milliseconds request_time_for(const BackupOptions& options) {
  const std::chrono::milliseconds all = std::max(options.timeout, kShortestWait);
  return options.members.size() > 1 ? std::min<std::chrono::milliseconds>(all, kMemberPatience)
                                    : all;
}

class Backup {
 public:
  // If `loaded` is set, it gets the state, and no file is written.
  Backup(const BackupOptions& options, std::optional<node::Backup>* loaded)
      : options_(options),
        loaded_(loaded),
        members_(options.members),
        address_(members_.front()),
        api_(request_time_for(options)) {}

  int run() {
    if (const Outcome setback = open_target()) return give_up(*setback);
    made_progress();
    while (const Outcome setback = attempt()) {
      if (setback->is_final || is_timed_out()) return give_up(*setback);
      if (transfers_ == kTransfersMax) {
        return give_up({fmt::format("the transfer broke off {} times. The last time, {}",
                                    transfers_, setback->why)});
      }
      say_why_waiting(setback->why);
      // A member that looks healthy may still refuse, so the others get their turn first.
      std::rotate(members_.begin(), std::ranges::find(members_, address_) + 1, members_.end());
      std::this_thread::sleep_for(kPiecePause);
    }
    if (loaded_ == nullptr) return conclude();
    loaded_->emplace(loader_->take_machine(), loader_->header());
    return kSuccess;
  }

 private:
  bool is_piped() const { return options_.file == kStandardStream; }
  void made_progress() { progress_at_ = Clock::now(); }
  bool is_timed_out() const { return Clock::now() - progress_at_ >= options_.timeout; }

  Outcome open_target() {
    if (is_piped()) return final_unless(check_standard_output());
    return options_.keep == 0 ? std::nullopt : final_unless(series_.open(options_.file));
  }

  Outcome attempt() {
    address_ = find_endpoint(members_, options_.timeout).value_or(members_.front());
    if (Outcome setback = ask_for_snapshot()) return setback;
    ++transfers_;
    made_progress();
    if (Outcome setback = wait_for_status()) return setback;
    return fetch();
  }

  void say_why_waiting(const std::string& why) {
    if (Clock::now() - progress_at_ < kQuietTime || !said_.insert(why).second) return;
    fmt::print(stderr, "vesperctl: no backup of {} yet: {}. Trying again until --timeout\n",
               address_, why);
  }

  int give_up(const Setback& setback) const {
    fail(fmt::format("the backup of {} failed: {}", address_, setback.why));
    return setback.exit_status;
  }

  // After a request of a transfer has failed: pauses and returns true, or returns false if the
  // attempt should end. What a pipe has received cannot be taken back, so such a transfer stays
  // with its member.
  bool waits_for_member() const {
    const bool can_switch = members_.size() > 1 && !has_piped_;
    if (is_timed_out() ||
        (can_switch && Clock::now() - progress_at_ >=
                           std::min<Clock::duration>(kMemberPatience, options_.timeout / 2)))
      return false;
    std::this_thread::sleep_for(kPiecePause);
    return true;
  }

  // Sets `index_` and `bytes_`. The snapshot contains only entries
  // that the node knew to be committed. Unless it is local, it has all writes that were
  // acknowledged before.
  Outcome ask_for_snapshot() {
    const char* const path = options_.is_local ? "/snapshot?memory&local" : "/snapshot?memory";
    // The node answers when it has listed all its keys. If it goes silent instead, the other
    // members must still have time.
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(progress_at_ + options_.timeout -
                                                                   Clock::now());
    Api patient(members_.size() > 1 ? std::max(request_time_for(options_), left / 2)
                                    : std::max(kShortestWait, left));
    const Reply reply = patient.send(address_, "POST", path, "");
    if (reply.is_success) {
      index_ = number_in(reply, "index");
      bytes_ = number_in(reply, "bytes");
      return std::nullopt;
    }
    if (reply.delivery == Delivery::kNotSent)
      return Setback{.why = "no node could be reached", .exit_status = kUnreachable};
    if (reply.delivery == Delivery::kBroken) return Setback{"the node did not answer"};
    if (reply.status == 200) {
      status_ = ask_status(address_, request_time_for(options_));
      return Setback{why_refused()};
    }
    const std::string error = refusal_in(reply);
    return Setback{error.empty() ? "no leader was found" : error, reply.is_denied()};
  }

  std::string why_refused() const {
    if (!status_.lost_files.empty())
      return "the node has lost its files. To copy what it has in memory, add --local";
    if (status_.phase == "forming") return "the node is not in a cluster yet";
    if (status_.is_migrating()) return std::string("the node ") + node::kWaitsForMigration;
    if (status_.leader && !status_.is_current) return "the node has not caught up since its start";
    if (!status_.is_current) {
      return "the node has restarted without a quorum, and cannot know how far it had applied. Ask "
             "another member. If the quorum is lost for good, stop the nodes, and see "
             "vesperctl recover-with-data-loss --help. A node with etcd's flags also has "
             "--force-new-cluster";
    }
    if (options_.is_local) return "the node cannot make a copy now";
    if (status_.leader && status_.is_disk_full) {
      return "the node's disk is full, so it may lack acknowledged writes. Ask another member. To "
             "copy what it has, add --local";
    }
    return "the node reaches no quorum, so it may lack acknowledged writes. To copy what it has, "
           "add --local";
  }

  // Sets `status_`, which has the cluster's id.
  Outcome wait_for_status() {
    while (true) {
      status_ = ask_status(address_, request_time_for(options_));
      if (status_.is_reachable) return std::nullopt;
      if (!waits_for_member()) return Setback{"the node can no longer be reached"};
    }
  }

  Outcome fetch() {
    const std::uint64_t cluster = std::strtoull(status_.cluster.c_str(), nullptr, 16);
    if (loaded_ != nullptr) return download(cluster, [](std::string_view) { return Status(); });
    const Result<std::string> path =
        options_.keep > 0 ? series_.begin_next(cluster) : options_.file;
    if (!path.ok()) return final_unless(path.error());
    path_ = path.value();
    if (is_piped()) {
      Outcome setback = download(cluster, write_standard_output);
      if (setback && !setback->is_final && has_piped_) {
        setback->why += ". Discard the output";
        setback->is_final = true;
      }
      return setback ? setback : final_unless(sync_standard_output());
    }
    PartFile file(path_);
    if (Outcome setback = final_unless(file.begin())) return setback;
    const auto append = [&file](std::string_view bytes) { return file.append(bytes); };
    if (Outcome setback = download(cluster, append)) return setback;
    // With --keep, the name is new.
    if (options_.keep > 0) return final_unless(file.finish());
    const Result<std::string> kept = finish_backup(file, ancestry());
    if (!kept.ok()) return final_unless(kept.error());
    kept_ = kept.value();
    return std::nullopt;
  }

  Ancestry ancestry() const { return ancestry_of(loader_->header(), loader_->machine().terms()); }

  // The last piece is written only when the whole snapshot is verified. So the output of a failed
  // backup is always too short, and no restore accepts it.
  Outcome download(std::uint64_t cluster, const std::function<Status(std::string_view)>& write) {
    const std::uint64_t memory_max = loaded_ != nullptr ? UINT64_MAX : 0;
    loader_ = std::make_unique<node::SnapshotLoader>(bytes_, ClusterId(cluster),
                                                     kv::SessionBounds(), memory_max);
    made_progress();
    Progress progress("fetching", bytes_);
    while (!loader_->is_complete()) {
      const std::string path = fmt::format("/snapshot?index={}&offset={}", index_, loader_->fed());
      const Reply reply = api_.send(address_, "GET", path.c_str(), "");
      if (reply.status == 404) {
        const char* const remedy =
            is_piped()
                ? "Use a faster reader, or a file"
                : "Use a faster link, wait until fewer keys change, or give the node more memory";
        return Setback{std::string("the node dropped the snapshot before it was read. ") + remedy};
      }
      if (reply.status != 200 || !reply.outcome.empty() || reply.body.empty()) {
        if (!waits_for_member()) return Setback{"the node did not send a part of the snapshot"};
        continue;
      }
      Status fed = loader_->feed(as_bytes(reply.body));
      if (fed.ok() && loader_->is_complete()) fed = loader_->finish();
      if (!fed.ok())
        return Setback{"the received snapshot is damaged: " + fed.error().message,
                       /*is_final=*/true};
      if (Outcome setback = final_unless(write(reply.body))) return setback;
      has_piped_ = is_piped();
      progress.add(reply.body.size());
      made_progress();
    }
    return std::nullopt;
  }

  int conclude() {
    Result<Rotation> rotation = Rotation();
    if (options_.keep > 0) rotation = series_.rotate(options_.keep, ancestry());
    if (options_.next_within) announce_backup(status_, *options_.next_within);
    if (!rotation.ok())
      return fail(path_ + " is complete, but an old backup remains: " + rotation.error().message);
    for (const std::string& warning : rotation.value().warnings)
      fmt::print(stderr, "vesperctl: warning: {}\n", warning);
    fmt::print(is_piped() ? stderr : stdout, "{}\n", summary(rotation.value()));
    return kSuccess;
  }

  std::string summary(const Rotation& rotation) {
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
      json.add("bytes", header.file_bytes()).add("removed", rotation.removed);
      json.add("kept", null_if_empty(kept_));
      return json.add("protected", rotation.protected_backups).finish();
    }
    std::string text = fmt::format(
        "{}: cluster {} up to entry {} of term {}: {} keys, {} sessions, {} bytes",
        is_piped() ? "standard output" : path_, status_.cluster, header.last.index.value(),
        header.last.term.value(), keys, machine.sessions().size(), header.file_bytes());
    for (const std::string& path : rotation.removed) text += "\nremoved " + path;
    return text;
  }

  const BackupOptions& options_;
  std::optional<node::Backup>* const loaded_;
  std::vector<std::string> members_;  // in the order in which the next attempt tries them
  std::string address_;               // of the current attempt
  Api api_;
  BackupSeries series_;
  std::string path_;  // of the new backup
  std::string kept_;  // the new name of the file that was at `path_`, if that file had to stay
  Clock::time_point progress_at_;
  int transfers_ = 0;
  std::set<std::string> said_;  // the reasons for waiting that have been printed
  std::uint64_t index_ = 0;
  std::uint64_t bytes_ = 0;
  NodeStatus status_;
  std::unique_ptr<node::SnapshotLoader> loader_;
  bool has_piped_ = false;  // standard output has received a part of the snapshot
};

}  // namespace

int run_backup(const BackupOptions& options) {
  return Backup(options, nullptr).run();
}

int load_from_cluster(const BackupOptions& options, std::optional<node::Backup>& backup) {
  return Backup(options, &backup).run();
}

}  // namespace vesper::ctl
