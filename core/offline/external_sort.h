// Sorts more entries than fit into memory: it writes sorted runs to a scratch file, and merges them
// all at once. So each entry is written and read at most once. Blocking, as the file is.
#pragma once

#include <optional>
#include <queue>
#include <span>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::node {

// A file that need not outlive its object. Errors: kNoSpace, kIo.
class ScratchFile {
 public:
  virtual ~ScratchFile() = default;
  virtual Status write(std::uint64_t offset, ByteView bytes) = 0;
  virtual Status read(std::uint64_t offset, std::span<std::byte> to) = 0;
};

// Errors: those of the file; kIo if it returns other bytes than it got. An error ends the sort.
class ExternalSort {
 public:
  // Besides `memory`, it holds one entry and a few words for each run. If all entries fit, it does
  // not use the file.
  ExternalSort(std::size_t memory, ScratchFile& file) : memory_(memory), file_(file) {}

  Status add(std::uint64_t rank, ByteView entry);
  // After the last `add`.
  Status finish();
  // By rank, and equal ranks as they were added. The view is valid until the next call.
  Result<std::optional<ByteView>> next();

 private:
  // A rank, and where its entry is: an offset in `entries_`, or the number of a run.
  using Ranked = std::pair<std::uint64_t, std::size_t>;
  // Precedes each entry, in memory and in the file.
  struct Header {
    std::uint64_t rank = 0;
    std::uint32_t size = 0;
    std::uint32_t checksum = 0;

    static Header at(ByteView bytes);
  };
  struct Run {
    std::uint64_t offset = 0;  // of the first byte that is not consumed
    std::uint64_t end = 0;
    std::vector<std::byte> buffer;
    std::size_t buffered = 0;  // bytes at the end of `buffer` that are not consumed
    Header next;
  };

  ByteView with_header(std::size_t offset) const;
  Status write_run();
  Status append(ByteView bytes);
  Status consume(Run& run, std::span<std::byte> to);
  Status read_header(std::size_t run_number);

  const std::size_t memory_;
  ScratchFile& file_;
  std::uint64_t file_bytes_ = 0;
  std::vector<std::byte> entries_;  // of the run that is collected; in a merge, the current one
  std::vector<Ranked> order_;       // of that run
  std::size_t taken_ = 0;           // of `order_`, if there is nothing to merge
  std::vector<Run> runs_;
  std::priority_queue<Ranked, std::vector<Ranked>, std::greater<>> heads_;  // of the runs
};

}  // namespace vesper::node
