#include "apps/etcd_flags/invocation.h"

#include <algorithm>

#include "apps/etcd_flags/yaml_file.h"
#include "apps/spelling.h"
#include "core/base/text.h"
#include "net/disk/input_file.h"

namespace vesper::etcd_start {

namespace {

constexpr std::string_view kVariablePrefix = "ETCD_";
constexpr std::size_t kYamlBytesMax = std::size_t{256} * 1024;

// Returns the name of the flag in `word`, or "" if `word` is not a flag. Like Go's flag parser,
// this accepts one or two leading dashes.
std::string name_in(const std::string& word) {
  if (!word.starts_with('-')) return "";
  return word.substr(0, word.find('=')).substr(word.starts_with("--") ? 2 : 1);
}

const Flag* flag_of_variable(const std::string& entry) {
  if (!entry.starts_with(kVariablePrefix)) return nullptr;
  std::string name =
      ascii_lower_case(entry.substr(0, entry.find('=')).substr(kVariablePrefix.size()));
  std::ranges::replace(name, '_', '-');
  return find_flag(name);
}

std::string unknown_flag(const std::string& name, const Invocation& invocation) {
  if (std::ranges::count(invocation.excluded_options, name) > 0)
    return "--" + name + ": is not a flag of etcd, and cannot be combined with its flags";
  std::vector<std::string> known = flag_names();
  if (name.starts_with("exp")) {
    for (std::string& each : known) each.insert(2, "experimental-");
  }
  for (const auto& [own, type] : invocation.own_options) known.push_back("--" + own);
  return app::unknown_option("--" + name, known, {});
}

Result<Input> read_words(const Invocation& invocation) {
  Input input;
  const std::vector<std::string>& words = invocation.words;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string& word = words[at];
    const std::string name = name_in(word);
    if (word.empty() || word == "--") continue;
    if (name == "h" || name == "help") return Input{.action = Input::Action::kHelp};
    if (name == "version") return Input{.action = Input::Action::kVersion};
    if (word == "grpc-proxy" || word == "gateway")
      return Error{ErrorCode::kInvalid, word + ": vesper has no proxy; use that of etcd"};
    if (name.empty())
      return Error{ErrorCode::kInvalid, escape_unprintable(word) +
                                            ": is not a flag; a boolean is written as --flag=true"};
    const std::string place = "--" + name;
    // --audit-log is read as vesperd's own option, so that --config-file does not replace it.
    const Flag* const flag = name == "audit-log" ? nullptr : find_flag(name);
    if (flag == nullptr && !invocation.own_options.contains(name))
      return Error{ErrorCode::kInvalid, unknown_flag(name, invocation)};
    const bool is_bool = (flag ? flag->type : invocation.own_options.at(name)) == Type::kBool;
    std::string value = "true";
    if (const std::size_t equals = word.find('='); equals != std::string::npos) {
      value = word.substr(equals + 1);
    } else if (!is_bool) {
      // `--flag $X` loses its value if X is unset. The next flag must not become the value then.
      if (++at == words.size() || words[at].starts_with("--"))
        return Error{ErrorCode::kInvalid, place + ": needs a value"};
      value = words[at];
    }
    if (flag != nullptr) {
      VESPER_TRY(input.values.set(*flag, value, place));
    } else if (is_bool) {
      input.own_words.push_back(std::string(place).append("=").append(value));
    } else {
      input.own_words.insert(input.own_words.end(), {place, value});
    }
  }
  return input;
}

// Adds the ETCD_* variables to `values`. The warning about unknown variables omits their values,
// because Helm charts keep passwords in such variables.
Status add_variables(const std::vector<std::string>& environment, Values& values) {
  std::string unknown;
  Status valid;  // an invalid value is ignored if --config-file replaces the variables
  for (const std::string& entry : environment) {
    const std::string name = entry.substr(0, entry.find('='));
    const std::string text = entry.substr(std::min(name.size() + 1, entry.size()));
    if (!name.starts_with(kVariablePrefix) || text.empty()) continue;
    const Flag* const flag = flag_of_variable(entry);
    const bool protects = flag != nullptr && flag->treatment == Treatment::kProtects;
    if (trim_blanks(text).empty() && !protects) continue;
    if (flag == nullptr) {
      unknown += ' ' + name;
      continue;
    }
    const std::string earlier = values.text(flag->name);
    const bool was_set = values.has(flag->name);
    if (was_set && values.has("config-file")) continue;
    Error conflict = values.error(flag->name, name + " has another value; remove one of them");
    if (const Status set = values.set(*flag, text, name); !set.ok()) {
      if (protects) return set.error();
      valid = set;
    }
    if (was_set && earlier != values.text(flag->name)) return conflict;
  }
  if (!valid.ok() && !values.has("config-file")) return valid;
  if (!unknown.empty()) values.warn("ignored, because etcd has no such variables:" + unknown);
  return {};
}

// Whether the value is etcd's default. A switch or a text that is off or empty need not be listed.
bool has_default_value(const Values::Value& value) {
  constexpr std::pair<std::string_view, std::string_view> kDefaults[] = {
      {"auth-token", "simple"},
      {"auth-token-ttl", "300"},
      {"bcrypt-cost", "10"},
      {"host-whitelist", "*"},
      {"tls-min-version", "TLS1.2"}};
  return std::ranges::any_of(kDefaults, [&](const auto& each) {
    return each.first == value.flag->name && each.second == value.text;
  });
}

// Whether the node would be less protected if this setting were ignored.
bool is_protection(const Values::Value& value) {
  return value.flag->treatment == Treatment::kProtects && !has_default_value(value) &&
         value.is_off() == (value.flag->name == "enable-grpc-gateway");
}

Result<Values> replace_by_file(const Values& others) {
  const std::string file = others.text("config-file");
  const auto bytes = net::read_input_file(file, kYamlBytesMax);
  if (!bytes.ok()) return others.error("config-file", bytes.error().message);
  Result<Values> values = parse_yaml_file(file, bytes.value());
  if (!values.ok()) return values;
  for (const auto& [name, value] : others.all()) {
    const bool is_same = values.value().has(name) && values.value().text(name) == value.text;
    if (name == "config-file" || is_same) continue;
    if (is_protection(value))
      return others.error(name, "only " + file + " counts; move it there, or remove it");
    values.value().warn(others.about(name, "ignored, because only " + file + " counts"));
  }
  return values;
}

}  // namespace

