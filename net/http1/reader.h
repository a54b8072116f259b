// Splits one connection's bytes into HTTP requests. It rejects everything that two parsers could
// understand differently. One buffer is used for all requests, so that pipelined ones are not lost.
// It has no socket and no clock: Http1Connection has both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/budget.h"
#include "net/http/head.h"
#include "net/http/message.h"

namespace vesper::net {

class HttpReader {
 public:
  explicit HttpReader(const HttpLimits& limits) : limits_(&limits) {}

  // kMore: more bytes are needed. kRefused: send take_refusal(), then close the connection.
  enum class Got : std::uint8_t { kMore, kHead, kWhole, kRefused };

  // Append to it what arrives.
  std::string& input() { return buffer_; }
  // Whether any unparsed bytes are buffered.
  bool has_bytes() const { return at_ < buffer_.size(); }

  // Call this first. kHead: the head is complete.
  Got read_head();
  // Then read the body of the request in head(). kWhole: it is complete. `share` counts the bytes
  // received. Requires: read_head returned kHead.
  void begin_body(std::size_t bytes_max);
  Got read_body(Budget::Share& share);
  // The Content-Length; 0 for a chunked body.
  std::size_t body_bytes() const { return static_cast<std::size_t>(head_.content_length); }
  // Whether the client waits for "100 Continue" before it sends the body. True once per request.
  bool take_wants_continue();

  // The head of the current request. Its views are valid until the next read_head.
  const HttpHead& head() const { return head_; }
  bool is_body_whole() const { return part_ == Part::kWhole; }
  // The part of the body that has arrived since the last call.
  std::string take_body() { return std::exchange(body_, {}); }
  HttpReply take_refusal() { return std::move(refusal_); }

  // The unparsed bytes.
  std::string_view waiting() const { return std::string_view(buffer_).substr(at_); }
  void consume(std::size_t count);

 private:
  enum class Part : std::uint8_t { kLength, kChunkLine, kChunk, kChunkEnd, kTrailer, kWhole };

  Got refuse(int status, std::string_view why);
  Got read_length(Budget::Share& share);
  Got read_chunks(Budget::Share& share);
  Got begin_chunk(std::string_view line);
  Got read_trailer(std::string_view line);
  Got take_line(std::string& line);
  Got take(Budget::Share& share);

  const HttpLimits* limits_;
  std::string buffer_;
  std::size_t at_ = 0;
  std::size_t searched_ = 0;  // bytes that do not contain the end of the head
  std::string head_text_;
  HttpHead head_;
  HttpReply refusal_;

  Part part_ = Part::kWhole;
  std::string body_;
  std::string line_;
  std::size_t bytes_max_ = 0;
  std::size_t left_ = 0;  // bytes left of the body or the chunk
  int trailers_ = 0;
  bool wants_continue_ = false;
};

}  // namespace vesper::net
