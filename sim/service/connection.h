// A model of one gRPC connection: both directions are ordered and delayed, each call has a window,
// and only a few calls that are not long-lived run at a time. There are no bytes and no frames.
#pragma once

#include "core/service/service.h"
#include "sim/service/client_step.h"
#include "sim/service/cluster.h"

namespace vesper::sim {

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Cluster& cluster, NodeId member, std::uint64_t seed);

  // --- The client's side. An id is that of an attempt ---
  enum class Cause : std::uint8_t {
    kStatus,   // the service has ended the call
    kRefused,  // it came after GOAWAY, and has not begun
    kBroken,
  };
  struct Listener {
    std::function<void(const service::Reply&)> on_reply;
    // Ending::effect is for the checks: a real client does not learn it.
    std::function<void(const service::Ending&, Cause)> on_end;
  };
  // Instead of the usual delay, in each direction.
  void set_delay(const std::optional<DelaySpec>& delay) { delay_ = delay; }
  // For a real program. Otherwise the name is Cluster::client_name of its first call.
  void set_outside_client(std::string name) {
    client_ = std::move(name);
    is_outside_ = true;
  }
  // The client has seen it break.
  bool is_broken() const { return is_broken_; }
  // Not even a ping would be answered.
  bool is_silent() const;
  bool takes_calls() const { return takes_calls_; }
  // Requires: takes_calls().
  void open(const Attempt& attempt, Listener listener);
  void send(std::uint64_t id, const service::Message& message);
  void half_close(std::uint64_t id);
  // The client has read so much: the window opens again.
  void acknowledge(std::uint64_t id, std::size_t bytes);
  void cancel(std::uint64_t id);
  // The connection breaks. The server notices it after the silence.
  void reset(Duration silence = {});

  // --- The server's side ---
  void go_away();
  // The process has ended.
  void close();
  bool is_closed() const { return is_closed_; }
  bool is_sending() const;

 private:
  class Responder;
  struct Stream {
    Attempt attempt;
    std::optional<service::CallId> call;  // none: it waits for a slot
    std::vector<service::Message> early;  // that came meanwhile
    bool is_half_closed = false;
    bool has_slot = false;
    std::deque<service::Reply> unsent;
    std::size_t unsent_bytes = 0;
    std::size_t unread_bytes = 0;
    std::optional<service::Ending> ending;  // follows the unsent replies
  };
  using SharedStream = std::shared_ptr<Stream>;
  struct Awaited : Listener {
    Attempt attempt;
    std::list<Injector::Hit> at_reply;
  };
  static constexpr std::uint64_t kAllCalls = 0;
  struct Direction {
    Instant last_arrival;
    std::multiset<std::uint64_t> holds;  // an id for each fault that makes it wait
    std::vector<std::pair<std::uint64_t, std::function<void()>>> held;
  };
  using Input = std::function<void(service::Service&)>;
  using StreamInput = std::function<void(service::Service&, Stream&)>;
  using Output = std::function<void()>;

  // Runs the step now, when the faults in its way are over, or never.
  void pass(Direction& way, std::uint64_t id, auto step) {
    if (!is_blocked(way, id)) return step();
    if (!is_lost_) way.held.emplace_back(id, std::move(step));
  }
  Duration delay(Instant& last_arrival);
  // These two ignore faults.
  void carry_to_server(Input input);
  void carry_to_client(Output output);
  Input opening(const Attempt& attempt);
  Input for_stream(std::uint64_t id, StreamInput input);
  void to_server(std::uint64_t id, Input input);
  void to_stream(std::uint64_t id, StreamInput input);
  void to_client(std::uint64_t id, Output output);
  void end_at_client(std::uint64_t id, const service::Ending& ending, Cause cause);
  void break_at_client();
  void break_at_server(service::Service& running);

  // In connection_faults.cc:
  bool is_blocked(Direction& way, std::uint64_t id);
  // The result ends the hold, and keeps the connection alive.
  Injector::Then hold(Direction& way, std::uint64_t id);
  // The same for a call's replies, which are then lost: the call ends so.
  Injector::Then interrupt(std::uint64_t id, const service::Ending& ending);
  void sever();
  std::optional<Injector::Hit> aim(const Attempt& attempt, Target target);
  void send_aimed(const Attempt& attempt, const Target& target, const Input& input);
  void send_late(const Injector::Hit& hit, const Input& input);
  void send_stale(Attempt attempt, kv::Revision revision);
  // No reply: the call ends.
  void reply_aimed(const Attempt& attempt, const service::Reply* reply, const Output& output);
  void strike(const Injector::Hit& hit, Direction& way, std::uint64_t id, bool has_committed);

  void begin_calls(service::Service& running);
  void pass_on(service::Service& running, Stream& stream);
  void free_slot(Stream& stream);
  void flush(Stream& stream);
  void drop(service::Service& running, Stream& stream);
  void refuse_waiting();
  void tell(const Stream& stream, const CallStep::What& what) const;
  void tell_of_client(std::uint64_t id, const ClientStep::What& what) const;
  void note(const Stream& stream, const char* verb, const auto&... what) const;

  Cluster& cluster_;
  Injector& faults_ = cluster_.faults;
  const NodeId member_;
  RandomStream draws_;
  std::optional<DelaySpec> delay_;
  Direction up_;  // to the server
  Direction down_;
  bool is_lost_ = false;  // nothing passes any more

  std::string client_;
  bool is_outside_ = false;
  bool is_broken_ = false;
  bool takes_calls_ = true;
  std::map<std::uint64_t, Awaited> listeners_;

  std::map<std::uint64_t, SharedStream> streams_;
  std::set<std::uint64_t> waiting_;  // for a slot
  std::uint64_t free_slots_;
  bool is_going_away_ = false;
  bool is_closed_ = false;
};

}  // namespace vesper::sim
