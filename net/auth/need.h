// What a method or a route needs while the access rules are enabled.
#pragma once

#include <cstdint>

namespace vesper::net::auth {

enum class Need : std::uint8_t { kNothing, kUser, kRoot };

}  // namespace vesper::net::auth
