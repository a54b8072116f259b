// The parts of C++20 that vesper uses, and that the standard library of Debian's emscripten lacks.
#pragma once

#include <algorithm>
#include <array>
#include <compare>
#include <functional>
#include <string>

#if defined(_LIBCPP_VERSION) && _LIBCPP_VERSION < 15000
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

_LIBCPP_BEGIN_NAMESPACE_STD
namespace ranges {

auto count(const auto& all, const auto& value) {
  return std::count(std::begin(all), std::end(all), value);
}

auto count(const auto& all, const auto& value, auto key) {
  return std::count_if(std::begin(all), std::end(all),
                       [&](const auto& each) { return std::invoke(key, each) == value; });
}

auto find_if(auto& all, auto test) {
  return std::find_if(std::begin(all), std::end(all), test);
}

bool any_of(const auto& all, auto test) {
  return std::any_of(std::begin(all), std::end(all), test);
}

bool none_of(const auto& all, auto test) {
  return std::none_of(std::begin(all), std::end(all), test);
}

bool all_of(const auto& all, auto test) {
  return std::all_of(std::begin(all), std::end(all), test);
}

bool equal(const auto& one, const auto& other) {
  return std::equal(std::begin(one), std::end(one), std::begin(other), std::end(other));
}

// The `{}` before a projection.
struct default_order {
  auto by(auto key) const {
    return [key](const auto& one, const auto& other) { return key(one) < key(other); };
  }
};

void stable_sort(auto& all, default_order order, auto key) {
  std::stable_sort(std::begin(all), std::end(all), order.by(key));
}

void push_heap(auto&& all, default_order order, auto key) {
  std::push_heap(std::begin(all), std::end(all), order.by(key));
}

void pop_heap(auto&& all, default_order order, auto key) {
  std::pop_heap(std::begin(all), std::end(all), order.by(key));
}

}  // namespace ranges
_LIBCPP_END_NAMESPACE_STD
#endif
