#include "net/api/etcd/saved_snapshot.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "net/api/etcd/conversation.h"
#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

constexpr std::string_view kSavedMagic = "VSPSAVED";
constexpr std::size_t kSavedEndBytes = 8 + kSavedMagic.size();
using Sha256 = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::vector<std::byte> padding_of(std::uint64_t snapshot_bytes) {
  std::vector<std::byte> padding((0 - snapshot_bytes - kSavedEndBytes) % storage::kSectorBytes);
  ByteWriter out(padding);
  out.u64(snapshot_bytes);
  out.bytes(as_bytes(kSavedMagic));
  return padding;
}

// Reads the next part from the disk when the client has taken the last one.
class SaveSnapshot final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override {
    if (!hold(2 * limits::kSnapshotChunkBytes)) return finish(too_many_requests());
    VESPER_CHECK(hash_ && EVP_DigestInit(hash_.get(), EVP_sha256()) == 1);
    // Unlike MakeSnapshot, a call waits for a leader.
    when_current([this] {
      ask<node::SnapshotPromised>(node::MakeSnapshot(), [this](auto made) { await(made.index); });
    });
  }
  void await(Index wanted) {
    const node::NodeView& view = runtime().view();
    if (view.snapshot < wanted) {
      if (view.disk_full) return fail(node::DiskFull());
      return after(std::chrono::milliseconds(20), [this, wanted] { await(wanted); });
    }
    snapshot_ = view.snapshot;
    checked_.emplace(view.snapshot_bytes);
    left_ = view.snapshot_bytes + padding_of(view.snapshot_bytes).size();
    on_written();
  }
  void on_written() override { read_part(kReadAttempts); }
  void read_part(int attempts) {
    ask_any(node::ReadSnapshot{snapshot_, checked_->fed()}, [this, attempts](const auto& answer) {
      const auto* read = std::get_if<node::SnapshotRead>(&answer);
      if (read == nullptr) return attempts > 1 ? read_part(attempts - 1) : fail(answer);
      if (read->block) return on_part(read->block->view());
      finish(
          GrpcError{GrpcCode::kUnavailable, "a newer snapshot has replaced this one: ask again"});
    });
  }
  void on_part(ByteView part) {
    // Or the hash would vouch for what the disk has damaged.
    if (const Status fed = checked_->feed(part); !fed.ok()) {
      return finish(
          GrpcError{GrpcCode::kInternal,
                    "the snapshot is damaged " + fed.error().message + ": ask another member"});
    }
    checked_->take(checked_->content().size());
    send_hashed(part);
    if (!checked_->is_complete()) return;
    send_hashed(padding_of(checked_->fed()));
    Sha256 sum;
    VESPER_CHECK(EVP_DigestFinal(hash_.get(), sum.data(), nullptr) == 1);
    send_blob(std::as_bytes(std::span(sum)));
    finish();
  }
  void send_hashed(ByteView blob) {
    VESPER_CHECK(EVP_DigestUpdate(hash_.get(), blob.data(), blob.size()) == 1);
    left_ -= blob.size();
    send_blob(blob);
  }
  void send_blob(ByteView blob) {
    reply(0, [&](const FieldOutput& to) {
      to.number(kSnapshotResponse["remaining_bytes"], left_);
      to.bytes(kSnapshotResponse["blob"], as_text(blob));
    });
  }

  static constexpr int kReadAttempts = 30;  // the disk may be busy with the next snapshot

  Index snapshot_;
  std::optional<storage::SnapshotDecoder> checked_;
  std::uint64_t left_ = 0;
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
};

constexpr Method kSnapshotMethods[] = {
    {"/etcdserverpb.Maintenance/Snapshot", "maintenance/snapshot", &kEmpty,
     open_conversation<SaveSnapshot>, auth::Need::kRoot, Shape::kManyReplies},
};

}  // namespace

std::span<const Method> saved_snapshot_methods() {
  return kSnapshotMethods;
}

Result<SharedBytes> unwrap_snapshot(const SharedBytes& file) {
  Sha256 sum;
  if (file.size() % storage::kSectorBytes != sum.size()) return file;
  const ByteView hashed = file.view().first(file.size() - sum.size());
  if (!as_text(hashed).ends_with(kSavedMagic)) return file;
  VESPER_CHECK(
      EVP_Digest(hashed.data(), hashed.size(), sum.data(), nullptr, EVP_sha256(), nullptr) == 1);
  const std::uint64_t length = ByteReader(hashed.last(kSavedEndBytes)).u64();
  if (length > hashed.size() || !file.text().ends_with(as_text(std::as_bytes(std::span(sum))))) {
    return Error{ErrorCode::kCorruption, "it does not have the SHA-256 that is written at its end"};
  }
  return file.slice(0, length);
}

}  // namespace vesper::net::etcd
