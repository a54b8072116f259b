#include "core/start/process.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"
#include "core/node/members/membership.h"
#include "core/node/node.h"
#include "core/storage/notes.h"

namespace vesper::node {

namespace {

constexpr Duration kQuestionPause = Duration::seconds(2);

// Whether a substitute has replaced this node's member, although no peer can say so in a frame. A
// node may return to an old data directory after the members in its log have been replaced too.
// Each peer then refuses the connection, because the peer has another id.
//
// Two restores of one backup share a cluster id. So the list counts only if a later member has this
// node's address, and the asked member is gone too, or is a learner, to which this node sends
// nothing. Otherwise that member answers in frames, which name its restore. If the node has asked a
// caller, all voters must be gone. A node that has just been restored waits in any case.
bool shows_removal(const NodeStatus& own, std::optional<NodeId> asked, const PeerAnswer& list) {
  const auto can_answer = [&](const NodeStatus::Peer& peer) {
    return peer.is_voter && asked.value_or(peer.id) == peer.id && list.find(peer.id) != nullptr;
  };
  const raft::Member* const later = own_member(list, {own.url}, {});
  return !own.may_meet_other_restore && list.cluster == own.cluster && list.is_committed &&
         list.find(own.id) == nullptr && std::ranges::none_of(own.peers, can_answer) &&
         later != nullptr && later->id > own.id;
}

// Whether this node would not have bootstrapped its cluster, had it heard of `list` in time. Only
// a cluster with added members can go on without the initial ones. A leftover node of an old
// cluster must not stop several members, so their rival also needs a leader.
bool shows_second_cluster(const NodeStatus& own, const Intent& intent, const Place& place,
                          const PeerAnswer& list) {
  return own.may_be_second_cluster && list.cluster != own.cluster &&
         list.next_id.value() > own.members_ever && list.cluster != place.other_cluster &&
         !has_other_token(list, intent, {}) && lost_member(list, intent.own_urls, {}) &&
         (own.members_ever == 1 || list.is_of_leader || !list.leader_url.empty());
}

}  // namespace

bool is_of_cluster(const SharedBytes& frame) {
  const Result<Frame> decoded = decode_frame(frame);
  return decoded.ok() && decoded.value().cluster != ClusterId();
}

NodeStatus status_of(const Node& node, const std::function<std::string(NodeId)>& url_of) {
  const NodeView& view = node.view();
  NodeStatus status{.id = view.id,
                    .cluster = view.cluster,
                    .has_leader = view.leader && !node.stopped(),
                    .is_stranded = node.is_stranded(),
                    .has_writes = node.has_writes(),
                    .was_called_by_later_member = node.was_called_by_later_member()};
  const raft::Raft* const raft = node.raft();
  if (raft != nullptr && view.is_voter)
    status.members_ever = raft->configuration().next_id().value();
  // Old members may still call after a restore, whose indexes begin above the gap.
  status.may_be_second_cluster = status.has_leader && view.last.value() < kRestorationGap &&
                                 status.members_ever == node.identity().founders.size();
  if (status.may_be_second_cluster) {
    for (const NodeId caller : node.foreign_callers()) {
      if (std::string url = url_of(caller); !url.empty())
        status.foreign_callers.push_back(std::move(url));
    }
  }
  if (status.has_leader) return status;
  status.may_meet_other_restore = view.last == view.base || !node.foreign_callers().empty();
  status.url = url_of(view.id);
  const auto add = [&](NodeId id) {
    std::string url = id == view.id ? "" : url_of(id);
    if (!url.empty())
      status.peers.push_back(
          {id, std::move(url), raft == nullptr || raft->configuration().is_voter(id)});
  };
  if (raft != nullptr) {
    for (const raft::Member& each : raft->configuration().members()) add(each.id);
  } else {
    for (NodeId id; id.value() < node.config().cluster_size; id = id.next()) add(id);
    std::ranges::for_each(node.config().join_by, add);
  }
  return status;
}

// --- Inputs ---

void Process::start() {
  VESPER_CHECK(!search_);
  search_.emplace(intent_, host_, Heard()).start();
  follow_search();
}

void Process::on_disk_done(const Status& status) {
  search_->on_disk_done(status);
  follow_search();
}

void Process::on_answer(Result<PeerAnswer> answer) {
  if (phase_ == Phase::kSearching) {
    search_->on_answer(std::move(answer));
    follow_search();
  } else if (phase_ == Phase::kRunning) {
    asks_at_ = host_.clock().now() + kQuestionPause;
    if (answer.ok()) judge_answer(asked_, answer.value());
  }
}

void Process::on_replacement_answer(const Status& answer) {
  search_->on_replacement_answer(answer);
  follow_search();
}

void Process::on_time() {
  if (phase_ == Phase::kSearching) {
    search_->on_time();
    follow_search();
  } else if (host_.clock().now() >= next_deadline()) {
    watch_node();
  }
}

Instant Process::next_deadline() const {
  if (phase_ == Phase::kSearching) return search_->next_deadline();
  return phase_ == Phase::kRunning ? asks_at_ : Instant::never();
}

// --- Before the node ---

void Process::follow_search() {
  const Result<Place>* found = search_->result();
  while (found != nullptr && !found->ok() && found->error().code == ErrorCode::kCovered) {
    host_.warn("looks at the data directory again: " + found->error().message);
    // The id in a command with --join may be gone by now, and its address with it.
    Heard heard{.caller = search_->heard().caller, .own_urls = search_->heard().own_urls};
    search_.emplace(intent_, host_, std::move(heard)).start();
    found = search_->result();
  }
  if (found == nullptr) return;
  if (!found->ok()) return on_start_failed(found->error());
  phase_ = Phase::kRunning;
  // Nothing tells a first start from one with all volumes missing, so only the command can.
  if (!search_->has_data() && intent_.may_bootstrap && place().is_in_initial_cluster) {
    host_.inform(
        "the data directory is empty, so this node may bootstrap a new cluster. If it has had "
        "data, stop it, and check --data-dir and its volume. Once the cluster runs, add "
        "--initial-cluster-state existing to each node's command, so that missing volumes cannot "
        "lead to a second cluster");
  }
  if (intent_.has_join() && intent_.id.value() != place().id) {
    host_.warn(
        fmt::format("runs as {}, not as {}. Put the id {} into this node's command, or the "
                    "node cannot find its address if it loses its data",
                    name_of(place().id), name_of(intent_.id.value()), place().id.value()));
  }
}

// An empty directory gets no final verdict, because a volume with a later member may still come.
void Process::on_start_failed(const Error& why) {
  const bool is_final = why.code == ErrorCode::kRemoved && search_->has_data();
  end("cannot start", why, is_final ? Ending::kRemoved : Ending::kFailed);
}

// --- While the node runs ---

void Process::on_node_started() {
  VESPER_CHECK(phase_ == Phase::kRunning && asks_at_ == Instant::never());
  asks_at_ = host_.clock().now() + kQuestionPause;
  // An initial cluster may be out of date, but cannot list more members than the cluster ever had.
  if (!intent_.is_named() || !intent_.may_bootstrap) return;
  const std::uint32_t members_ever = host_.node_status().members_ever;
  if (members_ever > 0 && members_ever < intent_.initial_members.size())
    warn_of_old_directory(intent_.profile.name);
}

void Process::watch_node() {
  asks_at_ = host_.clock().now() + kQuestionPause;
  const NodeStatus node = host_.node_status();
  raft::Urls callers = host_.take_callers();
  callers.append_range(node.foreign_callers);
  if (node.may_be_second_cluster && !callers.empty()) {
    asks_at_ = Instant::never();
    asked_.reset();
    asked_url_ = callers[questions_++ % callers.size()];
    return host_.ask(asked_url_);
  }
  const bool is_member = node.cluster != ClusterId();
  const bool is_bootstrapping = intent_.is_named() && place().is_in_initial_cluster;
  if (node.is_stranded || node.peers.empty() || (!is_member && !is_bootstrapping)) return;
  asks_at_ = Instant::never();
  // Callers get every other question, so that neither they nor the known peers starve.
  if (is_member && !callers.empty() && std::exchange(asked_, std::nullopt)) {
    asked_url_ = callers.back();
  } else {
    const NodeStatus::Peer& peer = node.peers[questions_++ % node.peers.size()];
    asked_ = peer.id;
    asked_url_ = peer.url;
  }
  host_.ask(asked_url_);
}

void Process::judge_answer(std::optional<NodeId> asked, const PeerAnswer& list) {
  const NodeStatus node = host_.node_status();
  if (shows_second_cluster(node, intent_, place(), list)) return leave_second_cluster();
  if (node.has_leader || node.is_stranded) return;
  if (node.cluster != ClusterId()) {
    if (shows_removal(node, asked, list))
      on_node_stopped(removed(node.id, asked_url_ + " says that "));
    return;
  }
  // An initial member whose directory belongs to an earlier, smaller cluster serves that cluster,
  // and never takes part in the bootstrap. Ids are not reused, so next_id counts all members ever.
  const std::vector<InitialMember>& initial = intent_.initial_cluster.members();
  if (list.members.empty() || list.next_id.value() >= initial.size()) return;
  if (!std::exchange(has_warned_, true)) warn_of_old_directory(initial[asked->value()].name);
}

void Process::warn_of_old_directory(const std::string& member) {
  host_.warn(fmt::format(
      "the data directory of {0} belongs to another cluster than --initial-cluster names: that "
      "cluster has never had {1} members, so the new ones cannot bootstrap with {0}. To keep its "
      "data, add them one by one with `etcdctl member add`. To begin a new cluster, stop {0} and "
      "empty its data directory",
      member, intent_.initial_members.size()));
}

// --- After the node ---

void Process::on_node_stopped(const Error& why) {
  VESPER_CHECK(phase_ == Phase::kRunning);
  // The node may have stopped for another reason before it has noticed the mount.
  if (host_.covering_cluster()) return leave_covered_directory(why);
  if (why.code == ErrorCode::kRemoved && host_.node_status().cluster != ClusterId())
    return leave_removed_member(why);
  end("ended", why);
  remember_caller();
}

// An operator who has mounted the volume often restarts the node at once.
void Process::on_node_terminated() {
  VESPER_CHECK(phase_ == Phase::kRunning);
  if (!host_.covering_cluster()) return remember_caller();
  leave_covered_directory({ErrorCode::kCovered, "a signal has come after a late mount"});
}

// At the next start, the later members may be down, and all initial members empty.
void Process::remember_caller() {
  if (!host_.node_status().was_called_by_later_member) return;
  if (const Status noted = host_.mark_own_directory(storage::kCalledFile); !noted.ok())
    host_.warn("cannot note that a cluster exists: " + noted.error().message);
}

// The directory comes back at the next boot with a late volume, and must not run again unnoticed.
void Process::leave_covered_directory(const Error& why) {
  const NodeStatus node = host_.node_status();
  const bool hides_data = node.has_writes && host_.covering_cluster() != node.cluster;
  const std::string& path = search_->facts().path;
  end("ended", why);
  for (const Status& marked : {hides_data ? host_.mark_path(storage::kCoveringMarker) : Status(),
                               host_.mark_own_directory(storage::kCoveredMarker)}) {
    if (!marked.ok()) host_.warn("cannot leave a marker: " + marked.error().message);
  }
  host_.log(
      StartLog::Level::kError,
      fmt::format("a volume was mounted over {} while this node ran on the directory beneath. {}"
                  "Start the node again, and from now on only after the mount, for example by a "
                  "line in /etc/fstab. If the volume is empty, and the cluster then misses this "
                  "member, copy the files from beneath the mount point into it, except for {} "
                  "(mount --bind / /mnt shows them)",
                  path,
                  node.has_writes
                      ? "That directory has clients' writes, which the volume may lack, so "
                        "keep it. "
                      : "",
                  storage::kCoveredMarker));
}

// Without the note, each restart would serve until the other cluster calls again.
void Process::leave_second_cluster() {
  const Error why{ErrorCode::kMismatch,
                  fmt::format("{} belongs to another cluster, which has a member at this node's "
                              "address. {}",
                              asked_url_, kRepairOfSecondCluster)};
  if (host_.covering_cluster()) return leave_covered_directory(why);
  end("ended", why);
  if (const Status noted = host_.mark_own_directory(storage::kSecondClusterFile); !noted.ok())
    host_.warn("cannot leave a marker: " + noted.error().message);
}

void Process::leave_removed_member(const Error& why) {
  const std::string& path = search_->facts().path;
  end("ended", why, Ending::kRemoved);
  // The note only improves the doctor's advice, so a failure does not matter.
  static_cast<void>(host_.mark_own_directory(storage::kRemovedFile));
  host_.log(
      StartLog::Level::kError,
      fmt::format("keep {0} until vesperctl doctor shows that the other members have a quorum. "
                  "Without one, the cluster may need the newer data of a later member that has run "
                  "on this machine. {1}. vesperctl doctor DIR says whose directory DIR is. With a "
                  "quorum, move everything in {0} to a folder outside "
                  "it. Then start the node with --auto-replace if `{2} member list` has a later "
                  "member at its address, and otherwise add it with `{2} member add`",
                  path, kWhereDirectoriesHide, intent_.is_named() ? "etcdctl" : "vesperctl"));
}

void Process::end(const char* what, const Error& why, int status) {
  host_.log(StartLog::Level::kError, std::string(what) + ": " + why.message);
  phase_ = Phase::kEnded;
  ending_ = {status, why};
}

void Process::verify() const {
  if (phase_ == Phase::kSearching) search_->verify();
  // A process that has had a node never searches again.
  VESPER_CHECK(phase_ != Phase::kSearching || (questions_ == 0 && asks_at_ == Instant::never()));
  // Only a removal can be final.
  VESPER_CHECK(ending_.status != Ending::kRemoved || ending_.why.code == ErrorCode::kRemoved);
}

}  // namespace vesper::node
