// Checks certificates against a file of certificate revocation lists (CRLs), in PEM or DER. Only
// check() reads the file. If the file becomes unusable, all certificates are refused: the older
// content is not kept. Thread-safe.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "net/disk/file_version.h"

namespace vesper::net {

class CrlFile {
 public:
  struct Crl {
    std::shared_ptr<X509_NAME> issuer;
    std::vector<std::string> serials;  // sorted
  };

  // Does not read the file yet.
  explicit CrlFile(std::string path) : path_(std::move(path)) {}

  // Reads the file again if it has changed, and so may block.
  // Errors: the file is missing, blank, truncated or too large. The message names the file.
  Status check();
  // Checks the other side's certificates against the CRLs that the last check() has read, and
  // returns an X509_V_* code. Requires: OpenSSL has verified the certificate chain.
  int judge(const X509_STORE_CTX& handshake);

 private:
  void refresh();

  const std::string path_;
  std::mutex check_mutex_;                   // held during check()
  std::optional<FileVersion> version_;       // none: the next check reads the file
  std::mutex crls_mutex_;                    // never held during I/O
  Result<std::vector<Crl>> crls_ = Error();  // written only under both mutexes
};

}  // namespace vesper::net
