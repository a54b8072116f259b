#include "core/start/search.h"

#include <fmt/format.h>

#include "core/base/shell_word.h"
#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

constexpr FixedWait kAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(200)};
// The pause between two rounds of asking the peers is longer with --auto-replace, because the node
// may then wait for hours.
constexpr FixedWait kLongAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(500)};

// A process that was paused has not listened, so one pause must not use up the time to listen.
constexpr int kListeningSlices = 8;

using storage::kMembersFile;

}  // namespace

// --- Decisions ---

void Search::start() {
  VESPER_CHECK(step_ == Step::kPreparing && ticket_ == 0);
  facts_ = host_.look();
  if (heard_.own_urls.empty()) heard_.own_urls = intent_.own_urls;
  heard_.has_listened = intent_.listen_time == Duration();
  go_on();
}

void Search::go_on() {
  const Decision decision = decide(intent_, facts_, heard_);
  for (const std::string& warning : decision.warnings) {
    if (std::ranges::count(warnings_, warning) == 0) host_.warn(warning);
  }
  if (!decision.warnings.empty()) warnings_ = decision.warnings;
  std::visit([this](const auto& what) { carry_out(what); }, decision.what);
}

void Search::carry_out(const Decision::Prepare& /*prepare*/) {
  if (const Status opened = host_.open_directory(); !opened.ok()) return finish(opened.error());
  preparer_.emplace(intent_, DirectoryPreparer::Environment{host_.disk(), host_, host_.random(),
                                                            host_.foreign_restore()});
  prepare();
}

void Search::carry_out(const Decision::Ask& ask) {
  gives_up_at_ = intent_.auto_replaces ? Instant::never() : host_.clock().now() + intent_.timeout;
  given_peers_ = ask.peers;
  add_peers(given_peers_);
  // An earlier start may have got a substitute for the member with the given id.
  const OwnFiles& own = *facts_.own;
  if (intent_.has_join() && own.members && own.identity) {
    const raft::Member* const listed = own.members->find(own.identity->node);
    if (listed != nullptr && intent_.id.value() <= listed->id)
      heard_.own_urls = listed->peer_urls();
  }
  begin_round();
}

void Search::carry_out(const Decision::Replace& replace) {
  // A living member on this machine would hold the port.
  if (const Status open = listen(); !open.ok()) return finish(open.error());
  step_ = Step::kReplacing;
  lost_ = replace.lost;
  host_.ask_to_replace(heard_.answered_by, *heard_.answer, replace.lost);
}

void Search::carry_out(const Decision::Run& run) {
  heard_.has_asked ? keep(run.place, run.keeps_answer) : finish(run.place);
}

// A node that waits writes nothing, so that etcdutl can restore into its directory.
void Search::carry_out(const Decision::Wait& wait) {
  if (const Status open = listen(); !open.ok()) return finish(open.error());
  waits_ = true;
  keep(Error{ErrorCode::kUnavailable, wait.why}, must_remember(intent_, *facts_.own, heard_));
}

void Search::carry_out(const Decision::Refuse& refuse) {
  facts_.own ? keep(refuse.why, must_remember(intent_, *facts_.own, heard_)) : finish(refuse.why);
}

// The wait has no limit: a supervisor that gave up would leave the member down after the mount.
void Search::carry_out(const Decision::AwaitMount& /*wait*/) {
  step_ = Step::kUnmounted;
  asks_at_ = host_.clock().now() + intent_.waits.of(kAskingPause);
  const char* const beneath =
      facts_.has_node_files
          ? "The directory beneath the mount point has a node's files, which the mount would hide. "
            "If they are this member's newest data, or that"
          : "If that";
  host_.warn(fmt::format(
      "waits for the volume of {}: /etc/fstab lists {}, but that path does not show its volume. "
      "{} volume is gone for good, remove its line from /etc/fstab. Otherwise run: mount {}",
      facts_.path, facts_.missing_mount, beneath, shell_word(facts_.missing_mount)));
}

void Search::carry_out(const Decision::Listen& /*listen*/) {
  if (const Status open = listen(); !open.ok()) return finish(open.error());
  step_ = Step::kListening;
  slices_to_listen_ = kListeningSlices;
  asks_at_ = host_.clock().now() + intent_.listen_time / kListeningSlices;
}

Status Search::listen() {
  if (!intent_.listens() || has_data() || heard_.own_urls.empty()) return {};
  return std::exchange(is_listening_, true) ? Status() : host_.listen(heard_.own_urls.front());
}

// --- The directory ---

