#include "net/tls/session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <array>
#include <utility>
#include <vector>

#include "net/tls/certificates.h"

namespace vesper::net {

// Each costs as much as a whole request, and thousands fit into one read.
constexpr int kKeyUpdatesAtOnce = 8;

// The last protocol that vesper's programs offer, and never the chosen one. Unlike a header, it
// does not pass through an HTTP proxy.
constexpr std::string_view kOwnProgramMark = "\x06vesper";

namespace {

std::vector<unsigned char> alpn_offer(std::string_view protocol) {
  std::string list(1, static_cast<char>(protocol.size()));
  list.append(protocol).append(kOwnProgramMark);
  return {list.begin(), list.end()};
}

}  // namespace

// OpenSSL reads input_ and appends to output_.
struct TlsSession::Callbacks {
  static TlsSession& self(BIO* bio) { return *static_cast<TlsSession*>(::BIO_get_data(bio)); }

  static int read(BIO* bio, char* to, std::size_t most, std::size_t* count) {
    std::string_view& input = self(bio).input_;
    if (!self(bio).problem_.empty()) input = {};
    BIO_clear_retry_flags(bio);
    if (input.empty()) BIO_set_retry_read(bio);
    *count = input.copy(to, most);
    input.remove_prefix(*count);
    return *count > 0 ? 1 : 0;
  }
  static int write(BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
    self(bio).output_.append(bytes, *count = size);
    return 1;
  }
  static long control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }
  static void on_event(const SSL* ssl, int where, int value) {
    TlsSession& session = self(::SSL_get_rbio(ssl));
    if ((where & SSL_CB_HANDSHAKE_DONE) != 0 && !session.peer_) session.identify_peer();
    if (session.problem_.empty()) session.problem_ = problem_in(*ssl, where, value);
  }
  static void on_message(int is_written, int, int type, const void* bytes, std::size_t, SSL* ssl,
                         void*) {
    if (is_written != 0 || type != SSL3_RT_HANDSHAKE ||
        *static_cast<const char*>(bytes) != SSL3_MT_KEY_UPDATE)
      return;
    TlsSession& session = self(::SSL_get_rbio(ssl));
    if (++session.key_updates_ > kKeyUpdatesAtOnce) session.problem_ = "updates its keys too often";
  }

  static int choose_protocol(SSL* ssl, const unsigned char** chosen, unsigned char* size,
                             const unsigned char* offered, unsigned offered_size, void*) {
    static constexpr unsigned char kOwn[] = "\x08http/1.1\x02h2";
    TlsSession& session = self(::SSL_get_rbio(ssl));
    session.is_other_vesper_ =
        std::string(offered, offered + offered_size).ends_with(kOwnProgramMark);
    const unsigned own_size = session.takes_http2_ ? sizeof kOwn - 1 : 1U + kOwn[0];
    const int found = ::SSL_select_next_proto(const_cast<unsigned char**>(chosen), size, offered,
                                              offered_size, kOwn, own_size);
    return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
  }

  static BIO_METHOD* make_method() {
    BIO_METHOD* const method = ::BIO_meth_new(BIO_TYPE_SOURCE_SINK, "vesper");
    VESPER_CHECK(method != nullptr);
    ::BIO_meth_set_read_ex(method, read);
    ::BIO_meth_set_write_ex(method, write);
    ::BIO_meth_set_ctrl(method, control);
    return method;
  }
};

TlsSession::TlsSession(SSL_CTX& context) : ssl_(nullptr, ::SSL_free) {
  use(context);
}

bool TlsSession::pass_gate(Resume resume) {
  if (!gate_) return true;
  SSL_CTX* const context = gate_(std::move(resume));
  if (context == nullptr) return false;
  gate_ = nullptr;
  if (context != ::SSL_get_SSL_CTX(ssl_.get())) use(*context);
  return true;
}

