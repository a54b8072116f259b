#include "apps/vesperctl/import/import_users.h"

#include <fmt/format.h>

#include "apps/vesperctl/import/import_messages.h"
#include "net/etcd_database/database.h"
#include "net/etcd_messages/auth_messages.h"

namespace vesper::ctl::importing {

namespace {

// Maps each user to its roles, or each role to its permissions.
using Grants = std::map<std::string, std::vector<std::string>>;

struct GrantQuery {
  const char* list_method;
  const Field& names;
  const char* get_method;
  const Field& grants;
};
constexpr GrantQuery kUserQuery{"/etcdserverpb.Auth/UserList", kUsersField,
                                "/etcdserverpb.Auth/UserGet", kRolesField};
constexpr GrantQuery kRoleQuery{"/etcdserverpb.Auth/RoleList", kRolesField,
                                "/etcdserverpb.Auth/RoleGet", kPermissionsField};

struct RuleChange {
  const char* method;
  Protobuf request;
  std::string description;
  net::GrpcCode harmless = net::GrpcCode::kOk;
};

// Begins a request about a user or a role. In all such requests, the name is the first field.
Protobuf request_about(std::string_view name) {
  return Protobuf().with(kNameRequest["name"], name);
}

Result<Grants> read_grants(GrpcClient& source, const GrantQuery& query) {
  const auto listed = source.ask(query.list_method, {});
  if (!listed.ok()) return listed.error();
  Grants all;
  for (const std::string_view name : list_at(listed.value(), query.names)) {
    const auto reply = source.ask(query.get_method, request_about(name).text);
    if (!reply.ok()) return reply.error();
    const auto grants = list_at(reply.value(), query.grants);
    all[std::string(name)].assign(grants.begin(), grants.end());
  }
  return all;
}

std::vector<RuleChange> rule_changes(const Grants& roles, const Grants& users,
                                     std::vector<std::string>& left_out) {
  constexpr auto kExists = net::GrpcCode::kFailedPrecondition;
  std::vector<RuleChange> all;
  for (const auto& [role, permissions] : roles) {
    all.push_back({"/etcdserverpb.Auth/RoleAdd", request_about(role),
                   fmt::format("the role {:?}", role), kExists});
    if (role == "root") continue;  // the role root has all permissions anyway
    for (const std::string& permission : permissions) {
      if (bytes_at(permission, kPermission["key"]).empty()) {
        left_out.push_back(fmt::format(
            "the permission of the role {:?} from the empty key: in etcd it allows nothing", role));
        continue;
      }
      all.push_back({"/etcdserverpb.Auth/RoleGrantPermission",
                     request_about(role).with(kGrantPermissionRequest["perm"], permission),
                     fmt::format("the permission of the role {:?} for {}", role,
                                 quoted_key(bytes_at(permission, kPermission["key"])))});
    }
  }
  // With only the option no_password, the new user could never have a password. So the request also
  // has the hash kLockedPassword, which matches no password, but lets root set a password later.
  const std::string options = Protobuf().with(kUserOptions["no_password"], 1).text;
  for (const auto& [user, granted] : users) {
    all.push_back(
        {"/etcdserverpb.Auth/UserAdd",
         request_about(user)
             .with(kUserAddRequest["options"], options)
             .with(kUserAddRequest["hashedPassword"], net::etcd::database::kLockedPassword),
         fmt::format("the user {:?}", user), kExists});
    for (const std::string& role : granted) {
      all.push_back({"/etcdserverpb.Auth/UserGrantRole",
                     request_about(user).with(kGrantRoleRequest["role"], role),
                     fmt::format("the role {:?} of the user {:?}", role, user)});
    }
  }
  return all;
}

}  // namespace

Result<CopiedUsers> copy_users(GrpcClient& source, GrpcClient& target,
                               const std::function<Status()>& meanwhile) {
  const auto roles = read_grants(source, kRoleQuery);
  if (!roles.ok()) return roles.error();
  const auto users = read_grants(source, kUserQuery);
  if (!users.ok()) return users.error();
  const auto status = target.ask("/etcdserverpb.Auth/AuthStatus", {});
  if (!status.ok()) return status.error();
  CopiedUsers copied{.users = users.value().size(),
                     .roles = roles.value().size(),
                     .are_enabled = field_of(status.value(), kAuthStatus["enabled"]) != 0};
  for (const RuleChange& change : rule_changes(roles.value(), users.value(), copied.left_out)) {
    VESPER_TRY(meanwhile());
    const auto done = target.ask(change.method, change.request.text, change.harmless);
    if (done.ok()) continue;
    if (done.error().code == ErrorCode::kUnavailable) return done.error();
    copied.left_out.push_back(change.description + ": " + done.error().message);
  }
  return copied;
}

}  // namespace vesper::ctl::importing
