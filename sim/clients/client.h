// A client library, and the process that it runs in. It connects, logs in, keeps deadlines and
// repeats calls (retries.h). A program is a chain of callbacks; none runs from within call().
#pragma once

#include "sim/service/connection.h"

namespace vesper::sim {

struct ClientOptions {
  enum class Login : std::uint8_t {
    kCertificate,
    kPassword,  // with each call
    kToken,
    kOneToken,  // never logs in again
  };
  std::string user{kv::kRoot};
  Login login = Login::kCertificate;
  std::function<std::string()> password;
  // Each call goes to any member. Otherwise the client stays with one while it can connect.
  bool spreads_calls = false;
  // Instead, as in etcd's Go client, the members that accept connections take turns, whatever
  // errors they send. Calls are repeated as often and as soon as by that client.
  bool rotates = false;
  // Its own timer for a deadline fires so late.
  Duration timer_lag;
  std::optional<DelaySpec> delay;  // of its connections; none: the usual one
};

struct CallSettings {
  std::optional<Duration> timeout;
  bool needs_leader = false;
  std::optional<NodeId> member;  // no other will do
  std::function<void(const service::Reply&)> on_reply;
  std::shared_ptr<const std::string> bytes;             // as in ClientCall
  std::optional<service::Authorization> authorization;  // instead of the client's own
  bool repeats = true;                                  // after the errors of retries.h
};

struct Response {
  std::optional<service::RpcError> error;
  std::optional<service::Reply> reply;  // the last one
  // If a member has sent the error. For the counters: a real client does not learn it.
  std::optional<service::Effect> effect;

  // Nullptr: the call has failed.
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
  // It must outlive the world's last event.
  Client(Cluster& cluster, std::uint64_t id, ClientOptions options);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // --- For its program. The id of a call that is over is ignored ---
  using Then = std::function<void(const Response&)>;
  std::uint64_t call(service::Request request, CallSettings settings, Then then = {});
  void send(std::uint64_t id, const service::Message& message);
  void half_close(std::uint64_t id);
  // The call ends with CANCELLED, at once.
  void cancel(std::uint64_t id);
  // The call's window does not open for this time.
  void stop_reading(std::uint64_t id, Duration time);
  void after(Duration delay, std::function<void()> step);
  // It logs in before its next attempt, if it is one that does.
  void renew_token();
  // Leaves a mark in the client's lane of a picture.
  void note(std::string_view text, Duration lasts = {}) const {
    tell(0, CallStep::Noted{text, lasts});
  }
  // It is this token's user from now on, and logs in again when the token is refused.
  void log_in(const service::Token& token, const std::string& password);
  // Its next attempts show the certificate of this user; empty: none.
  void act_as(std::string_view user) { options_.user = user; }
  // Calls go to this member while the client can connect to it.
  void prefer(NodeId member) { member_ = member; }
  RandomStream& draws() { return draws_; }
  Cluster& cluster() const { return cluster_; }

  // --- Faults. Servers notice after the silence ---
  void pause(Duration time);
  void pause();
  void resume();
  bool is_paused() const { return is_paused_; }
  void break_connections(Duration silence);
  // No callback runs any more. Another program may start.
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
  // How long to wait before the next attempt; nothing: the client gives up.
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
  std::vector<std::function<void()>> held_;  // during a pause
  std::optional<NodeId> member_;
  std::uint64_t rotation_ = id_;
  std::map<NodeId, std::shared_ptr<Connection>> connections_;
  std::optional<service::Token> token_;
  bool must_log_in_ = false;
  std::map<std::uint64_t, Open> calls_;
};

}  // namespace vesper::sim
