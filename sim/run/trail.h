// One hash per event, over the trace and the frames of the run so far. Two runs of the same
// scenario and seed have the same hashes up to the first event that differs. This observer of the
// run gives each event to its reader, which stores or compares them (vesper-sim verify).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sim/run/trace.h"

namespace vesper::sim {

class TrailReader {
 public:
  virtual ~TrailReader() = default;
  // `text`: the trace of the event, and of the steps that ran just before it.
  virtual void on_event(std::uint64_t event, std::uint64_t hash, std::string_view text) = 0;
};

class Trail final : private TraceSink, public Trace {
 public:
  // The reader must outlive the trail.
  explicit Trail(TrailReader& reader) : Trace(static_cast<TraceSink&>(*this)), reader_(reader) {}

  void on_frame(Instant at, const FrameStep& step) override;
  void on_event_end(Instant at, std::uint64_t event) override;

 private:
  void write(std::string_view line) override { text_ += line; }

  TrailReader& reader_;
  std::uint64_t hash_ = 0;
  std::string text_;
};

}  // namespace vesper::sim
