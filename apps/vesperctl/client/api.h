// A client of the documented REST API, with a persistent connection to one node at a time. One
// thread owns an Api.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "net/json/json.h"
#include "net/tls/certificates.h"

namespace vesper::ctl {

class HttpConnection;

enum class Delivery {
  kAnswered,
  kNotSent,  // no connection, so nothing can have happened
  kBroken,   // the connection broke, or no reply came in time: outcome unknown
};

struct Reply {
  Delivery delivery = Delivery::kNotSent;
  int status = 0;
  std::string body;
  std::string outcome;      // the header Vesper-Outcome: "", "rejected" or "unknown"
  std::string retry_after;  // the header Retry-After, in seconds
  std::string tls_problem;  // as words that follow the node's address
  // From the body, if it has the documented form.
  bool is_success = false;
  std::optional<std::string> redirect;  // payload.message

  // The cluster has users, and does not accept this one. A retry is useless.
  bool is_denied() const { return status == 401 || status == 403; }
};

// Sets what a client needs from the body.
void read_body(Reply& reply);
// The error in the reply to an operator's request, and for a denial also the role that is needed.
std::string refusal_in(const Reply& reply);
// What is left of a command's --timeout, which counts from the start of the process. At least 100
// ms.
std::chrono::milliseconds time_left_of(std::chrono::milliseconds timeout);
// Call it after the command has waited for a person, whose time does not count.
void restart_timeout();
// On standard error, once, unless `problem` is empty.
void report_tls_problem(const std::string& address, const std::string& problem);

class Api {
 public:
  // An address that the operator has not given gets no password until it has shown the id of the
  // operator's cluster (see identify() in own_cluster.h).
  enum class Password : std::uint8_t { kSent, kWithheld };
  explicit Api(std::chrono::milliseconds answer_timeout, Password password = Password::kSent);
  ~Api();
  Api(const Api&) = delete;
  Api& operator=(const Api&) = delete;

  // Who this process is, for all addresses with https://. Call before any thread starts. Errors:
  // kInvalid. A connection that fails because of TLS says why on standard error, once.
  static Status use_tls(const net::TlsFiles& files);
  static const net::TlsContext& tls();
  // The same, but null if no address has https://. Loading the system's authorities takes time.
  static net::TlsContext tls_for(std::span<const std::string> addresses);
  static bool has_tls_files();
  // The same for a password, as NAME:PASSWORD.
  static void use_password(std::string_view login);
  // The header that has it; empty: there is none.
  static const std::string& authorization();

  // For later requests, each from its beginning to the last byte of the reply.
  void set_answer_timeout(std::chrono::milliseconds timeout);
  // While a connection or a reply is due, `is_worth_waiting` is asked once a second. False ends the
  // request.
  void set_patience(std::function<bool(bool is_connected)> is_worth_waiting) {
    is_worth_waiting_ = std::move(is_worth_waiting);
  }

  // "http://host:port", as in an ip list. A request to any other address is kNotSent.
  static bool is_address(std::string_view text);
  // For an address that a cluster reports, and that may be from an earlier release.
  static bool can_dial(std::string_view text);

  // Keeps the connection while the address stays the same. `idempotency_key`: the header's value;
  // empty: no header.
  Reply send(const std::string& address, const char* method, const char* path,
             const std::string& body, const std::string& idempotency_key = {});
  // A POST whose reply is a stream of lines. It ends when `take` returns false, the connection
  // breaks, or the node is silent for this time.
  static void stream(const std::string& address, const char* path, const std::string& body,
                     std::chrono::milliseconds silence,
                     const std::function<bool(const std::string&)>& take);

 private:
  std::chrono::milliseconds answer_timeout_;
  const Password password_;
  std::function<bool(bool)> is_worth_waiting_;
  std::unique_ptr<HttpConnection> connection_;
};

// The documented request bodies.
std::string get_body(std::string_view key);
// `value` is already JSON text.
std::string put_body(std::string_view key, std::string_view value);
// A put through etcd's API, which a follower forwards to its leader. `value` is plain text.
inline constexpr const char* kForwardedPutPath = "/v3/kv/put";
std::string forwarded_put_body(std::string_view key, std::string_view value);
// Gives the reply to such a put the documented form.
Reply as_reply_to_put(Reply reply);
// A string as JSON text. Requires: is_utf8(text).
std::string json_string(std::string_view text);
using net::is_utf8;

// payload.value of a get's reply as a JSON string, a number too; nullopt if it is missing or has
// another type.
std::optional<std::string> string_value_of(const std::string& body);
// payload.client of a registration's reply, in digits; nullopt if it is missing.
std::optional<std::string> client_of(const std::string& body);
// The JSON member `name` of a reply: a string, or the digits of a number; empty if it is missing.
std::string text_of(const std::string& body, const char* name);

}  // namespace vesper::ctl
