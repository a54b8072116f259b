// The verbs of a scenario: what a named client can do in a step, such as `put` or `lock`. Like an
// action (action.h), each verb is a struct with the members kWord, keys() and perhaps check(). A
// verb's kExpects lists the parts of the answer that a step's `expect` may check. The clients in
// sim/faults/verbs/scripted.h carry the verbs out.
#pragma once

#include <variant>

#include "core/base/large_variant.h"
#include "sim/faults/action.h"

namespace vesper::sim::verbs {

// --- References to the results of earlier steps ---

struct Name {
  std::string text;
  bool operator==(const Name&) const = default;
};
// The name that a `grant` step of any client has given to a lease.
struct LeaseName : Name {};
// A lock or an election that this client has won.
struct WonName : Name {};
// A revision: `number` itself if `step` is empty. Otherwise `number` is added to the revision in
// the answer to the step with that name.
struct Revision {
  std::string step;
  std::uint64_t number = 0;
  bool operator==(const Revision&) const = default;
};

// --- The kinds of verbs ---

// One request and its answer.
struct Call {
  static constexpr std::string_view kExpects = "revision";
  bool operator==(const Call&) const = default;
};
// A call that gets events until the client cancels it.
struct Stream {
  static constexpr std::string_view kExpects = "events";
  bool operator==(const Stream&) const = default;
};
// A verb that acts within the client, and has no answer.
struct Local : NoKeys {
  static constexpr std::string_view kExpects{};
};

// --- Keys ---

struct Keys {
  std::string key;
  bool prefix = false;
  std::string end;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"key", "the key"}, key);
    visitor.may(KeyWord{"prefix", "selects all keys with this prefix"}, prefix);
    visitor.may(KeyWord{"end", "excluded end of a key range"}, end);
  }
  std::optional<RuleProblem> check() const;
  // The start and the end of the selected range, in the form that kv::KeyRange uses.
  std::string range_key() const;
  std::string range_end() const;
  bool operator==(const Keys&) const = default;
};

struct Put : Call {
  static constexpr ActionWord kWord{"put", "writes a key", "key = \"x\"\nvalue = \"1\""};
  std::string key;
  std::string value;
  std::optional<LeaseName> lease;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"key", "the key"}, key);
    visitor.needs(KeyWord{"value", "the new value"}, value);
    visitor.may(KeyWord{"lease", "attaches the key to it"}, lease);
  }
  std::optional<RuleProblem> check() const { return check_key(key); }
  bool operator==(const Put&) const = default;
};

struct Get : Call, Keys {
  static constexpr ActionWord kWord{"get", "reads keys", "key = \"x\"\nexpect = { value = \"1\" }"};
  static constexpr std::string_view kExpects = "value, values, count, revision";
  std::optional<Revision> revision;
  std::uint64_t limit = 0;
  bool serializable = false;

  void keys(auto& visitor) {
    Keys::keys(visitor);
    visitor.may(KeyWord{"revision", "reads at this revision"}, revision);
    visitor.may(KeyWord{"limit", "most keys to return; 0: all"}, limit);
    visitor.may(KeyWord{"serializable", "allows a stale answer"}, serializable);
  }
  bool operator==(const Get&) const = default;
};

struct Delete : Call, Keys {
  static constexpr ActionWord kWord{"delete", "deletes keys",
                                    "key = \"jobs/\"\nprefix = true\nexpect = { count = 2 }"};
  static constexpr std::string_view kExpects = "count, revision";
  bool operator==(const Delete&) const = default;
};

struct Compare {
  using Relation = kv::Compare::Relation;
  std::string key;
  Relation is = Relation::kEqual;
  // Exactly one of the following members must be set.
  std::optional<std::string> value;
  std::optional<std::uint64_t> version;
  std::optional<Revision> created;
  std::optional<Revision> modified;
  std::optional<LeaseName> lease;
  std::optional<WonName> holds;  // requires an empty `key`

  void keys(auto& visitor) {
    visitor.may(KeyWord{"key", "the key"}, key);
    visitor.may(KeyWord{"is", "the relation"}, is);
    visitor.may(KeyWord{"value", "compares its value"}, value);
    visitor.may(KeyWord{"version", "compares its version"}, version);
    visitor.may(KeyWord{"created", "compares its create revision"}, created);
    visitor.may(KeyWord{"modified", "compares its mod revision"}, modified);
    visitor.may(KeyWord{"lease", "compares its lease"}, lease);
    visitor.may(
        KeyWord{"holds",
                "fencing, without `key`: the client holds this lock or leads this election"},
        holds);
  }
  std::optional<RuleProblem> check() const;
  bool operator==(const Compare&) const = default;
};

using Branch = std::vector<std::variant<Put, Get, Delete>>;

struct Txn : Call {
  static constexpr ActionWord kWord{"txn", "compares, and then reads or writes, all at once",
                                    "if = [{ key = \"x\", value = \"1\" }]\n"
                                    "then = [{ do = \"put\", key = \"x\", value = \"2\" }]\n"
                                    "expect = { succeeded = true }"};
  static constexpr std::string_view kExpects = "succeeded, value, values, revision";
  std::vector<Compare> compares;
  Branch success;
  Branch failure;

