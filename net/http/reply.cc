#include "net/http/reply.h"

#include <fmt/format.h>

#include <iterator>
#include <string_view>

#include "net/http/json.h"

namespace vesper::net {

const char* reason_of(int status) {
  switch (status) {
    case 101:
      return "Switching Protocols";
    case 200:
      return "OK";
    case 400:
      return "Bad Request";
    case 401:
      return "Unauthorized";
    case 403:
      return "Forbidden";
    case 404:
      return "Not Found";
    case 405:
      return "Method Not Allowed";
    case 408:
      return "Request Timeout";
    case 409:
      return "Conflict";
    case 412:
      return "Precondition Failed";
    case 413:
      return "Payload Too Large";
    case 421:
      return "Misdirected Request";
    case 426:
      return "Upgrade Required";
    case 429:
      return "Too Many Requests";
    case 431:
      return "Request Header Fields Too Large";
    case 500:
      return "Internal Server Error";
    case 503:
      return "Service Unavailable";
    case 507:
      return "Insufficient Storage";
    default:
      return "Other";
  }
}

namespace {

void append_header(std::string_view name, std::string_view value, std::string& out) {
  out.append(name).append(": ").append(value).append("\r\n");
}

}  // namespace

void append_reply(const HttpReply& reply, ReplyForm form, std::string& out) {
  fmt::format_to(std::back_inserter(out), "HTTP/1.1 {} {}\r\n", reply.status,
                 reason_of(reply.status));
  for (const auto& [name, value] : reply.headers) append_header(name, value, out);
  if (form.close) {
    append_header("Connection", "close", out);
  } else if (form.is_http10) {
    append_header("Connection", "keep-alive", out);
  }
  // Without either header (RFC 9110 section 8.6).
  if (reply.status != 101) {
    append_header("Content-Type", reply.content_type, out);
    fmt::format_to(std::back_inserter(out), "Content-Length: {}\r\n",
                   reply.long_body ? reply.long_body->left()
                                   : reply.body.size() + reply.value.size() + reply.rest.size());
  }
  out.append("\r\n");
  if (!form.is_head) out.append(reply.body);
}

void append_stream_head(ReplyForm form, std::string& out) {
  out += "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n";
  if (form.close) append_header("Connection", "close", out);
  if (!form.is_http10) append_header("Transfer-Encoding", "chunked", out);
  out += "\r\n";
}

HttpReply error_reply(int status, std::string_view why) {
  HttpReply reply{.status = status, .body = R"({"code":"fail","error":)"};
  append_json_string(why, reply.body);
  reply.body += '}';
  return reply;
}

HttpReply overloaded_reply(std::string_view why) {
  HttpReply reply = error_reply(503, why);
  reply.headers = {{"Retry-After", "1"}, {"Vesper-Outcome", "rejected"}};
  return reply;
}

std::string_view path_of(std::string_view target) {
  return target.substr(0, target.find('?'));
}

}  // namespace vesper::net
