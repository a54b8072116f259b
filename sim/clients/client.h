// Simulates a client library and the process that it runs in. A Client connects, logs in, enforces
// deadlines and retries calls (retries.h). The program that uses a Client is a chain of callbacks.
// No callback runs from within call().
#pragma once

#include "sim/service/connection.h"

namespace vesper::sim {

struct ClientOptions {
  enum class Login : std::uint8_t {
    kCertificate,
    kPassword,  // sends the password with each call
    kToken,
    kOneToken,  // logs in once, and never renews its token
  };
  std::string user{kv::kRoot};
  Login login = Login::kCertificate;
  std::function<std::string()> password;
  // If true, each call goes to a random member. Otherwise the client stays with one member as long
  // as it can connect.
  bool spreads_calls = false;
  // If true, the client behaves like etcd's Go client, and ignores `spreads_calls`. It calls the
  // members that accept connections round-robin, whatever errors they send, and uses the Go
  // client's retry limit and backoff.
  bool rotates = false;
  // How long after a call's deadline the client's own timer fires.
  Duration timer_lag;
  std::optional<DelaySpec> delay;  // the network delay of the client's connections, if not default
  std::string region;              // see ClientPath
};

struct CallSettings {
  std::optional<Duration> timeout;
  bool needs_leader = false;
  std::optional<NodeId> member;  // if set, the call goes only to this member
  std::function<void(const service::Reply&)> on_reply;
  std::shared_ptr<const std::string> bytes;             // backs the request's string views
  std::optional<service::Authorization> authorization;  // replaces the client's credentials
  bool repeats = true;                                  // allows the retries of retries.h
};

struct Response {
  std::optional<service::RpcError> error;
  std::optional<service::Reply> reply;  // the call's last reply
  // Whether the failed call may have taken effect. Set only if the error came from a member. Use it
  // only for statistics, because a real client does not learn it.
  std::optional<service::Effect> effect;

  // Returns the reply's body, or nullptr if the call has failed or the body has another type.
  template <class Wanted>
  const Wanted* as() const {
    return reply && !error ? std::get_if<Wanted>(&reply->body) : nullptr;
  }
  // The first part of an operation's outcome.
  template <class Wanted>
  const Wanted* part() const {
    const auto* done = as<service::Executed>();
    return done == nullptr ? nullptr : std::get_if<Wanted>(&done->outcome->parts.front());
  }
};

class Client {
 public:
  // A Client must outlive the last event of the simulation.
  Client(Cluster& cluster, std::uint64_t id, ClientOptions options);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // --- For the client's program. Given the id of an ended call, these functions do nothing ---
  using Then = std::function<void(const Response&)>;
  std::uint64_t call(service::Request request, CallSettings settings, Then then = {});
  void send(std::uint64_t id, const service::Message& message);
  void half_close(std::uint64_t id);
  // The call ends with CANCELLED, at once.
  void cancel(std::uint64_t id);
  // Simulates a slow reader: for `time`, the client does not reopen the call's flow-control window.
  void stop_reading(std::uint64_t id, Duration time);
  void after(Duration delay, std::function<void()> step);
  // Makes the client log in again before its next call, if ClientOptions::login allows that.
  void renew_token();
  // Leaves a mark in the client's lane of a picture.
  void note(std::string_view text, Duration lasts = {}) const {
    tell(0, CallStep::Noted{text, lasts});
  }
  // Makes the client act as the token's user. If the token is refused, the client logs in again.
  void log_in(const service::Token& token, const std::string& password);
  // Makes later attempts present this user's certificate, or no certificate if `user` is empty.
  void act_as(std::string_view user) { options_.user = user; }
  // Calls go to this member while the client can connect to it.
  void prefer(NodeId member) { member_ = member; }
  RandomStream& draws() { return draws_; }
  Cluster& cluster() const { return cluster_; }

  // --- Faults. `silence` is how long the servers take to notice a broken connection ---
  void pause(Duration time);
  void pause();
  void resume();
  bool is_paused() const { return is_paused_; }
  void break_connections(Duration silence);
  // Drops all calls and pending callbacks. A new program may then use this Client.
  void crash(Duration silence);

 private:
  struct Open {
    CallSettings settings;
    Then then;
    Instant began;
    Attempt attempt;
    int attempts = 0;
    std::shared_ptr<Connection> connection;  // null between attempts
    std::vector<service::Message> unsent;
    bool is_half_closed = false;
    std::size_t unread_bytes = 0;
    Instant reads_at;
    std::optional<service::Reply> reply;
  };

  void tell(std::uint64_t id, const CallStep::What& what) const;
  Open* find(std::uint64_t id);
  void run(const std::function<void()>& step);
  void wake();
  void log_in_and_begin(std::uint64_t id);
  void begin(std::uint64_t id);
  bool connect(Open& open);
  bool connect_to(Open& open, NodeId member);
  // How long to wait before the next attempt, or nullopt if the client gives up.
  std::optional<Duration> backoff(const Open& open) const;
  service::Credentials credentials() const;
  void on_reply(std::uint64_t id, const service::Reply& reply);
  void read(std::uint64_t id);
  void on_end(std::uint64_t id, const service::Ending& ending, Connection::Cause cause);
  void finish(std::uint64_t id, std::optional<service::RpcError> error,
              std::optional<service::Effect> effect = {});

  Cluster& cluster_;
  const std::uint64_t id_;
  ClientOptions options_;
  RandomStream draws_;
  std::uint64_t life_ = 0;
  bool is_paused_ = false;
  std::vector<std::function<void()>> held_;  // callbacks that wait for the end of a pause
  std::optional<NodeId> member_;
  std::uint64_t rotation_ = id_;
  std::map<NodeId, std::shared_ptr<Connection>> connections_;
  std::optional<service::Token> token_;
  bool must_log_in_ = false;
  std::map<std::uint64_t, Open> calls_;
};

}  // namespace vesper::sim
