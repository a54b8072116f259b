#include "net/api/etcd/errors.h"

#include <fmt/core.h>

#include "net/http/json.h"

namespace vesper::net::etcd {

namespace {

GrpcCode code_of(kv::Failure failure) {
  switch (failure) {
    case kv::Failure::kMalformed:
    case kv::Failure::kTooLarge:
    case kv::Failure::kNoKey:
    case kv::Failure::kValueProvided:
    case kv::Failure::kLeaseProvided:
    case kv::Failure::kTooManyOperations:
    case kv::Failure::kDuplicateKey:
    case kv::Failure::kKeyNotFound:
    case kv::Failure::kNoUser:
    case kv::Failure::kNoRole:
    case kv::Failure::kInvalidChange:
      return GrpcCode::kInvalidArgument;
    case kv::Failure::kLeaseTooLong:
    case kv::Failure::kCompacted:
    case kv::Failure::kFutureRevision:
      return GrpcCode::kOutOfRange;
    case kv::Failure::kLeaseNotFound:
      return GrpcCode::kNotFound;
    case kv::Failure::kLeaseExists:
    case kv::Failure::kUserExists:
    case kv::Failure::kUserNotFound:
    case kv::Failure::kRoleExists:
    case kv::Failure::kRoleNotFound:
    case kv::Failure::kRoleNotGranted:
    case kv::Failure::kPermissionNotGranted:
    case kv::Failure::kNoRootUser:
    case kv::Failure::kNoRootRole:
      return GrpcCode::kFailedPrecondition;
    case kv::Failure::kOldPassword:
      return GrpcCode::kUnauthenticated;
    case kv::Failure::kDenied:
      return GrpcCode::kPermissionDenied;
    case kv::Failure::kNoSpace:
    case kv::Failure::kTooManyRules:
      return GrpcCode::kResourceExhausted;
  }
  VESPER_UNREACHABLE();
}

int http_status_of(GrpcCode code) {
  switch (code) {
    case GrpcCode::kInvalidArgument:
    case GrpcCode::kOutOfRange:
      return 400;
    case GrpcCode::kUnauthenticated:
      return 401;
    case GrpcCode::kPermissionDenied:
      return 403;
    case GrpcCode::kNotFound:
      return 404;
    case GrpcCode::kFailedPrecondition:
      return 412;
    case GrpcCode::kResourceExhausted:
      return 429;
    case GrpcCode::kOk:
    case GrpcCode::kCancelled:
    case GrpcCode::kUnknown:
    case GrpcCode::kInternal:
      return 500;
    case GrpcCode::kUnimplemented:
      return 501;
    case GrpcCode::kUnavailable:
      return 503;
    case GrpcCode::kDeadlineExceeded:
      return 504;
  }
  VESPER_UNREACHABLE();
}

}  // namespace

GrpcError no_leader() {
  return {GrpcCode::kUnavailable, "etcdserver: no leader"};
}

GrpcError why_not(const node::Answer& answer, bool has_leader) {
  if (const auto* failed = std::get_if<node::Failed>(&answer)) return error_of(failed->why);
  if (std::holds_alternative<node::DiskFull>(answer)) return error_of(kv::Failure::kNoSpace);
  if (std::holds_alternative<node::Overloaded>(answer)) return too_many_requests();
  return std::holds_alternative<node::Rejected>(answer) && !has_leader ? no_leader() : timed_out();
}

HttpReply json_error(const GrpcError& error) {
  std::string text;
  append_json_string(error.message, text);
  return {.status = http_status_of(error.code),
          .body = fmt::format(R"({{"error":{0},"message":{0},"code":{1}}})", text,
                              static_cast<int>(error.code))};
}

Effect effect_of(const node::Answer& answer) {
  const bool is_refused = std::holds_alternative<node::Failed>(answer) ||
                          std::holds_alternative<node::Rejected>(answer) ||
                          std::holds_alternative<node::Elsewhere>(answer) ||
                          std::holds_alternative<node::Overloaded>(answer) ||
                          std::holds_alternative<node::DiskFull>(answer) ||
                          std::holds_alternative<node::Impossible>(answer);
  return is_refused ? Effect::kNone : Effect::kPossible;
}

GrpcError error_of(kv::Failure failure) {
  return {code_of(failure), std::string("etcdserver: ") + kv::describe(failure)};
}

GrpcError wrong_password() {
  return {GrpcCode::kInvalidArgument,
          "etcdserver: authentication failed, invalid user ID or password"};
}

GrpcError not_enabled() {
  return {GrpcCode::kFailedPrecondition, "etcdserver: authentication is not enabled"};
}

}  // namespace vesper::net::etcd
