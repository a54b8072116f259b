// Begins the TLS of a node's connections. Only the loop's thread calls it, and another thread looks
// at the files (reloader.h): once a second, and for each handshake. An incoming handshake waits for
// a look that began after its first bytes arrived, so a changed file counts at once. If a look
// hangs, handshakes continue with the old files, unless a CRL might have revoked their certificate.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "net/log/rate_limit.h"
#include "net/loop/event_loop.h"
#include "net/loop/thread_pool.h"
#include "net/tls/reloader.h"
#include "net/tls/session.h"

namespace vesper::net {

class NodeTls : private EventLoop::User {
 public:
  using Options = TlsOptions;
  using Ends = TlsEnds;
  // `host`: that of this node's address; empty: only clients see the certificate. The logger must
  // outlive it.
  NodeTls(const Options& options, std::string host, Logger& logger)
      : has_crl_(options.rules.crl != nullptr),
        logger_(logger),
        reloader_(options, std::move(host), logger, TlsUsage::kServer) {}
  // Call first; it blocks. Errors: kInvalid, if the other nodes would not accept this one.
  Status load();
  // Starts the thread. Without it, answer() looks at the files itself, and blocks.
  // Requires: the server is added to the loop later.
  void attach(EventLoop& loop);

  // `from`: the caller's address, for the log.
  std::unique_ptr<TlsSession> answer(std::string from);
  // These three use the files of the last look.
  std::unique_ptr<TlsSession> call(const std::string& host);
  // For calls. It never changes, so other threads may keep and use a copy of the pointer.
  const TlsContext& context() const { return loaded_.calling; }
  Ends ends() const { return loaded_.ends; }

 private:
  // A handshake that waits for a check of the TLS files. The TlsSession owns this object.
  struct Handshake {
    std::uint64_t look = 0;  // for which it waits; 0: it has not asked yet
    TlsSession::Resume resume;
    bool is_released = false;
  };
  SSL_CTX* context_for(const std::shared_ptr<Handshake>& handshake, TlsSession::Resume resume);
  bool must_wait(const Handshake& handshake) const;
  void look();
  void on_looked();
  void report_refusal(const std::string& from, const std::string& problem);

  void end_round() override;
  LoopTime next_deadline() const override;
  void on_stop() override;

  const bool has_crl_;
  Logger& logger_;
  TlsReloader reloader_;  // the other thread owns it during a look
  TlsReloader::Loaded loaded_;
  // By reason, so that one hides no other. Those are fixed texts: none quotes the caller.
  std::map<std::string, RateLimit> refusals_;
  std::deque<std::weak_ptr<Handshake>> waiting_;  // by their look
  std::uint64_t looks_begun_ = 0;
  std::uint64_t looks_done_ = 0;
  LoopTime began_at_;  // of the last look
  bool wants_look_ = false;
  bool is_overdue_ = false;
  std::mutex loop_mutex_;  // keeps the other thread from posting to a loop that has ended
  EventLoop* loop_ = nullptr;
  std::optional<ThreadPool> thread_;  // last, because it uses the other members
};

}  // namespace vesper::net
