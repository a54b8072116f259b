#include "core/bootstrap/bootstrap.h"

#include <fmt/format.h>

#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

constexpr FixedWait kAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(200)};
// The pause between two rounds of asking the peers is longer with --auto-replace, because the node
// may then wait for hours.
constexpr FixedWait kLongAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(500)};

using storage::kMembersFile;

}  // namespace

// --- The directory ---

void Bootstrap::start() {
  VESPER_CHECK(step_ == Step::kPreparing && ticket_ == 0);
  prepare();
}

void Bootstrap::prepare() {
  auto batch = preparer_.next_batch();
  if (!batch.ok()) return finish(batch.error());
  if (!batch.value().empty()) return submit(std::move(batch.value()));
  const bool has_line = !options_.named && options_.join.empty();
  if (has_line && options_.ip_list.empty()) return finish(Place{.id = options_.id});
  if (const Status inspected = inspect(); !inspected.ok()) return finish(inspected.error());
  if (options_.named && has_data()) return restart_by_name();
  if (has_line && has_data()) return finish(restart_by_line());
  if (has_line && !options_.auto_replaces) return finish(Place{.id = options_.id});

  gives_up_at_ =
      options_.auto_replaces ? Instant::never() : environment_.clock.now() + options_.timeout;
  choose_peers();
  begin_round();
}

Status Bootstrap::inspect() {
  if (options_.named) VESPER_TRY(raft::check_profile(options_.named->profile));
  auto stored = storage::read_identity(environment_.disk);
  if (!stored.ok()) return stored.error();
  stored_ = std::move(stored.value());
  const auto file = storage::read_if_there(environment_.disk, kMembersFile);
  if (!file.ok()) return file.error();
  const std::optional<SharedBytes>& record = file.value();
  if (!record) return {};
  auto kept = environment_.peers.read_record(record->text());
  if (kept.ok()) {
    kept_ = std::move(kept.value());
  } else {
    environment_.log.warn(fmt::format("{}: {}: asks the members again, as at the first start",
                                      kMembersFile, kept.error().message));
  }
  return {};
}

// If false, the round of asking is over. The node starts again only when two looks have found the
// same files, because a copy into the directory may still be running.
bool Bootstrap::is_path_unchanged() {
  if (has_data()) return true;
  const std::uint64_t before = std::exchange(path_changes_, environment_.path.changes());
  if (path_changes_ == 0) return true;
  to_ask_.clear();
  asks_leader_ = has_leaders_answer_ = false;
  if (path_changes_ == before) {
    finish(Error{ErrorCode::kCovered, "files have appeared in the data directory"});
  } else {
    result_ = Error{ErrorCode::kUnavailable, "the data directory is changing"};
    pause(result_.error().message);
  }
  return false;
}

void Bootstrap::restart_by_name() {
  const MemberIdentity& own = *options_.named;
  const auto file = storage::read_if_there(environment_.disk, kFoundingFile);
  if (!file.ok()) return finish(file.error());
  Place place = choose_place(own, stored_, std::nullopt).value();
  if (file.value().value_or(SharedBytes()).text() != founding_line(own.initial_cluster.digest()))
    place.is_in_initial_cluster = false;
  if (kept_) place.members = kept_->members;
  if (stored_->format < kVersion3) {
    environment_.log.warn(
        "the other members learn this node's name and client URLs only after vesperctl "
        "raise-version");
  }
  finish(std::move(place));
}

// Chooses the id of a node that has an ip list and data. The id is normally the number of the
// node's line in that list. But if the data directory belongs to a substitute for that line's
// member, the node takes the substitute's id. With any other member's directory, the id stays the
// line's number, so the node refuses the directory later.
Place Bootstrap::restart_by_line() const {
  const NodeId id = stored_ ? stored_->node : options_.id;
  // kMembersFile has the address with which the directory's member joined, and a substitute has the
  // address of this node's line. If that file is damaged or outdated, and --auto-replace is set,
  // any id beyond the end of the ip list counts as a substitute.
  const raft::Urls& lines = options_.ip_list;
  const raft::Member* const joined = kept_ ? kept_->find(id) : nullptr;
  const auto line = joined != nullptr ? std::ranges::find(lines, joined->address) : lines.end();
  const bool is_substitute = line != lines.end()
                                 ? *line == lines[options_.id.value()]
                                 : options_.auto_replaces && id.value() >= lines.size();
  if (id == options_.id || !is_substitute) return {.id = options_.id};
  return {.id = id, .members = kept_.value_or(PeerAnswer()).members, .is_member = true};
}

