#include "net/http1/reply.h"

#include <string>
#include <string_view>

namespace vesper::net {

namespace {

void append_header(std::string_view name, std::string_view value, std::string& out) {
  out.append(name).append(": ").append(value).append("\r\n");
}

void append_cors_headers(std::string_view origin, std::string& out) {
  if (origin.empty()) return;
  for (const auto& [name, value] : cors_headers(origin)) append_header(name, value, out);
}

}  // namespace

void append_reply(const HttpReply& reply, ReplyForm form, std::string& out) {
  if (!form.is_begun) out += kReplyStart;
  out.append(std::to_string(reply.status)).append(" ");
  out.append(reason_of(reply.status)).append("\r\n");
  for (const auto& [name, value] : reply.headers) append_header(name, value, out);
  append_cors_headers(form.allowed_origin, out);
  if (form.close) {
    append_header("Connection", "close", out);
  } else if (form.is_http10) {
    append_header("Connection", "keep-alive", out);
  }
  if (reply.has_content()) {
    append_header("Content-Type", reply.final_content_type(), out);
    const std::size_t length = reply.long_body
                                   ? reply.long_body->left()
                                   : reply.body.size() + reply.value.size() + reply.rest.size();
    append_header("Content-Length", std::to_string(length), out);
  }
  out.append("\r\n");
  if (!form.is_head) out.append(reply.body);
}

void append_stream_head(const HttpReply& head, ReplyForm form, std::string& out) {
  if (!form.is_begun) out += kReplyStart;
  out += "200 OK\r\n";
  append_header("Content-Type", head.content_type, out);
  for (const auto& [name, value] : head.headers) append_header(name, value, out);
  append_header("X-Accel-Buffering", "no", out);  // or nginx holds the messages back
  append_cors_headers(form.allowed_origin, out);
  if (form.close) append_header("Connection", "close", out);
  if (!form.is_http10) append_header("Transfer-Encoding", "chunked", out);
  out += "\r\n";
}

}  // namespace vesper::net
