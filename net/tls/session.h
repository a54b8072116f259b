// TLS on one connection, as a filter of bytes: it has no socket, and never waits. Channel owns it.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/result.h"
#include "net/tls/peer.h"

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
  // report_refusal() passes problem() to it, once, if the handshake has failed.
  void on_refusal(std::function<void(const std::string&)> report) { report_ = std::move(report); }
  void report_refusal();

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
  // Appends to `records`. Requires: is_established(), and output() is empty.
  void encrypt(std::string_view plain, std::string& records);
  void say_goodbye();
  // What the owner must send.
  std::string& output() { return output_; }

  // The handshake is done, and nothing has failed since.
  bool is_established() const { return peer_ && problem_.empty(); }
  // Why it is over, as words that follow the other side's name. Empty: it said goodbye.
  const std::string& problem() const { return problem_; }
  bool has_heard() const { return has_heard_; }
  // The other side's first byte was not one of TLS.
  bool is_plain_text() const { return is_plain_text_; }
  // Null until the handshake is done.
  const std::shared_ptr<const TlsPeer>& peer() const { return peer_; }

 private:
  struct Callbacks;
  void use(SSL_CTX& context);
  void identify_peer();

  std::string_view input_;  // valid during decrypt()
  int key_updates_ = 0;     // in that input
  std::string output_;
  std::string problem_;
  std::shared_ptr<const TlsPeer> peer_;
  std::function<void(const std::string&)> report_;
  Gate gate_;
  bool takes_http2_ = true;
  bool is_other_vesper_ = false;
  bool has_heard_ = false;
  bool is_plain_text_ = false;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
};

}  // namespace vesper::net
