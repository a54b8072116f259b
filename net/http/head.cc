#include "net/http/head.h"

#include <algorithm>
#include <array>
#include <optional>

#include "core/base/text.h"

namespace vesper::net {

namespace {

// RFC 9110 section 5.6.2.
bool is_token(std::string_view text) {
  static constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
  const auto is_token_character = [](char c) {
    return is_letter_or_digit(c) || kMarks.find(c) != std::string_view::npos;
  };
  return !text.empty() && std::all_of(text.begin(), text.end(), is_token_character);
}

char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  return a.size() == b.size() && std::equal(a.begin(), a.end(), b.begin(),
                                            [](char x, char y) { return lower(x) == lower(y); });
}

std::string_view trimmed(std::string_view text) {
  const std::size_t first = text.find_first_not_of(" \t");
  if (first == std::string_view::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t") - first + 1);
}

bool list_has(std::string_view list, std::string_view word) {
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    if (equals_ignoring_case(trimmed(list.substr(0, comma)), word)) return true;
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  return false;
}

bool is_clean(std::string_view value) {
  return std::all_of(value.begin(), value.end(), [](char c) {
    return (static_cast<unsigned char>(c) >= 0x20 && c != 0x7f) || c == '\t';
  });
}

// `parameters` is what follows the media type in Content-Type. ASCII is a part of UTF-8.
bool names_other_charset(std::string_view parameters) {
  constexpr std::string_view kStart = "charset=";
  while (!parameters.empty()) {
    const std::size_t end = std::min(parameters.find(';', 1), parameters.size());
    const std::string_view parameter = trimmed(parameters.substr(1, end - 1));
    parameters.remove_prefix(end);
    if (!equals_ignoring_case(parameter.substr(0, kStart.size()), kStart)) continue;
    std::string_view charset = parameter.substr(kStart.size());
    if (charset.size() >= 2 && charset.starts_with('"') && charset.ends_with('"'))
      charset = charset.substr(1, charset.size() - 2);
    if (!list_has("utf-8, utf8, us-ascii", charset)) return true;
  }
  return false;
}

// Collects the headers that the server uses.
class Framing {
 public:
  explicit Framing(HttpHead& head) : head_(head) {}

  Status header(std::string_view name, std::string_view value) {
    if (equals_ignoring_case(name, "content-length")) return content_length(value);
    if (equals_ignoring_case(name, "transfer-encoding")) return transfer_encoding(value);
    if (equals_ignoring_case(name, "host")) {
      if (host_) return invalid("two Host headers");
      host_ = value;
    } else if (equals_ignoring_case(name, "origin")) {
      if (head_.origin) return invalid("two Origin headers");
      head_.origin = value;
    } else if (equals_ignoring_case(name, "sec-fetch-site")) {
      head_.is_of_foreign_page |= value == "cross-site" || value == "same-site";
    } else if (equals_ignoring_case(name, "user-agent")) {
      head_.is_of_browser |= value.starts_with("Mozilla/");
    } else if (equals_ignoring_case(name, "connection")) {
      close_ = close_ || list_has(value, "close");
      keep_ = keep_ || list_has(value, "keep-alive");
      upgrades_ = upgrades_ || list_has(value, "upgrade");
    } else if (equals_ignoring_case(name, "upgrade")) {
      upgrade_ = value;
    } else if (equals_ignoring_case(name, "sec-websocket-key")) {
      websocket_key_ = value;
    } else if (equals_ignoring_case(name, "sec-websocket-version")) {
      websocket_version_ = value;
    } else if (equals_ignoring_case(name, "sec-websocket-protocol")) {
      websocket_protocols_ = value.substr(0, kAuthorizationBytes);
    } else if (equals_ignoring_case(name, "expect")) {
      if (!equals_ignoring_case(value, "100-continue")) return invalid("an unknown Expect header");
      head_.expects_continue = !head_.is_http10;
    } else if (equals_ignoring_case(name, "vesper-proof")) {
      head_.proof = value;
    } else if (equals_ignoring_case(name, "idempotency-key")) {
      if (head_.idempotency_key) return invalid("two Idempotency-Key headers");
      head_.idempotency_key = value;
    } else if (equals_ignoring_case(name, "if-match")) {
      if (std::exchange(head_.if_match, value)) return invalid("two If-Match headers");
    } else if (equals_ignoring_case(name, "if-none-match")) {
      if (std::exchange(head_.if_none_match, value)) return invalid("two If-None-Match headers");
    } else if (equals_ignoring_case(name, "content-range")) {
      return invalid("Content-Range is not supported: send the whole body");
    } else if (equals_ignoring_case(name, "last-event-id")) {
      if (std::exchange(head_.last_event_id, value)) return invalid("two Last-Event-ID headers");
    } else if (equals_ignoring_case(name, "content-type")) {
      content_type(value);
    } else if (equals_ignoring_case(name, "content-encoding")) {
      if (!value.empty() && !equals_ignoring_case(value, "identity"))
        head_.body_coding = BodyCoding::kEncoded;
    } else if (equals_ignoring_case(name, "authorization")) {
      if (!head_.authorization.empty()) return invalid("two Authorization headers");
      head_.authorization = value.substr(0, kAuthorizationBytes);
    } else if (equals_ignoring_case(name, "grpc-metadata-hasleader")) {
      head_.needs_leader = value == "true";
    } else if (equals_ignoring_case(name, "grpc-metadata-token")) {
      if (!token_.empty()) return invalid("two Grpc-Metadata-Token headers");
      token_ = value.substr(0, kAuthorizationBytes);
    } else if (equals_ignoring_case(name, "grpc-timeout")) {
      head_.timeout = parse_grpc_timeout(value);
    }
    return {};
  }

  Status finish() {
    if (head_.is_chunked && length_) {
      return invalid("both Transfer-Encoding and Content-Length");
    }
    if (head_.is_chunked && head_.is_http10) return invalid("Transfer-Encoding in HTTP/1.0");
    if (!host_ && !head_.is_http10) return invalid("no Host header");
    head_.content_length = length_.value_or(0);
    head_.keep_alive = !close_ && (!head_.is_http10 || keep_);
    head_.host = host_.value_or(std::string_view());
    if (!token_.empty()) head_.authorization = token_;
    if (upgrades_ && !head_.is_http10) head_.upgrade = upgrade_;
    if (head_.method == "GET" && list_has(head_.upgrade, "websocket")) finish_websocket();
    return {};
  }

 private:
  // A browser can set no header, so it offers the subprotocols "Bearer, TOKEN".
  void finish_websocket() {
    head_.websocket_key = websocket_version_ == "13" ? websocket_key_ : std::string_view();
    const std::size_t comma = websocket_protocols_.find(',');
    head_.offers_bearer = trimmed(websocket_protocols_.substr(0, comma)) == "Bearer";
    if (head_.offers_bearer && comma != std::string_view::npos && head_.authorization.empty())
      head_.authorization = trimmed(websocket_protocols_.substr(comma + 1));
  }
  void content_type(std::string_view value) {
    const std::size_t end = std::min(value.find(';'), value.size());
    head_.has_json_body = equals_ignoring_case(trimmed(value.substr(0, end)), "application/json");
    if (names_other_charset(value.substr(end))) head_.body_coding = BodyCoding::kOtherCharset;
  }
  Status content_length(std::string_view value) {
    if (length_) return invalid("two Content-Length headers");
    // Digits only: no sign, list or blank.
    length_ = parse_integer<std::uint64_t>(value);
    return length_ ? Status() : invalid("a bad Content-Length");
  }
  Status transfer_encoding(std::string_view value) {
    if (head_.is_chunked) return invalid("two Transfer-Encoding headers");
    if (!equals_ignoring_case(value, "chunked")) return invalid("an unknown Transfer-Encoding");
    head_.is_chunked = true;
    return {};
  }

  HttpHead& head_;  // its request line is read first
  std::optional<std::uint64_t> length_;
  std::optional<std::string_view> host_;
  std::string_view token_;
  bool close_ = false;
  bool keep_ = false;
  bool upgrades_ = false;
  std::string_view upgrade_;
  std::string_view websocket_key_;
  std::string_view websocket_version_;
  std::string_view websocket_protocols_;
};

// Removes scheme and host from the absolute form that proxies receive (RFC 9112 section 3.2.2); the
// host does not matter here. A path must follow: "http://h?x=/y" has none, but a careless parser
// finds one.
bool remove_authority(std::string_view& target) {
  const std::size_t host = target.find("://") + 3;
  const std::string_view scheme = target.substr(0, host);
  if (!equals_ignoring_case(scheme, "http://") && !equals_ignoring_case(scheme, "https://"))
    return true;
  const std::size_t end = target.find_first_of("/?#", host);
  if (end == std::string_view::npos || end == host || target[end] != '/') return false;
  target.remove_prefix(end);
  return true;
}

Status parse_request_line(std::string_view line, HttpHead& head) {
  const std::size_t first = line.find(' ');
  const std::size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) return invalid("a bad request line");
  head.method = line.substr(0, first);
  head.target = line.substr(first + 1, last - first - 1);
  const std::string_view version = line.substr(last + 1);
  if (!is_token(head.method)) return invalid("a bad method");
  const bool is_visible = std::all_of(head.target.begin(), head.target.end(),
                                      [](char c) { return c > 0x20 && c < 0x7f; });
  if (!is_visible) return invalid("a bad target: percent-encode spaces and non-ASCII characters");
  if (head.target.empty() || !remove_authority(head.target)) return invalid("a bad target");
  // A client has added a path to an address that ends in a slash.
  while (head.target.starts_with("//")) head.target.remove_prefix(1);
  // Only CONNECT uses another form, and only proxies support CONNECT.
  if (head.target.front() != '/' && head.target != "*") {
    return invalid("the target is not a path");
  }
  if (version != "HTTP/1.1" && version != "HTTP/1.0") return invalid("an unknown HTTP version");
  head.is_http10 = version == "HTTP/1.0";
  return {};
}

}  // namespace

