// Gives each history its own checker of the client API (sim/check/service/checker.h). A call is
// judged by the history of the member that serves it, and so are the events that a watcher gets
// from that member, even if the watcher began in another history.
#pragma once

#include "sim/run/histories/histories.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

// All arguments must outlive the result. Requires: the world has not started.
std::unique_ptr<ServiceObserver> make_service_router(const World& world, const ServiceSpec& spec,
                                                     Histories& histories, Violations& violations,
                                                     Marks& marks);

}  // namespace vesper::sim
