#include "apps/vesperctl/client/own_cluster.h"

#include <algorithm>
#include <future>

#include "apps/vesperctl/client/api.h"

namespace vesper::ctl {

NodeStatus identify(const std::string& address, std::chrono::milliseconds timeout) {
  Api api(timeout, Api::Password::kWithheld);
  return ask_status(api, address);
}

std::vector<NodeStatus> identify_all(const std::vector<std::string>& addresses,
                                     std::chrono::milliseconds timeout) {
  std::vector<std::future<NodeStatus>> asked;
  asked.reserve(addresses.size());
  for (const std::string& each : addresses)
    asked.push_back(std::async(std::launch::async, identify, each, timeout));
  std::vector<NodeStatus> all;
  all.reserve(asked.size());
  for (std::future<NodeStatus>& each : asked) all.push_back(each.get());
  return all;
}

std::vector<SeenMember> see_members(const NodeStatus& given, std::chrono::milliseconds timeout) {
  auto asked = std::async(std::launch::async, ask_statuses_through, given.address, timeout);
  const std::vector<NodeStatus> direct = identify_all(given.nodes, timeout);
  std::vector<SeenMember> all;
  for (auto& [id, relayed] : asked.get()) {
    const auto found = std::ranges::find(direct, relayed.address, &NodeStatus::address);
    all.push_back({.id = id,
                   .direct = found != direct.end() ? *found : NodeStatus{relayed.address},
                   .relayed = std::move(relayed)});
  }
  if (all.empty()) {
    for (const NodeStatus& each : direct) all.push_back({.direct = each});
  }
  for (SeenMember& each : all) {
    each.is_direct =
        each.direct.is_in_cluster_of(given) && each.id.value_or(each.direct.id) == each.direct.id;
    if (each.is_direct) each.id = each.direct.id;
  }
  return all;
}

}  // namespace vesper::ctl
