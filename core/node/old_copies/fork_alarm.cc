#include "core/node/old_copies/fork_alarm.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/api/policy.h"
#include "core/node/log/divergence_note.h"

namespace vesper::node {

namespace {

std::vector<kv::TermStart> for_frame(kv::TermStarts starts) {
  const kv::TermStarts sent = starts.last(std::min(starts.size(), limits::kTermStarts));
  return {sent.begin(), sent.end()};
}

}  // namespace

void ForkAlarm::begin(NodeId leader, kv::TermStarts starts, bool may_notify, Instant now) {
  own_ = {.leader = leader,
          .notice = {in_.raft.log().last_index(), for_frame(starts)},
          .repeat_at = now,
          .stop_at = may_notify ? now + policy::kForkNotices.in(in_.raft.config()) : now};
  for (kv::TermStart& each : own_->notice.terms) {
    const kv::TermStart* const applied =
        kv::start_covering(in_.machine.terms().starts(), each.first);
    if (applied != nullptr && applied->is_same(each)) each = *applied;
  }
}

void ForkAlarm::on_noted() {
  if (own_) own_->stop_at = own_->repeat_at = in_.raft.now();
}

std::string ForkAlarm::why() const {
  VESPER_CHECK(own_.has_value());
  return fmt::format(
      "the history of the leader, {}, lacks entries of this directory, whose log ends with entry "
      "{}. Other members run on old copies of their directories, or their disks have lost synced "
      "data: check their volumes. Nothing was overwritten here. Keep this directory, because it "
      "may hold the only copy of acknowledged writes. `vesperctl doctor` says which side has "
      "which writes, and `vesperctl recover-with-data-loss` accepts this directory. If you put "
      "the other members' newest directories back, delete the file `{}` here",
      name_of(own_->leader), own_->notice.last.value(), kDivergenceNote);
}

bool ForkAlarm::notify(Instant now) {
  VESPER_CHECK(own_.has_value());
  if (now >= own_->stop_at) return false;
  if (now < own_->repeat_at) return true;
  own_->repeat_at = now + policy::kMemberRepeat.in(in_.raft.config());
  // The leader may be missing from this node's members, and another member may lead by now.
  in_.peers.send_frame(own_->leader, own_->notice);
  for (const raft::Member& each : in_.raft.configuration().members()) {
    if (each.id != in_.raft.id() && each.id != own_->leader)
      in_.peers.send_frame(each.id, own_->notice);
  }
  return true;
}

Instant ForkAlarm::next_deadline() const {
  return own_ ? std::min(own_->repeat_at, own_->stop_at) : Instant::never();
}

void ForkAlarm::run_turn(kv::TermStarts starts, Instant now) {
  for (const NodeId each : strangers_)
    in_.peers.send_frame(each, LeaderHistory{in_.raft.commit(), for_frame(starts)});
  strangers_.clear();
  if (notices_.empty()) return;
  for (const auto& [member, notice] : std::exchange(notices_, {})) {
    if (in_.machine.store().alarms().raised().contains(kv::corrupt_alarm_of(member))) {
      in_.peers.send_frame(member, ForkNoted());
    } else if (in_.raft.is_leader() && now >= retry_at_[member]) {
      retry_at_[member] = now + policy::kWriteRepeat.in(in_.raft.config());
      raise(member, notice);
    }
  }
}

void ForkAlarm::raise(NodeId member, const ForkNotice& notice) {
  std::vector<std::byte> command;
  if (in_.machine.rules().has_term_history) {
    const std::vector<kv::TermStart>& starts = in_.machine.terms().starts();
    // The leader's own TermStart may be the one at which the histories part.
    if (starts.back().term != in_.raft.term()) return;
    const auto common = kv::common_end({starts, in_.raft.commit()}, {notice.terms, notice.last});
    kv::encode_fork_command({member, common.value_or(kv::CommonEnd()), notice.last}, command);
    if (!propose(std::exchange(command, {}))) return;
  }
  std::vector<std::byte> operation;
  kv::encode_operation({kv::SetAlarm{kv::corrupt_alarm_of(member), true}}, operation);
  kv::encode_call({.operation = operation}, command);
  propose(command);
}

// After a refusal, the member's next notice causes another attempt.
bool ForkAlarm::propose(ByteView command) {
  if (!in_.wal.has_room(storage::Wal::Use::kProtocolEntry, command.size())) return false;
  if (!in_.raft.propose(command).ok()) return false;
  in_.wal.promise(command.size());
  return true;
}

}  // namespace vesper::node
