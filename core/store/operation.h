// The operations on the store, and their results. They mean what they mean in etcd's API. An
// operation holds views: its maker keeps the bytes.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "core/base/request_limits.h"
#include "core/store/record.h"

namespace vesper::kv {

// The keys from `key` up to `end`, without `end`. An empty end: only `key`. kNoEnd: all from `key`.
inline constexpr std::string_view kNoEnd{"\0", 1};
struct KeyRange {
  std::string_view key;
  std::string_view end;

  // Requires: `other` is not less than `key`.
  bool reaches(std::string_view other) const {
    return end.empty() ? other == key : other < end || end == kNoEnd;
  }
};
// The end of the range of all keys that begin with `prefix`.
inline std::string prefix_end(std::string_view prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (end.empty()) return std::string(kNoEnd);
  ++end.back();
  return end;
}

// A part of a KeyValue.
enum class Target : std::uint8_t {
  kKey = 0,
  kVersion = 1,
  kCreated = 2,
  kRevision = 3,
  kValue = 4,
  kLease = 5
};

struct Range {
  // Both ends are included; 0: no bound.
  struct Bounds {
    Revision least = 0;
    Revision most = 0;
  };
  KeyRange keys;
  std::int64_t limit = 0;         // 0 or less: none
  Revision revision = 0;          // 0 or less: the current one
  Target sort_by = Target::kKey;  // records that are equal in it are ordered by key
  bool descending = false;
  bool serializable = false;  // the node's own state will do, however old
  bool keys_only = false;
  bool count_only = false;
  Bounds modified;
  Bounds created;

  bool needs_sorting() const { return sort_by != Target::kKey || descending; }
  bool has_bounds() const {
    return modified.least != 0 || modified.most != 0 || created.least != 0 || created.most != 0;
  }
};
struct Put {
  std::string_view key;
  std::string_view value;
  LeaseId lease = 0;
  bool wants_previous = false;
  bool keeps_value = false;
  bool keeps_lease = false;
  bool is_json = false;  // Form::kJson; from cluster version 5 on
  // If the key exists, its new version is at least this high. A put that creates a key always gives
  // it version 1, by which watchers recognize a creation. Only for root, from cluster version 6 on.
  std::int64_t least_version = 0;
  // Above 0: the key gets its own lease of so many seconds (Lease::is_own). From cluster version 7
  // on.
  std::int64_t ttl = 0;
};
struct Delete {
  KeyRange keys;
  bool wants_previous = false;
};
// Holds if it holds for every key in the range. Without a key, numbers are 0 and no value compares.
struct Compare {
  enum class Relation : std::uint8_t { kEqual = 0, kGreater = 1, kLess = 2, kNotEqual = 3 };
  KeyRange keys;
  Target target = Target::kVersion;
  Relation relation = Relation::kEqual;
  std::int64_t number = 0;
  std::string_view value;
};
struct Operation;
// All compares, also of nested transactions, see the state before the first write.
struct Transaction {
  std::vector<Compare> compares;
  std::vector<Operation> success;
  std::vector<Operation> failure;
};
// The rest cannot be part of a transaction.
struct Compact {
  Revision revision = 0;
};
struct Grant {
  LeaseId lease = 0;         // not 0
  std::int64_t seconds = 0;  // above 0
};
struct Revoke {
  LeaseId lease = 0;
  Revision serial = 0;  // if not 0, the lease must have this one
};
// The keys of a lease, or with 0 all leases, as the records of a Ranged. What changes while a long
// list is made may be in it or not.
struct List {
  LeaseId lease = 0;
};
// Raises the revision to this one, and compacts everything before it. Then a client that brings a
// revision from another cluster is told that it is compacted, instead of waiting for it.
struct Skip {
  Revision to = 0;
};

// The numbers are etcd's.
enum class AlarmKind : std::uint8_t { kNone = 0, kNoSpace = 1, kCorrupt = 2 };
struct Alarm {
  std::uint64_t member = 0;  // as etcd's clients name it; it need not exist
  AlarmKind kind = AlarmKind::kNone;
  constexpr auto operator<=>(const Alarm&) const = default;
};
// See alarms.h.
struct SetAlarm {
  Alarm alarm;
  bool is_raised = true;
};

// --- Changes of the access rules (users.h) ---

struct SetAuth {
  bool is_enabled = false;
};
// Adds a user, or changes the password of one.
struct SetUser {
  std::string_view user;
  std::string_view verifier;  // of the password; the core does not interpret it. Empty: none
  bool is_new = true;
};
struct DropUser {
  std::string_view user;
};
struct AddRole {
  std::string_view role;
};
struct DropRole {
  std::string_view role;
};
// Gives a role to a user, or takes it away.
struct Assign {
  std::string_view user;
  std::string_view role;
  bool is_granted = true;
};
enum class Rights : std::uint8_t { kNone = 0, kRead = 1, kWrite = 2, kBoth = 3 };
// Sets the permission of a role for exactly this range. kNone removes it.
struct Permit {
  std::string_view role;
  KeyRange keys;
  Rights rights = Rights::kNone;
};
struct ChangeRules {
  std::variant<SetAuth, SetUser, DropUser, AddRole, DropRole, Assign, Permit> what;
};

struct Operation {
  std::variant<Range, Put, Delete, Transaction, Compact, Grant, Revoke, List, Skip, ChangeRules,
               SetAlarm>
      what;
};

// Who asks. The runtime has checked the proof; the store checks that it still counts.
struct Caller {
  std::string_view user;       // empty: nobody has logged in
  std::uint64_t password = 0;  // password_id of the one that was proved; 0: a certificate
};
// The same with its own bytes.
struct KeptCaller {
  std::string user;
  std::uint64_t password = 0;

