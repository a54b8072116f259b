// Decides which finished requests get a line in the log and in the audit log
// (apps/manual/operate/logs.md). Router owns RequestLog, and only the event loop's thread calls
// RequestLog.
#pragma once

#include <optional>
#include <string>

#include "net/api/log/finished_call.h"
#include "net/api/router_options.h"
#include "net/log/audit_log.h"
#include "net/log/rate_limit.h"
#include "net/logger.h"
#include "net/loop/event_loop.h"

namespace vesper::net {

class Runtime;

class RequestLog final : public CallObserver, private Reactor::User {
 public:
  // Adds itself to the runtime's loop.
  RequestLog(Runtime& runtime, const RequestLogOptions& options);
  // Opens the audit log, if one is configured. Errors: kIo.
  Status start() { return audit_ ? audit_->start() : Status(); }

  bool wants_request(const service::Request& request, bool is_write) const override;
  void on_finished(const FinishedCall& call) override;
  // Logs that a connection or a request was refused, for example because of a server limit.
  void on_refusal(std::string_view why, const ClientAddress& client);

 private:
  struct LineKind {
    const char* event;
    const char* words;
    LogLevel level;
    RateLimit limit;
  };
  // Warnings have the stricter rate limit, because any client can cause them, while only root can
  // change users, roles or members.
  static LineKind warning(const char* event, const char* words) {
    return {event, words, LogLevel::kWarning, {10, std::chrono::seconds(1)}};
  }
  static LineKind change(const char* event, const char* words) {
    return {event, words, LogLevel::kInfo, {100, std::chrono::milliseconds(100)}};
  }

  // Nullptr: the call is an ordinary request, which is logged only at debug level.
  LineKind* kind_of(const FinishedCall& call);
  void log_call(const FinishedCall& call, LogLevel level, const char* event, const char* words);
  void log(LogLevel level, const char* event, std::string_view text);
  void audit(const FinishedCall& call);
  void audit_lease_end(kv::LeaseId lease, bool has_expired);
  void begin_audit_line();
  void report_losses();

  void end_round() override;
  LoopTime next_deadline() const override { return report_at_; }
  void on_stop() override;

  Runtime& runtime_;
  const std::chrono::nanoseconds slow_time_;
  LineKind slow_ = warning("slow_request", "slow request");
  LineKind failed_login_ = warning("failed_login", "failed login");
  LineKind refused_token_ = warning("refused_credentials", "refused credentials");
  LineKind refused_change_ = warning("refused_change", "refused change");
  LineKind refused_request_ = warning("refused_request", "refused request");
  LineKind refused_connection_ = warning("refused_connection", "refused connection");
  LineKind auth_ = change("auth_change", "change of authentication");
  LineKind users_ = change("user_change", "change of a user");
  LineKind roles_ = change("role_change", "change of a role");
  LineKind members_ = change("member_change", "change of the members");
  LoopTime report_at_;

  std::optional<AuditLog> audit_;
  // The last audit line. Its head (the time and the node id) is reused for further lines within the
  // same millisecond.
  std::string line_;
  std::size_t head_bytes_ = 0;
  std::chrono::sys_time<std::chrono::milliseconds> head_time_;
};

}  // namespace vesper::net
