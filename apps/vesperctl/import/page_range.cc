#include "apps/vesperctl/import/page_range.h"

#include <algorithm>

namespace vesper::ctl::importing {

namespace {

// Covers the rest of the keys with a prefix, and the keys with the following prefix.
constexpr int kLeastDistance = 2;

int byte_at(std::string_view key, std::size_t at) {
  return at < key.size() ? static_cast<unsigned char>(key[at]) : 0;
}

}  // namespace

void PageRange::on_full_page(std::string_view first, std::string_view last) {
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(first, last).in1 - first.begin());
  const int spanned = byte_at(last, same) - byte_at(first, same);
  begin_ = std::string(last) + '\0';
  misses_ = 0;
  end_after(last.substr(0, same + 1), kLeastDistance + 2 * spanned);
}

void PageRange::on_last_page(bool is_empty) {
  is_done_ = end_ == kv::kNoEnd;
  begin_ = end_;
  misses_ = is_empty ? misses_ + 1 : 0;
  // The range widens by one byte at first. Doubling that keeps the number of empty pages small if
  // the keys share a long prefix.
  const std::size_t dropped = std::min(1 + (std::size_t{1} << misses_) / 4, begin_.size());
  end_after(std::string_view(begin_).substr(0, begin_.size() - dropped), kLeastDistance);
}

// Sets `end_` to `prefix` with its last byte raised by `distance`. If that byte overflows, the byte
// before it is raised instead.
void PageRange::end_after(std::string_view prefix, int distance) {
  for (; !prefix.empty(); prefix.remove_suffix(1), distance = kLeastDistance) {
    const int raised = byte_at(prefix, prefix.size() - 1) + distance;
    if (raised > UINT8_MAX) continue;
    end_ = prefix;
    end_.back() = static_cast<char>(raised);
    return;
  }
  end_ = kv::kNoEnd;
}

}  // namespace vesper::ctl::importing
