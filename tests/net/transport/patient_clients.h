// Clients that make no mistake, at a server in trouble: steady slow readers under a small budget
// for replies, a client that fills an open body at once, and a client whose only member is sick.
// The seed gives the same clients with any number of I/O threads, so two runs can be compared call
// by call.
#pragma once

#include "tests/net/transport/bench.h"

namespace vesper::transport_test {

class PatientClients : private Bench {
 public:
  PatientClients(Trial& trial, SSL_CTX& tls)
      : Bench(trial, tls,
              {.reply_bytes = kReaders * trial.pick<std::size_t>({16'000, 24'000, 48'000}),
               .stall_time = 1s}) {
    trial.has_small_budgets = true;  // the comparison judges a lost reply
    trial.window = 1 << 20;
    trial.socket_bytes = 64'000;
    trial.writable_below = 16'000;
    trial.splits_transfers = false;
  }

  // Returns for each call whether the handler's answer has reached the client.
  std::vector<bool> run() {
    read_slowly();
    send_open_body();
    stay_at_sick_member();
    std::vector<bool> answered;
    for (const Call& call : trial_.calls) answered.push_back(call.is_answered);
    return answered;
  }

 private:
  static constexpr std::size_t kReaders = 24;
  static constexpr int kLoneCalls = 40;

  Call& patient_call(const Method& method) {
    return trial_.calls.emplace_back(Call{&method, std::to_string(trial_.calls.size()) + ' '});
  }

  // Each reader takes 32 KiB at a time, and pauses for longer than HttpLimits::stall_time.
  void read_slowly() {
    const std::size_t list_bytes = trial_.random.between(120'000, 160'000);
    const auto over_grpc = trial_.pick<std::size_t>({0, kReaders / 2, kReaders});
    const Span pause = 1500ms + trial_.up_to(1s);
    for (std::size_t i = 0; i < kReaders; ++i) {
      Call& call = patient_call(kRange);
      call.list_bytes = list_bytes;
      if (i < over_grpc) {
        grpc().begin(call);
        grpc_.reset();
      } else {
        clients_.push_back(std::make_shared<Http1Client>(trial_, connect(), call));
      }
      count(Event::kSteadyReader);
    }
    for (int turn = 0; turn < 20; ++turn) {
      for (const auto& client : clients_) client->set_stall(Stall::kNone);
      exchange();
      for (const auto& client : clients_) client->set_stall(Stall::kReading);
      wait(pause);
    }
  }

  void send_open_body() {
    for (const auto& client : clients_) client->set_stall(Stall::kNone);
    wait(1s);
    const auto client = std::make_shared<OpenBodyClient>(
        trial_, connect(), trial_.pick<std::size_t>({1, 300, 1025, 6000}));
    clients_.push_back(client);
    client->set_stall(trial_.pick({Stall::kNone, Stall::kReading}));
    wait(500ms);
    client->set_stall(Stall::kNone);
    wait(1s);
    require(!client->is_open(), "an open body gets a reply to each message");
  }

  // A call is always on its way when a GOAWAY arrives. gRPC repeats such a call only once.
  void stay_at_sick_member() {
    trial_.is_sick = true;
    trial_.window = 1000;  // also keeps the replies short
    for (int i = 0; i < kLoneCalls; ++i) {
      grpc().set_stall(Stall::kNone);
      grpc().begin(patient_call(kPut));
      count(Event::kLoneCall);
      exchange();
      if (grpc_->takes_calls()) grpc_->set_stall(Stall::kReading);
      wait(200ms);
    }
    grpc_->set_stall(Stall::kNone);
    wait(2s);
  }
};

}  // namespace vesper::transport_test
