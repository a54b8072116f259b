// A client saves a snapshot of this member.
#include "core/service/handlers.h"
#include "core/service/snapshot_converter.h"
#include "core/storage/snapshot_format.h"

namespace vesper::service {

namespace {

// Reads the next part from the disk when the client has taken the last one.
class SnapshotHandler final : public Handler {
  using Handler::Handler;

  static constexpr int kReadAttempts = 30;  // the disk may be busy with the next snapshot
  static constexpr std::size_t kPlainBuffers = 2 * limits::kSnapshotChunkBytes;
  static constexpr std::size_t kConverterBuffers = 4 * limits::kSnapshotChunkBytes;
  // The node keeps a replaced snapshot only while it is read (node::kPartKept).
  static constexpr Duration kReadInterval = Duration::seconds(2);
  static constexpr Duration kPoll = Duration::milliseconds(20);
  static constexpr Duration kConverterPoll = Duration::milliseconds(1);

  bool has_lost_quorum() const {
    return !view().leader &&
           context_.timers.now() - context_.led_at >= context_.store_options.call_timeout;
  }

  // Not kUnavailable: etcd's clients would repeat the call for ever.
  void start() override {
    if (store() == nullptr || view().is_current || !has_lost_quorum()) return Handler::start();
    finish(RpcError{Code::kFailedPrecondition,
                    "this member has restarted without a quorum, and cannot know how far it had "
                    "applied. Ask another member. If the quorum is lost for good, start this one "
                    "with --force-new-cluster, or use vesperctl recover-with-data-loss"});
  }

  void run() override {
    set_long_lived();
    if (!hold(kPlainBuffers)) return finish(too_many_requests());
    await_leader();
  }

  // Without a quorum the operator needs a snapshot most, and gets what this member has. A mere
  // election must not cost it acknowledged writes.
  void await_leader() {
    if (has_lost_quorum()) return make({.is_local = true});
    if (!view().leader) return after(kPoll, [this] { await_leader(); });
    if (!count_request(true)) return;
    ask_any(read_barrier(Wait::kThroughElection), [this](const node::Answer& answer) {
      count_request(false);
      if (is_read(answer)) return make({});
      is_any_of<node::Rejected>(answer) && !view().leader ? await_leader() : fail(answer);
    });
  }

  void make(node::MakeSnapshot request) {
    if (const auto refusal = authenticator().refusal(caller(), Need::kRoot))
      return finish(error_of(*refusal));
    ask<node::SnapshotPromised>(request, [this](auto made) { await(made.index); });
  }

  void await(Index wanted) {
    if (view().snapshot < wanted) {
      if (view().disk_full) return fail(node::DiskFull());
      return after(kPoll, [this, wanted] { await(wanted); });
    }
    snapshot_ = view().snapshot;
    total_ = view().snapshot_bytes;
    if (context_.config.choose_converter) choose_converter();
    if (converter_) return convert();
    checked_.emplace(total_);
    read_part(0);
  }

  // With less memory, a converter needs the disk. Half of what is free stays for other streams.
  void choose_converter() {
    const std::size_t free = context_.config.stream_bytes - context_.admission.bytes();
    constexpr std::uint64_t kGrowth = 6;  // of the smallest records, from the file to memory
    const auto room = static_cast<std::size_t>(std::min<std::uint64_t>(kGrowth * total_, free / 2));
    converter_ = context_.config.choose_converter(
        {total_, room, context_.replica.version(), authenticator().users()});
    if (converter_ && !hold(kConverterBuffers + room)) finish(too_many_requests());
  }

  void read_part(std::uint64_t offset, int attempts = kReadAttempts) {
    read_at_ = context_.timers.now();
    ask_any(node::ReadSnapshot{snapshot_, offset}, [this, offset, attempts](const auto& answer) {
      const auto* read = std::get_if<node::SnapshotRead>(&answer);
      if (read == nullptr) return attempts > 1 ? read_part(offset, attempts - 1) : fail(answer);
      if (read->block) return converter_ ? feed_converter(*read->block) : send_plain(*read->block);
      finish(RpcError{Code::kUnavailable, "a newer snapshot has replaced this one: ask again"});
    });
  }

  void send_plain(const SharedBytes& part) {
    // Or the saved file's hash would vouch for what the disk has damaged.
    if (const Status fed = checked_->feed(part.view()); !fed.ok()) return on_damage(fed.error());
    checked_->take(checked_->content().size());
    send(0, SnapshotPart{part, total_, total_ - checked_->fed()});
    checked_->is_complete() ? finish() : when_written([this] { read_part(checked_->fed()); });
  }

  void feed_converter(const SharedBytes& part) {
    const Status fed = converter_->feed(part.view());
    fed.ok() ? convert() : on_damage(fed.error());
  }

  void convert() {
    if (const auto offset = converter_->wanted()) return read_part(*offset);
    const Result<SharedBytes> next = converter_->take();
    if (!next.ok()) return on_converter_error(next.error());
    if (!next.value().empty()) {
      const std::uint64_t left = converter_->left();
      send(0, SnapshotPart{.bytes = next.value(), .left = left, .is_converted = true});
      if (left == 0) return finish();
    }
    if (context_.timers.now() - read_at_ > kReadInterval) {
      read_at_ = context_.timers.now();
      tell(node::ReadSnapshot{snapshot_, 0});
    }
    const bool is_busy = next.value().empty() && !converter_->wanted();
    const Duration pause = is_busy ? kConverterPoll : Duration();
    when_written([this, pause] { after(pause, [this] { convert(); }); });
  }

  void on_converter_error(const Error& why) {
    const bool is_full = why.code == ErrorCode::kNoSpace;
    if (!is_full && why.code != ErrorCode::kIo) return on_damage(why);
    finish(RpcError{is_full ? Code::kResourceExhausted : Code::kInternal,
                    "cannot sort the snapshot: " + why.message +
                        (is_full ? ". Free space there, ask" : ". Ask") +
                        " another member, or use vesperctl export"});
  }

  void on_damage(const Error& why) {
    finish(RpcError{Code::kInternal,
                    "the snapshot is damaged " + why.message + ": ask another member"});
  }

  Index snapshot_;
  std::uint64_t total_ = 0;
  Instant read_at_;
  // One of the two.
  std::optional<storage::SnapshotDecoder> checked_;
  std::unique_ptr<SnapshotConverter> converter_;
};

}  // namespace

SharedHandler handler_for(Opening&& opening, SaveSnapshot /*request*/) {
  return std::make_shared<SnapshotHandler>(std::move(opening), Need::kRoot);
}

}  // namespace vesper::service
