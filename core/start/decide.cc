#include "core/start/decide.h"

#include <fmt/format.h>

#include "core/node/api/advice.h"
#include "core/node/members/membership.h"

namespace vesper::node {

namespace {

// --- A directory with data ---

// The initial cluster gives the peers' ids only if this directory was bootstrapped from it.
Place restart_by_name(const Intent& intent, const OwnFiles& own) {
  const bool is_initial = intent.id.ok() && intent.id.value() == own.identity->node &&
                          intent.initial_members.size() == own.identity->founders.size() &&
                          own.founding_line == founding_line(intent.initial_cluster.digest());
  return {.id = own.identity->node,
          .is_in_initial_cluster = is_initial,
          .members = own.members.value_or(PeerAnswer()).members,
          .is_member = true};
}

// The id is normally the number of the node's line in the ip list. But if the data directory
// belongs to a substitute for that line's member, the node takes the substitute's id. With any
// other member's directory, the id stays the line's number, so the node refuses the directory.
Place restart_by_line(const Intent& intent, const OwnFiles& own) {
  const raft::Urls& list = intent.initial_members;
  const NodeId id = own.identity->node;
  // The stored list has the address with which the directory's member joined, and a substitute has
  // the address of this node's line. If that list is damaged or outdated, and --auto-replace is
  // set, any id beyond the end of the ip list counts as a substitute.
  const raft::Member* const joined = own.members ? own.members->find(id) : nullptr;
  const auto has_its_address = [&](const std::string& line) {
    return joined != nullptr && is_same_address(line, joined->address);
  };
  const bool is_substitute = std::ranges::any_of(list, has_its_address)
                                 ? has_its_address(intent.own_urls.front())
                                 : intent.auto_replaces && id.value() >= list.size();
  if (id == intent.id.value() || !is_substitute)
    return {.id = intent.id.value(), .is_in_initial_cluster = true};
  return {.id = id, .members = own.members.value_or(PeerAnswer()).members, .is_member = true};
}

// --- Whom to ask ---

// What shows that the cluster exists, so that an empty node must not bootstrap one.
struct Evidence {
  raft::Urls cluster;  // empty: nothing does
  std::string reasons;
  std::string remedy = "stop its members";

