#include "sim/run/trail.h"

#include "core/base/hash.h"

namespace vesper::sim {

// The trace of a message does not show the content of its entries.
void Trail::on_frame(Instant at, const FrameStep& step) {
  hash_ = mix64(hash_, hash64(step.bytes));
  Trace::on_frame(at, step);
}

// Includes the time: some events have no trace, such as a timer that was moved, but they count too.
void Trail::on_event_end(Instant at, std::uint64_t event) {
  hash_ = mix64(hash_, static_cast<std::uint64_t>(at.nanoseconds()));
  hash_ = mix64(hash_, hash64(as_bytes(text_)));
  reader_.on_event(event, hash_, text_);
  text_.clear();
  Trace::on_event_end(at, event);
}

}  // namespace vesper::sim