  void keys(auto& visitor) {
    visitor.may(KeyWord{"if", "all must be true"}, compares);
    visitor.may(KeyWord{"then", "runs on success"}, success);
    visitor.may(KeyWord{"else", "runs otherwise"}, failure);
  }
  bool operator==(const Txn&) const = default;
};

struct Compact : Call {
  static constexpr ActionWord kWord{"compact", "drops the history before a revision",
                                    "revision = 5"};
  Revision revision;

  void keys(auto& visitor) { visitor.needs(KeyWord{"revision", "the oldest to keep"}, revision); }
  bool operator==(const Compact&) const = default;
};

struct Watch : Stream, Keys {
  static constexpr ActionWord kWord{
      "watch", "watches keys", "key = \"x\"\nexpect = { events = [\"PUT x 1\", \"DELETE x\"] }"};
  std::optional<Revision> revision;

  void keys(auto& visitor) {
    Keys::keys(visitor);
    visitor.may(KeyWord{"revision", "where it starts"}, revision);
  }
  bool operator==(const Watch&) const = default;
};

struct Progress : Local {
  static constexpr ActionWord kWord{"progress", "asks for a progress notice on its watches", ""};
};

// --- Leases ---

struct Grant : Call {
  static constexpr ActionWord kWord{"grant", "gets a lease, and gives it a name",
                                    "lease = \"session\"\nttl = \"5s\"\nkeep_alive = true"};
  std::string lease;
  Duration ttl;
  bool keep_alive = false;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"lease", "its name"}, lease);
    visitor.needs(KeyWord{"ttl", "whole seconds"}, ttl);
    visitor.may(KeyWord{"keep_alive", "renews it until `let-expire`"}, keep_alive);
  }
  std::optional<RuleProblem> check() const;
  bool operator==(const Grant&) const = default;
};

template <class Kind>
struct OnLease : Kind {
  LeaseName lease;

  void keys(auto& visitor) { visitor.needs(KeyWord{"lease", "as named by `grant`"}, lease); }
  bool operator==(const OnLease&) const = default;
};

struct KeepAlive : OnLease<Call> {
  static constexpr ActionWord kWord{"keep-alive", "renews a lease once",
                                    "lease = \"session\"\nexpect = { alive = true }"};
  static constexpr std::string_view kExpects = "alive";
};

struct TimeToLive : OnLease<Call> {
  static constexpr ActionWord kWord{"time-to-live", "asks about a lease and its keys",
                                    "lease = \"session\"\nexpect = { alive = true, count = 1 }"};
  static constexpr std::string_view kExpects = "alive, count";
};

struct Revoke : OnLease<Call> {
  static constexpr ActionWord kWord{"revoke", "ends a lease", "lease = \"session\""};
};

struct LetExpire : OnLease<Local> {
  static constexpr ActionWord kWord{"let-expire", "stops keeping a lease alive",
                                    "lease = \"session\""};
};

// --- Locks and elections ---

struct Lock : Call {
  static constexpr ActionWord kWord{"lock", "waits for a lock, and takes it",
                                    "lock = \"mutex\"\nlease = \"session\""};
  std::string lock;
  std::optional<LeaseName> lease;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"lock", "the lock's name"}, lock);
    visitor.may(KeyWord{"lease", "default: a new one of 60 s"}, lease);
  }
  bool operator==(const Lock&) const = default;
};

struct Unlock : Call {
  static constexpr ActionWord kWord{"unlock", "releases a lock", "lock = \"mutex\""};
  WonName lock;

  void keys(auto& visitor) { visitor.needs(KeyWord{"lock", "the lock's name"}, lock); }
  bool operator==(const Unlock&) const = default;
};

struct Campaign : Call {
  static constexpr ActionWord kWord{"campaign", "runs for election, until it wins",
                                    "election = \"primary\"\nvalue = \"a\"\nlease = \"session\""};
  std::string election;
  std::string value;
  std::optional<LeaseName> lease;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"election", "the election's name"}, election);
    visitor.needs(KeyWord{"value", "the new value"}, value);
    visitor.may(KeyWord{"lease", "the candidate's lease"}, lease);
  }
  bool operator==(const Campaign&) const = default;
};

struct Proclaim : Call {
  static constexpr ActionWord kWord{"proclaim", "changes its value as the winner of an election",
                                    "election = \"primary\"\nvalue = \"b\""};
  WonName election;
  std::string value;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"election", "the election's name"}, election);
    visitor.needs(KeyWord{"value", "the new value"}, value);
  }
  bool operator==(const Proclaim&) const = default;
};

template <class Kind, class Election>
struct OnElection : Kind {
  Election election;

  void keys(auto& visitor) { visitor.needs(KeyWord{"election", "the election's name"}, election); }
  bool operator==(const OnElection&) const = default;
};

struct Resign : OnElection<Call, WonName> {
  static constexpr ActionWord kWord{"resign", "lets the next candidate win",
                                    "election = \"primary\""};
};

