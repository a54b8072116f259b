// Operations and their results as text for people.
#include <fmt/format.h>

#include "core/store/change_reader.h"

namespace vesper::kv {

namespace {

constexpr std::array kTargetWords{"key", "version", "created", "revision", "value", "lease"};
constexpr std::array kRightsWords{"not use", "read", "write", "read and write"};
constexpr std::array kRelationWords{"=", ">", "<", "!="};

std::string printable(std::string_view bytes) {
  std::string text = fmt::format("{:?}", bytes);
  for (std::size_t at = 0; (at = text.find('\'', at)) != std::string::npos; at += 2)
    text.insert(at, "\\");
  text.front() = text.back() = '\'';
  return text;
}

std::string option(const char* name, bool is_set) {
  return is_set ? fmt::format(" {}", name) : "";
}
std::string option(const char* name, std::int64_t number) {
  return number != 0 ? fmt::format(" {} {}", name, number) : "";
}

struct StoreWords {
  template <class Element>
  std::string of(const std::vector<Element>& list) const {
    std::string text;
    for (const Element& each : list) text += (text.empty() ? "" : ", ") + of(each);
    return "[" + text + "]";
  }
  std::string of(const Operation& operation) const { return describe(operation); }
  std::string of(const Part& part) const {
    return std::visit([this](const auto& each) { return this->of(each); }, part);
  }
  std::string of(Target target) const { return kTargetWords[static_cast<std::size_t>(target)]; }
  std::string of(const KeyRange& keys) const {
    if (keys.end.empty()) return printable(keys.key);
    return printable(keys.key) + ".." + (keys.end == kNoEnd ? "" : printable(keys.end));
  }
  std::string of(const Range& range) const {
    return "range " + of(range.keys) + option("at", range.revision) + option("limit", range.limit) +
           (range.sort_by == Target::kKey ? "" : " by " + of(range.sort_by)) +
           option("descending", range.descending) + option("serializable", range.serializable) +
           option("keys only", range.keys_only) + option("count only", range.count_only) +
           option("revision >=", range.modified.least) +
           option("revision <=", range.modified.most) + option("created >=", range.created.least) +
           option("created <=", range.created.most);
  }
  std::string of(const Put& put) const {
    return "put " + printable(put.key) + " " + printable(put.value) + option("lease", put.lease) +
           option("same value", put.keeps_value) + option("same lease", put.keeps_lease) +
           option("version >=", put.least_version) + option("ttl", put.ttl);
  }
  std::string of(const Delete& erase) const { return "delete " + of(erase.keys); }
  std::string of(const Compare& compare) const {
    return fmt::format("{}({}) {} {}", of(compare.target), of(compare.keys),
                       kRelationWords[static_cast<std::size_t>(compare.relation)],
                       compare.target == Target::kValue ? printable(compare.value)
                                                        : std::to_string(compare.number));
  }
  std::string of(const Transaction& all) const {
    return "if " + of(all.compares) + " then " + of(all.success) + " else " + of(all.failure);
  }
  std::string of(const Compact& to) const { return fmt::format("compact {}", to.revision); }
  std::string of(const SetAlarm& set) const {
    return fmt::format("{} the alarm {} of member {}", set.is_raised ? "raise" : "disarm",
                       describe(set.alarm.kind), set.alarm.member);
  }
  std::string of(const Skip& skip) const { return fmt::format("skip to revision {}", skip.to); }
  std::string of(const Grant& grant) const {
    return fmt::format("grant lease {} for {} s", grant.lease, grant.seconds);
  }
  std::string of(const Revoke& revoke) const {
    return fmt::format("{} lease {}", revoke.serial == 0 ? "revoke" : "expire", revoke.lease);
  }
  std::string of(const List& list) const {
    return list.lease == 0 ? "list leases" : fmt::format("list keys of lease {}", list.lease);
  }

  std::string of(const ChangeRules& change) const {
    return std::visit([this](const auto& each) { return this->of(each); }, change.what);
  }
  std::string of(const SetAuth& set) const {
    return set.is_enabled ? "enable users" : "disable users";
  }
  // Never with the verifier.
  std::string of(const SetUser& set) const {
    return (set.is_new ? "add user " : "change the password of ") + printable(set.user);
  }
  std::string of(const DropUser& drop) const { return "delete user " + printable(drop.user); }
  std::string of(const AddRole& add) const { return "add role " + printable(add.role); }
  std::string of(const DropRole& drop) const { return "delete role " + printable(drop.role); }
  std::string of(const Assign& assign) const {
    return fmt::format("{} role {} of {}", assign.is_granted ? "grant" : "revoke",
                       printable(assign.role), printable(assign.user));
  }
  std::string of(const Permit& permit) const {
    return fmt::format("let role {} {} {}", printable(permit.role),
                       kRightsWords[static_cast<std::size_t>(permit.rights)], of(permit.keys));
  }

