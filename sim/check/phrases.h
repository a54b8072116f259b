// Formats times, percentages and sets of nodes for the messages of checkers.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "core/base/types.h"
#include "core/raft/quorum.h"

namespace vesper::sim {

// "4.250 s"
inline std::string time_text(Instant at) {
  const std::int64_t ms = (at - Instant()).nanoseconds() / 1'000'000;
  return fmt::format("{}.{:03} s", ms / 1'000, ms % 1'000);
}

// "2 s", "1500 ms" or "300 us"
inline std::string duration_text(Duration duration) {
  const std::int64_t us = duration.nanoseconds() / 1'000;
  if (us < 1'000) return fmt::format("{} us", us);
  if (us % 1'000'000 == 0) return fmt::format("{} s", us / 1'000'000);
  return fmt::format("{} ms", us / 1'000);
}

// "0.5%"
inline std::string percent_text(std::uint64_t per_million) {
  std::string text = fmt::format("{}.{:04}", per_million / 10'000, per_million % 10'000);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text + '%';
}

// "{n0, n2}", also for one node.
inline std::string set_text(const std::vector<NodeId>& nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const NodeId node : nodes) names.push_back(name_of(node));
  return fmt::format("{{{}}}", fmt::join(names, ", "));
}

// "n1", or "{n0, n2}"
inline std::string nodes_text(const std::vector<NodeId>& nodes) {
  return nodes.size() == 1 ? name_of(nodes.front()) : set_text(nodes);
}

// "2 of {n0, n1, n2}", with "and" between the sets of a joint configuration.
inline std::string quorum_text(const std::vector<std::vector<NodeId>>& voters) {
  std::vector<std::string> texts;
  texts.reserve(voters.size());
  for (const std::vector<NodeId>& each : voters)
    texts.push_back(fmt::format("{} of {}", raft::majority_of(each.size()), set_text(each)));
  return fmt::format("{}", fmt::join(texts, " and "));
}

}  // namespace vesper::sim