struct Leader : OnElection<Call, std::string> {
  static constexpr ActionWord kWord{"leader", "reads the value of an election's winner",
                                    "election = \"primary\"\nexpect = { value = \"a\" }"};
  static constexpr std::string_view kExpects = "value, revision";
};

struct Observe : OnElection<Stream, std::string> {
  static constexpr ActionWord kWord{"observe", "follows the values of an election's winners",
                                    "election = \"primary\"\nexpect = { events = [\"a\", \"b\"] }"};
};

// --- Users ---

struct WithPassword : Call {
  static constexpr std::string_view kExample = "user = \"ann\"\npassword = \"secret\"";
  std::string user;
  std::string password;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"user", "the user's name"}, user);
    visitor.needs(KeyWord{"password", "the user's password"}, password);
  }
  bool operator==(const WithPassword&) const = default;
};

struct Login : WithPassword {
  static constexpr ActionWord kWord{"login", "acts as this user from now on", kExample};
};

struct AddUser : WithPassword {
  static constexpr ActionWord kWord{"add-user", "adds a user", kExample};
};

struct SetPassword : WithPassword {
  static constexpr ActionWord kWord{"set-password", "changes a user's password", kExample};
};

struct DeleteUser : Call {
  static constexpr ActionWord kWord{"delete-user", "deletes a user", "user = \"ann\""};
  std::string user;

  void keys(auto& visitor) { visitor.needs(KeyWord{"user", "the user's name"}, user); }
  bool operator==(const DeleteUser&) const = default;
};

struct OnRole : Call {
  std::string role;

  void keys(auto& visitor) { visitor.needs(KeyWord{"role", "the role's name"}, role); }
  bool operator==(const OnRole&) const = default;
};

struct AddRole : OnRole {
  static constexpr ActionWord kWord{"add-role", "adds a role", "role = \"app\""};
};

struct DeleteRole : OnRole {
  static constexpr ActionWord kWord{"delete-role", "deletes a role", "role = \"app\""};
};

struct OnUsersRole : OnRole {
  static constexpr std::string_view kExample = "user = \"ann\"\nrole = \"app\"";
  std::string user;

  void keys(auto& visitor) {
    visitor.needs(KeyWord{"user", "the user's name"}, user);
    OnRole::keys(visitor);
  }
  bool operator==(const OnUsersRole&) const = default;
};

struct GrantRole : OnUsersRole {
  static constexpr ActionWord kWord{"grant-role", "gives a role to a user", kExample};
};

struct RevokeRole : OnUsersRole {
  static constexpr ActionWord kWord{"revoke-role", "takes a role from a user", kExample};
};

struct Permit : OnRole, Keys {
  static constexpr ActionWord kWord{
      "permit", "sets a role's permission for some keys",
      "role = \"app\"\nkey = \"app/\"\nprefix = true\nrights = \"readwrite\""};
  kv::Rights rights = kv::Rights::kNone;

  void keys(auto& visitor) {
    OnRole::keys(visitor);
    Keys::keys(visitor);
    visitor.needs(KeyWord{"rights", "the permission"}, rights);
  }
  bool operator==(const Permit&) const = default;
};

struct Auth : Call {
  static constexpr ActionWord kWord{"auth", "turns authentication on or off", "enabled = true"};
  bool enabled = false;

  void keys(auto& visitor) { visitor.needs(KeyWord{"enabled", "the new state"}, enabled); }
  bool operator==(const Auth&) const = default;
};

// --- Backups ---

struct Snapshot : Call, NoKeys {
  static constexpr ActionWord kWord{"snapshot", "saves a backup under the step's name",
                                    "name = \"backup\""};
  static constexpr std::string_view kExpects{};
  bool operator==(const Snapshot&) const = default;
};

// --- The client's process ---

struct Await : Local {
  static constexpr ActionWord kWord{"await", "waits for its open calls and expected events", ""};
};

struct Cancel : Local {
  static constexpr ActionWord kWord{"cancel", "gives up its open calls and watches", ""};
};

struct Pause : Local {
  static constexpr ActionWord kWord{"pause", "stops for a while, also its keep-alives",
                                    "for = \"5s\""};
};

struct Resume : Local {
  static constexpr ActionWord kWord{"resume", "continues after a pause", ""};
};

struct Disconnect : Local {
  static constexpr ActionWord kWord{"disconnect", "loses its connections, and makes new ones", ""};
};

struct Crash : Local {
  static constexpr ActionWord kWord{"crash", "loses its calls, watches and keep-alives", ""};
};

struct Verb final : std::variant<Put, Get, Delete, Txn, Compact, Watch, Progress, Grant, KeepAlive,
                                 TimeToLive, Revoke, LetExpire, Lock, Unlock, Campaign, Proclaim,
                                 Resign, Leader, Observe, Login, AddUser, SetPassword, DeleteUser,
                                 AddRole, DeleteRole, GrantRole, RevokeRole, Permit, Auth, Snapshot,
                                 Await, Cancel, Pause, Resume, Disconnect, Crash> {
  Verb() = default;
  VESPER_LARGE_VARIANT(Verb);
};

}  // namespace vesper::sim::verbs
