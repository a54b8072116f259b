// Handles SaveSnapshot: streams a backup from the node's memory to the client.
#include "core/node/api/advice.h"
#include "core/service/handlers.h"
#include "core/service/snapshot_converter.h"

namespace vesper::service {

namespace {

// Reads the next part only after the transport has sent the previous part.
class SnapshotHandler final : public Handler {
  using Handler::Handler;

  static constexpr std::size_t kBuffers = 2 * limits::kSnapshotChunkBytes;
  static constexpr FixedWait kPoll{WaitKind::kPoll, Duration::milliseconds(20)};

  bool has_lost_quorum() const {
    return !view().leader &&
           context_.timers.now() - context_.knew_leader_at >= context_.store_options.call_timeout;
  }

  // The error code is not kUnavailable, because etcd's clients would then retry for ever.
  void start() override {
    if (store() == nullptr || view().is_current || !has_lost_quorum()) return Handler::start();
    if (view().is_migrating) {
      return finish(RpcError{Code::kFailedPrecondition,
                             std::string("this member ") + node::kWaitsForMigration});
    }
    finish(RpcError{Code::kFailedPrecondition,
                    "this member has restarted without a quorum, and cannot know how far it had "
                    "applied. Ask another member. If the quorum is lost for good, start this one "
                    "with --force-new-cluster, or use vesperctl recover-with-data-loss"});
  }

  void run() override {
    set_long_lived();
    if (!hold(kBuffers)) return finish(too_many_requests());
    await_leader();
  }

  // Waits for a leader and a read barrier, so that the snapshot has all acknowledged writes even
  // during an election. If the quorum is lost, saves this member's local state instead, because
  // that is when the operator needs a snapshot most.
  void await_leader() {
    if (has_lost_quorum()) return open({.is_local = true});
    if (!view().leader) return after(context_.waits.of(kPoll), [this] { await_leader(); });
    if (!count_request(true)) return;
    ask_any(read_barrier(Wait::kThroughElection), [this](const node::Answer& answer) {
      count_request(false);
      if (is_read(answer)) return open({});
      // A member with a full disk cannot catch up, so it saves its local state too.
      if (is_any_of<node::Rejected>(answer) && view().disk_full) return open({.is_local = true});
      is_any_of<node::Rejected>(answer) && !view().leader ? await_leader() : fail(answer);
    });
  }

  void open(node::OpenBackup request) {
    if (const auto refusal = authenticator().refusal(caller(), Need::kRoot))
      return finish(error_of(*refusal));
    if (const ChooseConverter& choose = context_.config.choose_converter)
      converter_ = choose(authenticator().users());
    request.form = converter_ ? node::OpenBackup::Form::kRecords : node::OpenBackup::Form::kBlocks;
    backup_ = ask<node::BackupOpened>(request, [this](node::BackupOpened opened) {
      left_ = total_ = opened.bytes;
      read_part();
    });
  }

  void read_part() {
    ask<node::BackupRead>(node::ReadBackup{*backup_}, [this](const node::BackupRead& part) {
      if (!part) return on_ended();
      if (!converter_) return send_plain(part->blocks);
      converter_->feed(*part);
      send_converted();
    });
  }

  void send_plain(const SharedBytes& blocks) {
    left_ -= blocks.size();
    send(0, SnapshotPart{blocks, total_, left_});
    left_ == 0 ? finish() : when_written([this] { read_part(); });
  }

  void send_converted() {
    const SharedBytes next = converter_->take();
    if (next.empty()) return read_part();
    left_ = converter_->left();
    send(0, SnapshotPart{.bytes = next, .left = left_, .is_converted = true});
    left_ == 0 ? finish() : when_written([this] { after({}, [this] { send_converted(); }); });
  }

  void on_ended() {
    finish(
        RpcError{Code::kUnavailable,
                 "the member needed the memory of this snapshot before it was read. Ask again, "
                 "over a faster link or while fewer keys change, or give the member more memory"});
  }

  void on_abandoned() override {
    if (backup_) context_.node.ask(node::CloseBackup{*backup_});
  }

  std::optional<RequestId> backup_;
  std::unique_ptr<SnapshotConverter> converter_;  // optional
  std::uint64_t total_ = 0;
  std::uint64_t left_ = 0;
};

}  // namespace

SharedHandler handler_for(Opening&& opening, SaveSnapshot /*request*/) {
  return std::make_shared<SnapshotHandler>(std::move(opening), Need::kRoot);
}

}  // namespace vesper::service
