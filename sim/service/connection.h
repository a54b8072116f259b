// A model of one gRPC connection. Each direction delivers in order and with a delay, and each call
// has a flow-control window. A call needs one of a few slots to run, and frees its slot when it
// ends or becomes long-lived. Messages pass as structs, without any encoding.
#pragma once

#include "core/service/service.h"
#include "sim/service/client_step.h"
#include "sim/service/cluster.h"
#include "sim/world/client_paths.h"

namespace vesper::sim {

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Cluster& cluster, NodeId member, std::uint64_t seed);

  // --- The client's side. Each `id` is an Attempt::id ---
  enum class Cause : std::uint8_t {
    kStatus,   // the service has ended the call
    kRefused,  // the server is shutting down (GOAWAY), and has not begun the call
    kBroken,
  };
  struct Listener {
    std::function<void(const service::Reply&)> on_reply;
    // Ending::effect is meant for the simulator's checkers. A real client does not get this field.
    std::function<void(const service::Ending&, Cause)> on_end;
  };
  // Replaces the default delay in both directions.
  void set_delay(const std::optional<DelaySpec>& delay) { delay_ = delay; }
  // The links of the client's region then give the delays.
  void set_region(std::string region) { region_ = std::move(region); }
  // Marks the connection as that of a real program, and names its client. A simulated client gets
  // its name from Cluster::client_name at its first call.
  void set_outside_client(std::string name) {
    client_ = std::move(name);
    is_outside_ = true;
  }
  // Whether the client has noticed that the connection is broken.
  bool is_broken() const { return is_broken_; }
  // Whether a fault blocks the connection, so that not even a ping would be answered.
  bool is_silent() const;
  bool takes_calls() const { return takes_calls_; }
  // Requires: takes_calls().
  void open(const Attempt& attempt, Listener listener);
  void send(std::uint64_t id, const service::Message& message);
  void half_close(std::uint64_t id);
  // Reports that the client has read `bytes` of replies, which makes room in the call's window.
  void acknowledge(std::uint64_t id, std::size_t bytes);
  void cancel(std::uint64_t id);
  // Breaks the connection at the client. The server notices only after the time `silence`.
  void reset(Duration silence = {});

  // --- The server's side ---
  void go_away();
  // Call when the server's process has ended.
  void close();
  bool is_closed() const { return is_closed_; }
  bool is_sending() const;

 private:
  class Responder;
  struct Stream {
    Attempt attempt;
    std::optional<service::CallId> call;  // empty while the call waits for a slot
    std::vector<service::Message> early;  // messages that arrived during that wait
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
    std::multiset<std::uint64_t> holds;  // for each active hold, the blocked attempt or kAllCalls
    std::vector<std::pair<std::uint64_t, std::function<void()>>> held;
  };
  using Input = std::function<void(service::Service&)>;
  using StreamInput = std::function<void(service::Service&, Stream&)>;
  using Output = std::function<void()>;

  // Runs `step` now, or queues it while a fault holds the call. Drops it if the connection is lost.
  void pass(Direction& way, std::uint64_t id, auto step) {
    if (!is_blocked(way, id)) return step();
    if (!is_lost_) way.held.emplace_back(id, std::move(step));
  }
  ClientPath path_of(const Direction& way) const { return {region_, member_, &way == &down_}; }
  Duration delay(Direction& way);
  // These two functions deliver after the network delay, and ignore faults.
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
  // Calls `release` as soon as a retransmission finds that the path of `way` passes.
  void retransmit(const Direction& way, Injector::Then release);
  // Blocks the call `id` in one direction. Returns a function that ends the hold; the function also
  // keeps this object alive.
  Injector::Then hold(Direction& way, std::uint64_t id);
  // Holds the call's replies. The returned function discards them, and ends the call with `ending`.
  Injector::Then interrupt(std::uint64_t id, const service::Ending& ending);
  void sever();
  std::optional<Injector::Hit> aim(const Attempt& attempt, Target target);
  void send_aimed(const Attempt& attempt, Target target, const Input& input);
  void send_late(const Injector::Hit& hit, const Input& input);
  void send_stale(Attempt attempt, kv::Revision revision);
  kv::LeaseId note_new_lease(const ClientCall& call, const service::Reply* reply);
  // `reply` is nullptr if `output` delivers the end of the call.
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
  std::string region_;
  Direction up_;  // to the server
  Direction down_;
  bool is_lost_ = false;  // a fault drops all traffic from now on

  std::string client_;
  bool is_outside_ = false;
  bool is_broken_ = false;
  bool takes_calls_ = true;
  std::map<std::uint64_t, Awaited> listeners_;

  std::map<std::uint64_t, SharedStream> streams_;
  std::set<std::uint64_t> waiting_;  // the attempts that wait for a slot
  std::uint64_t free_slots_;
  bool is_going_away_ = false;
  bool is_closed_ = false;
};

}  // namespace vesper::sim
