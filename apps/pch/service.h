// Precompiled for the service by apps/dev. No source file may rely on it.
#pragma once

#include <fmt/format.h>

#include "core/service/handlers.h"
