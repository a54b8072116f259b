// Describes Raft's values in the words that the scripts print. An entry is written as INDEX@TERM.
#pragma once

#include <string>

#include "core/raft/configuration.h"
#include "core/raft/message.h"
#include "core/raft/role.h"

namespace vesper::raft::scripts {

std::string text_of(LogPosition position);
std::string text_of(const std::vector<Entry>& entries);
std::string text_of(const Message& message);
std::string text_of(const RoleState& role);
std::string text_of(const Configuration& configuration);

}  // namespace vesper::raft::scripts
