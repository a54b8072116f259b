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
  const std::vector<std::byte> padding =
      part.is_converted ? std::vector<std::byte>() : padding_of(part.total);
  std::vector<service::SnapshotPart> parts{
      {.bytes = part.bytes, .left = part.left + padding.size()}};
  if (part.left == 0 && !padding.empty()) parts.push_back({SharedBytes::copy_of(padding)});
  for (const service::SnapshotPart& each : parts)
    VESPER_CHECK(EVP_DigestUpdate(hash_.get(), each.bytes.view().data(), each.bytes.size()) == 1);
  if (part.left > 0) return parts;
  Sha256 sum;
  VESPER_CHECK(EVP_DigestFinal(hash_.get(), sum.data(), nullptr) == 1);
  parts.push_back({SharedBytes::copy_of(std::as_bytes(std::span(sum)))});
  return parts;
}

bool has_hash(const storage::FileSource& file) {
  return file.size > storage::kSectorBytes && file.size % storage::kSectorBytes == sizeof(Sha256);
}

Status check_hash(const storage::FileSource& file) {
  Sha256 sum;
  const std::uint64_t hashed = file.size - sum.size();
  const std::shared_ptr<EVP_MD_CTX> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  VESPER_CHECK(hash && EVP_DigestInit(hash.get(), EVP_sha256()) == 1);
  for (std::uint64_t at = 0; at < hashed; at += limits::kSnapshotChunkBytes) {
    const auto part = file.read(storage::FileRange{at, limits::kSnapshotChunkBytes}.within(hashed));
    if (!part.ok()) return part.error();
    VESPER_CHECK(EVP_DigestUpdate(hash.get(), part.value().view().data(), part.value().size()) ==
                 1);
  }
  VESPER_CHECK(EVP_DigestFinal(hash.get(), sum.data(), nullptr) == 1);
  const auto written = file.read({hashed, sum.size()});
  if (!written.ok()) return written.error();
  if (written.value().text() == as_text(std::as_bytes(std::span(sum)))) return {};
  return Error{ErrorCode::kCorruption, "it does not have the SHA-256 that is written at its end"};
}

Result<storage::FileSource> unwrap_snapshot(const storage::FileSource& file) {
  if (!has_hash(file)) return file;
  const std::uint64_t hashed = file.size - sizeof(Sha256);
  const auto end = file.read({hashed - kSavedEndBytes, kSavedEndBytes});
  if (!end.ok()) return end.error();
  if (!end.value().text().ends_with(kSavedMagic)) return file;
  VESPER_TRY(check_hash(file));
  const std::uint64_t length = ByteReader(end.value().view()).u64();
  if (length > hashed) return Error{ErrorCode::kCorruption, "it is shorter than its end says"};
  return storage::FileSource{length, file.read};
}

}  // namespace vesper::net::etcd
