#include "net/http/client.h"

#include "net/tls/session.h"

namespace vesper::net {

namespace {

// Later versions of the library support other TLS libraries too, and have renamed it.
SSL_CTX* openssl_context_of(const auto& client) {
  if constexpr (requires { client.tls_context(); }) {
    return static_cast<SSL_CTX*>(client.tls_context());
  } else {
    return client.ssl_context();
  }
}

// They also limit a reply to 100 MB, which a listing or a watch may exceed.
void allow_long_replies(auto& client) {
  if constexpr (requires { client.set_payload_max_length(SIZE_MAX); })
    client.set_payload_max_length(SIZE_MAX);
}

}  // namespace

// Host and port are passed separately: the library accepts no letters in an IPv6 address.
HttpClient::HttpClient(const NodeAddress& to, SSL_CTX* tls) {
  if (!to.is_tls()) {
    client_ = std::make_unique<httplib::ClientImpl>(to.host, to.port);
  } else {
    auto secure = std::make_unique<httplib::SSLClient>(to.host, to.port);
    SSL_CTX* const context = openssl_context_of(*secure);
    VESPER_CHECK(context != nullptr && tls != nullptr);
    // OpenSSL verifies during the handshake. The library's own check would switch that off.
    secure->enable_server_certificate_verification(false);
    copy_context(*tls, *context);
    expect_host(to.host, *::SSL_CTX_get0_param(context));
    TlsSession::ask_for_http1(*context);
    // Later versions would wait for the node's close_notify, which never comes during a stream.
    ::SSL_CTX_set_quiet_shutdown(context, 1);
    SSL_CTX_set_app_data(context, &problem_);
    ::SSL_CTX_set_info_callback(context, [](const SSL* ssl, int where, int value) {
      auto& problem = *static_cast<std::string*>(SSL_CTX_get_app_data(::SSL_get_SSL_CTX(ssl)));
      if (problem.empty()) problem = problem_in(*ssl, where, value);
    });
    client_ = std::move(secure);
  }
  client_->set_tcp_nodelay(true);
  allow_long_replies(*client_);
}

bool HttpClient::is_not_sent(httplib::Error error) {
  using enum httplib::Error;
  return error == Connection || error == ConnectionTimeout || error == BindIPAddress ||
         error == SSLConnection;
}

}  // namespace vesper::net
