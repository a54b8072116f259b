// A model of one gRPC connection: both directions are ordered and delayed, each call has a window,
// and only a few calls that are not long-lived run at a time. There are no bytes and no frames.
#pragma once

#include "core/service/service.h"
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

  Duration delay(Instant& last_arrival);
  void to_server(std::function<void(service::Service&)> input);
  void to_stream(std::uint64_t id, std::function<void(service::Service&, Stream&)> input);
  void to_client(std::function<void()> output);
  void end_at_client(std::uint64_t id, const service::Ending& ending, Cause cause);
  void break_at_client();

  void begin_calls(service::Service& running);
  void pass_on(service::Service& running, Stream& stream);
  void free_slot(Stream& stream);
  void flush(Stream& stream);
  void drop(service::Service& running, Stream& stream);
  void refuse_waiting();
  void tell(const Stream& stream, const CallStep::What& what) const;
  void note(const Stream& stream, const char* verb, const auto&... what) const;

  Cluster& cluster_;
  const NodeId member_;
  RandomStream draws_;
  std::optional<DelaySpec> delay_;
  Instant at_server_;  // when the last thing arrives
  Instant at_client_;

  bool takes_calls_ = true;
  std::map<std::uint64_t, Listener> listeners_;

  std::map<std::uint64_t, SharedStream> streams_;
  std::set<std::uint64_t> waiting_;  // for a slot
  std::uint64_t free_slots_;
  bool is_going_away_ = false;
  bool is_closed_ = false;
};

}  // namespace vesper::sim
