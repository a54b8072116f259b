#include "core/service/answers.h"

namespace vesper::service {

namespace {

Code code_of(kv::Failure failure) {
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
    case kv::Failure::kScansTooMuch:
    case kv::Failure::kCopiesTooMuch:
      return Code::kInvalidArgument;
    case kv::Failure::kLeaseTooLong:
    case kv::Failure::kCompacted:
    case kv::Failure::kFutureRevision:
      return Code::kOutOfRange;
    case kv::Failure::kLeaseNotFound:
      return Code::kNotFound;
    case kv::Failure::kLeaseExists:
    case kv::Failure::kUserExists:
    case kv::Failure::kUserNotFound:
    case kv::Failure::kRoleExists:
    case kv::Failure::kRoleNotFound:
    case kv::Failure::kRoleNotGranted:
    case kv::Failure::kPermissionNotGranted:
    case kv::Failure::kNoRootUser:
    case kv::Failure::kNoRootRole:
      return Code::kFailedPrecondition;
    case kv::Failure::kOldPassword:
      return Code::kUnauthenticated;
    case kv::Failure::kDenied:
      return Code::kPermissionDenied;
    case kv::Failure::kCorrupt:
      return Code::kDataLoss;
    case kv::Failure::kNoSpace:
    case kv::Failure::kTooManyAlarms:
    case kv::Failure::kTooManyRules:
    case kv::Failure::kCompactionLags:
      return Code::kResourceExhausted;
  }
  VESPER_UNREACHABLE();
}

}  // namespace

RpcError error_of(kv::Failure failure) {
  return {code_of(failure), std::string("etcdserver: ") + kv::describe(failure)};
}

RpcError why_not(const node::Answer& answer, bool has_leader) {
  if (const auto* failed = std::get_if<node::Failed>(&answer)) return error_of(failed->why);
  if (const auto* refused = std::get_if<node::Impossible>(&answer))
    return {Code::kFailedPrecondition, refused->why};
  if (is_any_of<node::DiskFull>(answer)) return error_of(kv::Failure::kNoSpace);
  if (is_any_of<node::Overloaded>(answer)) return too_many_requests();
  return is_any_of<node::Rejected>(answer) && !has_leader ? no_leader() : timed_out();
}

}  // namespace vesper::service
