// What a node tells operators about automatic replacements (core/node/members/replacements.h).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/raft/configuration.h"

namespace vesper::node {

struct ReplacementReport {
  std::optional<raft::Replacement> running;
  // The lost members whose replacement this node has recently refused, each with the reason.
  std::map<NodeId, std::string> waiting;
  std::uint64_t completed = 0;  // since this node started
};

}  // namespace vesper::node
