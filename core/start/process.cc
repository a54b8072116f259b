#include "core/start/process.h"

#include <fmt/format.h>

#include "core/node/members/membership.h"
#include "core/node/node.h"
#include "core/storage/retirement.h"
#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

constexpr Duration kLookPause = Duration::milliseconds(500);
constexpr Duration kQuestionPause = Duration::seconds(2);
// After a boot of all machines, the other members need some time to elect a leader.
constexpr Duration kQuorumPatience = Duration::seconds(10);

}  // namespace

NodeStatus status_of(const Node& node, const std::function<std::string(NodeId)>& url_of) {
  const NodeView& view = node.view();
  NodeStatus status{.id = view.id,
                    .cluster = view.cluster,
                    .has_leader = view.leader && !node.stopped(),
                    .is_stranded = node.is_stranded()};
  const raft::Raft* const raft = node.raft();
  if (raft != nullptr && view.is_voter)
    status.members_ever = raft->configuration().next_id().value();
  if (status.has_leader) return status;
  status.may_meet_other_restore = view.last == view.base || !node.foreign_callers().empty();
  status.url = url_of(view.id);
  const auto add = [&](NodeId id) {
    std::string url = id == view.id ? "" : url_of(id);
    if (!url.empty()) status.peers.push_back({id, std::move(url)});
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
  VESPER_CHECK(phase_ == Phase::kAgain);
  phase_ = Phase::kSearching;
  looks_at_ = asks_at_ = Instant::never();
  asked_.reset();
  census_.reset();
  removal_.reset();
  has_retired_ = false;
  search_.emplace(intent_, host_, std::exchange(next_heard_, {})).start();
  follow_search();
}

void Process::on_disk_done(const Status& status) {
  search_->on_disk_done(status);
  follow_search();
}

void Process::on_answer(Result<PeerAnswer> answer) {
  if (!later_members_.empty()) {
    later_members_.pop_back();
    return answer.ok() ? ask_later_member() : end("cannot start", search_->result()->error());
  }
  if (phase_ == Phase::kSearching) {
    search_->on_answer(std::move(answer));
    return follow_search();
  }
  if (phase_ != Phase::kRunning) return;
  if (const auto asked = std::exchange(asked_, std::nullopt)) {
    asks_at_ = host_.clock().now() + kQuestionPause;
    if (census_) return go_on_with_census();  // it has waited for this answer
    if (answer.ok()) judge_answer(asked->id, answer.value());
    return;
  }
  census_->take(std::move(answer));
  go_on_with_census();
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
    removal_ ? begin_census() : watch_node();
  }
}

Instant Process::next_deadline() const {
  if (phase_ == Phase::kSearching) return search_->next_deadline();
  return phase_ == Phase::kRunning && !census_ ? looks_at_ : Instant::never();
}

// --- Before the node ---

void Process::follow_search() {
  const Result<Place>* const found = search_->result();
  if (found == nullptr || !later_members_.empty()) return;
  if (!found->ok()) {
    const Error& why = found->error();
    if (why.code == ErrorCode::kCovered) return start_again(why);
    return why.code == ErrorCode::kRemoved ? refuse_id() : end("cannot start", why);
  }
  phase_ = Phase::kRunning;
  const NodeId id = found->value().id;
  // Nothing tells a first start from one with all volumes missing, so only the command can.
  if (!search_->has_data() && place().may_bootstrap && place().join_by.empty()) {
    host_.inform(
        "the data directory is empty, so this node may bootstrap a new cluster. If it has had "
        "data, stop it, and check --data-dir and its volume. Once the cluster runs, add "
        "--initial-cluster-state existing to each node's command, so that missing volumes cannot "
        "lead to a second cluster");
  }
  if (const ByJoin* const given = intent_.by_join(); given != nullptr && given->id != id) {
    host_.warn(
        fmt::format("runs as {}, not as {}. Put the id {} into this node's command, or the "
                    "node cannot find its address if it loses its data",
                    name_of(id), name_of(given->id), id.value()));
  }
}

// The id in a command with --join was removed. A volume that is not mounted yet may have the
// directory of a substitute. So the verdict is final only if all later members run elsewhere.
void Process::refuse_id() {
  for (const raft::Member& each : search_->heard().answer->members) {
    if (each.id > intent_.by_join()->id && each.has_joined() && !search_->has_data())
      later_members_.push_back(each.address);
  }
  ask_later_member();
}

