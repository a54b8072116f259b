// The rules for what clients of the service see. They follow apps/manual/ETCD.md;
// sim/INVARIANTS.md lists them.
#pragma once

#include "sim/check/clients/calls.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

// All must outlive the result. It becomes the listener of `calls`.
std::unique_ptr<ServiceObserver> make_service_checker(const World& world, const ServiceSpec& spec,
                                                      CallChecker& calls, Violations& violations,
                                                      Marks& marks);

}  // namespace vesper::sim
