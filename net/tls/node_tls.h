// The certificate of one node, its key and its authorities. It begins the TLS of the node's
// connections, and first reads the files again if one has changed. Only the loop's thread calls it.
#pragma once

#include <array>
#include <chrono>
#include <memory>
#include <string>

#include "net/logger.h"
#include "net/tls/certificates.h"
#include "net/tls/session.h"

namespace vesper::net {

class NodeTls {
 public:
  struct Options {
    TlsFiles files;                 // without a certificate, the node signs one itself
    bool serves_anonymous = false;  // clients need no certificate
    TlsRules rules;
  };
  // `host`: that of this node's address; empty: only clients see the certificate. The logger must
  // outlive it.
  NodeTls(Options options, std::string host, Logger& logger)
      : options_(std::move(options)), host_(std::move(host)), logger_(logger) {}
  // Call first. Errors: kInvalid, if the other nodes would not accept this one.
  Status load();

  std::unique_ptr<TlsSession> answer();
  std::unique_ptr<TlsSession> call(const std::string& host);
  // It never changes, so other threads may keep and use it.
  const TlsContext& context();
  // In seconds since 1970: of this node's certificate, and the first of those that sign it.
  struct Ends {
    std::int64_t own = 0;
    std::int64_t authority = 0;
  };
  // Of the files as they are now.
  Ends ends() {
    context();
    return ends_;
  }

 private:
  // Of each file: its inode and the time of its last change.
  using Versions = std::array<std::array<std::int64_t, 3>, 4>;
  Versions look_at_files() const;

  const Options options_;
  const std::string host_;
  Logger& logger_;
  TlsContext context_;
  Ends ends_;
  Versions versions_{};  // at the last attempt to load
  std::string failure_;  // of that attempt
  std::chrono::steady_clock::time_point retry_at_;
};

}  // namespace vesper::net
