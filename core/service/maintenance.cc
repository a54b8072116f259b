// Handles an operator's maintenance calls: HashKeys, Defragment and MoveLeader.
#include "core/service/handlers.h"

namespace vesper::service {

namespace {

// Hashes the keys at one revision, as this member has them.
class HashKeysHandler final : public HandlerOf<HashKeys> {
  using HandlerOf::HandlerOf;

  void run() override {
    // The read is linearizable if the revision is ahead of this member, because the client may have
    // got the revision from a member that has applied more.
    const kv::Range all{.keys = {kv::kNoEnd, kv::kNoEnd},
                        .revision = request_.revision,
                        .serializable = request_.revision <= revision()};
    execute(Execute({all}), [this](const Outcome& found) { add_slice(found); });
  }

  void add_slice(const Outcome& found) {
    std::vector<kv::Record>& records = std::get<kv::Ranged>(found->parts.front()).records;
    if (!hold(records.capacity() * sizeof(kv::Record))) return finish(too_many_requests());
    kv::Work work(4 * context_.store_options.slice_keys);
    for (; work.is_left() && !records.empty(); work.spend(), records.pop_back())
      hash_ += records.back().hash();
    if (!records.empty()) return after({}, [this, found] { add_slice(found); });
    KeysHash result{static_cast<std::uint32_t>(hash_)};
    if (request_.wants_revisions) {
      const kv::Revision compacted = store()->keys().compacted();
      result.compacted = compacted == 0 ? -1 : compacted;
      result.revision = request_.revision > 0 ? request_.revision : found->revision;
    }
    reply(found->revision, result);
  }

  std::uint64_t hash_ = 1;  // starts at 1, because clients treat 0 as a missing hash
};

// The store has no database file to defragment. The call takes a snapshot instead, so that a
// restart does not replay writes of data that has since been removed.
class DefragmentHandler final : public Handler {
  using Handler::Handler;

  static constexpr FixedWait kPoll{WaitKind::kPoll, Duration::milliseconds(20)};

  void run() override {
    ask<node::SnapshotPromised>(node::MakeSnapshot{.is_local = true},
                                [this](auto promised) { await(promised.index); });
  }

  // Waits for the snapshot. If the disk is full or slow, replies before the snapshot is done,
  // because etcdctl waits only five seconds.
  void await(Index wanted) {
    if (view().snapshot >= wanted || view().disk_full || context_.timers.now() >= until_)
      return reply(revision());
    after(context_.waits.of(kPoll), [this, wanted] { await(wanted); });
  }

  const Instant until_ = context_.timers.now() + context_.store_options.call_timeout / 2;
};

class MoveLeaderHandler final : public HandlerOf<MoveLeader> {
  using HandlerOf::HandlerOf;

  void run() override {
    if (view().role != node::Role::kLeader) return refuse("not leader");
    if (request_.to == view().id) return reply(revision());
    set_effect(Effect::kPossible);
    ask_any(node::MoveLeader{request_.to}, [this](const node::Answer& answer) {
      set_effect(effect_of(answer));
      if (is_any_of<node::Impossible>(answer)) return refuse("bad leader transferee");
      const auto* moved = std::get_if<node::LeaderMoved>(&answer);
      if (moved == nullptr) return fail(answer);
      moved->leader == request_.to ? reply(revision()) : fail(node::Unknown());
    });
  }

  void refuse(const std::string& why) {
    finish(RpcError{Code::kFailedPrecondition, "etcdserver: " + why});
  }
};

}  // namespace

SharedHandler handler_for(Opening&& opening, HashKeys request) {
  return std::make_shared<HashKeysHandler>(std::move(opening), request, Need::kRoot);
}

SharedHandler handler_for(Opening&& opening, Defragment /*request*/) {
  return std::make_shared<DefragmentHandler>(std::move(opening), Need::kRoot);
}

SharedHandler handler_for(Opening&& opening, MoveLeader request) {
  return std::make_shared<MoveLeaderHandler>(std::move(opening), request, Need::kRoot);
}

}  // namespace vesper::service
