// Puts the settings of a step into words, for the story of a run.
#pragma once

#include <string>

#include "sim/faults/list.h"

namespace vesper::sim {

// The new speed of a disk or a node, or the new quality of links, such as "a sync takes 600ms".
// Empty for other actions. Requires: the action is drawn.
std::string describe_settings(const Action& action);

}  // namespace vesper::sim