  std::string of(const Record& record) const {
    if (record.is_tombstone()) {
      return fmt::format("{} deleted (revision {})", printable(record.key()), record.revision());
    }
    const KeyValue all = record.fields();
    return fmt::format("{} {} (revision {} created {} version {}{})", printable(all.key),
                       printable(all.value), all.revision, all.created, all.version,
                       option("lease", all.lease));
  }
  std::string of(const Event& event) const {
    return of(event.record()) + (event.previous ? " after " + of(event.previous) : "");
  }
  std::string of(const Ranged& found) const {
    return fmt::format("{}{} of {}", of(found.records), option("and more", found.has_more),
                       found.count);
  }
  std::string of(const Written& put) const {
    return put.previous ? "replaced " + of(put.previous) : "written";
  }
  std::string of(const Deleted& gone) const {
    return fmt::format("deleted {} {}", gone.count, of(gone.previous));
  }
  std::string of(const Decided& decided) const { return decided.succeeded ? "then" : "else"; }
  std::string of(const Granted& granted) const { return fmt::format("lease {}", granted.lease); }
  std::string of(const Done&) const { return "done"; }
};

}  // namespace

std::string describe(const Operation& operation) {
  return std::visit([](const auto& each) { return StoreWords().of(each); }, operation.what);
}

std::string describe(const KeyRange& keys) {
  return StoreWords().of(keys);
}

std::string describe(const Caller& caller) {
  return caller.user.empty() ? "" : " as " + printable(caller.user);
}

std::string describe(const std::vector<Event>& events) {
  return StoreWords().of(events);
}

std::string describe(const Outcome& outcome) {
  return fmt::format("{} at revision {}", StoreWords().of(outcome.parts), outcome.revision);
}

const char* describe(AlarmKind kind) {
  constexpr const char* kNames[] = {"NONE", "NOSPACE", "CORRUPT"};
  return kNames[static_cast<std::size_t>(kind)];
}

const char* describe(Failure failure) {
  // clang-format off
  switch (failure) {
    case Failure::kMalformed: return "malformed request";
    case Failure::kTooLarge: return "request is too large";
    case Failure::kNoKey: return "key is not provided";
    case Failure::kValueProvided: return "value is provided";
    case Failure::kLeaseProvided: return "lease is provided";
    case Failure::kTooManyOperations: return "too many operations in txn request";
    case Failure::kDuplicateKey: return "duplicate key given in txn request";
    case Failure::kLeaseTooLong: return "too large lease TTL";
    case Failure::kKeyNotFound: return "key not found";
    case Failure::kLeaseNotFound: return "requested lease not found";
    case Failure::kLeaseExists: return "lease already exists";
    case Failure::kCompacted: return "mvcc: required revision has been compacted";
    case Failure::kFutureRevision: return "mvcc: required revision is a future revision";
    case Failure::kNoSpace: return "mvcc: database space exceeded";
    case Failure::kNoUser: return "user name is empty";
    case Failure::kOldPassword: return "invalid auth token";
    case Failure::kDenied: return "permission denied";
    case Failure::kNoRole: return "role name is empty";
    case Failure::kUserExists: return "user name already exists";
    case Failure::kUserNotFound: return "user name not found";
    case Failure::kRoleExists: return "role name already exists";
    case Failure::kRoleNotFound: return "role name not found";
    case Failure::kRoleNotGranted: return "role is not granted to the user";
    case Failure::kPermissionNotGranted: return "permission is not granted to the role";
    case Failure::kNoRootUser: return "root user does not exist";
    case Failure::kNoRootRole: return "root user does not have root role";
    case Failure::kInvalidChange: return "invalid auth management";
    case Failure::kScansTooMuch:
      return "txn request visits too many keys; narrow its ranges, or split it";
    case Failure::kCopiesTooMuch:
      return "txn request keeps too many bytes with ignore_value; split it";
    case Failure::kCompactionLags: return "too many requests";
    case Failure::kCorrupt: return "corrupt cluster";
    case Failure::kTooManyAlarms: return "too many alarms; disarm some";
    case Failure::kTooManyRules: return "too many users, roles and permissions";
  }
  // clang-format on
  VESPER_UNREACHABLE();
}

}  // namespace vesper::kv