Result<std::pair<std::string_view, std::string_view>> split_header(std::string_view line) {
  if (line.front() == ' ' || line.front() == '\t') return invalid("a folded header");
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos) return invalid("a header without a colon");
  const std::string_view name = line.substr(0, colon);
  if (!is_token(name)) return invalid("a bad header name");
  const std::string_view value = trimmed(line.substr(colon + 1));
  if (!is_clean(value)) return invalid("a control character in a header");
  return std::pair(name, value);
}

std::size_t find_head_end(std::string_view bytes, std::size_t from) {
  // The end may have begun in the part that was already searched.
  for (std::size_t at = from > 3 ? from - 3 : 0;;) {
    at = bytes.find('\n', at);
    if (at == std::string_view::npos || at + 1 >= bytes.size()) return std::string_view::npos;
    if (bytes[at + 1] == '\n') return at + 2;
    if (bytes[at + 1] == '\r' && at + 2 < bytes.size() && bytes[at + 2] == '\n') return at + 3;
    ++at;
  }
}

Result<HttpHead> parse_http_head(std::string_view head) {
  HttpHead result;
  Framing framing(result);
  bool is_first = true;
  bool has_bare_line_feed = false;
  while (true) {
    const std::size_t end = head.find('\n');
    if (end == std::string_view::npos) return invalid("the head does not end");
    const bool is_bare = end == 0 || head[end - 1] != '\r';
    if (is_first) has_bare_line_feed = is_bare;
    // A proxy could take such a line for a part of the header before it.
    if (is_bare && !has_bare_line_feed) return invalid("a line without a carriage return");
    const std::string_view line = head.substr(0, is_bare ? end : end - 1);
    head.remove_prefix(end + 1);
    if (line.find('\r') != std::string_view::npos) return invalid("a bare carriage return");
    if (is_first) {
      VESPER_TRY(parse_request_line(line, result));
      is_first = false;
    } else if (line.empty()) {
      break;
    } else {
      const auto header = split_header(line);
      if (!header.ok()) return header.error();
      VESPER_TRY(framing.header(header.value().first, header.value().second));
    }
  }
  VESPER_TRY(framing.finish());
  // RFC 9112 section 2.2 allows such lines. But a proxy may have split them differently, so the
  // bytes after this request must not count as another one.
  if (has_bare_line_feed) result.keep_alive = false;
  return result;
}

Result<std::uint64_t> parse_chunk_size(std::string_view line) {
  // Extensions are legal and ignored.
  const std::string_view digits = trimmed(line.substr(0, line.find(';')));
  if (digits.empty() || digits.data() != line.data()) return invalid("a bad chunk size");
  if (!is_clean(line)) return invalid("a control character in a chunk's extension");
  if (digits.size() > 8) return Error{ErrorCode::kLimit, "a chunk is too large"};
  const auto size = parse_integer<std::uint64_t>(digits, 16);
  if (!size) return invalid("a bad chunk size");
  return *size;
}

std::optional<std::chrono::nanoseconds> parse_grpc_timeout(std::string_view text) {
  using namespace std::chrono_literals;
  constexpr std::array<std::chrono::nanoseconds, 6> kUnits{1ns, 1us, 1ms, 1s, 1min, 1h};
  if (text.empty()) return std::nullopt;
  const std::size_t unit = std::string_view("numSMH").find(text.back());
  const auto count = parse_integer<std::uint32_t>(text.substr(0, text.size() - 1));
  if (!count || unit >= kUnits.size() || *count > 24h / kUnits[unit]) return std::nullopt;
  return kUnits[unit] * *count;
}

}  // namespace vesper::net