void Search::look_for_mount() {
  if (host_.path_changes() != 0 || host_.look().missing_mount.empty())
    return finish(Error{ErrorCode::kCovered, "the volume or the data directory has changed"});
  asks_at_ = host_.clock().now() + intent_.waits.of(kAskingPause);
}

void Search::prepare() {
  auto batch = preparer_->next_batch();
  if (!batch.ok()) return finish(batch.error());
  if (!batch.value().empty()) return submit(std::move(batch.value()));
  const Status read = read_own_files();
  read.ok() ? go_on() : finish(read.error());
}

Status Search::read_own_files() {
  if (intent_.is_named()) VESPER_TRY(raft::check_profile(intent_.profile));
  auto identity = storage::read_identity(host_.disk());
  if (!identity.ok()) return identity.error();
  OwnFiles own{std::move(identity.value())};
  const auto members = storage::read_if_there(host_.disk(), kMembersFile);
  if (!members.ok()) return members.error();
  if (const std::optional<SharedBytes>& record = members.value()) {
    auto kept = host_.read_record(record->text());
    if (kept.ok()) {
      own.members = std::move(kept.value());
    } else {
      host_.warn(fmt::format("{}: {}: asks the members again, as at the first start", kMembersFile,
                             kept.error().message));
    }
  }
  if (intent_.is_named() && own.has_data()) {
    const auto line = storage::read_if_there(host_.disk(), kFoundingFile);
    if (!line.ok()) return line.error();
    own.founding_line = line.value().value_or(SharedBytes()).text();
  }
  const auto called = storage::read_if_there(host_.disk(), storage::kCalledFile);
  if (!called.ok()) return called.error();
  own.was_called = called.value().has_value();
  const auto second = storage::read_if_there(host_.disk(), storage::kSecondClusterFile);
  if (!second.ok()) return second.error();
  own.is_second_cluster = second.value().has_value();
  facts_.own = std::move(own);
  return {};
}

// If false, the round of asking is over. The process looks again only when two looks have found the
// same files, because a copy into the directory may still be running.
bool Search::is_path_unchanged() {
  if (has_data()) return true;
  const std::uint64_t before = std::exchange(path_changes_, host_.path_changes());
  if (path_changes_ == 0) return true;
  to_ask_.clear();
  asks_leader_ = has_leaders_answer_ = false;
  if (path_changes_ == before) {
    finish(Error{ErrorCode::kCovered, "files have appeared in the data directory"});
  } else {
    pause("the data directory is changing");
  }
  return false;
}

// --- The peers ---

void Search::add_peers(const raft::Urls& urls) {
  for (const std::string& url : urls) {
    if (std::ranges::count(peers_, url) == 0) peers_.push_back(url);
  }
}

void Search::begin_round() {
  // Members come and go while a node waits, so it forgets those of long ago.
  if (peers_.size() > given_peers_.size() + limits::kNodes) {
    peers_.clear();
    add_peers(given_peers_);
    if (heard_.answer) add_peers(peers_in(*heard_.answer, heard_.own_urls));
  }
  raft::Urls callers = host_.take_callers();
  if (!callers.empty()) heard_.caller = callers.back();
  if (!heard_.caller.empty()) callers.push_back(heard_.caller);
  add_peers(callers);
  step_ = Step::kAsking;
  waits_ = false;
  to_ask_.assign(peers_.begin(), peers_.end());
  heard_.why.clear();
  heard_.answered_by.clear();
  ask_next();
}

void Search::ask_next() {
  if (to_ask_.empty()) {
    has_leaders_answer_ = false;
    heard_.has_asked = true;
    return go_on();
  }
  asked_ = std::move(to_ask_.front());
  to_ask_.pop_front();
  host_.ask(asked_);
}

void Search::on_answer(Result<PeerAnswer> answer) {
  VESPER_CHECK(step_ == Step::kAsking);
  if (!is_path_unchanged()) return;
  const bool was_leader_asked = std::exchange(asks_leader_, false);
  if (!answer.ok()) {
    const bool is_new = std::ranges::count(heard_.empty_peers, asked_) == 0 &&
                        std::ranges::count(intent_.peers, asked_) > 0;
    if (is_new && answer.error().code == ErrorCode::kMismatch) heard_.empty_peers.push_back(asked_);
    if (!was_leader_asked) heard_.why = asked_ + " " + answer.error().message;
    return ask_next();
  }
  // Also ask the leader that this peer names, because a lagging peer may not know a new member yet.
  const std::string& leader = answer.value().leader_url;
  asks_leader_ = !was_leader_asked && !answer.value().is_of_leader && !leader.empty();
  if (asks_leader_) to_ask_.push_front(leader);
  take(std::move(answer.value()));
  ask_next();
}

