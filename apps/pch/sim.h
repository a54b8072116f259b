// The precompiled header with which `apps/build --dev` builds the simulator. Every source file must
// also compile without this header.
#pragma once

#include <fmt/format.h>

#include "sim/scenario/scenario.h"
