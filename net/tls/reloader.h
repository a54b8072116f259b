// Reads a node's certificate, key, authorities and CRL, at the start and when a file has changed.
// Three parts are reloaded independently, so an error in one does not hold back the others: the
// authorities, the certificate with its key, and the CRL. TlsReloader's calls block, so NodeTls
// makes them on a separate thread.
#pragma once

#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "net/disk/file_version.h"
#include "net/logger.h"
#include "net/tls/certificates.h"
#include "net/tls/identity.h"

namespace vesper::net {

struct TlsOptions {
  TlsFiles files;                 // without a certificate, the node signs one itself
  bool serves_anonymous = false;  // clients need no certificate
  TlsRules rules;
  // If set, the node's outgoing connections use these files, with Trust::kSides.
  std::optional<TlsFiles> calling_files;
  TlsOptions calling() const;
};

// Expiry times, in seconds since 1970. `own` is the expiry of this node's certificate, and
// `authority` is the earliest expiry among the CAs in its chain.
struct TlsEnds {
  std::int64_t own = 0;
  std::int64_t authority = 0;
};

class TlsReloader {
 public:
  // A context never changes, so other threads may keep and use it.
  struct Loaded {
    TlsContext answering;
    TlsContext calling;
    TlsEnds ends;
  };

  TlsReloader(TlsOptions options, std::string host, Logger& logger, TlsUsage usage)
      : options_(std::move(options)), host_(std::move(host)), usage_(usage), logger_(logger) {}
  // Call first. Errors: kInvalid, if the other nodes would not accept this node's certificate.
  Status load();
  void refresh();
  Loaded loaded() const;

 private:
  using Versions = std::array<FileVersion, 3>;
  Status load_files();
  Versions look_at_files() const;
  // Switches to the context `made`, if the other nodes would accept its certificate.
  Status use_if_valid(Result<TlsContext> made);
  void use(TlsContext made);
  Status reload_authorities();
  void reload();
  void report_crl();

  const TlsOptions options_;
  const std::string host_;
  const TlsUsage usage_;
  Logger& logger_;
  std::unique_ptr<TlsReloader> caller_;  // reloads TlsOptions::calling_files
  TlsContext context_;
  TlsEnds ends_;
  Versions versions_{};  // the files' versions at the last attempt to load
  std::string failure_;  // why the last reload failed; empty after a success
  std::string crl_failure_;
  std::chrono::steady_clock::time_point retry_at_;
};

}  // namespace vesper::net
