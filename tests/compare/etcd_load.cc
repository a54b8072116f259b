// A light load generator for etcd's gRPC API, on one thread. Each client has its own connection and
// one request in progress. Every reply is checked. Prints one line of JSON.
//   etcd_load IPV4:PORT[,...] OP CLIENTS SECONDS KEYS [PREFIX [FILE]]
// The clients take the addresses in turn.
// OP: `put`, `get`; `fill` puts each key once; `grant` makes leases 1 to KEYS for PREFIX
// seconds; `renew` keeps them alive, and `renew-many` with 16 in progress for each client; `watch`
// gives each client one key, whose values are the times of their puts. FILE gets the start and end
// of each request. Times are ns of CLOCK_MONOTONIC. If VESPERCTL_CERT is set, it speaks TLS with
// that certificate and VESPERCTL_KEY, and does not check the server's. TOKEN is that of a login.
#include <arpa/inet.h>
#include <fmt/os.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <openssl/ssl.h>
#include <sys/epoll.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>
#include <random>
#include <sstream>
#include <vector>

namespace {

constexpr int kValueBytes = 100;

std::int64_t now_ns() {
  return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
}

void require(bool is_true, const char* otherwise) {
  if (is_true) return;
  fmt::print(stderr, "etcd_load: {}\n", otherwise);
  std::exit(1);
}

std::string_view text(const std::uint8_t* data, std::size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

nghttp2_nv header(const char* name, const char* value) {
  const auto bytes = [](const char* of) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(of));
  };
  return {bytes(name), bytes(value), std::strlen(name), std::strlen(value),
          NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

std::vector<sockaddr_in> addresses_in(const char* list) {
  std::vector<sockaddr_in> all;
  std::istringstream in(list);
  for (std::string host, port; std::getline(in, host, ':') && std::getline(in, port, ',');) {
    all.push_back(
        {AF_INET, htons(static_cast<std::uint16_t>(std::stoi(port))), {::inet_addr(host.c_str())}});
  }
  require(!all.empty(), "no address");
  return all;
}

// Nullptr: plain text.
SSL_CTX* make_tls() {
  const char* const certificate = std::getenv("VESPERCTL_CERT");
  const char* const key = std::getenv("VESPERCTL_KEY");
  if (certificate == nullptr || key == nullptr) return nullptr;
  SSL_CTX* const tls = SSL_CTX_new(TLS_client_method());
  require(SSL_CTX_use_certificate_chain_file(tls, certificate) == 1 &&
              SSL_CTX_use_PrivateKey_file(tls, key, SSL_FILETYPE_PEM) == 1,
          "no certificate or key");
  SSL_CTX_set_read_ahead(tls, 1);
  return tls;
}

class Client {
 public:
  Client(const sockaddr_in& to, int epoll) : socket_(::socket(AF_INET, SOCK_STREAM, 0)) {
    require(::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0,
            "no connection");
    const int on = 1;
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (static SSL_CTX* const tls = make_tls(); tls != nullptr) {
      tls_ = SSL_new(tls);
      require(SSL_set_fd(tls_, socket_) == 1 && SSL_connect(tls_) == 1, "no TLS");
    }
    epoll_event event{EPOLLIN, {this}};
    ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket_, &event);
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session_client_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, 0, nullptr, 0);
  }

