// The parts of C++20 that vesper uses, and that the standard library of Debian's emscripten lacks.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <string>

#if defined(_LIBCPP_VERSION) && _LIBCPP_VERSION < 15000
#include <range/v3/algorithm.hpp>

namespace std {

template <class Char>
strong_ordering operator<=>(const basic_string<Char>& one, const basic_string<Char>& other) {
  return one.compare(other) <=> 0;
}

template <class T, size_t N>
strong_ordering operator<=>(const array<T, N>& one, const array<T, N>& other) {
  const auto [mine, theirs] = mismatch(one.begin(), one.end(), other.begin());
  return mine == one.end() ? strong_ordering::equal : *mine <=> *theirs;
}

}  // namespace std

// Names that std::ranges lacks are found in range-v3, from which the standard took them.
_LIBCPP_BEGIN_NAMESPACE_STD
namespace ranges {
using namespace ::ranges::cpp20;
}
_LIBCPP_END_NAMESPACE_STD
#endif
