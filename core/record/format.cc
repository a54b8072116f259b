#include "core/record/format.h"

#include <algorithm>

namespace vesper::node {

namespace {

// Zeros are searched in pieces of this size.
constexpr std::size_t kGrain = 64;

// How many bytes at the start are zeros (or are not), by whole pieces.
std::size_t run_length(ByteView bytes, bool of_zeros) {
  std::size_t length = 0;
  while (length < bytes.size()) {
    const ByteView grain = bytes.subspan(length, std::min(kGrain, bytes.size() - length));
    if (is_zero(grain) != of_zeros) break;
    length += grain.size();
  }
  return length;
}

}  // namespace

const char* record_name(RecordKind kind) {
  static constexpr const char* kNames[] = {"nothing",
                                           "the start of the process",
                                           "a received frame",
                                           "a request",
                                           "a completed disk batch",
                                           "a clock reading",
                                           "a list of files",
                                           "a file",
                                           "a part of a file",
                                           "the end of the start-up",
                                           "the beginning of a turn",
                                           "a sent frame",
                                           "a disk batch",
                                           "an answer",
                                           "a list of members",
                                           "an event for the log",
                                           "the end of a turn",
                                           "the end of the process",
                                           "a report of memory pressure",
                                           "the size of the volume",
                                           "the addresses that peers dial"};
  const auto place = static_cast<std::size_t>(kind);
  return place < std::size(kNames) ? kNames[place] : "an unknown record";
}

void put_sparse(ByteView bytes, ByteWriter& out) {
  out.varint(bytes.size());
  while (!bytes.empty()) {
    const std::size_t literal = run_length(bytes, false);
    out.sized(bytes.first(literal));
    bytes = bytes.subspan(literal);
    const std::size_t zeros = run_length(bytes, true);
    out.varint(zeros);
    bytes = bytes.subspan(zeros);
  }
}

bool load_sparse(ByteReader& in, std::span<std::byte> to) {
  if (in.varint() != to.size() || !in.ok()) return false;
  while (!to.empty()) {
    const std::uint64_t literal = in.varint();
    if (!in.ok() || literal > to.size()) return false;
    const ByteView bytes = in.bytes(literal);
    if (!in.ok()) return false;
    std::copy(bytes.begin(), bytes.end(), to.begin());
    to = to.subspan(literal);
    const std::uint64_t zeros = in.varint();
    if (!in.ok() || zeros > to.size() || literal + zeros == 0) return false;
    std::fill_n(to.begin(), zeros, std::byte{0});
    to = to.subspan(zeros);
  }
  return true;
}

}  // namespace vesper::node
