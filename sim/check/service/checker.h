// Checks what clients of the service (etcd's API) see, against the promises of
// apps/manual/reference/etcd-api.md. sim/CHECKERS.md lists the invariants.
#pragma once

#include "sim/check/clients/calls.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

struct Tokens;

// All arguments must outlive the checker. The checker registers itself as the listener of `calls`.
std::unique_ptr<ServiceObserver> make_service_checker(const World& world, const ServiceSpec& spec,
                                                      CallChecker& calls, Violations& violations,
                                                      Marks& marks);

// Makes the checker for one history of a run that has several. A token may be valid in more than
// one history, so the checkers of all histories share `tokens`. `knows_members` says whether
// World::members() describes the cluster of a running member.
std::unique_ptr<ServiceObserver> make_service_checker(const World& world, const ServiceSpec& spec,
                                                      CallChecker& calls, Violations& violations,
                                                      Marks& marks, std::shared_ptr<Tokens> tokens,
                                                      std::function<bool(NodeId)> knows_members);

}  // namespace vesper::sim
