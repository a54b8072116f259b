// Precompiled for net by apps/dev. No source file may rely on it.
#pragma once

#include <fmt/format.h>

#include "core/service/service.h"
#include "net/runtime.h"