  // The same keys and values as in load.lua.
  void ask(bool is_get, const std::string& key) {
    value_.assign(key).resize(kValueBytes, 'v');
    request_.assign(5, '\0');
    protozero::pbf_writer(request_).add_bytes(1, key);
    if (!is_get) protozero::pbf_writer(request_).add_bytes(2, value_);
    if (!is_get) value_.clear();
    begin(is_get ? "/etcdserverpb.KV/Range" : "/etcdserverpb.KV/Put");
  }
  void grant(std::uint64_t lease, std::uint64_t seconds) {
    protozero::pbf_writer(request_.assign(5, '\0')).add_uint64(1, seconds);
    protozero::pbf_writer(request_).add_uint64(2, lease);
    begin("/etcdserverpb.Lease/LeaseGrant");
  }
  void renew(std::uint64_t lease) {
    last_ = request_.size();
    protozero::pbf_writer(request_.append(5, '\0')).add_uint64(1, lease);
    is_stream_ = true;
    begin("/etcdserverpb.Lease/LeaseKeepAlive");
  }
  void watch(const std::string& key) {
    std::string create;
    protozero::pbf_writer(create).add_bytes(1, key);
    protozero::pbf_writer(request_.assign(5, '\0')).add_message(1, create);
    is_stream_ = true;
    begin("/etcdserverpb.Watch/Watch");
  }
  // The next whole message of a stream; empty: none.
  std::string take_message() {
    std::uint32_t size = 0;
    if (reply_.size() >= 5) std::memcpy(&size, &reply_[1], sizeof size);
    if (reply_.size() < 5 + ntohl(size)) return {};
    std::string message = reply_.substr(5, ntohl(size));
    reply_.erase(0, 5 + message.size());
    return message;
  }
  void begin(const char* method) {
    request_[last_ + 4] = static_cast<char>(request_.size() - last_ - 5);
    began = now_ns();
    if (is_stream_ && std::exchange(is_open_, true)) {
      nghttp2_session_resume_data(session_, 1);
      return;
    }
    static const char* const token = std::getenv("TOKEN");
    const nghttp2_nv headers[] = {header(":method", "POST"),
                                  header(":scheme", "http"),
                                  header(":authority", "localhost"),
                                  header(":path", method),
                                  header("content-type", "application/grpc"),
                                  header("te", "trailers"),
                                  header("token", token ? token : "")};
    const nghttp2_data_provider provider{{}, on_read};
    nghttp2_submit_request(session_, nullptr, headers, std::size(headers) - (token ? 0 : 1),
                           &provider, nullptr);
    reply_.clear();
    status_ = "none";
  }
  void send() {
    output_.clear();
    const std::uint8_t* frame = nullptr;
    for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &frame)) > 0;) {
      output_ += text(frame, static_cast<std::size_t>(size));
    }
    if (output_.empty()) return;
    tls_ ? SSL_write(tls_, output_.data(), static_cast<int>(output_.size()))
         : ::send(socket_, output_.data(), output_.size(), MSG_NOSIGNAL);
  }
  // True: the request is over.
  bool receive() {
    std::uint8_t bytes[4096];
    do {
      const ssize_t size =
          tls_ ? SSL_read(tls_, bytes, sizeof bytes) : ::recv(socket_, bytes, sizeof bytes, 0);
      require(size > 0, "the server closed a connection");
      require(nghttp2_session_mem_recv(session_, bytes, static_cast<std::size_t>(size)) >= 0,
              "not HTTP/2");
    } while (tls_ && SSL_has_pending(tls_));
    return std::exchange(is_over_, false);
  }
  bool has_succeeded() const {
    return status_ == "0" && reply_.size() > 5 && reply_.find(value_) != std::string::npos;
  }
  const std::string& status() const { return status_; }

  std::int64_t began = 0;

 private:
  static Client& self(void* client) { return *static_cast<Client*>(client); }
  static int on_header(nghttp2_session*, const nghttp2_frame*, const std::uint8_t* name,
                       std::size_t name_size, const std::uint8_t* value, std::size_t size,
                       std::uint8_t, void* client) {
    if (text(name, name_size) == "grpc-status") self(client).status_ = text(value, size);
    return 0;
  }
  static int on_data(nghttp2_session*, std::uint8_t, std::int32_t, const std::uint8_t* data,
                     std::size_t size, void* client) {
    self(client).reply_ += text(data, size);
    return 0;
  }
  static int on_close(nghttp2_session*, std::int32_t, std::uint32_t, void* client) {
    self(client).is_over_ = true;
    return 0;
  }
  static ssize_t on_read(nghttp2_session*, std::int32_t, std::uint8_t* to, std::size_t most,
                         std::uint32_t* flags, nghttp2_data_source*, void* client) {
    const std::size_t size = self(client).request_.copy(reinterpret_cast<char*>(to), most);
    if (size == 0) return NGHTTP2_ERR_DEFERRED;
    if (self(client).request_.erase(0, size).empty() && !self(client).is_stream_)
      *flags = NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
  }

  int socket_;
  SSL* tls_ = nullptr;
  nghttp2_session* session_ = nullptr;
  std::string request_, output_, reply_, status_;
  std::string value_;     // that the reply must contain
  std::size_t last_ = 0;  // where the last message in request_ begins
  bool is_stream_ = false;
  bool is_open_ = false;
  bool is_over_ = false;
};

struct Results {
  std::deque<std::pair<std::int64_t, std::int64_t>> times;  // of the successful requests
  std::uint64_t errors = 0;
  std::string told;

