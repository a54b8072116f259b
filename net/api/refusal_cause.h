// Says why a node refuses requests, if a retry cannot help: the node has no cluster yet, the
// history has forked, or an alarm is raised. The service's errors cannot say that, because they
// have etcd's texts, which clients compare.
#pragma once

#include <string>
#include <vector>

#include "core/service/status.h"
#include "core/store/state_machine.h"

namespace vesper::net {

class Runtime;

namespace api {

// The forks whose members still have an alarm.
std::vector<kv::Fork> unsettled_forks(const kv::StateMachine& machine);
// Whether an operator has raised an alarm of this kind. The alarm of a fork does not count.
bool has_manual_alarm(const kv::StateMachine& machine, kv::AlarmKind kind);

// The cause of `error`, and what to do. Empty: the node knows no more than the error says.
std::string cause_of_refusal(const service::RpcError& error, const Runtime& runtime);

}  // namespace api

}  // namespace vesper::net
