// Checks a node's refusals, redirects and timeouts.
//   refusal  each of these answers has a cause that held when the request arrived or was answered;
//            a leader refuses new puts while its earlier ones time out
//   wakeup   a node asks for a turn at the timeout of each request
//   status   a node counts its streams and its failed writes correctly
#include "core/node/members/changes.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class AnswerInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_request(OpenRequest& asked) override {
    note_causes(asked);
    if (const auto* want = std::get_if<node::WantProgress>(&asked.request))
      wants_progress_.insert(want->stream);
  }

  // The node may free memory again before the turn ends in which it has refused a put.
  void on_applied(const raft::Entry& /*entry*/, kv::Verdict /*verdict*/) override {
    if (facts_.is_short_of_memory()) short_of_memory_at_ = facts_.now();
  }

  void note_limits(OpenRequest& asked) const {
    using enum node::Overload;
    const node::NodeConfig& config = facts_.config;
    const raft::Raft& raft = facts_.raft;
    asked.meet(kRequests, facts_.open.size() >= (is_any_of<node::KeepAlive>(asked.request)
                                                     ? config.store.waiting_keep_alives_max
                                                     : config.waiting_requests_max));
    asked.meet(kDeadline, !facts_.open.empty());
    if (is_any_of<node::RaiseVersion, node::PrepareStop>(asked.request))
      asked.meet(kInProgress, facts_.has_open<node::RaiseVersion, node::PrepareStop>());
    if (is_any_of<node::Get, node::MakeSnapshot>(asked.request)) {
      // A follower does not expose how many reads are waiting, and a read can go on waiting after
      // its request has ended. So the count of all reads since the node's start serves as an upper
      // bound.
      const std::uint64_t reads =
          raft.is_leader() ? facts_.as_leader()->own_reads : facts_.node.view().follower_reads + 1;
      asked.meet(kReads, reads >= config.raft.waiting_reads_max);
    }
    if (!asked.writes()) return;
    const Index last = raft.log().last_index();
    asked.meet(kWrites,
               facts_.write_bytes > (asked.access ? config.store.waiting_write_bytes_max : 0));
    if (asked.access) return;  // the limits below make a Call wait, but never refuse it
    asked.meet(kCommit, raft.commit() < last);
    asked.meet(kApply, facts_.applied < last);
    asked.meet(kMemory, facts_.is_short_of_memory() || short_of_memory_at_ == facts_.now());
    asked.meet(kDisk, raft.durable() < last || !facts_.disk.is_idle() || facts_.may_lack_space());
  }

  void note_causes(OpenRequest& asked) const {
    note_limits(asked);
    asked.met_full_disk |= (facts_.disk.size() && facts_.node.view().disk_full) ||
                           asked.bytes > facts_.node.disk_use().store.put;
    if (asked.writes() && facts_.raft.is_leader()) {
      asked.met_full_disk |= facts_.directory.was_limited && facts_.node.view().log_full;
      asked.met_obstacle |= !asked.access && !facts_.is_active_leader();
    } else if (const auto* change = std::get_if<node::ChangeMembers>(&asked.request)) {
      asked.met_obstacle |= !node::changes::plan_change(facts_.raft, change->change).ok() ||
                            facts_.has_open<node::ChangeMembers>();
    } else if (is_any_of<node::OpenStream, node::MakeSnapshot>(asked.request)) {
      asked.met_obstacle |= !facts_.node.view().is_current;
    }
  }

  Duration timeout_of(const OpenRequest& asked) const {
    const node::StoreOptions& store = facts_.config.store;
    if (is_any_of<node::Poll>(asked.request) && store.progress_interval != Duration())
      return std::min(store.call_timeout, store.progress_interval);
    const bool is_call =
        is_any_of<node::Call, node::KeepAlive, node::Poll, node::OpenBackup>(asked.request);
    return is_call ? store.call_timeout : facts_.config.request_timeout;
  }

  void on_answer(const OpenRequest& asked, const node::Answer& answer) override {
    if (is_any_of<node::Watching>(answer)) {
      if (is_any_of<node::OpenStream>(asked.request)) ++streams_;
      if (is_any_of<node::CloseStream>(asked.request)) --streams_;
    }
    if (asked.writes() && is_any_of<node::Rejected, node::Unknown>(answer)) {
      ++failed_writes_max_;
      if (asked.access || is_any_of<node::Unknown>(answer)) ++failed_writes_min_;
    }
    if (asked.writes() && !is_any_of<node::Rejected, node::Overloaded, node::Unknown>(answer))
      written_at_ = facts_.now();
    if (const auto* news = std::get_if<node::Polled>(&answer)) judge_news(asked, **news);
    if (unexplained(asked, answer).empty()) return;
    OpenRequest by_now = asked;
    note_causes(by_now);
    if (const std::string what = unexplained(by_now, answer); !what.empty())
      facts_.report("refusal", what, {{asked.id, "fails without a cause"}});
  }

  void on_proposed(const raft::Entry& entry, const kv::DecodedCall* call) override {
    const bool is_put =
        entry.kind() == raft::EntryKind::kCommand && kv::decode_put(entry.payload()).ok();
    if (call == nullptr && !is_put) return;
    if (oldest_.term != entry.term() || oldest_.index <= facts_.raft.commit()) {
      oldest_ = {.term = entry.term(), .index = entry.index()};
      oldest_at_ = facts_.now();
    }
    facts_.require(!is_put || facts_.last_turn - oldest_at_ <= facts_.config.request_timeout,
                   "refusal",
                   "appends entry {}, although entry {} has waited too long for its commit",
                   entry.index().value(), oldest_.index.value());
  }

  void judge_news(const OpenRequest& poll, const node::News& news) {
    if (facts_.now() - poll.at >= timeout_of(poll)) return;
    const bool is_wanted =
        news.progress != 0 && wants_progress_.erase(std::get<node::Poll>(poll.request).stream) == 1;
    facts_.require(is_wanted || !news.deliveries.empty(), "needless-message",
                   "answers a poll early, and without news");
  }

  // Describes what is wrong with the answer. Empty if the answer is a result, or has a valid cause.
  std::string unexplained(const OpenRequest& asked, const node::Answer& answer) const {
    const auto* refusal = std::get_if<node::Overloaded>(&answer);
    if (refusal != nullptr && !asked.met_limits[static_cast<std::size_t>(refusal->why)])
      return fmt::format("refuses a request because {}, which is not true", describe(refusal->why));
    if (is_any_of<node::DiskFull>(answer) && !asked.met_full_disk && !facts_.disk.has_limit() &&
        !(facts_.directory.was_limited && facts_.node.view().disk_full))
      return "refuses a write for lack of space, but its disk is not full";
    if (is_any_of<node::Rejected, node::Unknown>(answer) && !may_give_up(asked))
      return "gives up a request before its timeout, and without a cause";
    if (const auto* other = std::get_if<node::Elsewhere>(&answer)) {
      const auto* get = std::get_if<node::Get>(&asked.request);
      if (other->leader != asked.leader || other->leader == facts_.config.id || asked.access ||
          (get && get->at_follower))
        return "redirects a request that it should serve, or to a node that is not its leader";
    }
    if (is_any_of<node::Impossible>(answer) && is_any_of<node::ChangeMembers>(asked.request) &&
        !asked.met_obstacle && asked.epoch == facts_.epoch &&
        facts_.now() - asked.at < timeout_of(asked) / 2)
      return "refuses a valid membership change without waiting for the members";
    return {};
  }

  bool may_give_up(const OpenRequest& asked) const {
    using namespace node;
    const Duration age = facts_.now() - asked.at;
    if (age >= timeout_of(asked) || asked.is_cancelled || asked.met_obstacle) return true;
    if (asked.writes() && asked.restored != facts_.restored) return true;
    if (is_any_of<KeepAlive>(asked.request))
      return facts_.open.size() >= facts_.config.store.lease_batch / 2;
    if (is_any_of<Call, OpenStream, ListMembers, ReadSnapshot, OpenBackup, PrepareStop>(
            asked.request))
      return false;
    // Requests of streams are left to sim/check/service, which knows when a stream may end.
    if (is_any_of<Poll, Watch, Unwatch, WantProgress, StillReading, CloseStream>(asked.request))
      return true;
    if (!asked.leader || asked.epoch != facts_.epoch) return true;
    if (!facts_.raft.is_leader()) return true;  // its leader may have refused the read index
    return is_any_of<MoveLeader>(asked.request) &&
           age >= facts_.wait(WaitKind::kTransfer, facts_.config.raft.election_timeout_min);
  }

  void on_sample(const node::NodeView& /*view*/) override {
    const node::NodeCounts counts = facts_.node.counts();
    facts_.require(counts.watches.streams == streams_, "status", "counts {} streams, but has {}",
                   counts.watches.streams, streams_);
    facts_.require(
        failed_writes_min_ <= counts.failed_writes && counts.failed_writes <= failed_writes_max_,
        "status", "counts {} failed writes, but had {} to {}", counts.failed_writes,
        failed_writes_min_, failed_writes_max_);
    if (facts_.open.empty()) return;
    const Instant next = facts_.node.next_deadline();
    for (const OpenRequest& each : facts_.open) {
      // The timeout of a writing call restarts whenever another write completes.
      const Instant since =
          each.access == kv::Access::kWrite ? std::max(each.at, written_at_) : each.at;
      // Two kinds of request need no timer. The leader examines a waiting ChangeMembers at each
      // heartbeat anyway. An OpenBackup may take longer than the timeout to list the backup's keys.
      if (next > since + timeout_of(each) &&
          !is_any_of<node::ChangeMembers, node::OpenBackup>(each.request))
        facts_.report("wakeup", "would sleep through the timeout of a request",
                      {{each.id, "waits"}});
    }
  }

  LogPosition oldest_;  // an uncommitted write of this leader
  Instant oldest_at_;
  Instant short_of_memory_at_ = Instant::never();  // after an entry was applied
  Instant written_at_;
  std::set<RequestId> wants_progress_;
  std::uint64_t streams_ = 0;
  std::uint64_t failed_writes_min_ = 0;
  std::uint64_t failed_writes_max_ = 0;
};

}  // namespace

std::unique_ptr<NodeInvariants> answer_invariants(const NodeFacts& facts) {
  return std::make_unique<AnswerInvariants>(facts);
}

}  // namespace vesper::sim
