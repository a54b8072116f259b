// The number that a client gets for its session. A session's id is the index of a log entry, so
// everybody could guess the ids of others and use their sessions. The number is the id, encrypted
// with the cluster's secret: all nodes know the same numbers, and nobody else can guess one.
#pragma once

#include <openssl/evp.h>

#include <cstdint>
#include <memory>
#include <vector>

#include "core/base/types.h"
#include "net/peers/handshake.h"

namespace vesper::net::api {

class ClientNumbers {
 public:
  // Less than 2^53: a client may read JSON numbers as floating point.
  static constexpr std::uint64_t kMost = std::uint64_t{1} << 52;

  explicit ClientNumbers(const Secret& secret);

  // From 1 to kMost.
  std::uint64_t client_of(SessionId session) const;
  // If nobody was given this number: an id that was never issued.
  SessionId session_of(std::uint64_t client) const;

 private:
  struct Free {
    void operator()(EVP_CIPHER_CTX* context) const { ::EVP_CIPHER_CTX_free(context); }
  };
  std::vector<std::unique_ptr<EVP_CIPHER_CTX, Free>> ciphers_;  // one for each secret
};

}  // namespace vesper::net::api