// A leader may not know yet that it is deposed, and that its successor has added this node. So a
// leader's answer without a place for this node does not end the round of asking.
bool Search::has_place_in(const PeerAnswer& answer) const {
  if (intent_.has_join()) return answer.find(intent_.id.value()) != nullptr;
  const std::optional<storage::Identity>& stored = facts_.own->identity;
  return own_member(answer, heard_.own_urls, stored) != nullptr &&
         (intent_.auto_replaces || !lost_member(answer, heard_.own_urls, stored));
}

void Search::take(PeerAnswer answer) {
  OwnFiles& own = *facts_.own;
  if (intent_.has_join()) {
    if (own.members && own.members->cluster != answer.cluster) {
      if (has_data()) {
        heard_.why =
            asked_ +
            " belongs to another cluster than this data directory, which may have the only copy of "
            "the data. Keep the directory, and ask vesperctl doctor which cluster is right";
        return;
      }
      own.members.reset();
      heard_.own_urls.clear();
    }
    if (const raft::Member* const listed = answer.find(intent_.id.value()))
      heard_.own_urls = listed->peer_urls();
  } else if (intent_.has_ip_list()) {
    if (const raft::Member* const listed = find_own_line(intent_, answer))
      heard_.own_urls = listed->peer_urls();
  }
  // In later rounds, also ask the members that this answer lists. The configured list of peers may
  // be out of date, and the answering peer may be about to leave the cluster.
  add_peers(peers_in(answer, heard_.own_urls));
  // Ignore a list of members from before this node got its id, because such a list could make the
  // node give up that id.
  if (intent_.auto_replaces && own.members && answer.cluster == own.members->cluster &&
      own.identity && own.identity->node >= answer.next_id) {
    heard_.why = asked_ + " does not know " + name_of(own.identity->node) + " yet";
    return;
  }
  // Only initial members know the cluster token, so the leader's answer may lack it. Take the token
  // from any answer of the same cluster, and go on asking while a needed token is unknown.
  std::optional<PeerAnswer>& best = heard_.answer;
  if (answer.token == 0 && best && best->cluster == answer.cluster) answer.token = best->token;
  const bool needs_token = intent_.is_named() && intent_.may_bootstrap;
  if (answer.is_of_leader && (answer.token != 0 || !needs_token) && has_place_in(answer))
    to_ask_.clear();
  // A member that has missed its own removal answers for ever, with an old list and no leader.
  const auto freshness = [](const PeerAnswer& of) {
    return std::pair(!of.leader_url.empty(), of.next_id);
  };
  const bool is_older = !heard_.answered_by.empty() && freshness(answer) < freshness(*best);
  const bool is_of_deposed_leader =
      has_leaders_answer_ && best->cluster == answer.cluster && answer.next_id < best->next_id;
  if (answer.is_of_leader ? !is_of_deposed_leader : !has_leaders_answer_ && !is_older) {
    has_leaders_answer_ = answer.is_of_leader;
    best = std::move(answer);
    heard_.answered_by = asked_;
  } else if (best && best->cluster == answer.cluster) {
    best->token = answer.token;
  }
}

// The answer does not contain the substitute's id. The next round finds that id in the list of
// members, which also works if this answer is lost.
void Search::on_replacement_answer(const Status& answer) {
  VESPER_CHECK(step_ == Step::kReplacing);
  if (!is_path_unchanged()) return;
  if (!answer.ok()) {
    return carry_out(
        Decision::Wait{"waits to replace " + name_of(*lost_) + ": " + answer.error().message});
  }
  host_.warn("the data directory is empty, so this node replaces " + name_of(*lost_) +
             " under a new id (--auto-replace)");
  begin_round();
}

// --- The end of a round ---

void Search::keep(Result<Place> result, bool keeps_answer) {
  result_ = std::move(result);
  step_ = Step::kKeeping;
  OwnFiles& own = *facts_.own;
  std::vector<storage::DiskOp> ops;
  // If the directory belongs to another node, do not write to it. This node will refuse it later.
  const bool is_own = !has_data() || (result_.ok() && result_.value().id == own.identity->node);
  if (keeps_answer && heard_.answer && is_own) {
    own.members = heard_.answer;
    ops = storage::replace_file(kMembersFile, as_bytes(heard_.answer->record));
  } else if (intent_.is_named() && result_.ok() && result_.value().members.empty() && own.members) {
    // This node bootstraps a new cluster, so the stored list describes another cluster's members.
    own.members.reset();
    ops = storage::remove_file(kMembersFile);
  }
  if (intent_.is_named() && result_.ok()) {
    const std::string line = founding_line(intent_.initial_cluster.digest());
    storage::append(result_.value().is_in_initial_cluster
                        ? storage::replace_file(kFoundingFile, as_bytes(line))
                        : storage::remove_file(kFoundingFile),
                    ops);
  }
  if (result_.ok() && keeps_answer && is_substitute(result_.value().id)) {
    const std::string since = std::to_string(host_.wall_time()) + '\n';
    storage::append(storage::replace_file(storage::kSubstituteFile, as_bytes(since)), ops);
  }
  ops.empty() ? on_disk_done({}) : submit(std::move(ops));
}