void Process::ask_later_member() {
  if (!later_members_.empty()) return host_.ask(later_members_.back());
  end("cannot start", search_->result()->error(), Ending::kRemoved);
}

void Process::on_start_failed(const Error& why) {
  VESPER_CHECK(phase_ == Phase::kRunning);
  // A node that only wanted to listen goes on waiting, for example beneath a read-only mount point.
  if (place().only_listens) {
    next_heard_.may_listen = false;
    if (const Heard& heard = search_->heard(); heard.answer) {
      const raft::Urls peers = peers_in(*heard.answer, heard.own_urls);
      if (!peers.empty()) next_heard_.caller = peers.front();
    }
    return start_again(why);
  }
  end("cannot start", why, why.code == ErrorCode::kRemoved ? Ending::kRemoved : Ending::kFailed);
}

// --- While the node runs ---

void Process::on_node_started() {
  VESPER_CHECK(phase_ == Phase::kRunning);
  looks_at_ = host_.clock().now() + kLookPause;
  asks_at_ = host_.clock().now() + kQuestionPause;
  // An initial cluster may be out of date, but cannot list more members than the cluster ever had.
  const ByName* const named = intent_.by_name();
  if (named == nullptr || named->state != ClusterState::kNew) return;
  const std::uint32_t members_ever = host_.node_status().members_ever;
  if (members_ever > 0 && members_ever < named->initial_cluster.members().size())
    warn_of_old_directory(named->profile.name);
}

void Process::watch_node() {
  const Instant now = host_.clock().now();
  looks_at_ = now + kLookPause;
  const NodeStatus node = host_.node_status();
  if (node.is_stranded) return watch_stranded_node(node);
  if (now < asks_at_) return;
  asks_at_ = now + kQuestionPause;
  const bool is_bootstrapping = intent_.by_name() != nullptr && place().is_in_initial_cluster;
  if (!node.peers.empty() && (node.cluster != ClusterId() || is_bootstrapping)) ask_next_peer(node);
}

void Process::ask_next_peer(const NodeStatus& node) {
  asks_at_ = Instant::never();
  asked_ = node.peers[questions_++ % node.peers.size()];
  host_.ask(asked_->url);
}

void Process::judge_answer(NodeId asked, const PeerAnswer& list) {
  const NodeStatus node = host_.node_status();
  if (node.has_leader || node.is_stranded) return;
  if (node.cluster != ClusterId()) {
    const auto peer = std::ranges::find(node.peers, asked, &NodeStatus::Peer::id);
    if (peer != node.peers.end() && shows_removal(node, asked, list))
      on_node_stopped(removed(node.id, peer->url + " says that "));
    return;
  }
  // An initial member whose directory belongs to an earlier, smaller cluster serves that cluster,
  // and never takes part in the bootstrap. Ids are not reused, so next_id counts all members ever.
  const std::vector<InitialMember>& initial = intent_.by_name()->initial_cluster.members();
  if (list.members.empty() || list.next_id.value() >= initial.size()) return;
  warn_of_old_directory(initial[asked.value()].name);
  asks_at_ = Instant::never();
}

void Process::warn_of_old_directory(const std::string& member) {
  host_.warn(fmt::format(
      "the data directory of {0} belongs to another cluster than --initial-cluster names: that "
      "cluster has never had {1} members, so the new ones cannot bootstrap with {0}. To keep its "
      "data, add them one by one with `etcdctl member add`. To begin a new cluster, stop {0} and "
      "empty its data directory",
      member, intent_.by_name()->initial_cluster.members().size()));
}

// A stranded node keeps running, because its memory may be the last copy of the data.
void Process::watch_stranded_node(const NodeStatus& node) {
  const std::optional<ClusterId> covering = has_retired_ ? std::nullopt : host_.covering_cluster();
  if (!covering) return;
  if (*covering == ClusterId() || *covering == node.cluster) {
    if (intent_.auto_replaces) begin_census();
  } else if (!search_->has_data() && place().join_by.empty()) {
    // This process has bootstrapped its cluster on an empty directory, probably by accident.
    has_retired_ = true;
    retire();
  }
}

// --- After the node ---

void Process::on_node_stopped(const Error& why) {
  VESPER_CHECK(phase_ == Phase::kRunning);
  if (removal_) return;
  if (why.code == ErrorCode::kCovered) return leave(why);
  if (why.code != ErrorCode::kRemoved) {
    next_heard_.caller = host_.node_status().caller;
    return next_heard_.caller.empty() ? end("ended", why) : start_again(why);
  }
  // The host may end a process that hangs before its verdict, and then uses this status.
  const bool may_recover = intent_.auto_replaces || !search_->has_data();
  ending_ = {may_recover ? Ending::kFailed : Ending::kRemoved, why};
  host_.stop_node(why);
  removal_ = why;
  gives_up_at_ = host_.clock().now() + kQuorumPatience;
  begin_census();
}