  void add(const raft::Urls& urls, const char* reason, const char* step) {
    if (urls.empty()) return;
    cluster = urls;
    reasons += (reasons.empty() ? "" : "; ") + std::string(reason);
    remedy += step;
  }
};

// A member's call is such evidence, but no member calls between `member remove` and `member add`.
// So the evidence that an earlier start has left on disk counts too.
Evidence evidence_for(const Intent& intent, const DirectoryFacts& facts, const Heard& heard) {
  Evidence found;
  if (intent.has_join() || !intent.listens()) return found;
  if (facts.has_wal_marker())
    found.add(intent.peers, "--wal-dir has a member's marker", ", empty --wal-dir too");
  if (const auto& kept = facts.own->members;
      kept && !has_other_token(*kept, intent, facts.own->identity)) {
    found.add(peers_in(*kept, heard.own_urls), "the file `members` lists it",
              ", empty the data directory");
  }
  if (!heard.caller.empty()) found.add({heard.caller}, "a member has called", "");
  return found;
}

Decision ask(const Intent& intent, const Evidence& evidence) {
  raft::Urls peers = intent.peers;
  peers.insert(peers.end(), evidence.cluster.begin(), evidence.cluster.end());
  return {Decision::Ask{std::move(peers)}};
}

std::string warning_about(const Evidence& evidence) {
  return fmt::format(
      "founds no cluster, because one exists at {} ({}). Check --data-dir, and that its volume is "
      "mounted. To give up that cluster and begin a new one, {}, and restart this node",
      raft::joined(evidence.cluster), evidence.reasons, evidence.remedy);
}

// --- After a round of asking ---

Decision from(Result<Place> place, bool keeps_answer) {
  if (place.ok()) return {Decision::Run{std::move(place.value()), keeps_answer}};
  if (place.error().code == ErrorCode::kUnavailable) return {Decision::Wait{place.error().message}};
  return {Decision::Refuse{place.error()}};
}

// No cluster is known, so the node takes part in a bootstrap, or waits for a request for one.
Decision begin(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  // `etcdctl member add` prints the state `existing`, and the new member's id is not the initial
  // one. With --auto-replace, the state may also be that of a command which never changes.
  if (intent.is_named() && !intent.may_bootstrap && !(intent.auto_replaces && intent.id.ok())) {
    if (!intent.peers.empty()) return {Decision::Wait{heard.why}};
    return {Decision::Refuse{
        {ErrorCode::kMismatch,
         "the data directory is empty, and the initial cluster names no other member of the "
         "existing cluster. Give the one that `etcdctl member add` prints"}}};
  }
  if (own.was_called) {
    const std::string why =
        "the data directory is empty, but a member of an existing cluster has called this node "
        "before, so it bootstraps no cluster. To give up that cluster, stop its members, and empty "
        "the directory. Otherwise start them. " +
        std::string(kRepairOfLostDisk);
    if (intent.auto_replaces) return {Decision::Wait{why}};
    return {Decision::Refuse{{ErrorCode::kMismatch, why}}};
  }
  if (!intent.id.ok()) return {Decision::Refuse{intent.id.error()}};
  return {Decision::Run{{.id = intent.id.value(), .is_in_initial_cluster = true}}};
}

Decision begin_beside_other_cluster(const Intent& intent, const Heard& heard) {
  Decision decision = begin(intent, OwnFiles(), heard);
  if (auto* const run = std::get_if<Decision::Run>(&decision.what))
    run->place.other_cluster = heard.answer->cluster;
  decision.warnings.push_back(
      "the cluster at " + heard.answered_by +
      " has another token, so this node founds a new one. To join that cluster, run `etcdctl "
      "member add`, and start this node with what it prints");
  return decision;
}

// The id of a node with --join is normally the given one. The node's command stays valid after a
// substitute or a restore has given the node's machine another id.
NodeId id_in(const PeerAnswer& list, const Intent& intent, const OwnFiles& own,
             const Heard& heard) {
  const NodeId given = intent.id.value();
  if (own.has_data()) return id_of_directory(given, *own.identity, list);
  const raft::Member* const found =
      intent.auto_replaces ? own_member(list, heard.own_urls, own.identity) : nullptr;
  return found != nullptr ? found->id : given;
}

Decision choose_by_id(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  const PeerAnswer* const answer = heard.answered_by.empty() ? nullptr : &*heard.answer;
  const auto place_in = [&](const PeerAnswer& list) {
    return place_of_id(id_in(list, intent, own, heard), list, intent.peers.front());
  };
  Result<Place> place = answer ? place_in(*answer) : Error{ErrorCode::kUnavailable, heard.why};
  // A restored cluster gives the ids of members that were added after the backup to other nodes.
  if (place.ok() && own.has_data() && place.value().id == own.identity->node) {
    const Incarnation listed = answer->find(own.identity->node)->incarnation;
    if (listed != own.identity->incarnation &&
        own.identity->node.value() >= own.identity->founders.size())
      place = superseded_directory(own.identity->node, heard.answered_by + " says that ");
  }
  // An addition that is not committed may be undone, and its id given to another node.
  if (place.ok() && !own.has_data() && place.value().id != intent.id.value() &&
      !answer->is_committed)
    return {Decision::Wait{"a change of the members is in progress"}};
  // With --auto-replace, the cluster may have refused the stored id of an empty node.
  const bool is_known =
      own.members && place_in(*own.members).ok() && (own.has_data() || !intent.auto_replaces);
  if (place.ok()) {
    place.value().is_member = is_known;
    return from(std::move(place), true);
  }
  if (is_known) {
    // A removed node starts too, and learns of its removal from the members.
    Place stored = place_in(*own.members).value();
    stored.is_member = true;
    return {Decision::Run{std::move(stored)},
            {"no list of members yet: " + place.error().message,
             "starts with the stored list of members"}};
  }
  const bool is_certain = answer && answer->is_of_leader && answer->is_committed;
  if (is_certain) return {Decision::Refuse{place.error()}};
  return {Decision::Wait{place.error().message}};
}

raft::Urls silent_initial_members(const Intent& intent, const Heard& heard) {
  raft::Urls silent = intent.initial_members;
  std::erase_if(silent, [&](const std::string& url) {
    return std::ranges::count(intent.peers, url) == 0 ||
           std::ranges::count(heard.empty_peers, url) > 0;
  });
  return silent;
}

Decision choose(const Intent& intent, const OwnFiles& own, const Heard& heard,
                const Evidence& evidence) {
  const std::optional<PeerAnswer>& answer = heard.answer;
  if (answer && has_other_token(*answer, intent, own.identity))
    return begin_beside_other_cluster(intent, heard);
  if (answer && intent.auto_replaces && !own.has_data()) {
    if (heard.answered_by.empty()) return {Decision::Wait{heard.why}};
    if (const auto lost = lost_member(*answer, heard.own_urls, own.identity))
      return {Decision::Replace{*lost}};
  }
  if (intent.has_join()) return choose_by_id(intent, own, heard);
  if (answer) return from(place_among(*answer, intent, heard.own_urls, own.identity), true);
  if (!evidence.cluster.empty()) return {Decision::Wait{heard.why}};
  // A bootstrap needs all initial members anyway. Until then, one of them may come up with data,
  // and this process can still become a substitute.
  const raft::Urls silent = silent_initial_members(intent, heard);
  if (intent.auto_replaces && !silent.empty()) {
    return {Decision::Wait{heard.why + ". Without a cluster's answer, this node waits for " +
                           raft::joined(silent) + ": a new cluster needs all its initial members" +
                           (intent.may_bootstrap ? "" : ", and then vesperctl init")}};
  }
  return begin(intent, own, heard);
}

}  // namespace

bool must_remember(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  return intent.peers.empty() && !heard.caller.empty() && !own.members;
}

Decision decide(const Intent& intent, const DirectoryFacts& facts, const Heard& heard) {
  if (!facts.missing_mount.empty()) return {Decision::AwaitMount{}};
  if (!facts.own) {
    if (Status usable = check_path(intent, facts); !usable.ok())
      return {Decision::Refuse{usable.error()}};
    return {Decision::Prepare{}, warnings_about(intent, facts)};
  }
  const OwnFiles& own = *facts.own;
  if (own.has_data() && own.is_second_cluster) {
    return {Decision::Refuse{
        {ErrorCode::kMismatch, "another cluster has had a member at this node's address. " +
                                   std::string(kRepairOfSecondCluster)}}};
  }
  if (own.has_data() && intent.is_named()) return {Decision::Run{restart_by_name(intent, own)}};
  if (own.has_data() && intent.has_ip_list()) return {Decision::Run{restart_by_line(intent, own)}};
  if (intent.has_ip_list() && !intent.auto_replaces) return begin(intent, own, heard);

  const Evidence evidence = evidence_for(intent, facts, heard);
  Decision decision =
      heard.has_asked ? choose(intent, own, heard, evidence) : ask(intent, evidence);
  if (!evidence.cluster.empty() && !std::holds_alternative<Decision::Run>(decision.what))
    decision.warnings.push_back(warning_about(evidence));
  // The peers that the node knows may all be gone or stale, and a node cannot change its id.
  const bool is_final = std::holds_alternative<Decision::Run>(decision.what) ||
                        std::holds_alternative<Decision::Refuse>(decision.what);
  const bool is_certain = heard.has_listened || (heard.answer && heard.answer->is_of_leader);
  if (is_final && !is_certain && intent.listens() && !own.has_data()) return {Decision::Listen{}};
  return decision;
}

}  // namespace vesper::node
