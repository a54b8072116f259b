// A stand-in for the converter of saved snapshots. It changes no byte, so a checker can still read
// the result. Like a real one, it verifies its input, needs time, and may lack disk space.
#pragma once

#include "core/base/random.h"
#include "core/service/snapshot_converter.h"
#include "core/storage/snapshot_format.h"

namespace vesper::sim {

class SimConverter final : public service::SnapshotConverter {
 public:
  static constexpr const char* kFault = "the converter's disk has failed";

  SimConverter(std::uint64_t file_bytes, RandomStream& draws)
      : file_(file_bytes), left_(file_bytes), draws_(draws), fails_(draws.below(32) == 0) {}

  std::optional<std::uint64_t> wanted() const override {
    return held_.empty() ? std::optional(file_.fed()) : std::nullopt;
  }

  Status feed(ByteView blocks) override {
    VESPER_CHECK(wanted());
    held_.assign(blocks.begin(), blocks.end());
    return file_.feed(blocks);
  }

  Result<SharedBytes> take() override {
    VESPER_CHECK(!wanted());
    if (draws_.below(3) == 0) return SharedBytes();
    if (fails_) return Error{draws_.below(2) == 0 ? ErrorCode::kNoSpace : ErrorCode::kIo, kFault};
    left_ -= held_.size();
    return SharedBytes::copy_of(std::exchange(held_, {}));
  }

  std::uint64_t left() const override { return left_; }

 private:
  storage::SnapshotDecoder file_;
  std::vector<std::byte> held_;
  std::uint64_t left_;
  RandomStream& draws_;
  const bool fails_;
};

}  // namespace vesper::sim
