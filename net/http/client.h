// cpp-httplib's blocking client for one node. With TLS, it follows the rules of all our connections
// (net/tls/certificates.h) instead of the library's.
#pragma once

#include <httplib.h>

#include <memory>
#include <string>

#include "net/address/ip_list.h"
#include "net/tls/certificates.h"

namespace vesper::net {

class HttpClient {
 public:
  // `tls` is needed only if the address begins with https://.
  HttpClient(const NodeAddress& to, SSL_CTX* tls);
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  httplib::ClientImpl* operator->() const { return client_.get(); }
  // Why TLS has failed, as words that follow the node's address. Empty: it has not.
  const std::string& problem() const { return problem_; }
  // Whether a request that ended with this error cannot have had an effect.
  static bool is_not_sent(httplib::Error error);

 private:
  std::string problem_;
  std::unique_ptr<httplib::ClientImpl> client_;
};

}  // namespace vesper::net
