// The options for addresses with https://. They stand before all other words, because after an
// address any word may be a key or a value (words.h).
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::ctl {

inline constexpr const char* kTlsUsage =
    "For addresses with https://, put these before all other words, or into the environment:\n"
    "--cacert FILE  VESPERCTL_CACERT  the authority's certificate\n"
    "--cert FILE    VESPERCTL_CERT    your certificate, from vesperctl certs client\n"
    "--key FILE     VESPERCTL_KEY     its key";

// Removes them from the front, and passes them to Api::use_tls. Errors: kInvalid.
Status take_tls_options(std::vector<std::string>& words);

}  // namespace vesper::ctl
