// Rules of a scenario beyond the form of each key: no two equal puts, because the checkers could
// not tell them apart; only presets that Raft can produce; partition groups that name a node once.
// The parser checks each table as it reads it, presets and steps in the order of the file.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

class Rules {
 public:
  // Rejects a second [[preset]] of a node, terms that decrease or exceed the node's own, and logs
  // that share an entry (same index and term) but differ before it. Raft never produces such logs.
  std::optional<RuleProblem> check(const PresetSpec& preset);
  std::optional<RuleProblem> check(const Step& step);
  std::optional<RuleProblem> check(const LinkOverride& link, const ClusterSpec& cluster);
  // Whether an earlier step grants this lease.
  std::optional<RuleProblem> check_lease(std::string_view key, const std::string& lease) const;
  // Before the steps.
  void add(const ClientsSpec& clients);

 private:
  std::optional<RuleProblem> check_references(const actions::ByClient& action) const;
  std::optional<RuleProblem> check_client(const Step& step, const actions::ByClient& action);
  std::optional<RuleProblem> check_plain_get(const std::string& key);

  std::set<std::string> clients_;
  std::set<std::string> leases_;
  std::set<std::pair<std::string, std::string>> candidacies_;  // client, and lock or election
  std::set<std::string> calls_;                                // names of steps
  // The check of linearizability sees plain puts and gets only. So no named client may write a key
  // that a plain get reads.
  std::uint64_t crowd_keys_ = 0;
  std::set<std::string> read_plainly_;
  std::vector<verbs::Keys> written_by_name_;
  std::set<std::uint32_t> preset_nodes_;
  // Index and term of a preset entry, to the term of the entry before it.
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> preset_entries_;
  // Key and value of each put, which identify it for the checkers.
  std::set<std::pair<std::string, std::string>> puts_;
  std::set<LinkEnds> links_;
};

}  // namespace vesper::sim
