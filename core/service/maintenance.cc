// An operator's calls about one member.
#include "core/service/handlers.h"
#include "core/storage/snapshot_format.h"

namespace vesper::service {

namespace {

// Of the keys at one revision, as this member has them.
class HashKeysHandler final : public HandlerOf<HashKeys> {
  using HandlerOf::HandlerOf;

  void run() override {
    // This member may not have heard yet of a revision that the client got from another one.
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

  std::uint64_t hash_ = 1;  // clients take 0 for none
};

// The store has no file with holes.
class DefragmentHandler final : public Handler {
  using Handler::Handler;

  void run() override { reply(revision()); }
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
      moved != nullptr && moved->leader == request_.to ? reply(revision()) : fail(answer);
    });
  }

  void refuse(const std::string& why) {
    finish(RpcError{Code::kFailedPrecondition, "etcdserver: " + why});
  }
};

// Reads the next part from the disk when the client has taken the last one.
class SnapshotHandler final : public Handler {
  using Handler::Handler;

  static constexpr int kReadAttempts = 30;  // the disk may be busy with the next snapshot

  void run() override {
    set_long_lived();
    if (!hold(2 * limits::kSnapshotChunkBytes)) return finish(too_many_requests());
    // Unlike MakeSnapshot, this waits for a leader.
    after_rights_check([this] {
      ask<node::SnapshotPromised>(node::MakeSnapshot(), [this](auto made) { await(made.index); });
    });
  }

  void await(Index wanted) {
    if (view().snapshot < wanted) {
      if (view().disk_full) return fail(node::DiskFull());
      return after(Duration::milliseconds(20), [this, wanted] { await(wanted); });
    }
    snapshot_ = view().snapshot;
    total_ = view().snapshot_bytes;
    checked_.emplace(total_);
    read_part(kReadAttempts);
  }

  void read_part(int attempts) {
    ask_any(node::ReadSnapshot{snapshot_, checked_->fed()}, [this, attempts](const auto& answer) {
      const auto* read = std::get_if<node::SnapshotRead>(&answer);
      if (read == nullptr) return attempts > 1 ? read_part(attempts - 1) : fail(answer);
      if (read->block) return on_part(*read->block);
      finish(RpcError{Code::kUnavailable, "a newer snapshot has replaced this one: ask again"});
    });
  }

  void on_part(const SharedBytes& part) {
    // Or the saved file's hash would vouch for what the disk has damaged.
    if (const Status fed = checked_->feed(part.view()); !fed.ok()) {
      return finish(RpcError{Code::kInternal, "the snapshot is damaged " + fed.error().message +
                                                  ": ask another member"});
    }
    checked_->take(checked_->content().size());
    send(0, SnapshotPart{part, total_, total_ - checked_->fed()});
    checked_->is_complete() ? finish() : when_written([this] { read_part(kReadAttempts); });
  }

  Index snapshot_;
  std::uint64_t total_ = 0;
  std::optional<storage::SnapshotDecoder> checked_;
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

SharedHandler handler_for(Opening&& opening, SaveSnapshot /*request*/) {
  return std::make_shared<SnapshotHandler>(std::move(opening), Need::kRoot);
}

}  // namespace vesper::service
