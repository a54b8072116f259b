// The precompiled header with which `apps/build --dev` builds net/. Every source file must also
// compile without this header.
#pragma once

#include <fmt/format.h>

#include "core/service/service.h"
#include "net/runtime.h"
