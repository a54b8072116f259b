#include "net/api/etcd/saved_snapshot.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "core/storage/disk.h"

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

}  // namespace

std::vector<service::SnapshotPart> SnapshotWrapper::wrap(const service::SnapshotPart& part) {
  if (!hash_) {
    hash_.reset(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    VESPER_CHECK(hash_ && EVP_DigestInit(hash_.get(), EVP_sha256()) == 1);
  }
  const std::vector<std::byte> padding = padding_of(part.total);
  std::vector<service::SnapshotPart> parts{
      {.bytes = part.bytes, .left = part.left + padding.size()}};
  if (part.left == 0) parts.push_back({SharedBytes::copy_of(padding)});
  for (const service::SnapshotPart& each : parts)
    VESPER_CHECK(EVP_DigestUpdate(hash_.get(), each.bytes.view().data(), each.bytes.size()) == 1);
  if (part.left > 0) return parts;
  Sha256 sum;
  VESPER_CHECK(EVP_DigestFinal(hash_.get(), sum.data(), nullptr) == 1);
  parts.push_back({SharedBytes::copy_of(std::as_bytes(std::span(sum)))});
  return parts;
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