void TlsSession::use(SSL_CTX& context) {
  ssl_.reset(::SSL_new(&context));
  static BIO_METHOD* const method = Callbacks::make_method();
  BIO* const bio = ::BIO_new(method);
  VESPER_CHECK(ssl_ != nullptr && bio != nullptr);
  ::BIO_set_data(bio, this);
  ::BIO_set_init(bio, 1);
  ::SSL_set_bio(ssl_.get(), bio, bio);
  ::SSL_set_info_callback(ssl_.get(), Callbacks::on_event);
  ::SSL_set_msg_callback(ssl_.get(), Callbacks::on_message);
  ::SSL_set_accept_state(ssl_.get());
}

TlsSession::TlsSession(SSL_CTX& context, const std::string& host, std::string_view protocol)
    : TlsSession(context) {
  SSL* const ssl = ssl_.get();
  ::SSL_set_connect_state(ssl);
  expect_host(host, *::SSL_get0_param(ssl));
  if (char* const name = ::X509_VERIFY_PARAM_get0_host(::SSL_get0_param(ssl), 0))
    ::SSL_ctrl(ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name);
  const auto list = alpn_offer(protocol);
  ::SSL_set_alpn_protos(ssl, list.data(), static_cast<unsigned>(list.size()));
  ::SSL_do_handshake(ssl);
  ::ERR_clear_error();
}

void TlsSession::offer_http(SSL_CTX& context) {
  ::SSL_CTX_set_alpn_select_cb(&context, Callbacks::choose_protocol, nullptr);
}

void TlsSession::ask_for_http1(SSL_CTX& context) {
  const auto list = alpn_offer("http/1.1");
  ::SSL_CTX_set_alpn_protos(&context, list.data(), static_cast<unsigned>(list.size()));
}

bool TlsSession::decrypt(std::string_view bytes, std::string& plain) {
  if (!std::exchange(has_heard_, true) && bytes[0] != SSL3_RT_HANDSHAKE &&
      bytes[0] != SSL3_RT_ALERT) {
    is_plain_text_ = true;
    problem_ = "does not speak TLS";
  }
  key_updates_ = 0;
  if (plain.empty() && is_established() && bytes.size() > SSL3_RT_MAX_PLAIN_LENGTH)
    plain.reserve(bytes.size() + SSL3_RT_MAX_PLAIN_LENGTH);
  std::array<char, SSL3_RT_MAX_PLAIN_LENGTH> record;
  for (input_ = bytes; !input_.empty() && problem_.empty();) {
    ::ERR_clear_error();
    const int count = ::SSL_read(ssl_.get(), record.data(), record.size());
    if (count > 0) {
      plain.append(record.data(), static_cast<std::size_t>(count));
      continue;
    }
    const int error = ::SSL_get_error(ssl_.get(), count);
    if (error == SSL_ERROR_ZERO_RETURN) return false;
    if (error != SSL_ERROR_WANT_READ && problem_.empty())
      problem_ = "does not speak TLS as expected: " + openssl_error();
  }
  return problem_.empty();
}

void TlsSession::report_refusal() {
  if (!problem_.empty() && !peer_ && report_) std::exchange(report_, {})(problem_);
}

void TlsSession::encrypt(std::string_view plain, std::string& records) {
  output_.swap(records);
  std::size_t count = 0;
  if (::SSL_write_ex(ssl_.get(), plain.data(), plain.size(), &count) != 1)
    problem_ = "cannot be written to: " + openssl_error();
  output_.swap(records);
}

void TlsSession::say_goodbye() {
  if (is_established() && ::SSL_shutdown(ssl_.get()) < 0) ::ERR_clear_error();
}

void TlsSession::identify_peer() {
  const bool is_verified = ::SSL_get_verify_result(ssl_.get()) == X509_V_OK;
  X509* const certificate = is_verified ? ::SSL_get1_peer_certificate(ssl_.get()) : nullptr;
  peer_ = std::make_shared<TlsPeer>(std::shared_ptr<X509>(certificate, ::X509_free),
                                    trust_of(*::SSL_get_SSL_CTX(ssl_.get())), is_other_vesper_);
  ::ERR_clear_error();  // from an unreadable name; SSL_get_error would take it for a failure
}

}  // namespace vesper::net
