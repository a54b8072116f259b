// Collects the output of a connection as text with loans. A loan is a long value of the store that
// the event loop does not copy: an I/O thread reads the value in place, and the Dispatcher keeps
// the value alive until then. Output is a view that is passed by value, like a span.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "core/base/bytes.h"

namespace vesper::net::io {

struct LentValue {
  std::size_t offset = 0;  // the value belongs before this byte of the text
  SharedBytes bytes;
};

struct Loans {
  std::vector<LentValue> values;  // in the order of their offsets
  std::size_t bytes = 0;          // of all values
};

class Output {
 public:
  // Without `loans`, all output goes into `text`.
  Output(std::string& text, Loans* loans = nullptr) : text_(text), loans_(loans) {}

  std::string& text() const { return text_; }
  std::size_t size() const { return text_.size() + (loans_ ? loans_->bytes : 0); }

  // Whether a value of this size should be lent. Copying a short value costs less.
  bool takes_loan(std::size_t bytes) const { return loans_ != nullptr && bytes >= kLentBytesMin; }
  // Requires: takes_loan().
  void lend(SharedBytes value) const {
    loans_->bytes += value.size();
    loans_->values.push_back({text_.size(), std::move(value)});
  }

  // Removes all bytes after the first `kept`, and appends a copy of them to `rest`.
  void cut(std::size_t kept, std::string& rest) const {
    const std::size_t front = rest.size();
    while (size() > kept) {
      const std::size_t excess = size() - kept;
      LentValue* const last = loans_ && !loans_->values.empty() ? &loans_->values.back() : nullptr;
      if (const std::size_t after_loans = text_.size() - (last ? last->offset : 0);
          !last || after_loans > 0) {
        const std::size_t end = text_.size() - std::min(excess, after_loans);
        rest.insert(front, text_, end);
        text_.resize(end);
        continue;
      }
      const std::size_t end = last->bytes.size() - std::min(excess, last->bytes.size());
      rest.insert(front, last->bytes.text().substr(end));
      loans_->bytes -= last->bytes.size() - end;
      last->bytes = last->bytes.slice(0, end);
      if (end == 0) loans_->values.pop_back();
    }
  }

 private:
  static constexpr std::size_t kLentBytesMin = 512;

  std::string& text_;
  Loans* loans_;
};

}  // namespace vesper::net::io
