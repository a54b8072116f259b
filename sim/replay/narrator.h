// Hears what a replayed node does. A survey (survey.h) and a time line (timeline.h) each derive
// their own narrator. The base class ignores everything.
#pragma once

#include "sim/world/observer.h"

namespace vesper::sim {

class Narrator {
 public:
  virtual ~Narrator() = default;

  virtual void read_clock(Instant /*reading*/) {}
  virtual void sent(NodeId /*to*/, ByteView /*frame*/) {}
  // Only for a frame that can be decoded.
  virtual void received(NodeId /*from*/, ByteView /*frame*/) {}
  virtual void asked(RequestId /*id*/, const node::Request& /*request*/) {}
  virtual void answered(RequestId /*id*/, const node::Answer& /*answer*/) {}

  // For all that an observer of simulated worlds can take as it is.
  template <auto kCall, class... Arguments>
  void tell(const Arguments&... arguments) const {
    if (observer_ != nullptr) (observer_->*kCall)(now_, arguments...);
  }

 protected:
  WorldObserver* observer_ = nullptr;
  Instant now_;
};

}  // namespace vesper::sim
