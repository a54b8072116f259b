#include "apps/vesperctl/keys/words.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>

#include "apps/typed_address.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/client/endpoints.h"
#include "core/base/text.h"
#include "net/address/ip_list.h"

namespace vesper::ctl {

namespace {

using Words = std::span<const std::string>;

constexpr std::string_view kTimeout = "--timeout";
constexpr std::string_view kTimeoutIs = "--timeout=";
constexpr std::string_view kFollower = "--follower";

Form form_of(Words words) {
  if (words.empty()) return Form::kAny;
  return words[0] == "get" ? Form::kGet : words[0] == "put" ? Form::kPut : Form::kAny;
}

bool is_timeout(const std::string& word) {
  return word == kTimeout || word.starts_with(kTimeoutIs);
}

bool is_bare_number(const std::string& text) {
  char* end = nullptr;
  static_cast<void>(std::strtod(text.c_str(), &end));
  return end != text.c_str() && trim_blanks(end).empty();
}

Status read_timeout(std::string_view text, RequestOptions& options) {
  // A user who writes 5.0 probably means seconds.
  if (is_bare_number(std::string(text)) && !std::ranges::all_of(text, is_digit)) {
    return invalid("--timeout: '" + escape_unprintable(text) +
                   "' needs a unit, as in 1.5s, or must be whole milliseconds from 0 to " +
                   std::to_string(kTimeouts.max));
  }
  const auto ms = app::parse_quantity(text, kTimeouts);
  if (!ms.ok()) return invalid("--timeout: " + ms.error().message);
  options.timeout = std::chrono::milliseconds(ms.value());
  return {};
}

// Options before the address. --follower is accepted only there: after KEY it may be a VALUE.
Status take_leading(Words& words, Form form, RequestOptions& options) {
  while (!words.empty() && (is_timeout(words[0]) || words[0] == kFollower)) {
    if (words[0] == kFollower) {
      if (form != Form::kGet) return invalid("--follower works only with get");
      options.at_follower = true;
      words = words.subspan(1);
      continue;
    }
    const bool is_one_word = words[0] != kTimeout;
    if (!is_one_word && words.size() == 1) return invalid("--timeout needs a time, such as 30s");
    VESPER_TRY(read_timeout(is_one_word ? std::string_view(words[0]).substr(kTimeoutIs.size())
                                        : std::string_view(words[1]),
                            options));
    words = words.subspan(is_one_word ? 1 : 2);
  }
  return {};
}

// An option after KEY [VALUE]. Its last word must be the third or later, because the second may be
// a VALUE; a get has no VALUE.
Status take_trailing(Words& words, Form form, RequestOptions& options) {
  // A put always prints JSON, so --json changes nothing.
  if (form == Form::kPut && words.size() >= 3 && words.back() == "--json")
    words = words.first(words.size() - 1);
  const std::size_t count = words.size();
  if (count >= (form == Form::kGet ? 2 : 3) && words.back().starts_with(kTimeoutIs)) {
    VESPER_TRY(read_timeout(std::string_view(words.back()).substr(kTimeoutIs.size()), options));
    words = words.first(count - 1);
  } else if (count >= 3 && words[count - 2] == kTimeout) {
    VESPER_TRY(read_timeout(words.back(), options));
    words = words.first(count - 2);
  }
  return {};
}

bool has_piped_input() {
  struct stat input {};
  return ::fstat(STDIN_FILENO, &input) == 0 && (S_ISFIFO(input.st_mode) || S_ISREG(input.st_mode));
}

// Not a negative number, and not the dashes that begin a PEM or YAML text.
bool is_named_like_option(const std::string& word) {
  return word == "-h" ||
         (word.size() > 2 && word.starts_with("--") && word[2] >= 'a' && word[2] <= 'z');
}

// Unlike user:1, such a word is rarely a key.
bool is_qualified_address(const std::string& word) {
  return app::is_host_and_port(word) &&
         (word.find_first_of(".[") != std::string::npos || word.starts_with("localhost:"));
}

// Returns KEY [VALUE], without the options after them, and without a -- before one of them. A -- in
// the place of the last argument is that argument.
Result<std::vector<std::string>> take_arguments(Words words, Form form, RequestOptions& options) {
  const std::size_t most = form == Form::kGet ? 1 : 2;
  const auto has_separator = [&] {
    return words.size() == most + 1 && std::ranges::count(words.first(most), "--") > 0;
  };
  const bool ends_with_value = form != Form::kGet && has_separator() && words[1] == "--";
  if (!ends_with_value) VESPER_TRY(take_trailing(words, form, options));
  std::vector<std::string> arguments(words.begin(), words.end());
  if (has_separator()) {
    arguments.erase(std::ranges::find(arguments, "--"));
  } else if (form != Form::kGet && arguments.size() == 2) {
    if (form == Form::kPut && arguments[0] == "--" && has_piped_input())
      return std::vector{arguments[1]};
    if (is_named_like_option(arguments[1])) {
      return invalid(escape_unprintable(arguments[1].substr(0, arguments[1].find('='))) +
                     " would become the VALUE. To read the key, use vesperctl get. For a put, "
                     "write options first. To store such a VALUE, write -- before it");
    }
    if (options.address.empty() && is_qualified_address(arguments[0]) && has_piped_input()) {
      return invalid(fmt::format(
          "'{}' could be the KEY, or the ADDRESS for the VALUE on standard input. For an address, "
          "write {}. For a key, write -- before the VALUE",
          arguments[0], full_address(arguments[0])));
    }
  }
  return arguments;
}

Status check_text(const char* name, const std::string& text) {
  if (!is_utf8(text)) return invalid(std::string(name) + " is not UTF-8, which JSON requires");
  return {};
}

constexpr std::array kRangeOptions{"--prefix",     "--rev",  "--limit",     "--keys-only",
                                   "--count-only", "--json", "--value-only"};

bool is_range_option(const std::string& word) {
  return std::count(kRangeOptions.begin(), kRangeOptions.end(), word.substr(0, word.find('='))) > 0;
}

Error unknown_request_option(const std::string& word, Form form) {
  std::vector<std::string> known{std::string(kTimeout), "--help", "-h"};
  if (form == Form::kGet) known.insert(known.end(), kRangeOptions.begin(), kRangeOptions.end());
  return invalid(app::unknown_option(word, known, misplaced_options()));
}

Status read_address(const std::string& word, RequestOptions& options) {
  options.address.clear();
  for (const std::string& each : split_exactly(word)) {
    const auto address = net::parse_address(full_address(each));
    if (!address.ok()) return invalid("ADDRESS " + escape_unprintable(address.error().message));
    options.address += (options.address.empty() ? "" : ",") + address.value().line;
  }
  return {};
}

// After get or put, host:port may be a KEY such as user:1. That word is the address only if there
// would be too many words otherwise.
bool begins_with_address(Words words, Form form) {
  if (looks_like_address(words[0])) return true;
  if (!app::is_host_and_port(words[0])) return false;
  RequestOptions unused;
  const auto arguments = take_arguments(words, form, unused);
  return arguments.ok() && arguments.value().size() > (form == Form::kGet ? 1U : 2U) &&
         !app::looks_like_option(words[1]);
}

// Explains why there are more words than KEY and VALUE.
Error excess_words(Words words, Form form, RequestOptions options) {
  const auto option = std::find_if(words.begin(), words.end(), app::looks_like_option);
  if (option != words.end()) return unknown_request_option(*option, form);
  if (options.address.empty() && words[0].find(':') != std::string::npos) {
    const std::vector<std::string> listed = split_exactly(words[0]);
    if (listed.size() > 1 && std::ranges::all_of(listed, app::is_host_and_port))
      return invalid("a list of addresses could be a KEY, so begin it with http:// or https://");
    if (const Status read = read_address(words[0], options); !read.ok()) return read.error();
  }
  if (words.size() == 2) return invalid("get takes no VALUE");
  return invalid("'" + escape_unprintable(words[2]) + "' is an unexpected argument");
}

}  // namespace

const app::MisplacedOptions& misplaced_options() {
  // take_credentials() takes these options anywhere. They are listed here for a mistyped one.
  constexpr const char* kFirst = "must come before --";
  static const app::MisplacedOptions kOptions{
      {"--cacert", kFirst},
      {"--cert", kFirst},
      {"--key", kFirst},
      {"--user", kFirst},
      {"--follower", "works only directly after get, and without range options"},
      {"--endpoints",
       "is a flag of etcdctl: give ADDRESS after the command, or set VESPER_ENDPOINTS"}};
  return kOptions;
}

bool looks_like_address(const std::string& word) {
  const std::string address = net::tidy_address(word);
  return address.starts_with("http://") || address.starts_with("https://");
}

bool is_request(Words words) {
  if (words.empty()) return false;
  if (form_of(words) == Form::kGet && std::any_of(words.begin(), words.end(), is_range_option)) {
    // Only after -- can that word be the KEY. In `get ADDRESS --value-only`, the KEY is missing.
    return std::ranges::contains(words, "--") && parse_request(words).ok();
  }
  return form_of(words) != Form::kAny || words[0].starts_with("http") ||
         app::is_host_and_port(words[0]) || is_timeout(words[0]) || words[0] == kFollower;
}

bool is_request_help(Words words) {
  if (words.size() != 2) return false;
  return words[1] == "--help" || (words[1] == "-h" && form_of(words) != Form::kAny);
}

Result<RequestOptions> parse_request(Words words) {
  RequestOptions options;
  const Form form = form_of(words);
  if (form != Form::kAny) words = words.subspan(1);
  VESPER_TRY(take_leading(words, form, options));
  if (words.empty())
    return invalid(form == Form::kAny ? "ADDRESS is missing: give it as http://host:port"
                                      : "KEY is missing");
  if (app::looks_like_option(words[0])) return unknown_request_option(words[0], form);
  // Without get or put, the address is required: a mistyped command must not become a KEY.
  if (form == Form::kAny || begins_with_address(words, form)) {
    VESPER_TRY(refuse_possible_key(words[0]));
    VESPER_TRY(read_address(words[0], options));
    words = words.subspan(1);
  }

  const auto arguments = take_arguments(words, form, options);
  if (!arguments.ok()) return arguments.error();
  words = arguments.value();
  if (words.empty()) return invalid("KEY is missing after ADDRESS");
  if (words.size() > (form == Form::kGet ? 1U : 2U)) return excess_words(words, form, options);
  options.key = words[0];
  if (options.key.empty()) return invalid("KEY is empty");
  VESPER_TRY(check_text("KEY", options.key));
  options.reads_value = words.size() == 1 && form == Form::kPut;
  if (words.size() == 2) {
    options.value = words[1];
    VESPER_TRY(check_text("VALUE", *options.value));
  }
  return options;
}

}  // namespace vesper::ctl
