// Follows the calls of a user's program for the judge (judge.h), which looks for mistakes in how
// the program uses the API. The class Program translates each ClientStep into inputs for the rules
// about watches, leases and refusals.
#pragma once

#include "sim/remarks/http_call.h"
#include "sim/remarks/leases.h"
#include "sim/remarks/watches.h"
#include "sim/service/client_step.h"

namespace vesper::sim::remarks {

class Program {
 public:
  explicit Program(Facts& facts) : facts_(facts) {}
  Program(const Program&) = delete;
  Program& operator=(const Program&) = delete;

  // `http` is set if the step opens a call that came as an HTTP request.
  void take(const ClientStep& step, const std::optional<HttpCall>& http);
  // Starts afresh: the program's later calls are judged without regard to its earlier calls.
  void forget();

  void review();
  bool has_suspicion() const {
    return watches_.has_suspicion() || leases_.has_suspicion() || refusals_.has_suspicion();
  }
  bool awaits_resumption() const { return watches_.awaits_resumption(); }
  void report(CallRemarks& remarks) const;

 private:
  struct OpenCall {
    Attempt attempt;
    CallRemark::Source source;
    std::optional<HttpCall> http;
    std::set<kv::LeaseId> leases;  // the leases that the call attaches keys to

    Transport transport() const { return http ? Transport::kHttp : Transport::kGrpc; }
    bool is_read_of_watch_route() const { return http && http->is_read_of_watch_route; }
  };

  void on_open(OpenCall& open);
  void on_sent(OpenCall& open, const kv::Operation& operation, bool is_conditional);
  void on_message(const OpenCall& open, const service::Message& message);
  void on_reply(const OpenCall& open, const service::Reply& reply);
  void on_answer(const OpenCall& open, const node::Answer& answer);
  void on_executed(const OpenCall& open, const kv::Outcome& outcome);
  void on_transacted(const kv::Transaction& transaction, const Watches::Read& compared,
                     const std::string& client);
  void on_error(const OpenCall& open, std::string_view message);
  void note_topic(kv::KeyRange keys);

  Facts& facts_;
  Refusals refusals_{facts_};
  Watches watches_{facts_, refusals_};
  Leases leases_{facts_, refusals_};
  std::map<std::uint64_t, OpenCall> calls_;  // by the id of the attempt
  std::set<std::uint64_t> topics_;           // hashes of the key directories used so far
};

}  // namespace vesper::sim::remarks