// --- The peers ---

void Bootstrap::choose_peers() {
  peers_ = options_.named ? peers_to_ask(*options_.named) : options_.join;
  if (!options_.finds_id_by_url()) {
    // An earlier start may have got a substitute for the member with the given id.
    const raft::Member* const own = kept_ && stored_ ? kept_->find(stored_->node) : nullptr;
    if (own != nullptr && options_.id <= own->id) own_urls_ = own->peer_urls();
    return;
  }
  own_urls_ = options_.own_urls();
  std::ranges::remove_copy(options_.ip_list, std::back_inserter(peers_), own_urls_.front());
  is_alone_ = peers_.empty();
  if (is_alone_ || options_.auto_replaces) weigh_evidence();
}

// Looks for evidence that the cluster exists. A member's message to this node (options_.caller) is
// such evidence, but no member sends one between `member remove` and `member add`. So the evidence
// that an earlier start has left on disk counts too.
void Bootstrap::weigh_evidence() {
  raft::Urls cluster;
  std::string reasons;
  std::string remedy = "stop its members";
  const auto add = [&](const raft::Urls& urls, const char* reason, const char* step) {
    if (urls.empty()) return;
    cluster = urls;
    reasons += (reasons.empty() ? "" : "; ") + std::string(reason);
    remedy += step;
  };
  if (options_.had_data) add(peers_, "--wal-dir has a member's marker", ", empty --wal-dir too");
  if (kept_ && !is_of_other_cluster(*kept_)) {
    add(peers_in(*kept_, own_urls_), "the file `members` lists it", ", empty the data directory");
  }
  if (!options_.caller.empty()) add({options_.caller}, "a member has called", "");
  is_called_ = !cluster.empty();
  if (!is_called_) return;
  environment_.log.warn(fmt::format(
      "founds no cluster, because one exists at {} ({}). Check --data-dir, and that its volume is "
      "mounted. To give up that cluster and begin a new one, {}, and restart this node",
      raft::joined(cluster), reasons, remedy));
  add_peers(cluster);
}

void Bootstrap::add_peers(const raft::Urls& urls) {
  for (const std::string& url : urls) {
    if (std::ranges::count(peers_, url) == 0 && peers_.size() < limits::kNodes)
      peers_.push_back(url);
  }
}

bool Bootstrap::is_of_other_cluster(const PeerAnswer& answer) const {
  return options_.named && has_other_token(answer, *options_.named, stored_);
}

void Bootstrap::begin_round() {
  step_ = Step::kAsking;
  to_ask_.assign(peers_.begin(), peers_.end());
  why_.clear();
  answered_by_.clear();
  // A node that finds its id by URL keeps the answer of an earlier round: once the node has seen
  // its cluster, it must not bootstrap another cluster.
  if (!options_.finds_id_by_url()) answer_.reset();
  ask_next();
}

void Bootstrap::ask_next() {
  if (to_ask_.empty()) return end_round();
  asked_ = std::move(to_ask_.front());
  to_ask_.pop_front();
  environment_.peers.ask(asked_);
}

void Bootstrap::on_answer(Result<PeerAnswer> answer) {
  VESPER_CHECK(step_ == Step::kAsking);
  if (!is_path_unchanged()) return;
  const bool was_leader_asked = std::exchange(asks_leader_, false);
  if (!answer.ok()) {
    if (!was_leader_asked) why_ = asked_ + " " + answer.error().message;
    return ask_next();
  }
  // Also ask the leader that this peer names, because a lagging peer may not know a new member yet.
  const std::string& leader = answer.value().leader_url;
  asks_leader_ = !was_leader_asked && !answer.value().is_of_leader && !leader.empty();
  if (asks_leader_) to_ask_.push_front(leader);
  take(std::move(answer.value()));
  ask_next();
}

