// What the doctor says about elections: a note on the recent ones, and a finding if they are many.
#include <fmt/format.h>

#include <ranges>

#include "apps/vesperctl/doctor/examination.h"
#include "core/node/api/events.h"

namespace vesper::ctl {

namespace {

constexpr std::uint64_t kManyLeaders = 4;  // this many leaders within a minute are a finding
constexpr std::chrono::hours kRecentElections{1};
constexpr std::size_t kElectionsShown = 3;

// One term that had a leader, as all members together know it.
struct LedTerm {
  std::uint64_t term = 0;
  std::uint64_t leader = 0;
  std::chrono::seconds age{0};
  std::map<std::uint64_t, NodeStatus::Leadership> accounts;  // of its end, by member
};

// Oldest first. A member that was down or cut off has learnt of a leader late, so the highest age
// is the best one.
std::vector<LedTerm> led_terms_of(const std::vector<Patient>& patients) {
  std::map<std::uint64_t, LedTerm> terms;
  for (const Patient& node : patients) {
    for (const NodeStatus::Leadership& each : node.now.leaders) {
      LedTerm& led = terms.try_emplace(each.term, each.term, each.leader).first->second;
      led.age = std::max(led.age, each.age);
      if (!each.cause.empty()) led.accounts[node.now.id] = each;
    }
  }
  return terms | std::views::values | std::ranges::to<std::vector>();
}

// The former leader knows best why it no longer leads, and after it the successor. But a member
// that has only seen the higher term knows little, and a third member's pause explains nothing.
std::string why_it_ended(const LedTerm& former, std::uint64_t successor) {
  const auto rank = [&](const auto& account) {
    const auto& [member, said] = account;
    const bool has_led = member == former.leader;
    const bool is_relevant = has_led || member == successor || said.pause_ms == 0;
    const bool has_reason =
        said.cause != node::label_of(raft::RoleCause::kHigherTerm) || said.pause_ms > 0;
    return std::tuple(is_relevant, has_reason, has_led, member == successor);
  };
  const auto best = std::ranges::max_element(former.accounts, {}, rank);
  if (best == former.accounts.end()) return "no member that answers knows why";
  return fmt::format("n{} {}", best->first, best->second.why);
}

std::string age_text(std::chrono::seconds age) {
  return age < std::chrono::minutes(2) ? fmt::format("{} s", age.count())
                                       : fmt::format("{} min", age.count() / 60);
}

}  // namespace

void Examination::check_elections() {
  if (leader_ == nullptr || !leader_->now.machine) return;
  const NodeStatus::Machine& machine = *leader_->now.machine;
  if (machine.leaders >= kManyLeaders) {
    add(fmt::format("There were {} leaders in the last minute. Each election delays requests.",
                    machine.leaders),
        "Unless you caused that, a machine or the network is overloaded. If it cannot be faster, "
        "raise --election-timeout-min and --election-timeout-max on all nodes.");
  }
}

// The first leader that the members know has replaced nobody, so its election is not mentioned.
void Examination::note_elections() {
  const std::vector<LedTerm> terms = led_terms_of(patients_);
  std::vector<std::string> elections;  // newest first
  for (const auto& [former, next] : terms | std::views::pairwise | std::views::reverse) {
    if (next.age >= kRecentElections) break;
    const auto has_restarted = [&](const Patient& each) {
      return each.now.is_reachable && each.now.id == former.leader &&
             !former.accounts.contains(former.leader) &&
             each.now.uptime < former.age + std::chrono::seconds(1);  // ages are rounded down
    };
    elections.push_back(fmt::format(
        "{} ago, n{} {} in term {}: {}.{}", age_text(next.age), next.leader,
        next.leader == former.leader ? "was elected again"
                                     : fmt::format("replaced n{} as leader", former.leader),
        next.term, why_it_ended(former, next.leader),
        count(has_restarted) > 0 ? fmt::format(" n{} has restarted.", former.leader) : ""));
  }
  if (elections.empty()) return;
  const bool may_be_more =
      elections.size() + 1 == terms.size() &&
      count([](const Patient& each) { return each.now.has_forgotten_leaders; }) > 0;
  notes_.push_back(fmt::format("The cluster had {}{} election{} in the last hour.",
                               may_be_more ? "at least " : "", elections.size(),
                               elections.size() == 1 ? "" : "s"));
  notes_.append_range(elections | std::views::take(kElectionsShown));
}

}  // namespace vesper::ctl
