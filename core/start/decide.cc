#include "core/start/decide.h"

#include <fmt/format.h>

namespace vesper::node {

namespace {

// After so many rounds without an answer, the members that a waiting node knows may all be gone.
constexpr std::uint32_t kSilentRoundsMax = 20;

// --- A directory with data ---

Decision restart_by_name(const ByName& named, const OwnFiles& own) {
  Place place = choose_place(named, own.identity, std::nullopt).value();
  if (own.founding_line != founding_line(named.initial_cluster.digest()))
    place.is_in_initial_cluster = false;
  if (own.members) place.members = own.members->members;
  return {Decision::Run{std::move(place)}};
}

// The id is normally the number of the node's line in the ip list. But if the data directory
// belongs to a substitute for that line's member, the node takes the substitute's id. With any
// other member's directory, the id stays the line's number, so the node refuses the directory.
Place restart_by_line(const Intent& intent, const OwnFiles& own) {
  const ByLine& given = *intent.by_line();
  const NodeId id = own.identity->node;
  // The stored list has the address with which the directory's member joined, and a substitute has
  // the address of this node's line. If that list is damaged or outdated, and --auto-replace is
  // set, any id beyond the end of the ip list counts as a substitute.
  const raft::Member* const joined = own.members ? own.members->find(id) : nullptr;
  const auto has_its_address = [&](const std::string& line) {
    return joined != nullptr && is_same_address(line, joined->address);
  };
  const bool is_substitute = std::ranges::any_of(given.ip_list, has_its_address)
                                 ? has_its_address(given.url())
                                 : intent.auto_replaces && id.value() >= given.ip_list.size();
  if (id == given.line || !is_substitute) return {.id = given.line};
  return {.id = id, .members = own.members.value_or(PeerAnswer()).members, .is_member = true};
}

// --- Whom to ask ---

raft::Urls listed_peers(const Intent& intent) {
  if (intent.by_name() != nullptr) return peers_to_ask(*intent.by_name());
  if (intent.by_join() != nullptr) return intent.by_join()->members;
  raft::Urls peers = intent.by_line()->ip_list;
  std::erase(peers, intent.by_line()->url());
  return peers;
}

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
  const raft::Urls peers = listed_peers(intent);
  Evidence found;
  if (intent.by_join() != nullptr || (!peers.empty() && !intent.auto_replaces)) return found;
  if (facts.has_wal_marker())
    found.add(peers, "--wal-dir has a member's marker", ", empty --wal-dir too");
  if (const auto& kept = facts.own->members; kept && !has_other_token(intent, *facts.own, *kept)) {
    found.add(peers_in(*kept, heard.own_urls), "the file `members` lists it",
              ", empty the data directory");
  }
  if (!heard.caller.empty()) found.add({heard.caller}, "a member has called or answered", "");
  return found;
}

Decision ask(const Intent& intent, const Evidence& evidence, const Heard& heard) {
  raft::Urls peers = listed_peers(intent);
  peers.insert(peers.end(), evidence.cluster.begin(), evidence.cluster.end());
  if (!heard.caller.empty()) peers.push_back(heard.caller);
  Decision decision{Decision::Ask{std::move(peers)}};
  if (evidence.cluster.empty()) return decision;
  decision.warnings.push_back(fmt::format(
      "founds no cluster, because one exists at {} ({}). Check --data-dir, and that its volume is "
      "mounted. To give up that cluster and begin a new one, {}, and restart this node",
      raft::joined(evidence.cluster), evidence.reasons, evidence.remedy));
  return decision;
}

// --- After a round of asking ---

Decision from(Result<Place> place, bool keeps_answer) {
  if (place.ok()) return {Decision::Run{std::move(place.value()), keeps_answer}};
  if (place.error().code == ErrorCode::kUnavailable) return {Decision::Wait{place.error().message}};
  return {Decision::Refuse{place.error()}};
}

Decision begin_by_line(const ByLine& given) {
  Decision decision{Decision::Run{{.id = given.line, .may_bootstrap = !given.is_existing}}};
  if (given.is_existing) {
    decision.warnings.emplace_back(
        "the data directory is empty, and this node bootstraps no cluster (--initial-cluster-state "
        "existing). Check --data-dir, and that its volume is mounted");
  }
  return decision;
}

Decision choose_by_name(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  const ByName& named = *intent.by_name();
  if (heard.answer && has_other_token(intent, own, *heard.answer)) {
    auto place = choose_place(named, own.identity, std::nullopt);
    if (place.ok()) place.value().other_cluster = heard.answer->cluster;
    Decision decision = from(std::move(place), false);
    decision.warnings.push_back(
        "the cluster at " + heard.answered_by +
        " has another token, so this node founds a new one. To join that cluster, run `etcdctl "
        "member add`, and start this node with what it prints");
    return decision;
  }
  auto place = choose_place(named, own.identity, heard.answer);
  if (!heard.answer && !place.ok() && place.error().code == ErrorCode::kUnavailable)
    return {Decision::Wait{heard.why}};
  return from(std::move(place), heard.answer.has_value());
}

// The id of a node with --join is normally the given one. The node's command stays valid after a
// substitute or a restore has given the node's machine another id.
NodeId id_in(const PeerAnswer& list, const Intent& intent, const OwnFiles& own,
             const Heard& heard) {
  const NodeId given = intent.by_join()->id;
  if (own.has_data()) return id_of_directory(given, *own.identity, list);
  const raft::Member* const found =
      intent.auto_replaces ? own_member(list, heard.own_urls, own.identity) : nullptr;
  return found != nullptr ? found->id : given;
}

Decision choose_by_id(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  const ByJoin& given = *intent.by_join();
  const PeerAnswer* const answer = heard.answered_by.empty() ? nullptr : &*heard.answer;
  const auto place_in = [&](const PeerAnswer& list) {
    return place_of_id(id_in(list, intent, own, heard), list, given.members.front());
  };
  Result<Place> place = answer ? place_in(*answer) : Error{ErrorCode::kUnavailable, heard.why};
  // An addition that is not committed may be undone, and its id given to another node.
  if (place.ok() && !own.has_data() && place.value().id != given.id && !answer->is_committed)
    return {Decision::Wait{"a change of the members is in progress"}};
  // With --auto-replace, an empty node that the cluster refuses comes back here, and needs news.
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

// A waiting node has no port open, so members that it has never heard of cannot call it. So after a
// long silence it runs under its old id, bootstraps nothing, and asks again after the first call.
std::optional<Place> place_to_listen(const Intent& intent, const OwnFiles& own,
                                     const Heard& heard) {
  if (heard.silent_rounds < kSilentRoundsMax || !heard.may_listen) return std::nullopt;
  std::optional<Place> place;
  if (heard.answer) {
    if (const auto lost = lost_member(*heard.answer, heard.own_urls, own.identity))
      place = place_of_id(*lost, *heard.answer, {}).value();
  } else if (!heard.caller.empty() && !own.members) {
    if (intent.by_line() != nullptr) place = Place{.id = intent.by_line()->line};
    if (intent.by_name() != nullptr) {
      if (auto initial = choose_place(*intent.by_name(), own.identity, std::nullopt); initial.ok())
        place = std::move(initial.value());
    }
  }
  if (!place) return place;
  place->may_bootstrap = false;
  place->only_listens = true;
  return place;
}

}  // namespace

bool has_other_token(const Intent& intent, const OwnFiles& own, const PeerAnswer& answer) {
  return intent.by_name() != nullptr && has_other_token(answer, *intent.by_name(), own.identity);
}

bool must_remember(const Intent& intent, const OwnFiles& own, const Heard& heard) {
  return intent.by_join() == nullptr && listed_peers(intent).empty() && !heard.caller.empty() &&
         !own.members;
}

Decision decide(const Intent& intent, const DirectoryFacts& facts, const Heard& heard) {
  if (!facts.missing_mount.empty()) return {Decision::AwaitMount{}};
  if (!facts.own) {
    if (Status usable = check_path(intent, facts); !usable.ok())
      return {Decision::Refuse{usable.error()}};
    return {Decision::Prepare{}, warnings_about(intent, facts)};
  }
  const OwnFiles& own = *facts.own;
  const ByLine* const line = intent.by_line();
  if (intent.by_name() != nullptr && own.has_data()) return restart_by_name(*intent.by_name(), own);
  if (line != nullptr && own.has_data()) return {Decision::Run{restart_by_line(intent, own)}};
  if (line != nullptr && !intent.auto_replaces) return begin_by_line(*line);

  const Evidence evidence = evidence_for(intent, facts, heard);
  if (!heard.has_asked) return ask(intent, evidence, heard);
  const std::optional<PeerAnswer>& answer = heard.answer;
  if (intent.auto_replaces && !own.has_data()) {
    if (std::optional<Place> place = place_to_listen(intent, own, heard)) {
      return {Decision::Run{std::move(*place)},
              {"no known member answers, so this node opens its port, and waits for a call"}};
    }
    if (answer && !has_other_token(intent, own, *answer)) {
      if (heard.answered_by.empty()) return {Decision::Wait{heard.why}};
      if (const auto lost = lost_member(*answer, heard.own_urls, own.identity))
        return {Decision::Replace{*lost}};
    }
  }
  if (!answer && !evidence.cluster.empty()) return {Decision::Wait{heard.why}};
  if (intent.by_name() != nullptr) return choose_by_name(intent, own, heard);
  if (line == nullptr) return choose_by_id(intent, own, heard);
  if (!answer) return begin_by_line(*line);
  Result<Place> place = place_at_line(line->line, heard.own_urls.front(), own.identity, *answer);
  if (place.ok()) place.value().may_bootstrap = !line->is_existing;
  return from(std::move(place), true);
}

}  // namespace vesper::node
