// The recording of a run of `vesper-sim serve`. It holds every input from outside, so that the
// cluster's side can be replayed without the user's program. A file has 8 bytes "VSPSERVE", a u32
// version, and records: a Head first and an End last. A record is its u32 length, its u32 CRC-32C,
// and its fields (codec.h).
#pragma once

#include "core/base/result.h"
#include "sim/serve/inputs.h"
#include "sim/service/faults/injector.h"

namespace vesper::sim::recording {

// Raise the version when a struct here, in inputs.h or in core/service/requests.h changes.
inline constexpr std::uint32_t kVersion = 3;

struct Head {
  std::string program;   // the version of vesper that made the recording
  std::string scenario;  // the text of a scenario file
  std::uint64_t seed = 0;
  std::string urls;  // the URLs of all machines, separated by commas
};
// An input from outside. `turn` counts the times that the run has polled for an input.
struct Arrival {
  std::uint64_t turn = 0;
  Duration at;
  std::string input;  // encoded
};
// The fault that the FaultChooser returned at its `nth` invocation. Invocations that returned no
// fault are not recorded.
struct Choice {
  std::uint64_t nth = 0;
  FaultChoice fault;
};
struct End {
  std::uint64_t events = 0;
  std::uint64_t hash = 0;
  // Set if the file reached its size limit before the run ended: the turn at which that happened.
  std::optional<std::uint64_t> cut_at;
};
using Record = std::variant<Head, Arrival, Choice, End>;

std::string encode(const Input& input);
// Returns nothing if the bytes are not a valid Input. The result may hold views into the bytes.
std::optional<Input> decode_input(std::string_view bytes);

// The record's bytes in a file. For a Head, they begin with "VSPSERVE" and the version.
std::vector<std::byte> framed(const Record& record);
bool has_magic(ByteView file);

class Reader {
 public:
  // Checks all of the file, which must outlive the reader. Errors: kMismatch (another version),
  // kCorruption (damaged or cut off, with the offset).
  static Result<Reader> open(ByteView file);

  const Head& head() const { return head_; }
  const End& end() const { return end_; }
  // The current record. At first, this is the record after the Head.
  const Record& next() const { return next_; }
  // Advances next() by one record. Requires: next() is not the End.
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
