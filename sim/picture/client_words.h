// Describes operations and their results in the words that the author of a client would use. The
// texts appear in pictures, and in the reports of violations and of property tests. In contrast,
// kv::describe prints every field, in a form that programs read.
#pragma once

#include "core/store/change_reader.h"

namespace vesper::sim {

// The text as a string literal of C++. A text with more than `most` bytes is cut, and dots follow
// the literal.
std::string quote(std::string_view text, std::size_t most = std::string_view::npos);
// Returns a text such as "lease 7". The long ids that members choose are printed in hexadecimal, as
// they are in the keys of locks.
std::string name_of_lease(kv::LeaseId lease);

class ClientWords {
 public:
  explicit ClientWords(std::size_t value_bytes = 40) : value_bytes_(value_bytes) {}

  // Describes the range as one key, as a prefix, or in the form `from "a" up to "c"`.
  static std::string of(kv::KeyRange keys);
  std::string of(const kv::Operation& operation) const;
  // Describes the transaction as the C++ code that would build it with <vesper/property.h>.
  std::string of(const kv::Transaction& transaction) const;
  std::string of(const kv::Outcome& outcome) const;
  std::string of(const kv::Event& event) const;

 private:
  std::string of(const kv::Compare& compare) const;
  std::string of(const kv::Ranged& found) const;
  std::string of(const kv::Record& record) const;
  std::string step(const kv::Operation& operation) const;
  std::string put(const kv::Put& write, const char* before_value, const char* before_lease) const;

  const std::size_t value_bytes_;  // longer values are cut
};

}  // namespace vesper::sim
