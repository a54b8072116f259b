// Checks how the cluster version is raised (apps/manual/operate/upgrade.md).
//   version  a leader raises the version if and only if an operator asks and each member has
//            confirmed that it supports the new version; members report their versions at once and
//            correctly; no data directory holds data that is newer than the directory's format
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class VersionInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  struct Raise {
    RequestId request;
    ClusterVersion to;
    std::optional<std::uint64_t> poll;
    std::map<NodeId, Instant> asked;
    std::set<NodeId> confirmed;
    bool may_have_ignored = false;  // the leader may rightly have ignored a confirmation
  };

  void on_request(OpenRequest& asked) override {
    const auto* raise = std::get_if<node::RaiseVersion>(&asked.request);
    if (raise == nullptr || raise_ || !facts_.raft.is_leader()) return;
    const ClusterVersion to(static_cast<std::uint32_t>(raise->to));
    raise_ = {.request = asked.id,
              .to = raise->to == 0 ? highest_ : std::min(to, highest_),
              .confirmed = {facts_.config.id}};
  }

  void on_received(const node::Frame& frame) override {
    if (is_any_of<node::VersionRequest>(frame.body))
      askers_[frame.from] |= facts_.must_accept(frame);
    const auto* reply = std::get_if<node::VersionReply>(&frame.body);
    if (reply == nullptr || !raise_ || raise_->poll != reply->poll || reply->highest < raise_->to)
      return;
    raise_->confirmed.insert(frame.from);
    raise_->may_have_ignored |= !facts_.must_accept(frame);
  }

  void on_sent(const node::Frame& frame) override {
    if (const auto* reply = std::get_if<node::VersionReply>(&frame.body)) {
      facts_.require(reply->highest == highest_, "version",
                     "announces version {}, but its highest is {}", reply->highest.value(),
                     highest_.value());
      facts_.require(askers_.erase(frame.to) == 1, "needless-message", "tells its version unasked");
    } else if (const auto* request = std::get_if<node::VersionRequest>(&frame.body)) {
      const bool is_needed = raise_ && format_ < raise_->to &&
                             (!raise_->confirmed.contains(frame.to) || raise_->may_have_ignored) &&
                             facts_.now() - std::exchange(raise_->asked[frame.to], facts_.now()) >=
                                 facts_.wait(WaitKind::kMemberRepeat, facts_.heartbeat);
      if (!is_needed) return facts_.report("needless-message", "asks for a version without need");
      facts_.require(raise_->poll || polls_.insert(request->poll).second, "version",
                     "would take old confirmations for new ones");
      raise_->poll = request->poll;
    }
  }

  bool is_confirmed(const raft::Configuration& members) const {
    return std::ranges::all_of(
        members.members(), [&](const auto& each) { return raise_->confirmed.contains(each.id); });
  }

  // Whether the leader must raise the version now. That is demanded only if the latest
  // configuration is committed, because the members may change within a turn.
  bool must_raise() const {
    return is_confirmed(facts_.raft.configuration()) && !raise_->may_have_ignored &&
           facts_.raft.configurations().latest_index() <= facts_.raft.commit();
  }

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    if (!raise_ || raise_->request != asked.id) return;
    check_format();
    const ClusterVersion version = facts_.machine.version();
    if (const auto* raised = std::get_if<node::VersionRaised>(&answer)) {
      facts_.require(raised->version == version && version >= raise_->to, "version",
                     "reports a raise, but the version is {}", version.value());
    } else if (is_any_of<node::Impossible>(answer)) {
      facts_.require(!must_raise() && format_ < raise_->to &&
                         facts_.now() - asked.at >= facts_.config.request_timeout / 2,
                     "version",
                     "refuses a raise that all members have confirmed, or does not wait for them");
    }
    raise_.reset();
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* /*call*/) override {
    if (entry.kind() != raft::EntryKind::kCommand) return;
    const std::optional<ClusterVersion> to = kv::raises_to(entry.payload());
    if (!to) return;
    check_format();  // now, because the node may crash before the end of this turn
    const std::pair raise(entry.term(), *to);
    facts_.require(*to > facts_.machine.version() && std::exchange(proposed_, raise) != raise,
                   "needless-entry", "raises the version to {} again", to->value());
  }

  void on_stored(const raft::Ready& ready) override {
    if (format_ == kNewestVersion) return;
    for (const raft::Entry& entry : ready.entries) {
      if (entry.kind() == raft::EntryKind::kCommand)
        stored_ = std::max(stored_, kv::raises_to(entry.payload()).value_or(stored_));
    }
    stored_ = std::max(stored_, facts_.machine.version());
  }

  void check_format() {
    facts_.highest_format = std::max(facts_.highest_format, format_);
    format_ = facts_.node.versions().format;
    facts_.require(format_ >= stored_, "version",
                   "stores data of version {} in a directory of format {}", stored_.value(),
                   format_.value());
    if (format_ <= facts_.highest_format) return;
    facts_.require(raise_ && raise_->to == format_ && is_confirmed(facts_.raft.configuration()),
                   "version",
                   "raises the version to {}, which not every member has confirmed, or no operator "
                   "has asked for",
                   format_.value());
    facts_.highest_format = format_;
  }

  void on_turn_end() override {
    if (format_ != kNewestVersion) check_format();
    for (const auto& [id, is_heard] : askers_)
      facts_.require(!is_heard, "version", "does not tell n{} its version", id.value());
    if (!raise_) return;
    facts_.require(facts_.machine.version() < raise_->to, "version",
                   "does not report a raise that is done");
    if (format_ >= raise_->to || !facts_.raft.is_leader() ||
        facts_.raft.configurations().latest_index() > facts_.raft.commit())
      return;
    facts_.require(!must_raise(), "version",
                   "does not raise the version, although all members have confirmed it");
    const auto is_recent = [&](const auto& each) {
      return facts_.now() - each.second <= facts_.wait(WaitKind::kMemberRepeat, facts_.heartbeat);
    };
    facts_.require(std::ranges::any_of(raise_->asked, is_recent), "version",
                   "does not ask the members for their versions");
  }

  void on_sample(const node::NodeView& view) override {
    completion_.check({facts_.machine.version() < format_ &&
                           proposed_ != std::pair(view.term, format_) && facts_.can_append(),
                       view.applied == view.last});
  }

  const ClusterVersion highest_ = facts_.config.highest_version;
  ClusterVersion format_ = facts_.node.versions().format;
  ClusterVersion stored_;
  std::optional<Raise> raise_;
  std::set<std::uint64_t> polls_;
  std::map<NodeId, bool> askers_;  // nodes that await a reply; true if the reply is mandatory
  std::pair<Term, ClusterVersion> proposed_;
  Overdue completion_{facts_, "version", "complete a raise"};
};

}  // namespace

std::unique_ptr<NodeInvariants> version_invariants(const NodeFacts& facts) {
  return std::make_unique<VersionInvariants>(facts);
}

}  // namespace vesper::sim
