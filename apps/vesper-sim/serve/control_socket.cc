#include "apps/vesper-sim/serve/control_socket.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/text.h"
#include "net/json/json.h"
#include "sim/scenario/text.h"

namespace vesper::app {

namespace {

using ControlKind = sim::inputs::Control::Kind;

constexpr std::string_view kControlPaths[] = {"/step", "/fault", "/calm",
                                              "/test", "/fail",  "/model"};
constexpr ControlKind kKindsOfPaths[] = {ControlKind::kStep, ControlKind::kFault,
                                         ControlKind::kCalm, ControlKind::kTest,
                                         ControlKind::kFail, ControlKind::kModel};

std::string toml_of(net::JsonReader& json);

// Converts each member of a JSON object to TOML's `"KEY" = VALUE`. Null members are left out.
std::vector<std::string> toml_pairs_of(net::JsonReader& json) {
  std::vector<std::string> pairs;
  json.begin_object();
  for (std::string key; json.next_member(key); key.clear()) {
    const std::string value = toml_of(json);
    if (value == "null") continue;
    net::append_json_string(key, pairs.emplace_back());
    pairs.back() += " = " + value;
  }
  return pairs;
}

std::string toml_of(net::JsonReader& json) {
  using enum net::JsonReader::Kind;
  if (json.peek() == kObject) return fmt::format("{{{}}}", fmt::join(toml_pairs_of(json), ", "));
  std::string text;
  if (json.peek() == kArray) {
    for (json.begin_array(); json.next_element();) text += toml_of(json) + ',';
    return '[' + text + ']';
  }
  // Strings are decoded and encoded again, because JSON has escapes that TOML lacks.
  if (std::string plain; json.peek() == kString && json.string(plain)) {
    net::append_json_string(plain, text);
  } else if (std::string_view raw; json.value(raw)) {
    text = raw;
  }
  return text;
}

// Cuts the middle out of a long failure message, so that the message fits into a report.
std::string kept_of_failure(std::string_view message) {
  constexpr std::size_t kPartBytes = 1900;
  if (message.size() <= 2 * kPartBytes + 100) return std::string(message);
  const std::size_t from = start_of_character(message, kPartBytes);
  const std::size_t to = start_of_character(message, message.size() - kPartBytes);
  return fmt::format("{} [{}{} {}", message.substr(0, from), to - from, kMarkOfCut,
                     message.substr(to));
}

Result<std::string> control_text_of(ControlKind kind, std::string_view body) {
  if (kind == ControlKind::kCalm) return std::string(body);
  if (kind == ControlKind::kFail) return kept_of_failure(body);
  body = trim_blanks(body);
  if (kind == ControlKind::kTest) {
    if (!body.empty() && !body.contains('\n') && net::is_utf8(body)) return std::string(body);
    return Error{ErrorCode::kInvalid, "the body must be the test's name: one line of UTF-8"};
  }
  net::JsonReader json(body);
  // Validate the whole body first. The validation refuses deep nesting, which bounds the recursion
  // of toml_of().
  if (std::string_view raw; json.value(raw) && json.end()) json = net::JsonReader(body);
  std::vector<std::string> pairs = toml_pairs_of(json);
  if (!json.ok()) return invalid("the body must be a JSON object: " + json.error());
  const auto is_trigger = [](std::string_view pair) {
    return std::ranges::count(sim::kNames<sim::Trigger>, pair.substr(1, pair.find('"', 1) - 1)) > 0;
  };
  if (kind == ControlKind::kStep && std::ranges::none_of(pairs, is_trigger))
    pairs.emplace_back("after = '0s'");
  return fmt::format("{}", fmt::join(pairs, "\n"));
}

}  // namespace

std::optional<net::HttpReply> ControlSocket::handle(net::HttpTicket ticket,
                                                    net::HttpRequest request) {
  const auto* const path = std::ranges::find(kControlPaths, request.target);
  const bool is_known = path != std::end(kControlPaths);
  if (!is_known || request.method != "POST")
    return net::error_reply(is_known ? 405 : 404,
                            fmt::format("POST to one of {}", fmt::join(kControlPaths, ", ")));
  const auto kind = kKindsOfPaths[path - kControlPaths];
  const Result<std::string> text = control_text_of(kind, request.body);
  if (!text.ok()) return net::error_reply(400, text.error().message);
  waiting_.emplace(++requests_, ticket);
  pass(requests_, sim::inputs::Control{kind, text.value()});
  return std::nullopt;
}

void ControlSocket::on_end(std::uint64_t call, const service::Ending& ending) {
  server_->answer(waiting_.extract(call).mapped(),
                  ending.error ? net::error_reply(400, ending.error->message)
                               : net::HttpReply{.body = net::JsonBody("success").finish()});
}

}  // namespace vesper::app
