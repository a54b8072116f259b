#include "apps/vesperctl/keys/transaction_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "apps/spelling.h"
#include "apps/vesperctl/keys/quoted_words.h"
#include "core/base/text.h"
#include "core/store/operation.h"
#include "net/json/base64.h"

namespace vesper::ctl {

namespace {

Result<std::int64_t> number_of_word(std::string_view word, int base) {
  if (const auto number = parse_integer<std::int64_t>(word.substr(word.starts_with('+')), base))
    return *number;
  return invalid(fmt::format("'{}' is not a {} number of 64 bits", escape_unprintable(word),
                             base == 16 ? "hexadecimal" : "decimal"));
}

// --- Conditions ---

struct CompareTarget {
  std::string_view word;
  std::string_view short_word;
  const char* name;
  const char* field;
  int base;  // 0: the target is not a number
};
constexpr std::array<CompareTarget, 5> kCompareTargets{{
    {"value", "val", "VALUE", "value", 0},
    {"version", "ver", "VERSION", "version", 10},
    {"create", "c", "CREATE", "create_revision", 10},
    {"mod", "m", "MOD", "mod_revision", 10},
    {"lease", "lease", "LEASE", "lease", 16},
}};

// value("KEY") = "VALUE"
Result<std::string> compare_of(const std::string& line) {
  const std::map<std::string, const char*> relations{
      {"=", "EQUAL"}, {"!=", "NOT_EQUAL"}, {"<", "LESS"}, {">", "GREATER"}};
  const Error misshapen = invalid(R"(expected a form such as value("KEY") = "VALUE")");
  WordReader in(line, "\"'`");
  const Result<std::string> name = in.word("(");
  if (!name.ok() || !in.take('(')) return misshapen;
  const auto target = std::ranges::find_if(kCompareTargets, [&](const CompareTarget& each) {
    return each.word == name.value() || each.short_word == name.value();
  });
  if (target == kCompareTargets.end())
    return invalid("expected value, version, create, mod or lease");
  const Result<std::string> key = in.word(")");
  if (!key.ok()) return key.error();
  if (!in.take(')')) return misshapen;
  const Result<std::string> relation = in.word();
  if (!relation.ok() || !relations.contains(relation.value()))
    return invalid("expected =, !=, < or >, with a blank after it");
  const Result<std::string> wanted = in.word();
  if (!wanted.ok()) return wanted.error();
  if (!in.is_at_end()) return invalid("there is text after the value");

  JsonObject json;
  json.add("key", net::to_base64(key.value())).add("target", target->name);
  json.add("result", relations.at(relation.value()));
  if (target->base == 0) return json.add(target->field, net::to_base64(wanted.value())).finish();
  const Result<std::int64_t> number = number_of_word(wanted.value(), target->base);
  if (!number.ok()) return number.error();
  return json.add(target->field, number.value()).finish();
}

// --- Operations ---

enum class FlagType : std::uint8_t { kSwitch, kDecimal, kHexadecimal, kChoice };

struct OperationFlag {
  std::string_view operations;
  std::string_view name;
  FlagType type;
  const char* field;  // nullptr: the flag changes the range of keys
  std::string_view choices = {};
};
constexpr std::array<OperationFlag, 13> kOperationFlags{{
    {"put", "--lease", FlagType::kHexadecimal, "lease"},
    {"put", "--ignore-value", FlagType::kSwitch, "ignore_value"},
    {"put", "--ignore-lease", FlagType::kSwitch, "ignore_lease"},
    {"put del", "--prev-kv", FlagType::kSwitch, "prev_kv"},
    {"get del", "--prefix", FlagType::kSwitch, nullptr},
    {"get del", "--from-key", FlagType::kSwitch, nullptr},
    {"del", "--range", FlagType::kSwitch, nullptr},
    {"del", "--all", FlagType::kSwitch, nullptr},
    {"get", "--keys-only", FlagType::kSwitch, "keys_only"},
    {"get", "--limit", FlagType::kDecimal, "limit"},
    {"get", "--rev", FlagType::kDecimal, "revision"},
    {"get", "--order", FlagType::kChoice, "sort_order", "none,ascend,descend"},
    {"get", "--sort-by", FlagType::kChoice, "sort_target", "key,version,create,modify,value"},
}};

struct OperationLine {
  std::string name;
  std::vector<std::string> arguments;
  // A switch is 0 or 1, and a choice is its number in etcd's API.
  std::map<const OperationFlag*, std::int64_t> flags;

