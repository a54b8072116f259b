// Fuzzes the gRPC server. The input's first byte sets the size of the pieces in which data arrives.
// If the second byte is 'F', the rest is raw HTTP/2 frames. Otherwise the rest describes one call:
// header lines `name value`, an empty line, and the body.
#include <algorithm>
#include <cstdlib>
#include <map>

#include "net/grpc/session.h"
#include "tests/fuzz/http2_frames.h"

namespace vesper::fuzz {

namespace {

// What the handler and the client have seen.
struct Exchange {
  std::vector<std::string> messages;
  std::string token;
  bool needs_leader = false;
  bool has_ended = false;  // the client's side of a stream has ended without an error
  std::string output;
};

class EchoStream : public net::ServerStream {
 public:
  explicit EchoStream(Exchange& seen) : seen_(seen) {}

 private:
  void on_begin() override {}
  void on_request(std::string_view message) override { send(seen_.messages.emplace_back(message)); }
  void on_requests_end() override {
    seen_.has_ended = true;
    finish();
  }
  net::HttpReply error_as_reply() const override { return {}; }
  std::string error_as_message() const override { return {}; }

  Exchange& seen_;
};

// Sends each message back. The method /one has one request, and /many is a stream.
struct EchoService : net::HttpHandler {
  bool is_from_peer(std::string_view) const override { return false; }
  std::size_t body_bytes_max(std::string_view) const override { return 0; }
  std::optional<net::HttpReply> handle(net::HttpTicket, net::HttpRequest) override { return {}; }
  bool has_method(std::string_view path) const override {
    return path == "/one" || path == "/many";
  }
  std::shared_ptr<net::ServerStream> open_stream(const net::GrpcCall& call) override {
    seen.token = call.credentials().authorization;
    seen.needs_leader = call.needs_leader();
    return call.method() == "/many" ? std::make_shared<EchoStream>(seen) : nullptr;
  }
  void on_call(const std::shared_ptr<net::GrpcCall>& call) override {
    call->reply(seen.messages.emplace_back(call->request()));
  }

  Exchange seen;
};

Exchange serve(std::string_view frames, std::size_t piece) {
  static const net::EventLoop kLoop;
  const net::HttpLimits limits;
  const auto room = [&] { return Budget(limits.body_bytes); };
  net::HttpBudgets budgets{room(), room(), room(), room(), room(), room()};
  net::HttpClients clients;
  const auto client = clients.find(std::string("client"));
  const auto identify = [](std::string_view token) { return net::Credentials{std::string(token)}; };
  EchoService service;
  {
    net::GrpcSession session({kLoop, limits, budgets, service, client, [] {}, identify});
    bool is_open = session.receive(preface());
    while (is_open && !frames.empty() && !session.is_over()) {
      is_open = session.receive(take_bytes(frames, piece)) &&
                session.produce(SIZE_MAX, service.seen.output);
    }
  }
  require(client->bodies.used + client->requests.used + client->replies.used == 0,
          "a closed connection holds nothing");
  return service.seen;
}

// Removes and returns the messages of `body`, stopping before an incomplete or compressed one.
std::vector<std::string> take_messages(std::string_view& body) {
  std::vector<std::string> messages;
  for (std::string_view rest = body; rest.size() >= 5 && take_byte(rest) == 0; body = rest) {
    const std::size_t length = take_length(rest, 4);
    if (length > rest.size()) break;
    messages.emplace_back(take_bytes(rest, length));
  }
  return messages;
}

void check_timeout(const std::string& text) {
  using namespace std::chrono_literals;
  static const std::map<std::string, std::chrono::nanoseconds> kUnits{
      {"H", 1h}, {"M", 1min}, {"S", 1s}, {"m", 1ms}, {"u", 1us}, {"n", 1ns}};
  const auto time = net::parse_grpc_timeout(text);
  if (!time) return;
  char* unit = nullptr;
  const std::int64_t count = std::strtoll(text.c_str(), &unit, 10);
  require(kUnits.contains(unit) && *time == count * kUnits.at(unit), "a timeout is what it says");
  require(*time >= 0s && *time <= 24h, "a timeout has a limit");
}

bool check_call(std::string_view bytes, std::size_t piece) {
  Headers headers;
  std::map<std::string_view, std::string_view> last;
  for (auto line = take_until(bytes, "\n"); !line.empty(); line = take_until(bytes, "\n")) {
    const std::string_view name = take_until(line, " ");
    headers.emplace_back(name, line);
    last[name] = line;
  }
  check_timeout(std::string(last["grpc-timeout"]));
  const Exchange seen = serve(frames_of_call(1, headers, bytes, piece), 7 * piece);

  std::vector<std::string> expected = take_messages(bytes);
  // The test does not predict the contents of a gzip message, so it skips the other checks.
  if (last["grpc-encoding"] == "gzip" && bytes.starts_with('\1')) return !seen.messages.empty();
  const bool is_grpc = last[":method"] == "POST" && !last.contains("origin") &&
                       last["content-type"].starts_with("application/grpc");
  const bool is_one = last[":path"] == "/one" && expected.size() == 1 && bytes.empty();
  if (!is_grpc || (!is_one && last[":path"] != "/many")) expected.clear();
  require(seen.messages == expected, "the handler gets exactly the messages of a valid call");
  const std::string data = data_in(seen.output);
  std::string_view replies = data;
  require(take_messages(replies) == expected && replies.empty(), "the client gets all replies");
  require(seen.has_ended == (is_grpc && last[":path"] == "/many" && bytes.empty()),
          "a stream ends normally only between two messages");
  if (expected.empty()) return false;
  const std::string_view token = last[last.contains("token") ? "token" : "authorization"];
  require(seen.token == token.substr(0, net::kAuthorizationBytes), "the handler gets the token");
  require(seen.needs_leader == (last["hasleader"] == "true"), "the handler gets hasleader");
  return true;
}

bool check_grpc(std::string_view bytes) {
  const std::size_t piece = 1 + take_byte(bytes);
  if (take_byte(bytes) != 'F') return check_call(bytes.substr(0, kCallBytesMax), piece);
  const Exchange seen = serve(bytes, piece);
  require(data_in(seen.output).size() <= bytes.size(), "no more comes back than was sent");
  return !seen.messages.empty();
}

}  // namespace

Target grpc_target() {
  const std::string message("\0\0\0\0\3abc", 8);
  const std::string gzip("\1\0\0\0\x17\x1f\x8b\x08\0\0\0\0\0\0\3KLJ\6\0\302A$5\3\0\0\0", 28);
  const std::string head = "\2C:method POST\ncontent-type application/grpc\n";
  const auto call = [&](char stream, std::string_view path) {
    return frames_of_call(
        stream, {{":method", "POST"}, {":path", path}, {"content-type", "application/grpc"}},
        message, 6);
  };
  return {check_grpc,
          {head + ":path /one\ngrpc-timeout 50m\ntoken t\nauthorization a\n\n" + message,
           head + ":path /many\nhasleader true\n\n" + message + std::string(5, '\0') + message,
           head + ":path /many\ngrpc-encoding gzip\n\n" + message + gzip,
           head + ":path /many\n\n" + message + message.substr(0, 6),
           "\20F" + call(1, "/one") + call(3, "/many"),
           "\77F" + window_setting(2) + call(1, "/many") + cancel_frame(1) + call(3, "/one")}};
}

}  // namespace vesper::fuzz
