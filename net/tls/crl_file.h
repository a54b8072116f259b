// A file of certificate revocation lists (CRLs), PEM or DER. Every call sees the file as it is now,
// and there is no fallback to an older content. Any thread may call.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/tls/file_version.h"

namespace vesper::net {

class CrlFile {
 public:
  struct Crl {
    std::shared_ptr<X509_NAME> issuer;
    std::vector<std::string> serials;  // sorted
  };

  // Does not read the file yet.
  explicit CrlFile(std::string path) : path_(std::move(path)) {}

  // Errors: the file is missing, blank, cut short or too large. They name it.
  Status check();
  // An X509_V_* code for the other side of a handshake. Requires: OpenSSL has verified its chain.
  int judge(const X509_STORE_CTX& handshake);

 private:
  void refresh();

  const std::string path_;
  std::mutex mutex_;                    // guards all that follows
  std::optional<FileVersion> version_;  // none: the next call reads the file
  Result<std::vector<Crl>> crls_ = Error();
};

}  // namespace vesper::net