  bool has(std::string_view flag) const {
    return std::ranges::any_of(
        flags, [&](const auto& each) { return each.first->name == flag && each.second != 0; });
  }
};

Result<const OperationFlag*> find_operation_flag(const std::string& operation,
                                                 const std::string& name) {
  std::vector<std::string_view> known;
  for (const OperationFlag& flag : kOperationFlags) {
    if (!flag.operations.contains(operation)) continue;
    if (flag.name == name) return &flag;
    known.push_back(flag.name);
  }
  return invalid(
      fmt::format("{} has no flag {}, only {}. Write -- before a key or value that begins with -",
                  operation, escape_unprintable(name), fmt::join(known, ", ")));
}

Result<std::int64_t> value_of_flag(const OperationFlag& flag, const std::string& text) {
  if (flag.type == FlagType::kHexadecimal) return number_of_word(text, 16);
  if (flag.type == FlagType::kDecimal) {
    // etcdctl would read such a number as octal.
    if (text.size() > 1 && text[0] == '0')
      return invalid(fmt::format("{} needs a number without leading zeros", flag.name));
    return number_of_word(text, 10);
  }
  const std::vector<std::string> choices =
      split(flag.type == FlagType::kSwitch ? "false,true" : flag.choices);
  const auto chosen = std::ranges::find(choices, ascii_lower_case(text));
  if (chosen != choices.end()) return std::int64_t{chosen - choices.begin()};
  return invalid(fmt::format("{} needs one of {}", flag.name, fmt::join(choices, ", ")));
}

// `word` is --NAME or --NAME=VALUE. The value may also be the next word.
Status read_operation_flag(const std::string& word, WordReader& in, OperationLine& operation) {
  const std::size_t equals = word.find('=');
  const auto flag = find_operation_flag(operation.name, word.substr(0, equals));
  if (!flag.ok()) return flag.error();
  Result<std::string> text = std::string("true");
  if (equals != std::string::npos) {
    text = word.substr(equals + 1);
  } else if (flag.value()->type != FlagType::kSwitch) {
    text = in.word();
  }
  if (!text.ok()) return text.error();
  const Result<std::int64_t> value = value_of_flag(*flag.value(), text.value());
  if (!value.ok()) return value.error();
  operation.flags[flag.value()] = value.value();
  return {};
}

// As in etcdctl, quotes do not keep a word from being a flag.
Status read_operation_line(const std::string& line, OperationLine& operation) {
  WordReader in(line, "\"'");
  if (const Result<std::string> name = in.word(); name.ok()) operation.name = name.value();
  if (operation.name != "put" && operation.name != "get" && operation.name != "del")
    return invalid("expected put, get or del");
  for (bool takes_flags = true; !in.is_at_end();) {
    const Result<std::string> word = in.word();
    if (!word.ok()) return word.error();
    if (takes_flags && word.value() == "--") {
      takes_flags = false;
    } else if (takes_flags && app::looks_like_option(word.value())) {
      VESPER_TRY(read_operation_flag(word.value(), in, operation));
    } else {
      operation.arguments.push_back(word.value());
    }
  }
  return {};
}

Status add_put_arguments(JsonObject& json, const OperationLine& put) {
  const bool has_value = !put.has("--ignore-value");
  if (put.arguments.size() != (has_value ? 2U : 1U)) {
    return invalid(has_value ? "put needs KEY and VALUE, in quotes if they have blanks"
                             : "put --ignore-value needs only KEY");
  }
  json.add("key", net::to_base64(put.arguments[0]));
  if (has_value) json.add("value", net::to_base64(put.arguments[1]));
  return {};
}

// An unset variable, or a key with a blank, must not select more keys than the user means.
Status refuse_widened_delete(const OperationLine& del) {
  const std::vector<std::string>& keys = del.arguments;
  const bool has_end = keys.size() == 2;
  const std::string zero(1, '\0');
  if (std::ranges::contains(keys, ""))
    return invalid("a key is empty. To delete all keys, write del --all");
  if (keys[0] == zero && (del.has("--from-key") || (has_end && keys[1] == zero)))
    return invalid("to delete all keys, write del --all");
  if (has_end == del.has("--range")) return {};
  return invalid(has_end ? "del takes one KEY, in quotes if the key has blanks. To delete all keys "
                           "from the first word up to the second, add --range"
                         : "--range needs KEY and RANGE_END");
}

Status add_range_arguments(JsonObject& json, const OperationLine& range) {
  const bool is_prefix = range.has("--prefix");
  const bool is_open = range.has("--from-key");
  if (range.has("--all")) {
    if (!range.arguments.empty() || is_prefix || is_open || range.has("--range"))
      return invalid("--all excludes KEY, --prefix, --from-key and --range");
    add_key_range(json, "", /*is_prefix=*/true);
    return {};
  }
  if (range.arguments.empty() || range.arguments.size() + is_prefix + is_open > 2)
    return invalid(range.name +
                   " needs KEY, and at most one of RANGE_END, --prefix and --from-key");
  if (range.name == "del") VESPER_TRY(refuse_widened_delete(range));
  const std::string& key = range.arguments[0];
  const std::string zero(1, '\0');
  add_key_range(json, is_open && key.empty() ? zero : key, is_prefix);
  if (is_open) json.add("range_end", net::to_base64(zero));
  if (range.arguments.size() == 2) json.add("range_end", net::to_base64(range.arguments[1]));
  return {};
}

Result<std::string> operation_of(const std::string& line) {
  OperationLine operation;
  VESPER_TRY(read_operation_line(line, operation));
  JsonObject json;
  if (operation.name == "put") {
    VESPER_TRY(add_put_arguments(json.object("request_put"), operation));
  } else {
    json.object(operation.name == "get" ? "request_range" : "request_delete_range");
    VESPER_TRY(add_range_arguments(json, operation));
  }
  for (const auto& [flag, value] : operation.flags) {
    if (flag->field == nullptr) continue;
    flag->type == FlagType::kSwitch ? json.add(flag->field, value != 0)
                                    : json.add(flag->field, value);
  }
  return json.finish();
}

}  // namespace

Status add_transaction(JsonObject& json, const TransactionLists& lists) {
  for (const auto& list : lists) {
    const bool is_compare = &list == &lists[0];
    json.array(is_compare ? "compare" : &list == &lists[1] ? "success" : "failure");
    for (const std::string& line : list) {
      const Result<std::string> item = is_compare ? compare_of(line) : operation_of(line);
      if (!item.ok()) {
        return invalid(
            fmt::format("'{}' is not {}: {}; see vesperctl txn --help", escape_unprintable(line),
                        is_compare ? "a condition" : "an operation", item.error().message));
      }
      json.element(RawJson{item.value()});
    }
    json.end();
  }
  return {};
}

JsonObject& add_key_range(JsonObject& json, const std::string& key, bool is_prefix) {
  if (!is_prefix) return json.add("key", net::to_base64(key));
  const std::string zero(1, '\0');
  json.add("key", net::to_base64(key.empty() ? zero : key));
  return json.add("range_end", net::to_base64(kv::prefix_end(key)));
}

}  // namespace vesper::ctl
