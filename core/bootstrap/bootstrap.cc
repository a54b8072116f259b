#include "core/bootstrap/bootstrap.h"

#include <fmt/format.h>

#include "core/storage/small_file.h"

namespace vesper::node {

namespace {

constexpr FixedWait kAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(200)};
// The pause between two rounds of asking the peers is longer with --auto-replace, because the node
// may then wait for hours.
constexpr FixedWait kLongAskingPause{WaitKind::kMemberRepeat, Duration::milliseconds(500)};
// Holds the last usable list of members. A node that has joined needs the list to start when no
// member answers: a new member's Raft log is empty, and --join does not give the node's own
// address. The file also reminds an empty node that its cluster exists.
constexpr const char* kMembersFile = "members";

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
  const bool has_data = stored_ && stored_->formed();
  if (options_.named && has_data) return restart_by_name();
  if (has_line && has_data) return finish(restart_by_line());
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
  if (!options_.finds_id_by_url()) return;
  const raft::Urls own_urls = options_.own_urls();
  std::ranges::remove_copy(options_.ip_list, std::back_inserter(peers_), own_urls.front());
  if (!peers_.empty() && !options_.auto_replaces) return;

  // Look for evidence that the cluster exists. A member's message to this node (options_.caller) is
  // such evidence, but no member sends one between `member remove` and `member add`. So the
  // evidence that an earlier start has left on disk counts too.
  raft::Urls cluster;
  if (options_.had_data) cluster = peers_;
  if (kept_ && !is_of_other_cluster(*kept_)) cluster = peers_in(*kept_, own_urls);
  if (!options_.caller.empty()) cluster = {options_.caller};
  is_called_ = !cluster.empty();
  if (!is_called_) return;
  environment_.log.warn("founds no cluster, because one exists at " + raft::joined(cluster) +
                        ". To begin a new one, stop its members and empty the data directory");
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
    why_ = asked_ +
           " belongs to another cluster than this data directory; to join it, use an "
           "empty one";
    return;
  }
  // In later rounds, also ask the members that this answer lists. The configured list of peers may
  // be out of date, and the answering peer may be about to leave the cluster.
  if (options_.finds_id_by_url()) add_peers(peers_in(answer, options_.own_urls()));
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
  if (options_.auto_replaces && answer_ && !is_of_other_cluster(*answer_)) {
    if (answered_by_.empty()) return keep(Error{ErrorCode::kUnavailable, why_});
    if (const auto lost = lost_member(*answer_, options_.own_urls(), stored_)) {
      step_ = Step::kReplacing;
      lost_ = *lost;
      return environment_.peers.ask_to_replace(answered_by_, *answer_, lost_);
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
  if (!answer.ok()) {
    return keep(Error{ErrorCode::kUnavailable,
                      "waits to replace " + name_of(lost_) + ": " + answer.error().message});
  }
  environment_.log.warn("the data directory is empty, so this node replaces " + name_of(lost_) +
                        " under a new id (--auto-replace)");
  begin_round();
}

Result<Place> Bootstrap::choose_by_line() const {
  if (answer_) return place_at_line(options_.id, options_.own_urls().front(), stored_, *answer_);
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

Result<Place> Bootstrap::choose_by_id() {
  const bool is_known = kept_ && kept_->find(options_.id) != nullptr;
  Result<Place> place = answer_ ? place_of_id(options_.id, *answer_, options_.join.front())
                                : Error{ErrorCode::kUnavailable, why_};
  if (!place.ok() && is_known) {
    // Fall back to the stored list of members. A removed node then starts too, and learns of its
    // removal from the members.
    environment_.log.warn("no list of members yet: " + place.error().message);
    environment_.log.inform("starts with the stored list of members");
    answer_.reset();
    place = place_of_id(options_.id, *kept_, options_.join.front());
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
  const bool is_own = options_.finds_id_by_url() || !stored_ || stored_->node == options_.id;
  if (answer_ && is_own && (result_.ok() || ((is_called_ || options_.auto_replaces) && !kept_))) {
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
  ops.empty() ? on_disk_done({}) : submit(std::move(ops));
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
  if (environment_.clock.now() >= next_deadline()) begin_round();
}

void Bootstrap::finish(Result<Place> result) {
  result_ = std::move(result);
  step_ = Step::kDone;
}

}  // namespace vesper::node