  static KeptCaller of(Caller caller) { return {std::string(caller.user), caller.password}; }
  Caller view() const { return {user, password}; }
};

// Why an operation changed nothing.
enum class Failure : std::uint8_t {
  // Whatever the state is:
  kMalformed,
  kTooLarge,
  kNoKey,
  kValueProvided,
  kLeaseProvided,
  kTooManyOperations,
  kDuplicateKey,
  kLeaseTooLong,
  // In this state:
  kKeyNotFound,
  kLeaseNotFound,
  kLeaseExists,
  kCompacted,
  kFutureRevision,
  kNoSpace,
  // Of the caller:
  kNoUser,
  kOldPassword,
  kDenied,
  // Of a change of the rules:
  kNoRole,
  kUserExists,
  kUserNotFound,
  kRoleExists,
  kRoleNotFound,
  kRoleNotGranted,
  kPermissionNotGranted,
  kNoRootUser,
  kNoRootRole,
  kInvalidChange,
  kTooManyRules,
  // Of its cost:
  kScansTooMuch,
  kCopiesTooMuch,
  kCompactionLags,
  // Of alarms:
  kCorrupt,
  kTooManyAlarms,
};

// --- Results. `revision` is that of the store after this part of the operation ---

struct Ranged {
  Revision revision = 0;
  std::vector<Record> records;
  std::int64_t count = 0;  // of the whole range, whatever the limit and the bounds
  bool has_more = false;   // the limit has cut off records
  bool keys_only = false;  // the client wants no values
};
struct Written {
  Revision revision = 0;
  Record previous;
  bool is_new = false;  // the put has created the key
};
struct Deleted {
  Revision revision = 0;
  std::int64_t count = 0;
  std::vector<Record> previous;
};
// Of a transaction. The results of the operations in its chosen branch follow.
struct Decided {
  bool succeeded = false;
  std::size_t operations = 0;
};
struct Granted {
  LeaseId lease = 0;
  std::int64_t seconds = 0;
};
// Of Compact, Revoke, Skip, ChangeRules and SetAlarm.
struct Done {};

using Part = std::variant<Ranged, Written, Deleted, Decided, Granted, Done>;
struct Outcome {
  Revision revision = 0;
  std::vector<Part> parts;
};

// Covers every field.
std::uint64_t hash_of(const Outcome& outcome);

// Finds the failures that do not depend on the state, except kDuplicateKey.
std::optional<Failure> validate(const Operation& operation, RequestLimits most = {});
// Sorts the keys, so only the node that takes a request checks it.
bool has_duplicate_key(const Operation& operation);

// What a node must do for an operation, in rising order.
enum class Access : std::uint8_t { kLocalRead, kRead, kWrite };
Access access_of(const Operation& operation);
// In any branch.
bool has_put(const Operation& operation);
// Whether a put in any branch has a least_version.
bool has_least_version(const Operation& operation);
// The lowest ttl of the puts in all branches. 0: none has a ttl.
std::int64_t least_ttl(const Operation& operation);

// Appends the tag of its type, then its fields as varints and as bytes after their length.
void encode_operation(const Operation& operation, std::vector<std::byte>& out);
// Takes any bytes. Ensures: without a failure, `operation` is valid and has views into them.
std::optional<Failure> decode_operation(ByteView bytes, Operation& operation,
                                        RequestLimits most = {});
// Whether it is a ChangeRules. Does not read the rest.
bool changes_rules(ByteView bytes);

// For people: traces, pictures and dumps of the log.
std::string describe(const Operation& operation);
std::string describe(const KeyRange& keys);
// " as 'ann'", or nothing.
std::string describe(const Caller& caller);
std::string describe(const Outcome& outcome);
// etcd's words. Its clients compare them.
const char* describe(Failure failure);
const char* describe(AlarmKind kind);

}  // namespace vesper::kv
