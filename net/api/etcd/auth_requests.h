// Reads the requests of the service Auth. Like FieldReader, these throw if the bytes are not
// protobuf.
#pragma once

#include "net/api/etcd/requests.h"
#include "net/auth/passwords.h"

namespace vesper::net::etcd {

// The methods that are one change of the rules (core/store/users.h).
std::span<const Method> rules_methods();

// Also for requests that have only a name. What is too long is cut, and stays too long.
auth::Password read_login(std::string_view protobuf);

struct Account {
  std::string user;
  std::optional<std::string> password;  // none: only a certificate can prove this user
};
// Of UserAdd, or of UserChangePassword.
std::variant<Account, GrpcError> read_account(std::string_view protobuf, bool is_new);

}  // namespace vesper::net::etcd
