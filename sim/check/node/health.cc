// Checks how a node reports its health and schedules its turns.
//   disk-full  a node reports a full disk only until there is space again
//   handover   if a leader hands over because of its disk, or a follower refuses calls because of
//              an ailment, the node really has that ailment; a follower that was told long ago that
//              it is behind refuses calls; a voter offers to take over only after its peers' timely
//              answers; a leader whose WAL hangs asks for offers, and hands over when it has one
//   upkeep     a node's doubt ends when its log is repaired
//   fence      after an idle time or a graceful stop, a node restarts without needing a quorum
//   wakeup     a node asks for a turn soon if it has entries to apply, and sleeps if it has no work
#include "core/node/api/policy.h"
#include "core/raft/quorum.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class HealthInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_request(OpenRequest& asked) override {
    is_stopping_ |= is_any_of<node::PrepareStop>(asked.request);
  }

  void on_answer(const OpenRequest& /*asked*/, const node::Answer& answer) override {
    if (is_any_of<node::ReadyToStop>(answer)) expect_fence(facts_.node.view());
  }

  void on_stored(const raft::Ready& ready) override {
    if (!ready.entries.empty()) appended_at_ = facts_.now();
    if (!ready.entries.empty() || !ready.chunks_received.empty()) facts_.directory.fence.reset();
  }

  void expect_fence(const node::NodeView& view) const {
    if (view.is_current && view.applied == view.last && !view.disk_full && facts_.disk.is_idle())
      facts_.directory.fence = view.applied;
  }

  void on_event(const node::NodeEvent& event) override {
    if (is_any_of<node::DiskIsFull, node::DiskHasRoom>(event.body)) {
      const bool is_full = is_any_of<node::DiskIsFull>(event.body);
      const bool is_guess = std::exchange(may_have_told_, false);
      facts_.require((std::exchange(is_told_full_, is_full) != is_full || is_guess) &&
                         event.view.disk_full == is_full,
                     "disk-full", "reports a change of its disk's space, but there is none");
    }
    const auto* handover = std::get_if<node::HandsOver>(&event.body);
    if (handover == nullptr || !handover->why) return;
    handed_over_at_ = facts_.now();
    // leadership.h judges the ailments of links.
    const bool is_of_links =
        handover->why == node::Ailment::kSlow || handover->why == node::Ailment::kCutOff;
    facts_.require(is_of_links || is_true(*handover->why, event.view), "handover",
                   "transfers leadership because {}, which is not true", describe(*handover->why));
    // Other disks work if a voter has passed a speed check, or if they commit without this node's
    // disk.
    facts_.require(is_of_links || !probes().offers.empty() || event.view.commit > rested_last_,
                   "handover", "transfers leadership without evidence that other disks work");
    if (handover->why == node::Ailment::kCutOff) facts_.marks.hit("half cut leader handed over");
    if (handover->why == node::Ailment::kSlow)
      facts_.marks.hit(handover->resigns ? Mark("slow leader resigned")
                                         : Mark("slow leader handed over"));
  }

  // What the node has exchanged with the other members since its term or its leader last changed.
  struct Probes {
    // A leader's request for a speed check, and the voters that have answered a ping in time since.
    struct Question {
      bool needs_all = false;
      Duration within;
      Index configuration;
      std::set<NodeId> answered;
    };
    std::uint64_t epoch = 0;
    std::map<std::uint64_t, Question> questions;  // by id
    std::deque<Instant> pings;                    // to the leader, and not answered yet
    Index told;  // the leader has said at `told_at` that this entry is committed
    Instant told_at;
    std::optional<std::uint64_t> asked;      // the question that this leader has sent last
    std::map<NodeId, std::uint64_t> offers;  // the question that each voter has passed last
  };

  Probes& probes() {
    if (probes_.epoch != facts_.epoch) probes_ = {.epoch = facts_.epoch};
    return probes_;
  }

  void on_received(const node::Frame& frame) override {
    using enum node::LinkProbe::Step;
    const auto* probe = std::get_if<node::LinkProbe>(&frame.body);
    if (probe == nullptr) return;
    Probes& own = probes();
    if (probe->step == kAsk || probe->step == kAskForAll) {
      own.questions.try_emplace(probe->id, Probes::Question{probe->step == kAskForAll,
                                                            probe->within,
                                                            facts_.node.view().configuration,
                                                            {facts_.config.id}});
    } else if (probe->step == kOffer) {
      own.offers[frame.from] = facts_.must_accept(frame) ? probe->id : 0;
    } else if (probe->step == kPong && frame.from != facts_.raft.leader()) {
      // The id of a ping is the time at which it was sent.
      const std::uint64_t took = node::LinkProbe::id_at(facts_.now()) - probe->id;
      for (auto& [id, question] : own.questions) {
        if (took <= static_cast<std::uint64_t>(question.within.nanoseconds()))
          question.answered.insert(frame.from);
      }
    }
    if (probe->step == kCommitted) ++commit_probes_;
    if (frame.from != facts_.raft.leader() || !facts_.must_accept(frame)) return;
    if (probe->step == kPong)
      std::erase_if(own.pings, [&](Instant at) { return node::LinkProbe::id_at(at) <= probe->id; });
    // A follower times only a limited number of such notices at once.
    const bool is_timed = notices() - reached_notices_ <= node::policy::kTimedCommits;
    if (probe->step == kCommitted && is_timed && own.told <= facts_.applied) {
      own.told = Index(probe->id);
      own.told_at = facts_.now();
    }
  }

  void on_sent(const node::Frame& frame) override {
    using enum node::LinkProbe::Step;
    const auto* probe = std::get_if<node::LinkProbe>(&frame.body);
    if (probe != nullptr && probe->step == kAsk) {
      ++questions_;
      if (has_hung_wal()) probes().asked = probe->id;
    }
    if (probe == nullptr || frame.to != facts_.raft.leader()) return;
    if (probe->step == kBulkPing) probes().pings.push_back(facts_.now());
    if (probe->step == kOffer) judge_offer(probe->id);
  }

  void judge_offer(std::uint64_t id) {
    const auto asked = probes().questions.find(id);
    if (asked == probes_.questions.end() ||
        asked->second.configuration != facts_.node.view().configuration)
      return;
    const Probes::Question& question = asked->second;
    const raft::Configuration& members = facts_.raft.configuration();
    const auto has_answered = [&](std::size_t i) {
      return question.answered.contains(members.members()[i].id);
    };
    const auto is_missing = [&](const raft::Member& each) {
      return members.is_voter(each.id) && each.id != facts_.raft.leader() &&
             !question.answered.contains(each.id);
    };
    facts_.require(raft::has_quorum(members, has_answered) &&
                       !(question.needs_all && std::ranges::any_of(members.members(), is_missing)),
                   "handover",
                   "offers to take over, although too few voters have answered in time");
  }

  // How often the node may have been told of a commit that it lacks.
  std::uint64_t notices() const { return facts_.overtaking_appends + commit_probes_; }

  // The node has applied all entries that the cluster had committed at `caught_up_at_`.
  void follow_commits() {
    reached_notices_ = applied_notices_;
    if (facts_.applied >= facts_.highest_commit) applied_notices_ = notices();
    if (commits_.empty() || commits_.back().first != facts_.highest_commit)
      commits_.emplace_back(facts_.highest_commit, Instant());
    commits_.back().second = facts_.now();
    for (; !commits_.empty() && commits_.front().first <= facts_.applied; commits_.pop_front())
      caught_up_at_ = commits_.front().second;
  }

  bool is_true(node::Ailment ailment, const node::NodeView& view) {
    switch (ailment) {
      case node::Ailment::kDiskFull:
        return view.disk_full || view.log_full;
      case node::Ailment::kDiskHangs:
        return facts_.now() - rested_at_ >= facts_.wait(WaitKind::kHungDisk, facts_.election);
      case node::Ailment::kSlow:
      case node::Ailment::kCutOff:
        return false;  // only a leader has these
      case node::Ailment::kBehind:
        return view.applied < facts_.highest_commit && facts_.now() - caught_up_at_ > tolerable_;
      case node::Ailment::kSlowUplink:
        return !probes().pings.empty() && facts_.now() - probes_.pings.front() > tolerable_;
    }
    VESPER_UNREACHABLE();
  }

  bool has_hung_wal() const {
    return !facts_.disk.is_idle(storage::DiskLane::kLog) &&
           facts_.disk.under_way(storage::DiskLane::kLog).ticket == ticket_ &&
           facts_.now() - ticket_seen_at_ >= facts_.wait(WaitKind::kHungDisk, facts_.election * 4);
  }

  void check_succession() {
    const bool writes = !facts_.disk.is_idle(storage::DiskLane::kLog);
    const std::uint64_t ticket = writes ? facts_.disk.under_way(storage::DiskLane::kLog).ticket : 0;
    if (std::exchange(ticket_, ticket) != ticket) ticket_seen_at_ = facts_.now();
    const bool must_leave = facts_.raft.is_leader() && has_hung_wal();
    if (!must_leave) probes_.asked.reset();
    const auto is_other_voter = [&](const raft::Member& each) {
      return each.id != facts_.config.id && each.standing == raft::Standing::kVoter;
    };
    const auto has_offered = [&](const raft::Progress& each) {
      const auto offer = probes().offers.find(each.member());
      return offer != probes_.offers.end() && offer->second == probes_.asked &&
             raft::may_succeed(facts_.raft, each, facts_.now());
    };
    const bool is_free = !raft::transfer_target(facts_.raft);
    const Duration pause = node::policy::kTransferPause.in(facts_.config.raft);
    search_.check(
        {must_leave && std::ranges::any_of(facts_.raft.configuration().members(), is_other_voter),
         is_free, questions_});
    succession_.check({must_leave && std::ranges::any_of(facts_.as_leader()->progress, has_offered),
                       is_free && (!handed_over_at_ || facts_.now() - *handed_over_at_ >= pause)});
  }

  void check_ailments(const node::NodeView& view) {
    follow_commits();
    check_succession();
    const Duration lag = node::policy::kLag.in(facts_.config.raft);
    ailment_.check({(view.ailment && !is_true(*view.ailment, view)) ||
                    (view.is_lagging && facts_.now() - caught_up_at_ <= lag)});
    const Duration behind =
        probes().told > view.applied ? facts_.now() - probes_.told_at : Duration();
    lag_.check({(behind > tolerable_ && !view.ailment) || (behind > lag && !view.is_lagging)});
    repair_.check({view.doubt && view.commit <= view.durable &&
                   facts_.raft.log().term_at(view.commit) > view.doubt->term});
  }

  void on_turn_end() override {
    const Duration pause = std::max(facts_.config.store.slice_pause, freeing_pause_);
    // Count the node's sleeps after every turn, not only in on_sample(). Otherwise a node would
    // seem to be in a busy loop if each sample happened to fall on the first of two quick turns.
    if (hurries_ && facts_.node.next_deadline() > facts_.last_turn + pause) ++sleeps_;
    if (std::exchange(restored_, facts_.restored) != facts_.restored) {
      appended_at_ = facts_.last_turn;
      facts_.directory.fence.reset();
    }
    if (!facts_.disk.is_idle() || is_told_full_) return;
    rested_at_ = facts_.last_turn;
    if (!raft::transfer_target(facts_.raft)) rested_last_ = facts_.raft.log().last_index();
    const bool has_work = facts_.applied < facts_.raft.commit() || facts_.table().is_sweeping();
    if (!has_work || appended_at_ == facts_.last_turn || facts_.is_short_of_memory() ||
        is_stopping_)
      return;
    facts_.require(
        facts_.node.next_deadline() <= facts_.last_turn + pause || facts_.node.view().disk_full,
        "wakeup", "sleeps, although it has entries to apply or keys to sweep");
  }

  // A node keeps room for two snapshots and its log, so a disk of limited size may be full for the
  // node while most of it is free. A leader's snapshot may not fit on an empty disk either.
  bool may_be_full() const {
    const SimDisk& disk = facts_.disk;
    if (disk.has_limit() || !disk.size()) return disk.has_limit();
    return disk.used() >= *disk.size() / 5 || facts_.incoming > facts_.applied;
  }

  void on_sample(const node::NodeView& view) override {
    facts_.require(!view.disk_full || facts_.directory.was_limited || facts_.disk.size(),
                   "disk-full", "reports a full disk, which it has never had");
    recovery_.check({view.disk_full && !may_be_full(), facts_.disk.is_idle()});
    notice_.check({(view.disk_full || view.log_full) != is_told_full_});

    check_ailments(view);
    stop_.check({facts_.has_open<node::PrepareStop>(),
                 facts_.disk.is_idle() && !view.disk_full && !view.log_full});
    if (fence_ && !facts_.directory.was_damaged && !view.doubt) {
      facts_.require(
          view.commit >= *fence_ && (view.is_current || view.applied < *fence_), "fence",
          "needs a quorum to serve entry {}, although it was idle or has stopped gracefully",
          fence_->value());
    }
    if (facts_.now() - appended_at_ > facts_.wait(WaitKind::kIdle, facts_.heartbeat * 6))
      expect_fence(view);

    const Duration sleep = facts_.node.next_deadline() - facts_.now();
    hurries_ = sleep < facts_.heartbeat / 2 &&
               (sleep == freeing_pause_ || sleep == facts_.config.store.slice_pause);
    const kv::Table& table = facts_.table();
    spin_.check({hurries_,
                 hurries_ && view.applied == view.commit && !table.is_sweeping() &&
                     table.compacted_memory() == 0 && !facts_.has_open<node::Call>() &&
                     facts_.node.counts().watches.behind == 0,
                 sleeps_});
  }

  const Duration freeing_pause_ = facts_.wait(WaitKind::kFreeing, Duration::milliseconds(1));

  const std::optional<Index> fence_ = std::exchange(facts_.directory.fence, std::nullopt);
  Instant appended_at_ = facts_.now();
  Instant rested_at_ = facts_.now();  // when the disk last had space and no work
  Index rested_last_;                 // the log's last entry at that time
  std::uint64_t ticket_ = 0;          // of the WAL's write at the last sample; 0: none
  Instant ticket_seen_at_;
  std::uint64_t questions_ = 0;
  std::optional<Instant> handed_over_at_;
  const Duration tolerable_ = node::policy::kTolerableDelay.in(facts_.config.raft);
  Probes probes_;
  std::uint64_t commit_probes_ = 0;
  // The node has applied the commits of this many notices(). It stops timing them a turn later.
  std::uint64_t applied_notices_ = 0;
  std::uint64_t reached_notices_ = 0;
  // Each commit index of the cluster that the node has not applied, and when it was last seen.
  std::deque<std::pair<Index, Instant>> commits_;
  Instant caught_up_at_ = facts_.now();
  std::uint64_t sleeps_ = 0;
  bool hurries_ = false;  // at the last sample, the node wanted its next turn almost at once
  bool is_stopping_ = false;
  std::uint64_t restored_ = 0;
  // Whether the node may have reported a full disk unnoticed. On a disk of limited size, that can
  // happen in the node's first turn, whose events the checkers do not see.
  bool may_have_told_ = facts_.disk.size().has_value();
  bool is_told_full_ = may_have_told_ && facts_.node.view().disk_full;
  Overdue recovery_{facts_, "disk-full", "notice that its disk has space",
                    facts_.wait(WaitKind::kDiskRetry, facts_.election * 3)};
  Overdue notice_{facts_, "disk-full", "report a change of its disk's space"};
  Overdue ailment_{facts_, "handover", "stop claiming an ailment that it does not have"};
  Overdue lag_{facts_, "handover", "admit that it is behind"};
  Overdue search_{facts_, "handover", "look for a successor while its WAL hangs",
                  node::policy::kQuestionRepeat.in(facts_.config.raft)};
  Overdue succession_{facts_, "handover", "transfer leadership while its WAL hangs"};
  Overdue repair_{facts_, "upkeep", "end its doubt"};
  Overdue stop_{facts_, "fence", "get ready to stop"};
  Overdue spin_{facts_, "wakeup", "sleep",
                Duration::seconds(2) + facts_.config.store.slice_pause * 100};
};

}  // namespace

std::unique_ptr<NodeInvariants> health_invariants(const NodeFacts& facts) {
  return std::make_unique<HealthInvariants>(facts);
}

}  // namespace vesper::sim