void Bootstrap::take(PeerAnswer answer) {
  if (!options_.finds_id_by_url() && kept_ && kept_->cluster != answer.cluster) {
    if (has_data()) {
      why_ = asked_ +
             " belongs to another cluster than this data directory; to join it, use an empty one";
      return;
    }
    kept_.reset();
    own_urls_.clear();
  }
  if (const raft::Member* const given = options_.join.empty() ? nullptr : answer.find(options_.id))
    own_urls_ = given->peer_urls();
  // In later rounds, also ask the members that this answer lists. The configured list of peers may
  // be out of date, and the answering peer may be about to leave the cluster.
  if (options_.finds_id_by_url()) add_peers(peers_in(answer, own_urls_));
  // Ignore a list of members from before this node got its id, because such a list could make the
  // node give up that id.
  if (options_.auto_replaces && kept_ && answer.cluster == kept_->cluster && stored_ &&
      stored_->node >= answer.next_id) {
    why_ = asked_ + " does not know " + name_of(stored_->node) + " yet";
    return;
  }
  // Only initial members know the cluster token, so the leader's answer may lack it. Take the token
  // from any answer of the same cluster, and go on asking while a needed token is unknown.
  if (answer.token == 0 && answer_ && answer_->cluster == answer.cluster)
    answer.token = answer_->token;
  const bool needs_token = options_.named && options_.named->state == ClusterState::kNew;
  if (answer.is_of_leader && (answer.token != 0 || !needs_token)) to_ask_.clear();
  if (answer.is_of_leader || !has_leaders_answer_) {
    has_leaders_answer_ = answer.is_of_leader;
    answer_ = std::move(answer);
    answered_by_ = asked_;
  } else if (answer_ && answer_->cluster == answer.cluster) {
    answer_->token = answer.token;
  }
}

void Bootstrap::end_round() {
  has_leaders_answer_ = false;
  if (options_.auto_replaces && !has_data() && answer_ && !is_of_other_cluster(*answer_)) {
    if (answered_by_.empty()) return keep(Error{ErrorCode::kUnavailable, why_});
    if (const auto lost = lost_member(*answer_, own_urls_, stored_)) {
      step_ = Step::kReplacing;
      lost_ = lost;
      return environment_.peers.ask_to_replace(answered_by_, *answer_, *lost);
    }
  }
  keep(options_.named          ? choose_by_name()
       : options_.join.empty() ? choose_by_line()
                               : choose_by_id());
}

// The answer does not contain the substitute's id. The next round finds that id in the list of
// members, which also works if this answer is lost.
void Bootstrap::on_replacement_answer(const Status& answer) {
  VESPER_CHECK(step_ == Step::kReplacing);
  if (!is_path_unchanged()) return;
  if (!answer.ok()) {
    return keep(Error{ErrorCode::kUnavailable,
                      "waits to replace " + name_of(*lost_) + ": " + answer.error().message});
  }
  environment_.log.warn("the data directory is empty, so this node replaces " + name_of(*lost_) +
                        " under a new id (--auto-replace)");
  begin_round();
}

Result<Place> Bootstrap::choose_by_line() const {
  if (answer_) return place_at_line(options_.id, own_urls_.front(), stored_, *answer_);
  if (is_called_) return Error{ErrorCode::kUnavailable, why_};
  return Place{.id = options_.id};
}

Result<Place> Bootstrap::choose_by_name() {
  const MemberIdentity& own = *options_.named;
  if (answer_ && is_of_other_cluster(*answer_)) {
    environment_.log.warn(
        "the cluster at " + asked_ +
        " has another token, so this node founds a new one. To join "
        "that cluster, run `etcdctl member add`, and start this node with what it prints");
    auto place = choose_place(own, stored_, std::nullopt);
    if (place.ok()) place.value().other_cluster = answer_->cluster;
    answer_.reset();
    return place;
  }
  if (!answer_ && is_called_) return Error{ErrorCode::kUnavailable, why_};
  auto place = choose_place(own, stored_, answer_);
  const bool is_silent = !answer_ && !place.ok() && place.error().code == ErrorCode::kUnavailable;
  return is_silent ? Error{ErrorCode::kUnavailable, why_} : place;
}

// The id of a node with --join is normally the given one. The node's command stays valid after a
// substitute or a restore has given the node's machine another id.
NodeId Bootstrap::id_in(const PeerAnswer& list) const {
  if (has_data()) return id_of_directory(options_.id, *stored_, list);
  const raft::Member* const own =
      options_.auto_replaces ? own_member(list, own_urls_, stored_) : nullptr;
  return own != nullptr ? own->id : options_.id;
}

