#include "net/api/log/request_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/service/request_traits.h"
#include "net/api/log/call_fields.h"
#include "net/http/message.h"
#include "net/log/line_file.h"
#include "net/log/quoted.h"
#include "net/runtime.h"

namespace vesper::net {

namespace {

constexpr FieldLimits kLogFields{.key_bytes = 200, .list_bytes = 1500};
constexpr FieldLimits kAuditFields{.key_bytes = 1024, .list_bytes = std::size_t{48} * 1024};
// After the list of keys reaches its limit, a line can still get a key, a range end and an error.
// Escaping makes each of these three up to five times as long, hence the factor 16.
static_assert(kAuditFields.list_bytes + 16 * kAuditFields.key_bytes <= LineFile::kLineBytesMax);

bool is_logged_change(const service::Request& request) {
  const service::Access access = service::traits_of(request).access;
  return access == service::Access::kChangeRules || access == service::Access::kChangeMembers;
}

}  // namespace

RequestLog::RequestLog(Runtime& runtime, const RequestLogOptions& options)
    : runtime_(runtime), slow_time_(options.slow_time) {
  runtime.loop().add(*this);
  if (options.audit_file.empty()) return;
  constexpr std::uint64_t kMebibyte = 1 << 20;
  audit_.emplace(options.audit_file,
                 std::clamp(runtime.config().store.memory_limit / 128, kMebibyte, 8 * kMebibyte));
  runtime.observe_leases(
      [this](kv::LeaseId lease, bool has_expired) { audit_lease_end(lease, has_expired); });
}

bool RequestLog::wants_request(const service::Request& request, bool is_write) const {
  if (runtime_.logger().writes(LogLevel::kDebug)) return true;
  if (is_write) return audit_ || is_logged_change(request);
  return node::is_any_of<service::Authenticate>(request);
}

RequestLog::LineKind* RequestLog::kind_of(const FinishedCall& call) {
  if (call.error != nullptr && *call.error == service::wrong_password()) return &failed_login_;
  if (!call.claimed_user.empty() ||
      (call.error != nullptr && call.error->code == service::Code::kUnauthenticated))
    return &refused_token_;
  if (call.request != nullptr && is_logged_change(*call.request)) {
    if (call.result == CallResult::kRefused) return &refused_change_;
    if (service::traits_of(*call.request).access == service::Access::kChangeMembers)
      return &members_;
    if (call.method.starts_with("User")) return &users_;
    return call.method.starts_with("Role") ? &roles_ : &auth_;
  }
  const bool is_slow = slow_time_.count() > 0 && call.duration() > slow_time_;
  return is_slow && !call.is_long_lived ? &slow_ : nullptr;
}

void RequestLog::on_finished(const FinishedCall& call) {
  if (audit_ && call.is_write) audit(call);
  if (call.error != nullptr && call.error->code == service::Code::kResourceExhausted) {
    on_refusal(call.error->message, call.address);
  } else if (call.error != nullptr &&
             (*call.error == service::no_leader() || *call.error == service::try_elsewhere())) {
    if (const auto ailment = runtime_.view().ailment) on_refusal(describe(*ailment), call.address);
  }
  LineKind* const kind = kind_of(call);
  if (kind != nullptr && runtime_.logger().writes(kind->level) && kind->limit.admit(call.ended)) {
    log_call(call, kind->level, kind->event, kind->words);
  } else if (runtime_.logger().writes(LogLevel::kDebug)) {
    log_call(call, LogLevel::kDebug, "request", "request");
  }
}

void RequestLog::on_refusal(std::string_view why, const ClientAddress& client) {
  const bool is_connection = why == kTooManyConnections;
  if (is_connection) ++runtime_.vitals().refused_connections;
  LineKind& kind = is_connection ? refused_connection_ : refused_request_;
  if (!kind.limit.admit(runtime_.loop().now())) return;
  const std::string from = client.family == ClientAddress().family ? "" : " from " + client.text();
  log(kind.level, kind.event,
      fmt::format("{}{}: {}{}", kind.words, from, why,
                  is_connection ? " (see --max-connections and ulimit -n)" : ""));
}

void RequestLog::log_call(const FinishedCall& call, LogLevel level, const char* event,
                          const char* words) {
  std::string text = fmt::format("{}: {{", words);
  append_call_fields(call, kLogFields, text);
  if (call.keys_in_range > 0) text += fmt::format(R"(,"keys_in_range":{})", call.keys_in_range);
  if (call.keys_read > 0) text += fmt::format(R"(,"keys_read":{})", call.keys_read);
  if (!call.key.empty() || call.reply_bytes > 0)
    text += fmt::format(R"(,"bytes":{})", call.request_bytes + call.reply_bytes);
  const std::chrono::duration<double, std::milli> time = call.duration();
  log(level, event, text + fmt::format(R"(,"ms":{:.3f}}})", time.count()));
}

// These lines are only for the operator, because they have keys and names that not every user may
// see.
void RequestLog::log(LogLevel level, const char* event, std::string_view text) {
  runtime_.logger().line(level, text, event, LogReaders::kOperator);
}

void RequestLog::begin_audit_line() {
  const auto now = std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
  if (std::exchange(head_time_, now) != now) {
    line_.clear();
    line_ +=
        fmt::format(R"({{"time":"{}","node":{},)", format_time(now), runtime_.view().id.value());
    head_bytes_ = line_.size();
  }
  line_.resize(head_bytes_);
}

void RequestLog::audit(const FinishedCall& call) {
  begin_audit_line();
  append_call_fields(call, kAuditFields, line_);
  audit_->append(line_ += "}\n");
}

// Logs the keys that the end of a lease has deleted, on several lines if necessary. The lines may
// fill at most half of the audit log's queue, to leave room for the lines of requests.
void RequestLog::audit_lease_end(kv::LeaseId lease, bool has_expired) {
  const kv::Table& table = runtime_.store()->keys();
  const std::size_t end = table.changes().size();
  std::size_t next = table.first_change(table.revision());
  for (std::size_t lines = audit_->queue_bytes() / 2 / LineFile::kLineBytesMax;
       lines > 0 && next < end; --lines) {
    begin_audit_line();
    line_ += R"("user":null,"address":null,"operation":"LeaseEnd",)";
    line_ += fmt::format(R"("cause":"{}","lease":"{:016x}","keys":[)",
                         has_expired ? "expired" : "revoked", lease);
    for (; next < end && line_.size() <= kAuditFields.list_bytes; ++next) {
      line_ += R"({"op":"delete","key":)";
      append_quoted(table.changes()[next].record.key(), kAuditFields.key_bytes, line_);
      line_ += "},";
    }
    line_.back() = ']';
    if (lines == 1 && next < end) line_ += fmt::format(R"(,"more_keys":{})", end - next);
    line_ += fmt::format(R"(,"revision":{},"result":"ok")", table.revision());
    audit_->append(line_ += "}\n");
  }
}

void RequestLog::report_losses() {
  for (LineKind* const kind :
       {&slow_, &failed_login_, &refused_token_, &refused_change_, &refused_request_,
        &refused_connection_, &auth_, &users_, &roles_, &members_}) {
    if (const std::uint64_t count = kind->limit.take_suppressed(); count > 0)
      log(kind->level, "lines_suppressed",
          fmt::format("{} lines suppressed: {}", count, kind->words));
  }
  const std::uint64_t total = audit_ ? audit_->dropped() : 0;
  const std::uint64_t before = std::exchange(runtime_.vitals().audit_lines_dropped, total);
  if (total <= before) return;
  log(LogLevel::kError, "audit_lines_dropped",
      fmt::format("the audit log dropped {} lines, {} since the start: {}", total - before, total,
                  audit_->problem()));
}

void RequestLog::end_round() {
  if (runtime_.loop().now() < report_at_) return;
  report_at_ = runtime_.loop().now() + std::chrono::seconds(1);
  report_losses();
}

// The runtime has ended all calls by now.
void RequestLog::on_stop() {
  if (audit_) audit_->close();
  report_losses();
}

}  // namespace vesper::net
