// A strict parser for the head of an HTTP/1 request. Whatever two parsers could understand
// differently is rejected or ends the connection, which prevents request smuggling. Pure functions.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"

namespace vesper::net {

// The header Authorization is cut to this length: no longer one is valid.
inline constexpr std::size_t kAuthorizationBytes = 2048;

// What the headers Content-Encoding and Content-Type say about the bytes of a body.
enum class BodyCoding : std::uint8_t {
  kPlain,    // UTF-8, or no charset is named
  kEncoded,  // for example with gzip
  kOtherCharset,
};

struct HttpHead {
  std::string_view method;
  std::string_view target;
  bool is_http10 = false;
  bool keep_alive = true;
  bool is_chunked = false;
  std::uint64_t content_length = 0;  // 0 if there is no such header
  bool expects_continue = false;
  std::string_view host;                   // empty: none, as HTTP/1.0 allows
  std::optional<std::string_view> origin;  // the site whose page sent it; only browsers say it
  std::optional<std::string_view> idempotency_key;
  std::optional<std::string_view> if_match;
  std::optional<std::string_view> if_none_match;
  std::optional<std::string_view> last_event_id;
  bool has_json_body = false;  // by Content-Type
  BodyCoding body_coding = BodyCoding::kPlain;
  std::string_view authorization;
  std::string_view upgrade;   // empty: none, or there is no `Connection: upgrade`
  bool needs_leader = false;  // as GrpcCall::needs_leader
  std::optional<std::chrono::nanoseconds> timeout;  // Grpc-Timeout
  // It asks for a WebSocket. Empty: without a key, or not of version 13.
  std::optional<std::string_view> websocket_key;
  std::string_view proof;  // Vesper-Proof, of another member
  // By Sec-Fetch-Site, which browsers also send with links, scripts and images.
  bool is_of_foreign_page = false;
  bool is_of_browser = false;  // by User-Agent
  bool offers_bearer = false;  // the WebSocket subprotocol in which a browser sends its token
};

// Returns the length of the head with its empty line; npos if it is incomplete. `from`: where an
// earlier search of the same bytes ended.
std::size_t find_head_end(std::string_view bytes, std::size_t from);

// Requires: `head` ends with the empty line, as found by find_head_end.
// Errors: kInvalid with the reason (400).
Result<HttpHead> parse_http_head(std::string_view head);

// Splits a header or trailer line into name and value. Errors: kInvalid.
Result<std::pair<std::string_view, std::string_view>> split_header(std::string_view line);

// The header grpc-timeout: digits and a unit. Nullopt: invalid, or longer than a day.
std::optional<std::chrono::nanoseconds> parse_grpc_timeout(std::string_view text);

// Parses the size in a chunk's first line (without its line end). Errors: kInvalid, kLimit.
Result<std::uint64_t> parse_chunk_size(std::string_view line);

}  // namespace vesper::net
