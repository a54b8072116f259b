// Completes the addresses that people give to vesperd and vesperctl, which may omit the scheme.
#pragma once

#include <string_view>

#include "net/address/ip_list.h"

namespace vesper::app {

using net::with_scheme;

// Whether the word is a valid address without a scheme. A key such as user:1 also has this form.
inline bool is_host_and_port(std::string_view word) {
  return word.find("://") == std::string_view::npos && !word.starts_with('-') &&
         net::parse_address(with_scheme(word, "http")).ok();
}

}  // namespace vesper::app
