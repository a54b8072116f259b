#include "core/base/check.h"

#include <array>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <utility>

namespace vesper {

namespace {

void (*check_listener)(const FailedCheck&) = nullptr;

// Nothing here allocates, because the bug may have damaged the heap.
std::array<char, 32> operand_text(checking::Kind kind, std::uint64_t bits) {
  using checking::Kind;
  constexpr std::uint64_t kSecond = 1'000'000'000;
  const bool is_negative = kind != Kind::kUnsigned && static_cast<std::int64_t>(bits) < 0;
  const char* const sign = is_negative ? "-" : "";
  const std::uint64_t size = is_negative ? 0 - bits : bits;
  std::array<char, 32> text{};
  switch (kind) {
    case Kind::kHidden:
    case Kind::kNone:
      return {"none"};
    case Kind::kBool:
      std::snprintf(text.data(), text.size(), "%s", bits != 0 ? "true" : "false");
      break;
    case Kind::kSigned:
    case Kind::kUnsigned:
      std::snprintf(text.data(), text.size(), "%s%" PRIu64, sign, size);
      break;
    case Kind::kNanoseconds:
      std::snprintf(text.data(), text.size(), "%s%" PRIu64 ".%09" PRIu64 "s", sign, size / kSecond,
                    size % kSecond);
      break;
  }
  return text;
}

[[noreturn]] void report_and_abort(const FailedCheck& check) {
  std::fprintf(stderr, "vesper: check failed: %s at %s:%d%s%s\n", check.condition, check.file,
               check.line, *check.values != '\0' ? ", with " : "", check.values);
  if (check_listener != nullptr) std::exchange(check_listener, nullptr)(check);
  std::abort();
}

}  // namespace

void set_check_listener(void (*listener)(const FailedCheck& check)) {
  check_listener = listener;
}

void check_failed(const char* condition, const char* file, int line) {
  report_and_abort({condition, file, line, ""});
}

void checking::comparison_failed(const char* condition, const char* file, int line, Kinds kinds,
                                 std::uint64_t left, std::uint64_t right) {
  // A number that is compared with a byte may be a byte too.
  if (kinds.left == Kind::kHidden || kinds.right == Kind::kHidden)
    check_failed(condition, file, line);
  std::array<char, 96> values{};
  std::snprintf(values.data(), values.size(), "left = %s, right = %s",
                operand_text(kinds.left, left).data(), operand_text(kinds.right, right).data());
  report_and_abort({condition, file, line, values.data()});
}

}  // namespace vesper
