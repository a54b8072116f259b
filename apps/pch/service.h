// The precompiled header with which `apps/build --dev` builds core/service/. Every source file must
// also compile without this header.
#pragma once

#include <fmt/format.h>

#include "core/service/handlers.h"