Result<Place> Bootstrap::choose_by_id() {
  // With --auto-replace, an empty node that the cluster refuses comes back here, and needs news.
  const bool is_known =
      kept_ && kept_->find(id_in(*kept_)) != nullptr && (has_data() || !options_.auto_replaces);
  Result<Place> place = answer_ ? place_of_id(id_in(*answer_), *answer_, options_.join.front())
                                : Error{ErrorCode::kUnavailable, why_};
  // An addition that is not committed may be undone, and its id given to another node.
  if (place.ok() && !has_data() && place.value().id != options_.id && !answer_->is_committed)
    return Error{ErrorCode::kUnavailable, "a change of the members is in progress"};
  if (!place.ok() && is_known) {
    // Fall back to the stored list of members. A removed node then starts too, and learns of its
    // removal from the members.
    environment_.log.warn("no list of members yet: " + place.error().message);
    environment_.log.inform("starts with the stored list of members");
    answer_.reset();
    place = place_of_id(id_in(*kept_), *kept_, options_.join.front());
  }
  if (place.ok()) place.value().is_member = is_known;
  if (place.ok() || (answer_ && answer_->is_of_leader && answer_->is_committed)) {
    is_final_ = true;
    return place;
  }
  return Error{ErrorCode::kUnavailable, place.error().message};
}

// --- The end of a round ---

void Bootstrap::keep(Result<Place> result) {
  result_ = std::move(result);
  step_ = Step::kKeeping;
  std::vector<storage::DiskOp> ops;
  // If the directory belongs to another node, do not write to it. This node will refuse it later.
  const bool is_own = !has_data() || (result_.ok() && result_.value().id == stored_->node);
  // A node that waits writes nothing, so that etcdutl can restore into its directory. But a node
  // that knows no peer must remember its cluster, or its next start would bootstrap another.
  if (answer_ && is_own && (result_.ok() || (is_alone_ && is_called_ && !kept_))) {
    kept_ = answer_;
    ops = storage::replace_file(kMembersFile, as_bytes(answer_->record));
  } else if (options_.named && result_.ok() && kept_) {
    // This node bootstraps a new cluster, so the stored list describes another cluster's members.
    kept_.reset();
    ops = storage::remove_file(kMembersFile);
  }
  if (options_.named && result_.ok()) {
    const std::string line = founding_line(options_.named->initial_cluster.digest());
    storage::append(result_.value().is_in_initial_cluster
                        ? storage::replace_file(kFoundingFile, as_bytes(line))
                        : storage::remove_file(kFoundingFile),
                    ops);
  }
  if (result_.ok() && is_substitute(result_.value().id))
    storage::append(storage::replace_file(storage::kSubstituteFile, as_bytes("1\n")), ops);
  ops.empty() ? on_disk_done({}) : submit(std::move(ops));
}

// A lost learner leaves the list when its substitute is added, and a lost voter stays at first.
bool Bootstrap::is_substitute(NodeId id) const {
  if (has_data() || !answer_) return false;
  const auto is_lost = [&](const raft::Member& each) {
    return each.id < id && each.address == answer_->find(id)->address;
  };
  return (lost_ && *lost_ < id) ||
         (answer_->find(id) != nullptr && std::ranges::any_of(answer_->members, is_lost));
}

void Bootstrap::submit(std::vector<storage::DiskOp> ops) {
  environment_.disk.submit({storage::DiskLane::kLog, ++ticket_, std::move(ops)});
}

void Bootstrap::on_disk_done(const Status& status) {
  VESPER_CHECK(step_ == Step::kPreparing || step_ == Step::kKeeping);
  if (step_ == Step::kPreparing) return status.ok() ? prepare() : finish(status.error());
  if (!status.ok()) {
    if (!result_.ok() || !result_.value().is_member) return finish(status.error());
    environment_.log.warn(status.error().message + ": keeps the older list of members");
  }
  if (result_.ok() || is_final_ || result_.error().code != ErrorCode::kUnavailable)
    return finish(result_);
  pause(result_.error().message);
}

void Bootstrap::pause(const std::string& why) {
  if (std::exchange(said_, why) != why) {
    environment_.log.warn(
        (options_.finds_id_by_url() ? "has not found its id yet: " : "no list of members yet: ") +
        why);
  }
  step_ = Step::kPausing;
  asks_at_ = environment_.clock.now() +
             options_.waits.of(options_.auto_replaces ? kLongAskingPause : kAskingPause);
  if (asks_at_ < gives_up_at_) return;
  const char* const what =
      options_.named ? "join the cluster" : "get a list of members with this node";
  finish(
      Error{ErrorCode::kUnavailable, fmt::format("could not {} within {} ms: {}", what,
                                                 options_.timeout.nanoseconds() / 1'000'000, why)});
}

void Bootstrap::on_time() {
  if (environment_.clock.now() >= next_deadline() && is_path_unchanged()) begin_round();
}

void Bootstrap::finish(Result<Place> result) {
  result_ = std::move(result);
  step_ = Step::kDone;
}

}  // namespace vesper::node
