// The messages of the service Auth, as in messages.h.
#pragma once

#include "net/etcd_messages/messages.h"

namespace vesper::net::etcd {

// clang-format off
inline constexpr Field kNameRequestFields[] = {
    {1, "name", Type::kText},
};
inline constexpr Message kNameRequest{kNameRequestFields};

inline constexpr Field kRoleRequestFields[] = {
    {1, "role", Type::kText},
};
inline constexpr Message kRoleRequest{kRoleRequestFields};

inline constexpr Field kLoginRequestFields[] = {
    {1, "name", Type::kText},
    {2, "password", Type::kText},
};
inline constexpr Message kLoginRequest{kLoginRequestFields};

inline constexpr Field kPasswordRequestFields[] = {
    {1, "name", Type::kText},
    {2, "password", Type::kText},
    {3, "hashedPassword", Type::kText},
};
inline constexpr Message kPasswordRequest{kPasswordRequestFields};

inline constexpr Field kUserOptionsFields[] = {
    {1, "no_password", Type::kBool},
};
inline constexpr Message kUserOptions{kUserOptionsFields};

inline constexpr Field kUserAddRequestFields[] = {
    {1, "name", Type::kText},
    {2, "password", Type::kText},
    {3, "options", Type::kMessage, &kUserOptions},
    {4, "hashedPassword", Type::kText},
};
inline constexpr Message kUserAddRequest{kUserAddRequestFields};

inline constexpr Field kGrantRoleRequestFields[] = {
    {1, "user", Type::kText},
    {2, "role", Type::kText},
};
inline constexpr Message kGrantRoleRequest{kGrantRoleRequestFields};

inline constexpr Field kRevokeRoleRequestFields[] = {
    {1, "name", Type::kText},
    {2, "role", Type::kText},
};
inline constexpr Message kRevokeRoleRequest{kRevokeRoleRequestFields};

inline constexpr std::string_view kPermissionTypes[] = {"READ", "WRITE", "READWRITE"};
inline constexpr Field kPermissionFields[] = {
    {1, "permType", Type::kEnum, nullptr, kPermissionTypes},
    {2, "key", Type::kBytes},
    {3, "range_end", Type::kBytes},
};
inline constexpr Message kPermission{kPermissionFields};

inline constexpr Field kGrantPermissionRequestFields[] = {
    {1, "name", Type::kText},
    {2, "perm", Type::kMessage, &kPermission},
};
inline constexpr Message kGrantPermissionRequest{kGrantPermissionRequestFields};

inline constexpr Field kRevokePermissionRequestFields[] = {
    {1, "role", Type::kText},
    {2, "key", Type::kBytes},
    {3, "range_end", Type::kBytes},
};
inline constexpr Message kRevokePermissionRequest{kRevokePermissionRequestFields};

// --- Responses ---

inline constexpr Field kAuthStatusFields[] = {
    {2, "enabled", Type::kBool},
    {3, "authRevision", Type::kUnsigned},
};
inline constexpr Message kAuthStatus{kAuthStatusFields};

inline constexpr Field kTokenField{2, "token", Type::kText};
inline constexpr Field kUsersField{2, "users", Type::kList};
inline constexpr Field kRolesField{2, "roles", Type::kList};
inline constexpr Field kPermissionsField{2, "perm", Type::kList};
// clang-format on

}  // namespace vesper::net::etcd
