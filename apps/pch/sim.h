// The precompiled header with which the script apps/dev builds the simulator. Every source file
// must also compile without this header.
#pragma once

#include <fmt/format.h>

#include "sim/scenario/scenario.h"
