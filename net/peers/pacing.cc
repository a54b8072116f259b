#include "net/peers/pacing.h"

#include <algorithm>

#include "core/raft/quorum.h"

namespace vesper::net {

namespace {

bool is_spare(const raft::Progress& follower, NodeId self, const Pacing::Leadership& leader) {
  if (follower.told < follower.awaited) return false;  // its own clients wait for these entries
  const auto rank = [self](const raft::Progress& each) {
    return std::tuple(each.match(), each.member() == self, each.member());
  };
  return raft::has_quorum(leader.configuration,
                          [&](std::size_t i) { return rank(leader.progress[i]) > rank(follower); });
}

}  // namespace

std::chrono::milliseconds Pacing::patience(const raft::Message& message, const Leadership& leader,
                                           LoopTime now) {
  if (leader.uncommitted >= kBusyEntries) busy_until_ = now + kBusyTime;
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || now >= busy_until_) return {};
  const auto follower = std::find_if(leader.progress.begin(), leader.progress.end(),
                                     [&](const auto& each) { return each.member() == message.to; });
  if (follower == leader.progress.end() || follower->is_probing()) return {};
  if (is_spare(*follower, message.from, leader)) {
    syncing_.erase(message.to);
    return kWhileSpare;
  }
  if (follower->match() >= append->previous.index) return {};
  syncing_.try_emplace(message.to, append->previous.index);
  return kWhileSyncing;
}

bool Pacing::has_synced(const raft::Progress& follower) {
  const auto awaited = syncing_.find(follower.member());
  if (awaited == syncing_.end() || follower.match() < awaited->second) return false;
  syncing_.erase(awaited);
  return true;
}

}  // namespace vesper::net
