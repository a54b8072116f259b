// Precompiled for core by apps/dev. No source file may rely on it.
#pragma once

#include <fmt/format.h>

#include "core/node/node.h"
#include "core/raft/raft.h"
