// The real server with nghttp2 and TLS, between model clients and a model handler, over sockets in
// memory. A seed decides every step, the time, and when the I/O threads run. Each seed runs with
// and without threads. SEEDS and FIRST_SEED choose the seeds.
#include <malloc.h>
#include <openssl/ssl.h>

#include <csignal>
#include <cstdio>

#include "tests/net/transport/patient_clients.h"

namespace vesper::transport_test {

namespace {

constexpr std::uint64_t kDefaultSeeds = 100;
constexpr int kSteps = 200;
constexpr std::array kEventNames{"replies",
                                 "repeated calls",
                                 "resets",
                                 "deadlines",
                                 "GOAWAYs",
                                 "floods",
                                 "dropped connections",
                                 "replies over HTTP/1.1",
                                 "full send windows",
                                 "full read windows",
                                 "lent values",
                                 "offered values",
                                 "steady readers",
                                 "calls at a sick member",
                                 "open bodies"};

std::array<std::size_t, kEventNames.size()> event_counts;
std::string failure_prefix;

// Ed25519's signatures have a fixed length, so OpenSSL's randomness changes no step of a seed.
net::TlsContext make_tls_context() {
  net::TlsContext context(::SSL_CTX_new(::TLS_method()), ::SSL_CTX_free);
  EVP_PKEY* const key = ::EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519");
  X509* const certificate = ::X509_new();
  ::ASN1_TIME_set(::X509_getm_notBefore(certificate), 0);
  ::ASN1_TIME_set(::X509_getm_notAfter(certificate), 0);
  ::X509_set_pubkey(certificate, key);
  VESPER_CHECK(::X509_sign(certificate, key, nullptr) > 0);
  VESPER_CHECK(::SSL_CTX_use_cert_and_key(context.get(), certificate, key, nullptr, 1) == 1);
  ::SSL_CTX_set_num_tickets(context.get(), 0);
  ::X509_free(certificate);
  ::EVP_PKEY_free(key);
  return context;
}

class Run : private Bench {
 public:
  Run(Trial& trial, SSL_CTX& tls)
      : Bench(trial, tls,
              trial.has_small_budgets ? net::HttpLimits{.body_bytes = 50'000,
                                                        .reply_bytes = 100'000,
                                                        .write_time = kWriteTime}
                                      : net::HttpLimits{.write_time = kWriteTime}) {}

  void run() {
    for (int i = 0; i < kSteps; ++i) step();
    check_progress();
    if (ends_with_flood_) flood();
    check_end();
  }

 private:
  const Method& any_method() { return *trial_.pick({&kRange, &kPut, &kGrant, &kWatch, &kLock}); }
  std::int32_t begin(const Method& method) { return grpc().begin(trial_.new_call(method)); }

  // Runs one round of the event loop, and lets the clients act in the middle of the round. By then
  // the clock has advanced, sometimes by as much as 50 ms, so the loop's cached time is stale.
  void step() {
    loop_.begin_round();
    trial_.clock += trial_.up_to(trial_.one_in(10) ? 50ms : 1ms);
    if (!trial_.is_draining || trial_.one_in(8)) make_calls();
    if (trial_.one_in(2)) handler_.advance_stream();
    for (const auto& client : clients_) {
      if (trial_.one_in(20))
        client->set_stall(trial_.pick({Stall::kNone, Stall::kNone, Stall::kNone, Stall::kWindows,
                                       Stall::kWindows, Stall::kReading, Stall::kWriting}));
      if (trial_.one_in(400)) client->leave();
    }
    exchange();
    maybe_drain(3 * kSteps);
    finish_round();
    if (!trial_.is_draining && trial_.one_in(kSteps)) burst();
    if (trial_.one_in(50)) check_progress();
    if (trial_.one_in(25)) wait(trial_.up_to(trial_.pick<Span>({10ms, 1s, 40s, 700s})));
  }

  void make_calls() {
    if (trial_.one_in(2)) begin(any_method());
    if (trial_.one_in(15)) grpc().cancel_any();
    if (trial_.one_in(80)) {
      Call& call = trial_.new_call(kRange);
      clients_.push_back(std::make_shared<Http1Client>(trial_, connect(), call));
    }
    if (trial_.one_in(10)) replace_visitor();
    if (trial_.repeats.empty()) return;
    begin(*trial_.repeats.back());
    trial_.repeats.pop_back();
  }

  // Disconnects the visitor, or connects a new one if there is none. A visitor is a client that
  // leaves in the middle of its calls, often while messages are in transit between an I/O thread
  // and the event loop.
  void replace_visitor() {
    if (visitor_) return std::exchange(visitor_, {})->leave();
    clients_.push_back(visitor_ = std::make_shared<GrpcClient>(trial_, connect()));
    for (auto left = trial_.random.below(200); left > 0; --left)
      visitor_->begin(trial_.new_call(kRange));
  }