void Process::begin_census() {
  census_.emplace(host_.node_status());
  if (!asked_) go_on_with_census();
}

void Process::go_on_with_census() {
  if (const std::string* const peer = census_->next_peer()) return host_.ask(*peer);
  const Census census = *std::exchange(census_, std::nullopt);
  if (!census.witness().empty()) next_heard_.caller = census.witness();
  if (!census.own().url.empty()) next_heard_.own_urls = {census.own().url};
  looks_at_ = host_.clock().now() + kLookPause;
  if (removal_) return end_removal(census);
  if (census.has_quorum() && host_.covering_cluster()) {
    leave({ErrorCode::kCovered,
           "a mount has covered the data directory, and the other members have all data"});
  }
}

void Process::end_removal(const Census& census) {
  using enum RemovalVerdict::Kind;
  // The verdict would be about a directory that the path no longer shows.
  if (host_.covering_cluster()) return leave(*removal_);
  const RemovalVerdict verdict = judge_removal(intent_, search_->facts().path, census);
  if (verdict.kind == kRetire) {
    host_.warn(verdict.advice);
    return retire() ? start_again(*removal_) : end("ended", *removal_);
  }
  const bool has_data = census.own().cluster != ClusterId();
  if (verdict.kind == kNotFinal && has_data && host_.clock().now() < gives_up_at_) return;
  // The note only improves the doctor's advice, so a failure does not matter.
  if (has_data) {
    static_cast<void>(
        host_.run_in_own_directory(storage::replace_file(storage::kRemovedFile, as_bytes("1\n"))));
  }
  end("ended", *removal_, verdict.kind == kFinal ? Ending::kRemoved : Ending::kFailed);
  if (!verdict.advice.empty()) host_.log(StartLog::Level::kError, verdict.advice);
}

bool Process::retire() {
  // A batch that is still running could create a file, which the plan would leave behind.
  host_.stop_disk();
  auto plan = storage::plan_retirement(host_.disk());
  if (plan.ok() && plan.value().ops.empty()) return true;
  const Status done =
      plan.ok() ? host_.run_in_own_directory(std::move(plan.value().ops)) : plan.error();
  if (!done.ok()) {
    host_.warn("cannot move the node's files aside: " + done.error().message);
    return false;
  }
  host_.warn(fmt::format(
      "has moved its files aside, into {}/{}{}. The volume or the other members may have newer "
      "data, so do not start a node on that folder beside them. vesperctl doctor can examine it",
      search_->facts().path, plan.value().folder,
      host_.covering_cluster() ? " beneath the mount" : ""));
  return true;
}

// The directory would come back at the next boot with a late volume.
void Process::leave(const Error& why) {
  host_.stop_node(why);
  retire();
  // A node that has joined a cluster must not bootstrap another one on an empty volume. The other
  // founders of a cluster without data may be about to leave it too.
  const NodeStatus node = host_.node_status();
  if (!place().join_by.empty() && !node.peers.empty()) next_heard_.caller = node.peers.front().url;
  if (next_heard_.caller.empty()) next_heard_.left_cluster = node.cluster;
  start_again(why);
}

void Process::start_again(const Error& why) {
  // The id in a command with --join may be gone by the next start, and its address with it.
  if (next_heard_.own_urls.empty()) next_heard_.own_urls = search_->heard().own_urls;
  if (next_heard_.caller.empty()) next_heard_.caller = search_->heard().caller;
  if (why.code != ErrorCode::kUnavailable) host_.warn("starts again: " + why.message);
  phase_ = Phase::kAgain;
  ending_ = {.why = why};
}

void Process::end(const char* what, const Error& why, int status) {
  host_.log(StartLog::Level::kError, std::string(what) + ": " + why.message);
  phase_ = Phase::kEnded;
  ending_ = {status, why};
}

void Process::verify() const {
  if (phase_ == Phase::kSearching) search_->verify();
  VESPER_CHECK(phase_ != Phase::kSearching || (!asked_ && !census_ && !removal_));
  // Only a removal can be final.
  VESPER_CHECK(ending_.status != Ending::kRemoved || ending_.why.code == ErrorCode::kRemoved);
}

}  // namespace vesper::node
