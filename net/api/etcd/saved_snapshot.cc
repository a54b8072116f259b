#include "net/api/etcd/saved_snapshot.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include "core/base/limits.h"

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

Result<storage::FileSource> unwrap_snapshot(const storage::FileSource& file) {
  Sha256 sum;
  if (file.size < storage::kSectorBytes || file.size % storage::kSectorBytes != sum.size())
    return file;
  const std::uint64_t hashed = file.size - sum.size();
  const auto end = file.read({hashed - storage::kSectorBytes, storage::kSectorBytes + sum.size()});
  if (!end.ok()) return end.error();
  const ByteView last_sector = end.value().view().first(storage::kSectorBytes);
  if (!as_text(last_sector).ends_with(kSavedMagic)) return file;

  const std::shared_ptr<EVP_MD_CTX> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  VESPER_CHECK(hash && EVP_DigestInit(hash.get(), EVP_sha256()) == 1);
  for (std::uint64_t at = 0; at < hashed; at += limits::kSnapshotChunkBytes) {
    const auto part = file.read(storage::FileRange{at, limits::kSnapshotChunkBytes}.within(hashed));
    if (!part.ok()) return part.error();
    VESPER_CHECK(EVP_DigestUpdate(hash.get(), part.value().view().data(), part.value().size()) ==
                 1);
  }
  VESPER_CHECK(EVP_DigestFinal(hash.get(), sum.data(), nullptr) == 1);
  const std::uint64_t length = ByteReader(last_sector.last(kSavedEndBytes)).u64();
  if (length > hashed || !end.value().text().ends_with(as_text(std::as_bytes(std::span(sum))))) {
    return Error{ErrorCode::kCorruption, "it does not have the SHA-256 that is written at its end"};
  }
  return storage::FileSource{length, file.read};
}

}  // namespace vesper::net::etcd