  void burst() {
    const Method& method = any_method();
    const bool cancels = trial_.one_in(3);
    for (auto left = trial_.random.between(500, 3000); left > 0; --left) {
      const std::int32_t id = begin(trial_.one_in(10) ? any_method() : method);
      if (cancels && !trial_.one_in(10)) grpc().cancel(id);
    }
    if (trial_.one_in(4)) return;
    end_stalls();
    maybe_drain(3);
    finish_round();
    if (!trial_.one_in(4)) check_progress();
  }

  void maybe_drain(std::uint64_t odds) {
    if (ends_with_flood_ || !trial_.one_in(odds) || std::exchange(trial_.is_draining, true)) return;
    drained_connections_ = server_.connections();
    server_.go_away();
  }

  void flood() {
    GrpcClient& client = grpc();
    wait(1ms);
    for (std::size_t i = 0; i < kAllowedResets + 100; ++i) {
      client.open_and_reset();
      if (client.takes_calls() && trial_.one_in(100)) begin(any_method());
    }
    wait(1ms);
    require(!client.takes_calls(), "a flood of resets is bounded");
  }

  void end_stalls() {
    for (const auto& client : clients_) client->set_stall(Stall::kNone);
    wait(1ms);
  }

  void check_progress() {
    end_stalls();
    begin(kPut);
    wait(3s);
    for (const Call& call : trial_.calls) {
      if (call.has_ended) continue;
      require(call.has_arrived, "open streams never block other calls");
      require(call.method->is_stream, "each call ends");
      require(call.replies.empty() || call.is_finished, "a client that reads gets each message");
    }
  }

  void check_end() {
    check_progress();
    loop_.begin_round();
    handler_.finish_streams();
    finish_round();
    wait(1s);
    for (const Call& call : trial_.calls) require(call.has_ended, "each call ends");
    // Allow one call for each connection, whose headers were partly received when GOAWAY was sent.
    require(handler_.begun_while_draining() <= drained_connections_, "no call begins after GOAWAY");
    finish_round();  // collects the I/O threads' Sent reports that did not wake the event loop
    require(server_.unfinished() == 0, "the server keeps no call that has ended");
    for (const auto& of : accounts_)
      require(of->bodies.used + of->long_bodies.used + of->requests.used + of->replies.used == 0,
              "calls give their budgets back");
    for (const auto& client : clients_) client->leave();
    wait(1s);
    for (const auto& of : accounts_)
      require(of->connections.used + server_.connections() == 0, "a client that left has no seat");
    for (const auto& [descriptor, wire] : wires_)
      require(!wire.to_server.has_reader, "the server closes each socket");
    for (const net::io::Dispatcher* const thread : threads_.dispatchers())
      require(thread->connections() + thread->closing() == 0, "a thread keeps no closed socket");
  }

  const bool ends_with_flood_ = !trial_.has_small_budgets && trial_.one_in(20);
  std::shared_ptr<GrpcClient> visitor_;
  std::size_t drained_connections_ = 0;
};

std::uint64_t setting(const char* name, std::uint64_t usual) {
  const char* const text = std::getenv(name);
  return text ? std::stoull(text) : usual;
}

// Returns PatientClients::run().
std::vector<bool> run_seed(std::uint64_t seed, Trial::Threads threads, SSL_CTX& tls) {
  Trial random(seed, threads);
  failure_prefix = "seed " + std::to_string(seed) + " with " + std::to_string(random.io_threads) +
                   " I/O threads breaks the rule: ";
  Run(random, tls).run();
  Trial patient(seed, threads);
  return PatientClients(patient, tls).run();
}

void run_seeds() {
  ::mallopt(M_PERTURB, 0xa5);  // so that a use of freed memory is likely to crash
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS})
    std::signal(signal, [](int) { require(false, "nothing crashes"); });
  const net::TlsContext tls = make_tls_context();
  const std::uint64_t first = setting("FIRST_SEED", 1);
  const std::uint64_t seeds = setting("SEEDS", kDefaultSeeds);
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    const std::vector<bool> control = run_seed(seed, Trial::Threads::kNone, *tls);
    require(std::ranges::count(control, false) == 0, "a patient client gets each answer");
    require(run_seed(seed, Trial::Threads::kSome, *tls) == control,
            "the same clients get their replies as without threads");
  }
  failure_prefix = "no seed had ";
  for (std::size_t i = 0; i < kEventNames.size(); ++i) {
    require(event_counts[i] > 0 || first != 1 || seeds < kDefaultSeeds, kEventNames[i]);
    std::printf("%s: %zu\n", kEventNames[i], event_counts[i]);
  }
  std::printf("counts: transport seeds: %s\n", std::to_string(seeds).c_str());
}

}  // namespace

// Safe in a signal handler.
void require(bool holds, const char* rule) {
  if (holds) return;
  for (const std::string_view part : {failure_prefix.c_str(), rule, "\n"}) {
    if (::write(STDERR_FILENO, part.data(), part.size()) < 0) break;
  }
  std::_Exit(1);
}

void count(Event event) {
  ++event_counts.at(static_cast<std::size_t>(event));
}

}  // namespace vesper::transport_test

int main() {
  vesper::transport_test::run_seeds();
}
