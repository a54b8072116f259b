// TLS on one connection, as a filter of bytes: it has no socket, and never waits. Channel owns it.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"
#include "net/tls/rules.h"

namespace vesper::net {

class TlsSession {
 public:
  // The side that answers.
  explicit TlsSession(SSL_CTX& context);
  // The side that calls. `protocol`: for ALPN.
  TlsSession(SSL_CTX& context, const std::string& host, std::string_view protocol);
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  // Its answering sessions agree on HTTP/2 or HTTP/1.1, whichever the caller prefers (ALPN).
  static void offer_http(SSL_CTX& context);
  void refuse_http2() { takes_http2_ = false; }
  // For a context with which a library calls: it offers what a calling session would.
  static void ask_for_http1(SSL_CTX& context);
  // It gets problem(), once, if the handshake fails.
  void on_refusal(std::function<void(const std::string&)> report) { report_ = std::move(report); }

  // A gate delays an answering session. It returns the context for the handshake, or nullptr. After
  // nullptr, it calls the first Resume that it got when the wait is over, if the session exists.
  using Resume = std::function<void()>;
  using Gate = std::function<SSL_CTX*(Resume)>;
  void set_gate(Gate gate) { gate_ = std::move(gate); }
  // Call it before the first decrypt(), until it returns true.
  bool pass_gate(Resume resume);

  // Takes one byte or more, and appends every whole record to `plain`. So nothing that could be
  // read stays in here, where no poll of the socket would find it. False: the session is over.
  bool decrypt(std::string_view bytes, std::string& plain);
  // Requires: is_established().
  void encrypt(std::string_view plain);
  void say_goodbye();
  // What the owner must send.
  std::string& output() { return output_; }

  // The handshake is done, and nothing has failed since.
  bool is_established() const { return is_handshake_done_ && problem_.empty(); }
  // Why it is over, as words that follow the other side's name. Empty: it said goodbye.
  const std::string& problem() const { return problem_; }
  // The other side's first byte was not one of TLS.
  bool is_plain_text() const { return is_plain_text_; }
  // As check_is_node, for the other side.
  Status check_other_is_node(const std::string& host) const;
  bool verifies_other() const { return trust() != Trust::kNobody; }
  // As user_in, for the other side. Requires: is_established().
  const std::string& other_user();
  // Whether that user counts in etcd's JSON API. With etcd's flags it does only for vesper's own
  // programs: an HTTP proxy would lend its certificate to everybody behind it.
  bool has_user_for_json() const { return is_other_vesper_ || trust() != Trust::kNames; }

 private:
  struct Callbacks;
  void use(SSL_CTX& context);
  Trust trust() const;

  std::string_view input_;  // valid during decrypt()
  int key_updates_ = 0;     // in that input
  std::string output_;
  std::string problem_;
  std::optional<std::string> other_user_;
  std::function<void(const std::string&)> report_;
  Gate gate_;
  bool takes_http2_ = true;
  bool is_other_vesper_ = false;
  bool has_heard_ = false;
  bool is_plain_text_ = false;
  bool is_handshake_done_ = false;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
};

}  // namespace vesper::net
