// Groups keys under prefixes that mean something to an operator, for the report of GET /top.
#pragma once

#include <cstddef>
#include <string_view>

namespace vesper::net::top {

inline constexpr std::size_t kPrefixBytes = 96;

// Returns the key's first three folders; a folder ends with '/' or ':'. For a Kubernetes key, the
// prefix ends after the kind of object. For a key without folders, the prefix is the first word. A
// prefix is cut short before a number, a random id or binary data.
std::string_view prefix_of(std::string_view key);

}  // namespace vesper::net::top
