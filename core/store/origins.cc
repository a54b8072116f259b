#include "core/store/origins.h"

#include "core/base/hash.h"

namespace vesper::kv {

Verdict Origins::judge(Index index, const Origin& origin) {
  const Verdict verdict = verdict_on(origin);
  if (verdict == Verdict::kApplied) set(origin.node, {origin.life, origin.number, index});
  return verdict;
}

Verdict Origins::verdict_on(const Origin& origin) const {
  const auto known = rows_.find(origin.node);
  if (known == rows_.end()) return Verdict::kApplied;
  const Row& last = known->second;
  if (origin.life == last.life && origin.number <= last.number) return Verdict::kRepeated;
  if (origin.life != last.life && origin.applied < last.index) return Verdict::kExpired;
  return Verdict::kApplied;
}

void Origins::set(NodeId node, Row row) {
  const auto hash_of = [node](const Row& of) {
    return mix64(mix64(mix64(of.life, node.value()), of.number), of.index.value());
  };
  const auto [known, is_new] = rows_.try_emplace(node);
  if (!is_new) sum_ -= hash_of(known->second);
  known->second = row;
  sum_ += hash_of(row);
}

void Origins::encode(std::vector<std::byte>& out) const {
  ByteWriter writer(out);
  writer.u32(static_cast<std::uint32_t>(rows_.size()));
  for (const auto& [node, row] : rows_) {
    writer.u32(node.value());
    writer.u64(row.life);
    writer.u64(row.number);
    writer.u64(row.index.value());
  }
}

bool Origins::load(ByteView& bytes) {
  constexpr std::size_t kRowBytes = 28;
  ByteReader in(bytes);
  const std::uint32_t count = in.u32();
  if (!in.ok() || in.remaining() / kRowBytes < count) return false;
  for (std::uint32_t i = 0; i < count; ++i) {
    const NodeId node(in.u32());
    set(node, {in.u64(), in.u64(), Index(in.u64())});
  }
  bytes = bytes.subspan(in.offset());
  return true;
}

}  // namespace vesper::kv
