// Checks how a cluster leaves an older version (core/FORMATS.md).
//   version  until the version is raised, no node serves and no leader appends a command for the
//            store; a leader appends each raise, once in a term; a request for a raise is answered
//            as soon as the version is reached, and no earlier
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class VersionInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    const ClusterVersion version = facts_.machine.version();
    if (const auto* raised = std::get_if<node::VersionRaised>(&answer)) {
      const std::uint64_t to = std::get<node::RaiseVersion>(asked.request).to;
      const std::uint64_t wanted = to == 0 ? kNewestVersion.value() : to;
      facts_.require(raised->version == version &&
                         version.value() >= std::min<std::uint64_t>(wanted, kNewestVersion.value()),
                     "version", "reports a raise, but the version is {}", version.value());
    } else if (is_any_of<node::Got, node::Called, node::PutDone, node::Registered,
                         node::SnapshotPromised>(answer)) {
      facts_.require(version >= kOldestLiveVersion, "version", "serves a client at version {}",
                     version.value());
    }
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* /*call*/) override {
    if (entry.kind() != raft::EntryKind::kCommand || kv::is_check_point(entry.payload())) return;
    const ClusterVersion version = facts_.machine.version();
    const std::optional<ClusterVersion> to = kv::raises_to(entry.payload());
    if (!to) {
      return facts_.require(version >= kOldestLiveVersion, "version",
                            "appends a command at version {}", version.value());
    }
    const bool is_repeated = raised_in_ == entry.term() && raised_to_ == *to;
    facts_.require(*to > version && !is_repeated, "needless-entry",
                   "raises the version to {} again", to->value());
    raised_in_ = entry.term();
    raised_to_ = *to;
  }

  void on_turn_end() override {
    facts_.require(
        facts_.machine.version() < kNewestVersion || !facts_.has_open<node::RaiseVersion>(),
        "version", "does not report a raise that is done");
  }

  void on_sample(const node::NodeView& view) override {
    facts_.require(!view.is_current || facts_.machine.is_migrated() || facts_.node.stopped(),
                   "version", "counts as caught up at version {}",
                   facts_.machine.version().value());
    const bool may_append =
        facts_.raft.is_leader() && !raft::transfer_target(facts_.raft) && !facts_.may_lack_space();
    completion_.check({!facts_.machine.is_migrated() && raised_in_ != view.term && may_append,
                       view.applied == view.last});
  }

  Term raised_in_;
  ClusterVersion raised_to_;
  Overdue completion_{facts_, "version", "complete a migration"};
};

}  // namespace

std::unique_ptr<NodeInvariants> version_invariants(const NodeFacts& facts) {
  return std::make_unique<VersionInvariants>(facts);
}

}  // namespace vesper::sim
