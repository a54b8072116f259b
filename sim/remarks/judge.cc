#include "sim/remarks/judge.h"

#include <algorithm>
#include <utility>

#include "sim/picture/picture.h"
#include "sim/remarks/program.h"
#include "sim/service/faults/injector.h"

namespace vesper::sim {

namespace {

constexpr Duration kReviewInterval = Duration::milliseconds(250);
// How long a program gets for its first reaction to a fault, such as opening a new connection.
constexpr Duration kReactionTime = Duration::seconds(5);
// A member in State::absent counts as an ongoing fault, but only for this long after the last
// fault. After that, the program must cope without the member.
constexpr Duration kLongestAbsence = Duration::seconds(60);

}  // namespace

struct CallJudge::State {
  void advance(Instant at) {
    facts.now = at;
    if (!absent.empty() && last_fault && at < *last_fault + kLongestAbsence)
      facts.calm_since = std::max(facts.calm_since, at);
    if (at < reviewed_at + kReviewInterval) return;
    reviewed_at = at;
    for (auto& [name, program] : programs) program.review();
  }
  void disturb(Instant at, Duration lasts) {
    last_fault = at;
    facts.calm_since = std::max(facts.calm_since, at + lasts);
  }

  const Subject subject;
  remarks::Facts facts;
  std::map<std::string, remarks::Program> programs;
  std::uint32_t members = 0;  // the number of initial members
  std::set<NodeId> absent;    // the initial members that are down, paused, or without a leader
  std::optional<Instant> last_fault;
  std::optional<ClusterId> restored_cluster;
  Instant reviewed_at;
  std::optional<HttpCall> next_call;
};

CallJudge::CallJudge(Subject subject) : state_(std::make_unique<State>(State{subject})) {}

CallJudge::~CallJudge() = default;

CallRemarks CallJudge::remarks() const {
  CallRemarks open;
  for (const auto& [name, program] : state_->programs) program.report(open);
  remarks::Facts all{.kept = state_->facts.kept};
  for (CallRemark& each : open) all.keep(std::move(each));
  std::ranges::stable_sort(all.kept, {}, &CallRemark::at);
  return std::move(all.kept);
}

bool CallJudge::has_suspicion() const {
  return std::ranges::any_of(state_->programs,
                             [](const auto& each) { return each.second.has_suspicion(); });
}

bool CallJudge::needs_time() const {
  const remarks::Facts& facts = state_->facts;
  return (state_->last_fault && facts.now < facts.calm_since + kReactionTime) || has_suspicion() ||
         std::ranges::any_of(state_->programs,
                             [](const auto& each) { return each.second.awaits_resumption(); });
}

// --- The program ---

void CallJudge::on_http_call(const HttpCall& call) {
  state_->next_call = call;
}

void CallJudge::on_client_step(Instant at, const ClientStep& step) {
  if (step.is_outside != (state_->subject == Subject::kRealProgram) || step.client == kOperatorName)
    return;
  state_->advance(at);
  state_->programs.try_emplace(step.is_outside ? std::string() : step.client, state_->facts)
      .first->second.take(step, std::exchange(state_->next_call, std::nullopt));
}

// Handles only CallStep::Noted, which reports a fault of a client or a call, or that one of the
// program's tests begins or fails. When a test begins, the judge forgets the earlier calls.
void CallJudge::on_call_step(Instant at, const CallStep& step) {
  const auto* const noted = std::get_if<CallStep::Noted>(&step.what);
  if (noted == nullptr) return;
  if (step.client != kTestsName) return state_->disturb(at, noted->lasts);
  if (noted->text == kTestFails) return;
  for (auto& [name, program] : state_->programs) program.forget();
}

// --- The cluster ---

void CallJudge::on_world(const WorldConfig& config) {
  state_->members = config.nodes;
}

void CallJudge::on_turn_end(Instant at, const node::Node& node, const SimDisk& /*disk*/) {
  State& state = *state_;
  const node::NodeView& view = node.view();
  if (node.machine() != nullptr && state.restored_cluster.value_or(view.cluster) == view.cluster)
    state.facts.changes.follow(node.machine()->store().keys());
  state.advance(at);
  if (view.leader) {
    state.absent.erase(view.id);
  } else if (view.id.value() < state.members) {
    state.absent.insert(view.id);
  }
}

void CallJudge::on_fault(Instant at, const Fault& fault) {
  using enum ProcessFault::Kind;
  if (only_fires_timer(fault)) return;
  state_->disturb(at, {});
  const auto* const of_process = std::get_if<ProcessFault>(&fault);
  if (of_process == nullptr) return;
  const ProcessFault::Kind kind = of_process->kind;
  if ((kind == kCrashed || kind == kPaused || kind == kExited) &&
      of_process->node.value() < state_->members)
    state_->absent.insert(of_process->node);
  // After a forced new cluster, it is unknown which revisions survive. So from now on, no change
  // counts as missed.
  if (kind == kForced) state_->facts.changes.restart(INT64_MAX - 1);
}

void CallJudge::on_directory_restored(Instant /*at*/, const storage::Identity& identity,
                                      const StoreContents& promised) {
  remarks::Facts& facts = state_->facts;
  facts.lost_revision = std::max(facts.lost_revision, facts.changes.revision());
  facts.changes.restart(promised.revision);
  state_->restored_cluster = identity.cluster;
}

}  // namespace vesper::sim
