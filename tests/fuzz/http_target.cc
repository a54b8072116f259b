// Fuzzes the HTTP/1.1 reader. The input's first byte sets the size of the pieces in which data
// arrives. The rest is what a client sends on one connection.
#include <cctype>
#include <cstdlib>

#include "core/base/text.h"
#include "net/http1/reader.h"
#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

namespace {

// The limits are small, so that short inputs reach them.
constexpr std::size_t kHeadBytes = 512;
constexpr std::size_t kBodyBytes = 64;

struct Request {
  std::string method;
  std::string target;
  std::string body;
  std::size_t end = 0;  // the offset at which the request ends in the connection's input
  bool keep_alive = false;
  bool operator==(const Request&) const = default;
};

struct Reading {
  std::vector<Request> requests;
  std::string refusal;
  bool operator==(const Reading&) const = default;
};

Reading read_in_pieces(std::string_view bytes, std::size_t piece) {
  using Got = net::HttpReader::Got;
  const net::HttpLimits limits{.head_bytes = kHeadBytes};
  Budget budget(limits.body_bytes);
  Budget::Account account;
  Budget::Share share(budget, account);
  net::HttpReader reader(limits);
  Reading reading;
  std::string_view rest = bytes;
  for (bool has_head = false;;) {
    switch (has_head ? reader.read_body(share) : reader.read_head()) {
      case Got::kMore:
        require(has_head || reader.waiting().size() < kHeadBytes, "a head has a limit");
        if (rest.empty()) return reading;
        reader.input() += take_bytes(rest, piece);
        break;
      case Got::kHead:
        reader.begin_body(kBodyBytes);
        has_head = true;
        break;
      case Got::kWhole:
        reading.requests.push_back({std::string(reader.head().method),
                                    std::string(reader.head().target), reader.take_body(),
                                    bytes.size() - rest.size() - reader.waiting().size(),
                                    reader.head().keep_alive});
        require(account.used == reading.requests.back().body.size(), "the budget counts the body");
        share.give_back();
        has_head = false;
        break;
      case Got::kRefused:
        reading.refusal = reader.take_refusal().body;
        return reading;
    }
  }
}

std::string take_line(std::string_view& bytes) {
  std::string line(take_until(bytes, "\r\n"));
  require(line.find_first_of(std::string_view("\r\n\0", 3)) == std::string::npos,
          "a line has no other line end");
  return line;
}

std::string take_chunks(std::string_view& bytes) {
  std::string body;
  while (true) {
    const std::string line = take_line(bytes);
    require(std::isxdigit(static_cast<unsigned char>(line[0])) != 0,
            "a chunk begins with its size");
    const std::size_t size = std::strtoull(line.c_str(), nullptr, 16);
    if (size == 0) break;
    body += take_bytes(bytes, size);
    require(take_bytes(bytes, 2) == "\r\n", "a chunk has the size that it says");
  }
  while (!take_line(bytes).empty()) continue;
  return body;
}

// Parses the next request as a careless proxy would, and checks that the result equals `ours`. A
// difference would allow request smuggling.
void take_same_request(std::string_view& bytes, const Request& ours) {
  require(take_until(bytes, " ") == ours.method, "the method is the first word");
  require(take_until(bytes, " ").ends_with(ours.target), "the target is the second word");
  require(take_line(bytes).starts_with("HTTP/1."), "the version is the third word");
  std::string framing;
  for (std::string line = take_line(bytes); !line.empty(); line = take_line(bytes)) {
    std::erase_if(line, [](char c) { return c == ' ' || c == '\t'; });
    line = ascii_lower_case(line);
    if (!line.starts_with("content-length:") && !line.starts_with("transfer-encoding:")) continue;
    require(framing.empty(), "only one header says where the body ends");
    framing = line.substr(line.find(':') + 1);
  }
  const std::size_t length = std::strtoull(framing.c_str(), nullptr, 10);
  require(framing == "chunked" ? take_chunks(bytes) == ours.body
                               : take_bytes(bytes, length) == ours.body,
          "a proxy sees the same body");
}

bool check_http(std::string_view bytes) {
  const std::size_t piece = 1 + take_byte(bytes);
  const Reading whole = read_in_pieces(bytes, bytes.size());
  require(read_in_pieces(bytes, piece) == whole && read_in_pieces(bytes, 1) == whole,
          "it does not matter where the bytes are split");
  std::string_view rest = bytes;
  for (const Request& request : whole.requests) {
    require(request.body.size() <= kBodyBytes, "a body has a limit");
    while (rest.starts_with("\r\n")) rest.remove_prefix(2);
    if (!rest.substr(0, rest.find('\n')).ends_with('\r')) {
      require(!request.keep_alive, "a request line without a carriage return is the last");
      break;
    }
    take_same_request(rest, request);
    require(bytes.size() - rest.size() == request.end, "a proxy sees the same end");
  }
  return !whole.requests.empty();
}

}  // namespace

Target http_target() {
  return {
      check_http,
      {"\3PUT /a?b HTTP/1.1\r\nHost: h\r\nContent-Length: 3\r\n\r\nabc\r\nGET * HTTP/1.0\r\n\r\n",
       "\6POST http://h/a HTTP/1.1\r\nhost:h\r\nTransfer-Encoding:\tchunked\r\n\r\n"
       "2;x=y\r\nab\r\n1A\r\nabcdefghijklmnopqrstuvwxyz\r\n0\r\nTrailer: t\r\n\r\n",
       "\1GET / HTTP/1.1\r\nHost: h\r\nConnection: close, Upgrade\r\nUpgrade: u\r\nOrigin: o\r\n"
       "Expect: 100-continue\r\nIdempotency-Key: 1/2\r\nAuthorization: a\r\nGrpc-Timeout: 5S\r\n"
       "Grpc-Metadata-Token: t\r\nGrpc-Metadata-Hasleader: true\r\n\r\n"}};
}

}  // namespace vesper::fuzz
