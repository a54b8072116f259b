// Checks that are active in every build, including release. A VESPER_CHECK states what only a bug
// in this program can break: it prints the condition and its location, and aborts. If the condition
// is one comparison, it also prints the operands (check_operands.h). Errors from outside (a peer's
// bytes, a disk error, a client's request) are returned as a Status instead (result.h).
#pragma once

#include "core/base/check_operands.h"

namespace vesper {

struct FailedCheck {
  const char* condition;
  const char* file;
  int line;
  const char* values;  // such as "left = 5, right = 3"; empty if none are known
};

// `listener` is called after a failed check has printed its message, and before the process aborts.
// It is called at most once, so a check may fail in it too. Requires: the process has one thread.
void set_check_listener(void (*listener)(const FailedCheck& check));

// Cold: the compiler places failure paths away from the code that normally runs.
[[noreturn, gnu::cold]] void check_failed(const char* condition, const char* file, int line);

namespace checking {

struct Kinds {
  Kind left;
  Kind right;
};
// The values are taken apart so that all arguments fit into registers.
[[noreturn, gnu::cold]] void comparison_failed(const char* condition, const char* file, int line,
                                               Kinds kinds, std::uint64_t left,
                                               std::uint64_t right);

template <class Result>
[[gnu::always_inline]] constexpr void require(const Result& result, const char* condition,
                                              const char* file, int line) {
  if (static_cast<bool>(result)) return;
  if constexpr (std::is_same_v<Result, Comparison>) {
    comparison_failed(condition, file, line, {result.left.kind, result.right.kind},
                      result.left.bits, result.right.bits);
  } else {
    check_failed(condition, file, line);
  }
}

}  // namespace checking
}  // namespace vesper

// NOLINTBEGIN(bugprone-macro-parentheses): parentheses would hide the operands.
#define VESPER_CHECK(condition)                                                                  \
  ::vesper::checking::require(::vesper::checking::Capture() <=> condition, #condition, __FILE__, \
                              __LINE__)
// NOLINTEND(bugprone-macro-parentheses)

#define VESPER_UNREACHABLE() ::vesper::check_failed("unreachable", __FILE__, __LINE__)
