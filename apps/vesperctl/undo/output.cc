#include "apps/vesperctl/undo/output.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <protozero/exception.hpp>

#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/text.h"
#include "net/json/base64.h"

namespace vesper::ctl::undoing {

std::string printable(std::string_view bytes) {
  return fmt::format("{:?}", bytes);
}

std::string excerpt(std::string_view value, std::string_view other) {
  constexpr std::size_t kShown = 48;
  if (value.size() <= kShown) return printable(value);
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(value, other).in1 - value.begin());
  const std::size_t first = same < kShown / 2 ? 0 : start_of_character(value, same - kShown / 4);
  const std::size_t end = start_of_character(value, first + kShown);
  return fmt::format("{}{}{} ({} bytes)", first > 0 ? "..." : "",
                     printable(value.substr(first, end - first)), end < value.size() ? "..." : "",
                     value.size());
}

RawJson base64_json(std::string_view bytes) {
  RawJson json{"\""};
  json.text.reserve(net::base64_size(bytes.size()) + 2);
  net::append_base64(bytes, json.text);
  json.text += '"';
  return json;
}

Status flush_output() {
  if (std::cout.flush()) return {};
  return Error{ErrorCode::kIo, "cannot write to the standard output"};
}

int exit_status_of(const std::function<Result<int>()>& command) {
  try {
    const Result<int> status = command();
    std::cout.flush();
    if (status.ok()) return status.value();
    std::string why = status.error().message;
    if (why.ends_with("permission denied"))
      why += ". Name only keys that this user has rights for (--prefix), or another --user";
    if (why.ends_with("user name is empty")) why += ". Log in with --user";
    fail(why);
    return status.error().code == ErrorCode::kUnavailable ? kUnreachable : kFail;
  } catch (const protozero::exception& error) {
    return fail(std::string("a reply is not that of etcd's API: ") + error.what());
  }
}

}  // namespace vesper::ctl::undoing
