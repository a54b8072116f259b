// What the parts of the seeded transport test share in one seed: random draws, the clock, and a
// record of each call as its client and its handler saw it.
#pragma once

#include <deque>
#include <map>

#include "core/base/random.h"
#include "net/grpc/call.h"

namespace vesper::transport_test {

// The server's write timeout. It is shorter than the default, so that a client's stall exceeds it
// in many seeds.
inline constexpr std::chrono::seconds kWriteTime{10};

using namespace std::chrono_literals;
using net::LoopTime;
using service::Code;
using service::RpcError;
using Span = std::chrono::microseconds;

// If the rule does not hold, prints it with the seed and ends the program.
void require(bool holds, const char* rule);
// Situations that the default seeds, taken together, must reach. count() records one occurrence.
enum class Event : std::uint8_t {
  kReply,
  kRepeat,
  kReset,
  kDeadline,
  kGoAway,
  kFlood,
  kBreak,
  kHttp1,
  kFullSendWindow,
  kFullReadWindow,
  kLentValue,
  kOfferedValue,
  kSteadyReader,
  kLoneCall,
  kOpenBody
};
void count(Event event);

struct Method {
  std::string_view path;
  bool writes = false;
  bool is_stream = false;
};
inline constexpr Method kRange{"/etcdserverpb.KV/Range"};
inline constexpr Method kPut{.path = "/etcdserverpb.KV/Put", .writes = true};
inline constexpr Method kGrant{.path = "/etcdserverpb.Lease/LeaseGrant", .writes = true};
inline constexpr Method kWatch{.path = "/etcdserverpb.Watch/Watch", .is_stream = true};
inline constexpr Method kLock{.path = "/v3lockpb.Lock/Lock", .writes = true, .is_stream = true};

// The path of an HTTP/1.1 request with an open body, and the reply to each of its messages.
inline constexpr std::string_view kOpenBodyPath = "/v3/watch";
inline constexpr std::string_view kOpenBodyReply = "(reply)";

using Headers = std::vector<std::pair<std::string, std::string>>;

// One attempt at an RPC. A retry is a new Call.
struct Call {
  const Method* method = nullptr;
  std::string request;  // begins with this call's index in Trial::calls
  std::string token;
  std::string authorization;  // the server must ignore it if `token` is set
  bool needs_leader = false;
  std::optional<Span> timeout;
  LoopTime deadline = net::kNever;
  std::size_t list_bytes = 0;  // if not 0, the call succeeds with so many bytes of the store

  // What the handler has seen and decided.
  bool has_arrived = false;
  bool takes_effect = false;
  bool has_long_reply = false;
  bool is_finished = false;
  std::deque<std::string> replies;  // sent, but not yet received by the client
  std::optional<RpcError> error;

  // What the client has seen and decided.
  bool has_ended = false;
  bool is_answered = false;  // the handler's whole reply or error has arrived
  bool is_repeated = false;

  void check_once() const {
    require(!is_repeated || !takes_effect, "a call that the client repeats never takes effect");
  }
};

struct Trial {
  enum class Threads : std::uint8_t { kNone, kSome };
  Trial(std::uint64_t seed, Threads threads) : random(Random(seed), {Purpose::kTest}) {
    if (threads == Threads::kNone) io_threads = 0;
  }

  bool one_in(std::uint64_t times) { return random.below(times) == 0; }
  template <class Value>
  Value pick(std::initializer_list<Value> values) {
    return values.begin()[random.below(values.size())];
  }
  Span up_to(Span most) {
    return Span(random.between(1, static_cast<std::uint64_t>(most.count())));
  }
  // Returns a random payload. Most payloads are short, and some fill several flow-control windows.
  std::string text() { return text(random.below(one_in(4 + calls.size() / 8) ? 3 * window : 40)); }
  std::string text(std::size_t size) {
    std::string bytes = std::to_string(random.next());
    while (bytes.size() < size) bytes += bytes + std::to_string(bytes.size());
    return bytes.substr(0, size);
  }

  Call& new_call(const Method& method) {
    Call call{&method, std::to_string(calls.size()) + ' ' + text()};
    if (one_in(3)) call.token = pick({"ann", "bob"});
    if (one_in(3)) call.authorization = pick({"ann", "proxy"});
    call.needs_leader = one_in(2);
    if (one_in(4)) call.timeout = up_to(pick<Span>({5ms, 300ms, 60s}));
    if (call.timeout) call.deadline = clock + *call.timeout;
    return calls.emplace_back(std::move(call));
  }
  // Returns the call's metadata as headers, in a random order. `prefix` goes before the names of
  // custom metadata: "Grpc-Metadata-" for HTTP/1.1, and nothing for gRPC.
  Headers metadata_of(const Call& call, const std::string& prefix) {
    Headers all;
    const auto add = [&](const std::string& name, const std::string& value) {
      all.emplace(one_in(2) ? all.begin() : all.end(), name, value);
    };
    if (!call.token.empty()) add(prefix + "token", call.token);
    if (!call.authorization.empty()) add("authorization", call.authorization);
    if (call.needs_leader) add(prefix + "hasleader", "true");
    if (call.timeout) add("grpc-timeout", std::to_string(call.timeout->count()) + 'u');
    return all;
  }

  RandomStream random;
  const bool has_tls = one_in(4);
  // With small memory budgets, the server may refuse any call or drop any connection. All other
  // rules of the test still apply.
  bool has_small_budgets = one_in(8);
  std::size_t window = pick<std::size_t>({16, 1000, 65'535});
  std::size_t socket_bytes = pick<std::size_t>({500, 20'000, 300'000});
  // As with TCP_NOTSENT_LOWAT, a socket may accept more bytes although it is not ready for
  // EPOLLOUT.
  std::size_t writable_below = socket_bytes / pick<std::size_t>({1, 3});
  bool splits_transfers = true;  // a socket may move fewer bytes than it could
  std::size_t io_threads = pick<std::size_t>({1, 2, 4});
  // The chance, in per cent, that an I/O thread with work runs a round before the event loop's next
  // step.
  const std::uint64_t thread_speed = pick<std::uint64_t>({3, 40, 90});
  LoopTime clock = LoopTime() + 1h;
  bool is_draining = false;
  bool is_sick = false;  // the member sends its clients away
  std::deque<Call> calls;
  std::vector<const Method*> repeats;  // the methods of the retries that have not begun yet
};

}  // namespace vesper::transport_test
