#include "core/offline/external_sort.h"

#include <algorithm>
#include <array>

#include "core/base/hash.h"

namespace vesper::node {

namespace {

constexpr std::size_t kSortHeaderBytes = 16;
constexpr std::size_t kSortBufferBytesMax = std::size_t{256} * 1024;

std::uint32_t sort_checksum(std::uint64_t rank, ByteView entry) {
  return static_cast<std::uint32_t>(hash64(entry, rank));
}

Error scratch_damage() {
  return {ErrorCode::kIo, "the disk has damaged the temporary file"};
}

}  // namespace

ExternalSort::Header ExternalSort::Header::at(ByteView bytes) {
  ByteReader in(bytes);
  return {in.u64(), in.u32(), in.u32()};
}

ByteView ExternalSort::with_header(std::size_t offset) const {
  const ByteView rest = ByteView(entries_).subspan(offset);
  return rest.first(kSortHeaderBytes + Header::at(rest).size);
}

// --- Runs. Of the memory, 3/4 are for entries, 3/16 for their order, and 1/16 for writing ---

Status ExternalSort::add(std::uint64_t rank, ByteView entry) {
  const std::size_t bytes_max = memory_ / 4 * 3;
  const std::size_t count_max = memory_ / 16 * 3 / sizeof(Ranked);
  const std::size_t bytes = kSortHeaderBytes + entry.size();
  if (entries_.size() + bytes > bytes_max || order_.size() >= count_max) VESPER_TRY(write_run());
  entries_.reserve(std::max(bytes_max, bytes));
  order_.reserve(count_max);
  order_.emplace_back(rank, entries_.size());
  ByteWriter out(entries_);
  out.u64(rank);
  out.u32(static_cast<std::uint32_t>(entry.size()));
  out.u32(sort_checksum(rank, entry));
  out.bytes(entry);
  return {};
}

Status ExternalSort::write_run() {
  if (order_.empty()) return {};
  std::sort(order_.begin(), order_.end());
  const std::uint64_t begin = file_bytes_;
  const std::size_t buffer_bytes = std::min(memory_ / 16, kSortBufferBytesMax);
  std::vector<std::byte> buffer;
  buffer.reserve(buffer_bytes);
  for (const auto& [rank, offset] : order_) {
    const ByteView entry = with_header(offset);
    if (buffer.size() + entry.size() > buffer_bytes) {
      VESPER_TRY(append(buffer));
      buffer.clear();
    }
    if (entry.size() > buffer_bytes) {
      VESPER_TRY(append(entry));
    } else {
      ByteWriter(buffer).bytes(entry);
    }
  }
  VESPER_TRY(append(buffer));
  runs_.push_back({.offset = begin, .end = file_bytes_});
  entries_.clear();
  order_.clear();
  return {};
}

Status ExternalSort::append(ByteView bytes) {
  if (bytes.empty()) return {};
  return file_.write(std::exchange(file_bytes_, file_bytes_ + bytes.size()), bytes);
}

// --- The merge. The runs share the memory evenly ---

Status ExternalSort::finish() {
  if (runs_.empty()) {
    std::sort(order_.begin(), order_.end());
    return {};
  }
  VESPER_TRY(write_run());
  entries_.shrink_to_fit();
  order_.shrink_to_fit();
  for (std::size_t number = 0; number < runs_.size(); ++number) VESPER_TRY(read_header(number));
  return {};
}

Result<std::optional<ByteView>> ExternalSort::next() {
  if (taken_ < order_.size())
    return std::optional(with_header(order_[taken_++].second).subspan(kSortHeaderBytes));
  if (heads_.empty()) return std::optional<ByteView>();
  const std::size_t number = heads_.top().second;
  heads_.pop();
  Run& run = runs_[number];
  entries_.assign(run.next.size, std::byte());
  VESPER_TRY(consume(run, entries_));
  if (sort_checksum(run.next.rank, entries_) != run.next.checksum) return scratch_damage();
  VESPER_TRY(read_header(number));
  return std::optional(ByteView(entries_));
}

Status ExternalSort::read_header(std::size_t run_number) {
  Run& run = runs_[run_number];
  if (run.offset == run.end) return {};
  std::array<std::byte, kSortHeaderBytes> bytes{};
  VESPER_TRY(consume(run, bytes));
  run.next = Header::at(bytes);
  if (run.next.size > run.end - run.offset) return scratch_damage();
  heads_.emplace(run.next.rank, run_number);
  return {};
}

// What the buffer lacks is read directly, so an entry may be larger than it.
Status ExternalSort::consume(Run& run, std::span<std::byte> to) {
  const ByteView known =
      ByteView(run.buffer).last(run.buffered).first(std::min(run.buffered, to.size()));
  std::copy(known.begin(), known.end(), to.begin());
  run.buffered -= known.size();
  run.offset += to.size();
  const std::span<std::byte> rest = to.subspan(known.size());
  if (rest.empty()) return {};
  if (run.offset > run.end) return scratch_damage();
  VESPER_TRY(file_.read(run.offset - rest.size(), rest));
  run.buffered = static_cast<std::size_t>(
      std::min<std::uint64_t>({run.end - run.offset, memory_ / runs_.size(), kSortBufferBytesMax}));
  run.buffer.resize(run.buffered);
  return file_.read(run.offset, run.buffer);
}

}  // namespace vesper::node
