// The certificate of one node, its key and its authorities. It begins the TLS of the node's
// connections, and first reads the files again if one has changed. The authorities, the certificate
// with its key, and the CRL do not wait for one another. Only the loop's thread calls it.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "net/log/rate_limit.h"
#include "net/logger.h"
#include "net/tls/certificates.h"
#include "net/tls/file_version.h"
#include "net/tls/identity.h"
#include "net/tls/session.h"

namespace vesper::net {

class NodeTls {
 public:
  struct Options {
    TlsFiles files;                 // without a certificate, the node signs one itself
    bool serves_anonymous = false;  // clients need no certificate
    TlsRules rules;
    // If set, the node calls with these files, and with Trust::kSides.
    std::optional<TlsFiles> calling_files;
    Options calling() const;
  };
  // `host`: that of this node's address; empty: only clients see the certificate. The logger must
  // outlive it.
  NodeTls(Options options, std::string host, Logger& logger, TlsUsage usage = TlsUsage::kServer)
      : options_(std::move(options)), host_(std::move(host)), usage_(usage), logger_(logger) {}
  // Call first. Errors: kInvalid, if the other nodes would not accept this one.
  Status load();

  // `from`: the caller's address, for the log.
  std::unique_ptr<TlsSession> answer(std::string from);
  std::unique_ptr<TlsSession> call(const std::string& host);
  // For calls. It never changes, so other threads may keep and use it.
  const TlsContext& context() { return caller_ ? caller_->current() : current(); }
  // In seconds since 1970: of this node's certificate, and the first of those that sign it.
  struct Ends {
    std::int64_t own = 0;
    std::int64_t authority = 0;
  };
  // Of the files as they are now.
  Ends ends();

 private:
  using Versions = std::array<FileVersion, 3>;
  Status load_files();
  const TlsContext& current();
  Versions look_at_files() const;
  // Uses it from now on, if the other nodes would accept its certificate.
  Status use_if_valid(Result<TlsContext> made);
  void use(TlsContext made);
  Status reload_authorities();
  void reload();
  void report_crl();
  void report_refusal(const std::string& from, const std::string& problem);

  const Options options_;
  const std::string host_;
  const TlsUsage usage_;
  Logger& logger_;
  std::unique_ptr<NodeTls> caller_;  // of Options::calling_files
  TlsContext context_;
  Ends ends_;
  Versions versions_{};  // at the last attempt to load
  std::string failure_;  // of that attempt
  std::string crl_failure_;
  // By reason, so that one hides no other. Those are fixed texts: none quotes the caller.
  std::map<std::string, RateLimit> refusals_;
  std::chrono::steady_clock::time_point retry_at_;
};

}  // namespace vesper::net
