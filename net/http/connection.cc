#include "net/http/connection.h"

#include "net/buffers.h"

namespace vesper::net {

// An empty buffer with more capacity than this is freed.
constexpr std::size_t kKeptOutputBytes = 8 * 1024;

std::optional<std::size_t> HttpConnection::send() {
  const std::string_view long_value = value ? value->bytes.text() : std::string_view();
  const auto count = channel.send({output, long_value, rest}, sent_);
  if (!count || has_output()) return count;
  sent_ = 0;
  value.reset();
  rest.clear();
  empty(output, kKeptOutputBytes);
  return count;
}

}  // namespace vesper::net
