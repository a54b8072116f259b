#include "apps/vesperd/removal.h"

#include <fmt/format.h>

#include <filesystem>
#include <set>

#include "apps/vesperd/peer_answers.h"
#include "core/node/api/advice.h"
#include "core/storage/notes.h"
#include "net/disk/posix_disk.h"

namespace vesper {

namespace {

// What the peers say about the cluster.
struct Census {
  std::optional<node::PeerAnswer> list;  // the one that has seen the most additions
  std::set<std::string> led;             // the addresses of the members that know a leader
  bool has_leader = false;

  // A leader alone proves nothing, because it may have lost its quorum a moment ago.
  bool has_quorum() const {
    if (!has_leader) return false;
    std::size_t voters = 0;
    std::size_t answering = 0;
    for (const raft::Member& each : list->members) {
      if (each.standing == raft::Standing::kLearner) continue;
      ++voters;
      answering += led.count(each.address);
    }
    return 2 * answering > voters;
  }
};

Census take_census(const RemovedMember& member, const VesperdOptions& options) {
  const auto tls = calling_context(options);
  Census census;
  raft::Urls urls = tls.ok() ? member.peers : raft::Urls();
  for (std::size_t i = 0; i < urls.size() && i < limits::kNodes && !census.has_quorum(); ++i) {
    auto answer = ask_for_members(urls[i], tls.value());
    if (!answer.ok() || answer.value().cluster != member.cluster) continue;
    census.has_leader |= answer.value().is_of_leader;
    if (!answer.value().leader_url.empty()) census.led.insert(urls[i]);
    for (const std::string& url : node::peers_in(answer.value(), {member.address})) {
      if (std::ranges::count(urls, url) == 0) urls.push_back(url);
    }
    if (!census.list || answer.value().next_id >= census.list->next_id)
      census.list = std::move(answer.value());
  }
  return census;
}

std::string advice_for(const RemovedMember& member, const VesperdOptions& options) {
  const Census census = take_census(member, options);
  const std::optional<node::PeerAnswer>& list = census.list;
  const raft::Member* later = list ? node::own_member(*list, {member.address}, {}) : nullptr;
  if (later != nullptr && (later->id <= options.node.id || !later->has_joined())) later = nullptr;
  const std::string& directory = options.data_directory;
  const std::string replaced =
      later == nullptr ? ""
                       : fmt::format(
                             "{} has replaced {} at this address, with a data directory "
                             "that is newer than {}. ",
                             name_of(later->id), name_of(options.node.id), directory);
  if (!census.has_quorum()) {
    return fmt::format(
        "{}No quorum with a leader answers, so keep {}. The cluster may need the newer data of a "
        "later member "
        "that has run on this machine: start the node on that member's directory. {}",
        replaced, directory, node::kWhereDirectoriesHide);
  }
  if (later == nullptr)
    return fmt::format("to join as a new member, first delete all of {}/*", directory);
  return fmt::format(
      "{}The other members have a quorum, and all data. To use this directory again, delete all of "
      "{}/*, and start the node with --auto-replace. Make sure that the volume is mounted before "
      "the node starts",
      replaced, directory);
}

}  // namespace

void explain_removal(const RemovedMember& member, const VesperdOptions& options,
                     net::Logger& logger) {
  // The note only improves the doctor's advice, so a failure does not matter.
  static_cast<void>(net::create_marker(options.data_directory + '/' + storage::kRemovedFile));
  logger.line(net::LogLevel::kError, advice_for(member, options));
}

void forget_removal(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::remove(directory + '/' + storage::kRemovedFile, ignored);
}

}  // namespace vesper
