// Tells an observer of simulated worlds, such as a picture, what a replayed node does. A recording
// knows only one end of each frame: a received frame is told as sent at the same instant, and a
// sent frame is never told to arrive. sim/replay/replay.cc owns one.
#pragma once

#include <cstdint>
#include <optional>

#include "sim/world/observer.h"

namespace vesper::sim {

class Narrator {
 public:
  // The observer must outlive this object; nullptr: nothing is told.
  Narrator(WorldObserver* observer, NodeId node) : observer_(observer), node_(node) {}

  template <auto kCall, class... Arguments>
  void tell(const Arguments&... arguments) const {
    if (observer_ != nullptr) (observer_->*kCall)(now_, arguments...);
  }

  // The observer's time starts at the first reading.
  void set_clock(Instant reading);
  void sent(NodeId to, ByteView frame);
  void received(const SharedBytes& frame);
  void asked(RequestId id, const node::Request& request) const;
  void completed(const storage::DiskDone& done) const;

 private:
  WorldObserver* observer_;
  NodeId node_;
  std::optional<std::uint64_t> first_reading_;
  Instant now_;
  std::uint64_t frames_ = 0;
};

}  // namespace vesper::sim
