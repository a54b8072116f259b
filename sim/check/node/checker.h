// Checks that a node acts exactly when it has a cause. It refuses, repeats, compacts and hands over
// only for a present reason, and it does the work that is due. These invariants go by the node's
// own inputs and clock, so they also hold during faults. Each file of this folder lists its own.
#pragma once

#include <memory>

#include "sim/check/violation.h"
#include "sim/world/marks.h"
#include "sim/world/observers.h"

namespace vesper::sim {

class NodeChecker : public Checker {
 public:
  static std::unique_ptr<NodeChecker> make(std::size_t nodes);

  virtual Observers observers() = 0;
  const Marks& marks() const { return marks_; }

 protected:
  Marks marks_;
};

}  // namespace vesper::sim
