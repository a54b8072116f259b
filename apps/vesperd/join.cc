#include "apps/vesperd/join.h"

#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <thread>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/part_file.h"
#include "core/node/place.h"
#include "net/disk/posix_disk.h"
#include "net/peers/address_book.h"
#include "net/peers/member_list.h"

namespace vesper {

namespace {

using Clock = std::chrono::steady_clock;
using net::LogLevel;

constexpr std::chrono::milliseconds kAnswerTimeout{1000};
constexpr std::chrono::milliseconds kPause{200};
constexpr const char* kFile = "members";
constexpr const char* kFoundingFile = "initial-cluster";

std::string name(NodeId id) {
  return fmt::format("n{}", id.value());
}

// --- The stored answer ---

std::optional<net::MemberList> kept_members(const std::string& directory, net::Logger& logger) {
  const std::string file = directory + "/" + kFile;
  std::ifstream in(file, std::ios::binary);
  if (!in) return std::nullopt;
  const std::string text{std::istreambuf_iterator<char>(in), std::istreambuf_iterator<char>()};
  auto list = net::parse_member_file(text);
  if (list.ok()) return std::move(list.value());
  logger.line(LogLevel::kWarning, file + ": " + list.error().message +
                                      ": asks the members again, as at the first start");
  return std::nullopt;
}

// --- Asking ---

std::optional<net::MemberList> ask(ctl::Api& api, const std::string& address, std::string& why) {
  const ctl::Reply reply = api.send(address, "GET", "/members", {});
  if (reply.delivery != ctl::Delivery::kAnswered) {
    why = address + " does not answer";
    return std::nullopt;
  }
  if (!reply.is_success) {
    why = address + " is not in a cluster at the moment";
    return std::nullopt;
  }
  auto list = net::parse_member_list(reply.body);
  if (list.ok()) return std::move(list.value());
  why = address + ": " + list.error().message;
  return std::nullopt;
}

// Prefers the leader's answer: a node that is behind may not know a new member yet.
std::optional<net::MemberList> ask_for_leader(ctl::Api& api, const std::string& address,
                                              std::string& why) {
  auto list = ask(api, address, why);
  const net::MemberLine* const leader = list && list->leader ? list->find(*list->leader) : nullptr;
  if (!list || list->is_of_leader()) return list;
  const std::string& at = leader != nullptr ? leader->address : list->leader_address;
  if (at.empty()) return list;
  std::string unused;
  auto of_leader = ask(api, at, unused);
  return of_leader ? of_leader : list;
}

Result<Join> join_by(const net::MemberList& list, const JoinOptions& options, bool is_kept) {
  const NodeId id = options.id;
  // A stored list may be from before the cluster got TLS.
  const net::AddressBook scheme({}, net::parse_address(options.ask.front()).value().is_tls());
  Join join{.addresses = {}, .others = {}, .record = net::to_json(list), .is_kept = is_kept};
  for (const net::MemberLine& member : list.members) {
    auto address = net::parse_address(scheme.spelt(member.address));
    if (member.id == id && !address.ok()) return address.error();
    if (address.ok()) join.addresses.emplace(member.id, std::move(address.value()));
    if (member.id != id) join.others.push_back(member.id);
  }
  return join;
}

// Why the node cannot start with this list.
Error refusal(const net::MemberList& list, const JoinOptions& options) {
  const std::string id = name(options.id);
  if (options.id.value() < list.next_id) {
    return {ErrorCode::kRemoved, id +
                                     " was removed from the cluster, and ids are never used again. "
                                     "Get a new id with: vesperctl member add " +
                                     options.ask.front() + " http://<this host>:<port>"};
  }
  return {ErrorCode::kUnavailable,
          id + " is not a member of the cluster. Get an id with: vesperctl member add " +
              options.ask.front() + " http://<this host>:<port>"};
}

// --- Without an id ---

using Stored = std::optional<storage::Identity>;

Result<Stored> identity_in(const std::string& directory) {
  std::error_code ignored;  // the node reports it when it opens the directory
  if (!std::filesystem::is_directory(directory, ignored)) return Stored();
  auto disk = net::PosixDisk::open({.directory = directory, .writes = false});
  if (!disk.ok()) return disk.error();
  return storage::read_identity(*disk.value());
}

std::optional<node::PeerAnswer> answer_in(const std::optional<net::MemberList>& list) {
  if (!list) return std::nullopt;
  node::PeerAnswer answer{.is_committed = list->is_committed, .is_of_leader = list->is_of_leader()};
  for (const net::MemberLine& line : list->members) {
    answer.members.push_back(
        {.id = line.id,
         .standing = line.standing == "learner" ? raft::Standing::kLearner : raft::Standing::kVoter,
         .incarnation = Incarnation(std::strtoull(line.incarnation.c_str(), nullptr, 16)),
         .address = line.address,
         .more_addresses = line.more_addresses});
  }
  return answer;
}

// Replaces `list` by the leader's, or else by any.
void ask_peers(const raft::Urls& peers, std::optional<net::MemberList>& list, std::string& why) {
  ctl::Api api(kAnswerTimeout);
  for (const std::string& peer : peers) {
    auto answer = ask_for_leader(api, peer, why);
    if (!answer) continue;
    list = std::move(answer);
    if (list->is_of_leader()) return;
  }
}

std::string founding_of(const node::MemberIdentity& own) {
  return fmt::format("{:016x}", own.initial_cluster.digest());
}

// If not, the initial cluster says nothing about ids: those of an ip list follow its lines.
bool has_founded(const PlaceOptions& options) {
  std::string kept;
  std::ifstream(options.data_directory + "/" + kFoundingFile) >> kept;
  return kept == founding_of(options.identity);
}

// The peer URLs of a cluster that has called this empty node, now or at an earlier start.
raft::Urls callers_of(const PlaceOptions& options, net::Logger& logger) {
  if (!options.caller.empty()) return {options.caller};
  raft::Urls urls;
  const auto kept = kept_members(options.data_directory, logger);
  if (!kept) return urls;
  for (const net::MemberLine& member : kept->members) {
    if (net::parse_address(member.address).ok() &&
        std::ranges::count(options.identity.peer_urls, member.address) == 0)
      urls.push_back(member.address);
  }
  return urls;
}

// Nobody calls between `member remove` and `member add`, and a supervisor may start the node then.
Status keep_callers(const std::string& directory, const net::MemberList& list) {
  const auto locked = net::PosixDisk::open({.directory = directory});
  if (!locked.ok()) return locked.error();
  return keep_members(directory, net::to_json(list));
}

// `list` gets the answer that has decided, if any.
Result<node::Place> wait_for_place(const PlaceOptions& options, const Stored& stored,
                                   std::optional<net::MemberList>& list, net::Logger& logger) {
  const Clock::time_point end = Clock::now() + options.timeout;
  raft::Urls peers = node::peers_to_ask(options.identity);
  const raft::Urls callers = peers.empty() ? callers_of(options, logger) : raft::Urls();
  if (!callers.empty()) {
    peers = callers;
    logger.line(LogLevel::kWarning,
                "founds no cluster, because one exists at " + raft::joined(callers) +
                    ". To begin a new one, stop its members and empty the data directory");
  }
  for (std::string said;; std::this_thread::sleep_for(kPause)) {
    std::string why;
    const bool had_list = list.has_value();
    ask_peers(peers, list, why);
    if (!callers.empty() && list && !had_list)
      VESPER_TRY(keep_callers(options.data_directory, *list));
    auto place = list || callers.empty()
                     ? node::choose_place(options.identity, stored, answer_in(list))
                     : Error{ErrorCode::kUnavailable, why};
    if (place.ok() || place.error().code != ErrorCode::kUnavailable) return place;
    if (list) why = place.error().message;
    if (why != said) logger.line(LogLevel::kWarning, "has not found its id yet: " + why);
    said = why;
    if (Clock::now() + kPause < end) continue;
    return Error{ErrorCode::kUnavailable, fmt::format("could not join the cluster within {} ms: {}",
                                                      options.timeout.count(), why)};
  }
}

// They count until the log has others.
Result<net::Addresses> first_addresses(const raft::Urls& own_urls, const node::NodeConfig& config,
                                       const std::optional<net::MemberList>& list) {
  const auto own = net::parse_address(*std::min_element(own_urls.begin(), own_urls.end()));
  if (!own.ok()) return own.error();
  net::Addresses addresses{{config.id, own.value()}};
  const net::AddressBook scheme({}, own.value().is_tls());
  const auto add = [&](NodeId id, const std::string& line) {
    if (auto address = net::parse_address(scheme.spelt(line)); address.ok())
      addresses.emplace(id, std::move(address.value()));
  };
  for (std::uint32_t id = 0; id < config.addresses.size(); ++id)
    add(NodeId(id), config.addresses[id]);
  if (!list) return addresses;
  for (const net::MemberLine& member : list->members) add(member.id, member.address);
  return addresses;
}

}  // namespace

Result<Join> find_place(const PlaceOptions& options, node::NodeConfig& node, net::Logger& logger) {
  const node::MemberIdentity& own = options.identity;
  VESPER_CHECK(!own.peer_urls.empty());
  VESPER_TRY(raft::check_profile(own.profile));
  const Result<Stored> found = identity_in(options.data_directory);
  if (!found.ok()) return found.error();
  const Stored& stored = found.value();
  const bool is_member = stored && stored->formed();
  auto list = is_member ? kept_members(options.data_directory, logger) : std::nullopt;
  auto place = is_member ? node::choose_place(own, stored, std::nullopt)
                         : wait_for_place(options, stored, list, logger);
  if (!place.ok()) return place.error();
  if (is_member && !has_founded(options)) place.value().is_in_initial_cluster = false;
  const bool founds = !is_member && place.value().is_in_initial_cluster;
  node::take_place(own, place.value(), node);
  logger.set_node(node.id);
  logger.line(LogLevel::kInfo,
              fmt::format("{} is {}, according to {}", own.profile.name, name(node.id),
                          is_member ? "its data directory"
                          : list    ? "the running cluster"
                                    : "the initial cluster"));
  if (is_member && stored->format < kVersion3) {
    logger.line(LogLevel::kWarning,
                "the other members learn this node's name and client URLs only after vesperctl "
                "raise-version");
  }
  auto addresses = first_addresses(own.peer_urls, node, list);
  if (!addresses.ok()) return addresses.error();
  return Join{.addresses = std::move(addresses.value()),
              .others = node.join_by,
              .record = list && !is_member ? net::to_json(*list) : std::string(),
              .is_kept = is_member,
              .founding = founds ? founding_of(own) : std::string()};
}

Result<Join> ask_members(const JoinOptions& options, net::Logger& logger) {
  const auto kept = kept_members(options.data_directory, logger);
  const bool is_known = kept && kept->find(options.id) != nullptr;
  const Clock::time_point end = Clock::now() + options.timeout;
  ctl::Api api(kAnswerTimeout);
  std::string said;
  while (true) {
    std::string why;
    for (const std::string& address : options.ask) {
      const auto list = ask_for_leader(api, address, why);
      if (!list) continue;
      if (kept && kept->cluster != list->cluster) {
        why = address +
              " belongs to another cluster than this data directory; to join it, use an empty one";
        continue;
      }
      if (list->find(options.id) != nullptr) return join_by(*list, options, is_known);
      why = refusal(*list, options).message;
      // With a stored list, a removed node starts, and the members tell it about its removal.
      if (list->is_of_leader() && list->is_committed && !is_known) return refusal(*list, options);
    }
    if (why != said) logger.line(LogLevel::kWarning, "no list of members yet: " + why);
    said = why;
    if (is_known) {
      logger.line(LogLevel::kInfo, "starts with the stored list of members");
      return join_by(*kept, options, is_known);
    }
    if (Clock::now() + kPause >= end) {
      return Error{ErrorCode::kUnavailable,
                   fmt::format("could not get a list of members with this node within {} ms: {}",
                               options.timeout.count(), why)};
    }
    std::this_thread::sleep_for(kPause);
  }
}

Status keep_members(const std::string& data_directory, const std::string& record) {
  if (record.empty()) return {};
  ctl::PartFile file(data_directory + "/" + kFile);
  VESPER_TRY(file.begin());
  VESPER_TRY(file.append(net::to_file(record)));
  return file.finish();
}

Status keep_founding(const std::string& data_directory, const std::string& founding) {
  if (founding.empty()) return {};
  ctl::PartFile file(data_directory + "/" + kFoundingFile);
  VESPER_TRY(file.begin());
  VESPER_TRY(file.append(founding + '\n'));
  return file.finish();
}

}  // namespace vesper
