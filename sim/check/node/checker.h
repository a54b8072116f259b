// Checks that a node does the work that is due, and does nothing without a cause. For example, a
// node must have a current reason to refuse a request, resend a message, compact or hand over.
// These invariants depend on the node's own inputs and clock, so they also hold during faults. The
// files of this folder list the invariants that they check.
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