bool is_meant_for_etcd(const Invocation& invocation) {
  const std::string& program = invocation.program;
  if (program.substr(program.rfind('/') + 1) == "etcd") return true;
  const std::vector<std::string>& words = invocation.words;
  const auto is_config = [](const std::string& word) { return name_in(word) == "config"; };
  if ((!words.empty() && !words[0].starts_with('-')) || std::ranges::any_of(words, is_config))
    return false;
  const auto is_read_as_etcds = [&](const std::string& word) {
    return find_flag(name_in(word)) != nullptr && !invocation.own_options.contains(name_in(word));
  };
  // vesperd has its own --cors and --initial-cluster-state, which may stand before the id.
  const auto is_only_etcds = [&](const std::string& word) {
    return is_read_as_etcds(word) &&
           !std::ranges::contains(invocation.excluded_options, name_in(word));
  };
  if (std::ranges::any_of(words, is_only_etcds)) return true;
  const Result<Input> input = read_words(invocation);  // fails if the words contain a node id
  return input.ok() && input.value().action == Input::Action::kRun &&
         (std::ranges::any_of(words, is_read_as_etcds) ||
          std::ranges::any_of(invocation.environment, flag_of_variable));
}

Result<Input> read_input(const Invocation& invocation) {
  Result<Input> input = read_words(invocation);
  if (!input.ok() || input.value().action != Input::Action::kRun) return input;
  Values& values = input.value().values;
  VESPER_TRY(add_variables(invocation.environment, values));
  if (!values.has("config-file")) return input;
  Result<Values> of_file = replace_by_file(values);
  if (!of_file.ok()) return of_file.error();
  values = std::move(of_file.value());
  return input;
}

}  // namespace vesper::etcd_start
