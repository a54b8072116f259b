// A file of certificate revocation lists (CRLs), PEM or DER. Only check() reads the file,
// and there is no fallback to an older content. Any thread may call.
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
  // Errors: the file is missing, blank, cut short or too large. They name it.
  Status check();
  // An X509_V_* code for the other side of a handshake, by the last check().
  // Requires: OpenSSL has verified its chain.
  int judge(const X509_STORE_CTX& handshake);

 private:
  void refresh();

  const std::string path_;
  std::mutex check_mutex_;                   // held during check()
  std::optional<FileVersion> version_;       // none: the next check reads the file
  std::mutex crls_mutex_;                    // never held during I/O
  Result<std::vector<Crl>> crls_ = Error();  // a change needs both mutexes
};

}  // namespace vesper::net
