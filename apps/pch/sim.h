// Precompiled for the simulator by apps/dev. No source file may rely on it.
#pragma once

#include <fmt/format.h>

#include "sim/scenario/scenario.h"
