// Reads the requests of the service Auth.
#include "core/base/limits.h"
#include "core/store/users.h"
#include "net/api/etcd/requests.h"
#include "net/etcd_database/database.h"
#include "net/etcd_messages/auth_messages.h"
#include "net/etcd_messages/fields.h"

namespace vesper::net::etcd {

namespace {

constexpr std::size_t kPasswordBytes = 1024;

// Requests with one or two names have them in these fields.
std::array<std::string_view, 2> names_in(std::string_view protobuf) {
  std::array<std::string_view, 2> names;
  for (FieldReader in(protobuf); in.next();) {
    in.read(kGrantRoleRequest["user"], names[0]);
    in.read(kGrantRoleRequest["role"], names[1]);
  }
  return names;
}

// Clients could not read a list that has it.
std::optional<RpcError> unless_utf8(std::string_view name) {
  if (is_utf8(name)) return std::nullopt;
  return RpcError{Code::kInvalidArgument, "etcdserver: the name is not UTF-8"};
}

Parsed change_of(auto change) {
  return service::Execute({kv::ChangeRules{change}});
}

template <bool kIsEnabled>
Parsed read_switch(std::string_view /*protobuf*/) {
  return change_of(kv::SetAuth{kIsEnabled});
}

template <class Change>
Parsed read_name(std::string_view protobuf) {
  const std::string_view name = names_in(protobuf)[0];
  if (auto error = unless_utf8(name)) return std::move(*error);
  return change_of(Change{name});
}

template <bool kIsGranted>
Parsed read_assignment(std::string_view protobuf) {
  const auto [user, role] = names_in(protobuf);
  return change_of(kv::Assign{user, role, kIsGranted});
}

Parsed read_grant(std::string_view protobuf) {
  kv::Permit permit;
  std::string permission;
  for (FieldReader in(protobuf); in.next();) {
    in.read(kGrantPermissionRequest["name"], permit.role);
    in.merge(kGrantPermissionRequest["perm"], permission);
  }
  if (permission.empty())
    return RpcError{Code::kInvalidArgument, "etcdserver: permission not given"};
  std::int64_t type = 0;
  for (FieldReader in(permission); in.next();) {
    in.read(kPermission["permType"], type);
    in.read(kPermission["key"], permit.keys.key);
    in.read(kPermission["range_end"], permit.keys.end);
  }
  if (type < 0 || type >= std::ssize(kPermissionTypes))
    return service::error_of(kv::Failure::kInvalidChange);
  permit.rights = static_cast<kv::Rights>(type + 1);  // in the same order, after kNone
  return change_of(permit);
}

Parsed read_revocation(std::string_view protobuf) {
  kv::Permit permit;
  for (FieldReader in(protobuf); in.next();) {
    in.read(kRevokePermissionRequest["role"], permit.role);
    in.read(kRevokePermissionRequest["key"], permit.keys.key);
    in.read(kRevokePermissionRequest["range_end"], permit.keys.end);
  }
  return change_of(permit);
}

// Also for requests that have only a name. What is too long is cut, and stays too long.
service::Password login_in(std::string_view protobuf) {
  const auto [user, password] = names_in(protobuf);
  return {std::string(user.substr(0, limits::kNameBytes + 1)),
          std::string(password.substr(0, kPasswordBytes + 1))};
}

Parsed read_account(std::string_view protobuf, bool is_new) {
  auto [user, password] = login_in(protobuf);
  std::string options;
  std::string_view hashed;
  for (FieldReader in(protobuf); in.next();) {
    if (is_new) in.merge(kUserAddRequest["options"], options);
    in.read(is_new ? kUserAddRequest["hashedPassword"] : kPasswordRequest["hashedPassword"],
            hashed);
  }
  bool has_none = field_of<bool>(options, kUserOptions["no_password"]);
  // `vesperctl import` adds users whose passwords root will set later.
  const bool is_certificate_only = has_none && hashed != database::kLockedPassword;
  // As in etcd: the password takes precedence, and a change to an empty one removes it.
  const bool is_hashed = password.empty() && !hashed.empty();
  const bool is_removed = !is_new && password.empty() && !is_hashed;
  if (is_removed && user == kv::kRoot) {
    return RpcError{Code::kInvalidArgument,
                    "etcdserver: the new password is empty, so root could not log in again"};
  }
  has_none = has_none || is_removed;
  if (is_hashed) {
    const std::string text(hashed.substr(0, kPasswordBytes));
    password = from_base64(text).value_or(text);
  }
  if (password.size() > kPasswordBytes) return service::error_of(kv::Failure::kTooLarge);
  if (auto error = unless_utf8(user)) return std::move(*error);
  return service::SetPassword{std::move(user),
                              has_none ? std::nullopt : std::optional(std::move(password)), is_new,
                              is_hashed, is_certificate_only};
}

Parsed read_login(std::string_view protobuf) {
  return service::Authenticate{login_in(protobuf)};
}

using What = service::GetRules::What;

template <What kWhat>
Parsed read_query(std::string_view protobuf) {
  return service::GetRules{kWhat, login_in(protobuf).user};
}

constexpr Method kAuthMethods[] = {
    {"/etcdserverpb.Auth/AuthEnable", "auth/enable", &kEmpty, read_switch<true>},
    {"/etcdserverpb.Auth/AuthDisable", "auth/disable", &kEmpty, read_switch<false>},
    {"/etcdserverpb.Auth/UserDelete", "auth/user/delete", &kNameRequest, read_name<kv::DropUser>},
    {"/etcdserverpb.Auth/UserGrantRole", "auth/user/grant", &kGrantRoleRequest,
     read_assignment<true>},
    {"/etcdserverpb.Auth/UserRevokeRole", "auth/user/revoke", &kRevokeRoleRequest,
     read_assignment<false>},
    {"/etcdserverpb.Auth/RoleAdd", "auth/role/add", &kNameRequest, read_name<kv::AddRole>},
    {"/etcdserverpb.Auth/RoleDelete", "auth/role/delete", &kRoleRequest, read_name<kv::DropRole>},
    {"/etcdserverpb.Auth/RoleGrantPermission", "auth/role/grant", &kGrantPermissionRequest,
     read_grant},
    {"/etcdserverpb.Auth/RoleRevokePermission", "auth/role/revoke", &kRevokePermissionRequest,
     read_revocation},
    {"/etcdserverpb.Auth/Authenticate", "auth/authenticate", &kLoginRequest, read_login},
    {"/etcdserverpb.Auth/AuthStatus", "auth/status", &kEmpty, read_query<What::kStatus>},
    {"/etcdserverpb.Auth/UserAdd", "auth/user/add", &kUserAddRequest, read_with<read_account, true>,
     Shape::kLongUnary},
    {"/etcdserverpb.Auth/UserChangePassword", "auth/user/changepw", &kPasswordRequest,
     read_with<read_account, false>, Shape::kLongUnary},
    {"/etcdserverpb.Auth/UserGet", "auth/user/get", &kNameRequest, read_query<What::kUser>},
    {"/etcdserverpb.Auth/UserList", "auth/user/list", &kEmpty, read_query<What::kUsers>},
    {"/etcdserverpb.Auth/RoleGet", "auth/role/get", &kRoleRequest, read_query<What::kRole>},
    {"/etcdserverpb.Auth/RoleList", "auth/role/list", &kEmpty, read_query<What::kRoles>},
};

}  // namespace

std::span<const Method> auth_methods() {
  return kAuthMethods;
}

}  // namespace vesper::net::etcd
