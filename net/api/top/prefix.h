// Groups keys under prefixes that mean something to an operator. Pure.
#pragma once

#include <cstddef>
#include <string_view>

namespace vesper::net::top {

inline constexpr std::size_t kPrefixBytes = 96;

// The key's first three folders, which end with / or :, or for Kubernetes its kind of object. A key
// without folders gives its first word. The prefix ends before a number, an id or binary data.
std::string_view prefix_of(std::string_view key);

}  // namespace vesper::net::top
