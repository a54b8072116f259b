#include "apps/vesperd/join.h"

#include <fmt/format.h>

#include <fstream>
#include <iterator>
#include <optional>
#include <thread>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/part_file.h"
#include "net/peers/address_book.h"
#include "net/peers/member_list.h"

namespace vesper {

namespace {

using Clock = std::chrono::steady_clock;
using net::LogLevel;

constexpr std::chrono::milliseconds kAnswerTimeout{1000};
constexpr std::chrono::milliseconds kPause{200};
constexpr const char* kFile = "members";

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
  if (!list || list->is_of_leader() || list->leader_address.empty()) return list;
  std::string unused;
  auto of_leader = ask(api, list->leader_address, unused);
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

}  // namespace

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
  ctl::PartFile file(data_directory + "/" + kFile);
  VESPER_TRY(file.begin());
  VESPER_TRY(file.append(net::to_file(record)));
  return file.finish();
}

}  // namespace vesper