  void add(const Client& client) {
    if (client.has_succeeded()) return times.push_back({client.began, now_ns()});
    if (errors++ == 0) told = "a wrong reply, with gRPC status " + client.status();
  }
  void print(std::int64_t took_ns) const {
    std::vector<double> ms;
    for (const auto& [start, end] : times) ms.push_back(static_cast<double>(end - start) / 1e6);
    std::sort(ms.begin(), ms.end());
    const auto at = [&](std::size_t percent) {
      return ms.empty() ? 0 : ms[ms.size() * percent / 100];
    };
    fmt::print(R"({{"per_second":{:.1f},"p50_ms":{:.3f},"p99_ms":{:.3f},)",
               static_cast<double>(ms.size()) * 1e9 / static_cast<double>(took_ns), at(50), at(99));
    fmt::print(R"("ok":{},"errors":{},"told":"{}"}}{})", ms.size(), errors, told, '\n');
  }
};

// Of a keep-alive, or of a watcher. Adds each renewal and each event.
void take_stream(Client& client, bool is_watch, Results& results) {
  for (std::string message; !(message = client.take_message()).empty();) {
    protozero::pbf_reader reply(message);
    if (!is_watch) {
      require(reply.next(3) && reply.get_int64() > 0, "a lease has ended");
      results.times.push_back({client.began, now_ns()});
    }
    while (reply.next(11)) {
      protozero::pbf_reader event = reply.get_message();
      require(event.next(2), "an event without a key");
      protozero::pbf_reader record = event.get_message();
      require(record.next(5), "an event without a value");
      const std::int64_t put_at = std::stoll(record.get_string());
      require(std::exchange(client.began, put_at) < put_at, "an event is repeated or late");
      results.times.push_back({put_at, now_ns()});
    }
  }
}

}  // namespace

int main(int argc, char** argv) {
  require(argc >= 6, "usage: IPV4:PORT[,...] OP CLIENTS SECONDS KEYS [PREFIX [FILE]]");
  const std::vector<sockaddr_in> members = addresses_in(argv[1]);
  const std::string op = argv[2];
  const std::uint64_t keys = std::stoull(argv[5]);
  const int epoll = ::epoll_create1(0);
  std::deque<Client> clients;
  while (clients.size() < std::stoull(argv[3]))
    clients.emplace_back(members[clients.size() % members.size()], epoll);

  const std::int64_t start = now_ns();
  const std::int64_t end = start + std::stoll(argv[4]) * 1'000'000'000;
  const bool is_watch = op == "watch";
  const bool is_renew = op.starts_with("renew");
  std::mt19937_64 random;
  std::uint64_t asked = 0;
  const auto ask_next = [&](Client& client) {
    const bool is_once = op == "fill" || op == "grant";
    if (now_ns() >= end || (is_once && asked == keys)) return;
    const std::uint64_t key = (is_once || is_watch ? asked : random()) % keys;
    ++asked;
    if (op == "grant") return client.grant(key + 1, argc > 6 ? std::stoull(argv[6]) : 600);
    if (is_renew) return client.renew(key + 1);
    const std::string name = fmt::format("{}{:08}", argc > 6 ? argv[6] : "key-", key);
    is_watch ? client.watch(name) : client.ask(op == "get", name);
  };
  for (Client& client : clients) {
    for (int i = op == "renew-many" ? 16 : 1; i > 0; --i) ask_next(client);
    client.send();
  }
  Results results;
  while (is_watch ? now_ns() < end : results.times.size() + results.errors < asked) {
    epoll_event events[256];
    const int count = ::epoll_wait(epoll, events, std::size(events), is_watch ? 100 : 20'000);
    require(is_watch || count != 0, "no reply for 20 seconds");
    for (int i = 0; i < count; ++i) {
      Client& client = *static_cast<Client*>(events[i].data.ptr);
      if (is_watch || is_renew) {
        require(!client.receive(), "a stream has ended");
        const std::size_t before = results.times.size();
        take_stream(client, is_watch, results);
        for (auto left = results.times.size() - before; is_renew && left > 0; --left)
          ask_next(client);
      } else if (client.receive()) {
        results.add(client);
        ask_next(client);
      }
      client.send();
    }
  }
  results.print(now_ns() - start);
  if (argc <= 7) return 0;
  auto file = fmt::output_file(argv[7]);
  for (const auto& [began, ended] : results.times) file.print("{} {}\n", began, ended);
}
