// The precompiled header with which `apps/build --dev` builds the core. Every source file must also
// compile without this header.
#pragma once

#include <fmt/format.h>

#include "core/node/context.h"
#include "core/raft/raft.h"
