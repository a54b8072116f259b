#include "apps/http_reply.h"

#include <strings.h>

#include <cstdint>
#include <string>
#include <utility>

#include "core/base/text.h"
#include "net/http/head.h"

namespace vesper::app {

namespace {

constexpr std::size_t kHttpReplyBytesMax = std::size_t{64} * 1024 * 1024;

// take_head() and take_body() return false if the reply has not fully arrived.
class ReplyParser {
 public:
  explicit ReplyParser(std::string_view bytes) : rest_(bytes) {}

  Result<bool> take_head() {
    auto line = take_line();
    if (!line) return false;
    const bool is_http = line->starts_with("HTTP/1.") && line->size() >= 12;
    const auto status = is_http ? parse_integer<int>(line->substr(9, 3)) : std::nullopt;
    if (!status) return Error{ErrorCode::kInvalid, "a bad status line"};
    parsed_.status = *status;
    parsed_.keep_alive = line->starts_with("HTTP/1.1");
    for (line = take_line(); line && !line->empty(); line = take_line()) VESPER_TRY(header(*line));
    return line.has_value();
  }

  Result<bool> take_body(bool has_ended) {
    if (is_chunked_) return take_chunks();
    return length_ ? take_bytes(*length_) : has_ended && take_bytes(rest_.size());
  }

  ParsedReply finish(bool has_ended) {
    if (has_ended || !rest_.empty()) parsed_.keep_alive = false;
    return std::move(parsed_);
  }

 private:
  static bool is(std::string_view text, std::string_view word) {
    return text.size() == word.size() && ::strncasecmp(text.data(), word.data(), word.size()) == 0;
  }

  Status header(std::string_view line) {
    const auto split = net::split_header(line);
    if (!split.ok()) return split.error();
    const auto& [name, value] = split.value();
    if (is(name, "Vesper-Outcome")) parsed_.outcome = value;
    if (is(name, "Retry-After")) parsed_.retry_after = value;
    if (is(name, "Connection") && is(value, "close")) parsed_.keep_alive = false;
    if (is(name, "Transfer-Encoding")) is_chunked_ = is(value, "chunked");
    if (is(name, "Content-Length")) {
      length_ = parse_integer<std::uint64_t>(value);
      if (!length_) return Error{ErrorCode::kInvalid, "a bad Content-Length"};
    }
    return {};
  }

  Result<bool> take_chunks() {
    while (const auto line = take_line()) {
      const auto size = net::parse_chunk_size(*line);
      if (!size.ok()) return size.error();
      if (size.value() == 0) break;
      if (!take_bytes(size.value()) || take_line() != "") return false;
    }
    while (const auto trailer = take_line()) {
      if (trailer->empty()) return true;
    }
    return false;
  }

  bool take_bytes(std::uint64_t count) {
    if (rest_.size() < count) return false;
    parsed_.body += rest_.substr(0, count);
    rest_.remove_prefix(count);
    return true;
  }

  std::optional<std::string_view> take_line() {
    const std::size_t end = rest_.find("\r\n");
    if (end == std::string_view::npos) return std::nullopt;
    return std::exchange(rest_, rest_.substr(end + 2)).substr(0, end);
  }

  std::string_view rest_;
  ParsedReply parsed_;
  std::optional<std::uint64_t> length_;
  bool is_chunked_ = false;
};

}  // namespace

Result<std::optional<ParsedReply>> parse_http_reply(std::string_view bytes, bool has_ended) {
  if (bytes.size() > kHttpReplyBytesMax) return Error{ErrorCode::kLimit, "the reply is too long"};
  ReplyParser parser(bytes);
  Result<bool> is_whole = parser.take_head();
  if (is_whole.ok() && is_whole.value()) is_whole = parser.take_body(has_ended);
  if (!is_whole.ok()) return is_whole.error();
  if (is_whole.value()) return std::optional(parser.finish(has_ended));
  if (has_ended) return Error{ErrorCode::kInvalid, "the reply is cut short"};
  return std::optional<ParsedReply>();
}

}  // namespace vesper::app
