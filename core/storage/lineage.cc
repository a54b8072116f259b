#include "core/storage/lineage.h"

#include "core/storage/small_file.h"

namespace vesper::storage {

namespace {

// The file has the checksummed format of small_file.h. Its body is the cluster id, followed by a
// u64 incarnation for each initial member.
constexpr std::uint64_t kLineageMagic = 0x47'41'4e'49'4c'50'53'56ULL;  // "VSPLINAG"

}  // namespace

std::vector<DiskOp> write_lineage(ClusterId cluster, const Founders& incarnations) {
  std::vector<std::byte> body;
  ByteWriter out(body);
  out.u64(cluster.value());
  for (const Incarnation each : incarnations) out.u64(each.value());
  return replace_file(kLineageFile, sealed(kLineageMagic, body));
}

Result<Founders> read_lineage(Disk& disk, const Identity& identity) {
  const auto body = read_sealed(disk, kLineageFile, kLineageMagic);
  if (!body.ok()) return body.error();
  if (!body.value()) return Founders();
  ByteReader in(body.value()->view());
  // A file with another cluster id is ignored: it is left over from an attempt to join that
  // cluster, which a crash interrupted.
  if (ClusterId(in.u64()) != identity.cluster) return Founders();
  Founders known;
  for (std::size_t i = 0; i < identity.founders.size(); ++i) known.emplace_back(in.u64());
  if (in.ok() && in.remaining() == 0) return known;
  return Error{
      ErrorCode::kCorruption,
      std::string(kLineageFile) + " at offset 0: it has another number of initial members"};
}

}  // namespace vesper::storage