// A lost learner leaves the list when its substitute is added, and a lost voter stays at first.
bool Search::is_substitute(NodeId id) const {
  if (has_data()) return false;
  const raft::Member* const listed = heard_.answer->find(id);
  const auto is_lost = [&](const raft::Member& each) {
    return each.id < id && each.address == listed->address;
  };
  return (lost_ && *lost_ < id) ||
         (listed != nullptr && std::ranges::any_of(heard_.answer->members, is_lost));
}

void Search::submit(std::vector<storage::DiskOp> ops) {
  host_.disk().submit({storage::DiskLane::kLog, ++ticket_, std::move(ops)});
}

void Search::on_disk_done(const Status& status) {
  VESPER_CHECK(step_ == Step::kPreparing || step_ == Step::kKeeping);
  if (step_ == Step::kPreparing) return status.ok() ? prepare() : finish(status.error());
  if (!status.ok()) {
    if (!result_.ok() || !result_.value().is_member) return finish(status.error());
    host_.warn(status.error().message + ": keeps the older list of members");
  }
  waits_ ? pause(std::string(result_.error().message)) : finish(result_);
}

void Search::pause(const std::string& why) {
  if (said_.empty() && !has_data() && intent_.auto_replaces) {
    host_.warn(
        "if the volume is not mounted yet, this node starts on it after the mount. A container "
        "may not see a later mount: restart the node then");
  }
  if (std::exchange(said_, why) != why) {
    host_.warn((intent_.has_join() ? "no list of members yet: " : "has not found its id yet: ") +
               why);
  }
  step_ = Step::kPausing;
  asks_at_ = host_.clock().now() +
             intent_.waits.of(intent_.auto_replaces ? kLongAskingPause : kAskingPause);
  if (asks_at_ < gives_up_at_) return;
  const char* const what =
      intent_.is_named() ? "join the cluster" : "get a list of members with this node";
  finish(
      Error{ErrorCode::kUnavailable, fmt::format("could not {} within {} ms: {}", what,
                                                 intent_.timeout.nanoseconds() / 1'000'000, why)});
}

void Search::on_time() {
  if (host_.clock().now() < next_deadline()) return;
  if (step_ == Step::kUnmounted) return look_for_mount();
  if (!is_path_unchanged()) return;
  if (step_ == Step::kListening && --slices_to_listen_ > 0) {
    asks_at_ = host_.clock().now() + intent_.listen_time / kListeningSlices;
    return;
  }
  heard_.has_listened |= step_ == Step::kListening;
  begin_round();
}

void Search::finish(Result<Place> result) {
  result_ = std::move(result);
  step_ = Step::kDone;
}

void Search::verify() const {
  // The queue of peers and the flags about the leader are set only during a round of asking.
  VESPER_CHECK(step_ == Step::kAsking ? !asked_.empty()
                                      : to_ask_.empty() && !asks_leader_ && !has_leaders_answer_);
  VESPER_CHECK(!has_leaders_answer_ || (heard_.answer && heard_.answer->is_of_leader));
  VESPER_CHECK(heard_.answered_by.empty() || heard_.answer);
  // A node whose directory has data never asks for a new id.
  VESPER_CHECK(step_ != Step::kReplacing || (intent_.auto_replaces && !has_data()));
  // A node asks its peers only while its path shows the directory that it has inspected.
  VESPER_CHECK(path_changes_ == 0 || step_ == Step::kPausing || step_ == Step::kDone);
  // A member's port belongs to its node.
  VESPER_CHECK(!is_listening_ || (intent_.listens() && !has_data()));
  // Nothing is written or asked while the volume is missing.
  VESPER_CHECK(facts_.missing_mount.empty() || (ticket_ == 0 && !preparer_ && asked_.empty()));
  VESPER_CHECK(step_ != Step::kPausing || asks_at_ < gives_up_at_);
}

}  // namespace vesper::node
