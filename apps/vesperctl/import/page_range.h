// Chooses the key range of each page when all keys of etcd are read. For each page, etcd counts all
// keys of the range, whatever the limit. With an open range the whole read would take quadratic
// time, so the range ends about two pages ahead, as estimated from the keys of the last page. A
// wrong estimate costs only time: each range begins where the previous page has ended.
#pragma once

#include <string>
#include <string_view>

#include "core/store/operation.h"

namespace vesper::ctl::importing {

class PageRange {
 public:
  kv::KeyRange next() const { return {begin_, end_}; }
  bool is_done() const { return is_done_; }

  // The reply has said that the range has more keys. These are the reply's first and last key.
  void on_full_page(std::string_view first, std::string_view last);
  // The reply had all keys of the range.
  void on_last_page(bool is_empty);

 private:
  void end_after(std::string_view prefix, int distance);

  std::string begin_{kv::kNoEnd};
  std::string end_{kv::kNoEnd};
  std::size_t misses_ = 0;  // empty pages in a row
  bool is_done_ = false;
};

}  // namespace vesper::ctl::importing
