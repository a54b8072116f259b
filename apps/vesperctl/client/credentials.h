// The options that say who the client is. They stand before all other words, because after an
// address any word may be a key or a value (words.h).
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::ctl {

inline constexpr const char* kCredentialsUsage =
    "With TLS or RBAC, put these before all other words, or into the environment:\n"
    "--cacert FILE  VESPERCTL_CACERT  the CA's certificate\n"
    "--cert FILE    VESPERCTL_CERT    your certificate, from vesperctl certs client\n"
    "--key FILE     VESPERCTL_KEY     its key\n"
    "--user NAME    VESPERCTL_USER    NAME:PASSWORD; with only NAME, it asks for the password";

// Removes them from the front, and passes them to Api. Errors: kInvalid.
Status take_credentials(std::vector<std::string>& words);
// NAME:PASSWORD. If there is only a name, asks on the terminal. Errors: kInvalid.
Result<std::string> with_password(const std::string& login);

}  // namespace vesper::ctl
