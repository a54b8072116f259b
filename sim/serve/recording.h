// The recording of a live run: all that comes from outside, so that the cluster's side can be
// repeated without the program. A file has 8 bytes "VSPSERVE", a u32 version, and records: a Head
// first and an End last. A record is its u32 length, its u32 CRC-32C, and its fields (codec.h).
#pragma once

#include "core/base/result.h"
#include "sim/serve/inputs.h"
#include "sim/service/injector.h"

namespace vesper::sim::recording {

// Raise it when a struct here, in inputs.h or in core/service/requests.h changes.
inline constexpr std::uint32_t kVersion = 2;

struct Head {
  std::string program;   // its version
  std::string scenario;  // as a file
  std::uint64_t seed = 0;
  std::string urls;  // of all machines, with commas between them
};
// An input came instead of this turn's event or step.
struct Arrival {
  std::uint64_t turn = 0;
  Duration at;
  std::string input;  // encoded
};
// The chooser's answer to its nth question. Other questions got no fault.
struct Choice {
  std::uint64_t nth = 0;
  FaultChoice fault;
};
struct End {
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
  std::optional<std::uint64_t> cut_at;  // the turn in which the file was full, and the run went on
};
using Record = std::variant<Head, Arrival, Choice, End>;

std::string encode(const Input& input);
// The input may have views into the bytes. Nothing: they are not one.
std::optional<Input> decode_input(std::string_view bytes);

// As it is in a file. A Head comes with the bytes before it.
std::vector<std::byte> framed(const Record& record);
bool has_magic(ByteView file);

class Reader {
 public:
  // Checks all of the file, which must outlive the reader. Errors: kMismatch (another version),
  // kCorruption (damaged or cut off, with the offset).
  static Result<Reader> open(ByteView file);

  const Head& head() const { return head_; }
  const End& end() const { return end_; }
  // The first record after the head that is not passed yet.
  const Record& next() const { return next_; }
  // Requires: the next one is not the End.
  void pass() { VESPER_CHECK(read().ok()); }

 private:
  explicit Reader(ByteView file) : in_(file) {}
  Status read();

  ByteReader in_;
  Head head_;
  Record next_;
  End end_;
};

}  // namespace vesper::sim::recording
