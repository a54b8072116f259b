#include "net/api/rest/txn_request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <deque>
#include <ranges>
#include <set>

#include "net/api/rest/key_requests.h"
#include "net/json/base64.h"
#include "net/json/json.h"

namespace vesper::net::api {

namespace {

// A field of a condition or of an operation.
struct Field {
  std::string_view name;
  // The field may also be named NAME_base64.
  bool takes_base64 = false;

  std::string_view json = {};  // empty: the object lacks the field
  bool is_base64 = false;

  bool is_given() const { return !json.empty(); }
};

Error unknown_field(std::string_view name, std::string_view known) {
  constexpr std::size_t kNameBytes = 64;
  return invalid(fmt::format("unknown field {:?}: expected {}", name.substr(0, kNameBytes), known));
}

// Reads the parts of the body. The operations have views into the body and into this object.
class TransactionReader {
 public:
  TransactionReader(std::string_view body, RequestLimits limits) : json_(body), limits_(limits) {}

  Status read() {
    const Status status = read_lists();
    if (status.ok()) json_.end();
    // An error in the JSON itself takes precedence.
    return json_.ok() ? status : invalid("the body is not JSON: " + json_.error());
  }

  std::vector<KeyTransaction::Condition> conditions;
  std::vector<kv::Operation> operations;

 private:
  Status read_lists() {
    constexpr std::string_view kShape = R"({"if": [CONDITION, ...], "then": [OPERATION, ...]})";
    if (json_.peek() != JsonReader::Kind::kObject)
      return invalid(fmt::format("the body is not an object: send {}", kShape));
    bool has_if = false;
    bool has_then = false;
    std::string name;
    for (json_.begin_object(); json_.next_member(name);) {
      if (name != "if" && name != "then") return unknown_field(name, kShape);
      if (std::exchange(name == "if" ? has_if : has_then, true))
        return invalid(fmt::format("the body has the field {:?} twice", name));
      VESPER_TRY(read_list(name));
    }
    if (has_then) return {};
    return invalid(fmt::format(R"(the body lacks the field "then": send {})", kShape));
  }

  Status read_list(std::string_view name) {
    if (json_.peek() != JsonReader::Kind::kArray)
      return invalid(fmt::format("the field {:?} is not an array", name));
    json_.begin_array();
    for (std::size_t index = 0; json_.next_element(); ++index) {
      if (index == limits_.operations) {
        return invalid(
            fmt::format("the field {:?} has more than {} elements: see vesperd "
                        "--max-txn-ops",
                        name, limits_.operations));
      }
      const Status status = name == "if" ? read_condition() : read_operation();
      if (!status.ok())
        return invalid(fmt::format("{}[{}]: {}", name, index, status.error().message));
    }
    return {};
  }

  Status read_fields(std::span<Field> fields) {
    constexpr std::string_view kBase64 = "_base64";
    if (json_.peek() != JsonReader::Kind::kObject) return invalid("expected an object");
    std::string name;
    for (json_.begin_object(); json_.next_member(name);) {
      const bool is_base64 = name.ends_with(kBase64);
      const std::string_view stem(name.data(), name.size() - (is_base64 ? kBase64.size() : 0));
      const auto field = std::ranges::find(fields, stem, &Field::name);
      if (field == fields.end() || (is_base64 && !field->takes_base64)) {
        const auto names = fields | std::views::transform(&Field::name);
        return unknown_field(name, fmt::to_string(fmt::join(names, ", ")));
      }
      if (field->is_given()) return invalid(fmt::format("the field {:?} is given twice", stem));
      field->is_base64 = is_base64;
      json_.value(field->json);
    }
    return json_.ok() ? Status() : invalid(json_.error());
  }

  Result<std::string_view> bytes_of(const Field& field) {
    if (!field.json.starts_with('"')) {
      return invalid(
          fmt::format("{}{} is not a string", field.name, field.is_base64 ? "_base64" : ""));
    }
    if (!field.is_base64 && !field.json.contains('\\'))
      return field.json.substr(1, field.json.size() - 2);
    std::string& text = decoded_.emplace_back();
    VESPER_CHECK(JsonReader(field.json).string(text));
    if (!field.is_base64) return std::string_view(text);
    std::optional<std::string> bytes = from_base64(std::move(text));
    if (!bytes) return invalid(fmt::format("{}_base64 is not base64", field.name));
    return std::string_view(text = std::move(*bytes));
  }

  Result<std::string_view> key_of(const Field& field) {
    Result<std::string_view> key = bytes_of(field);
    if (key.ok() && key.value().empty()) return invalid("the key is empty");
    return key;
  }

  Status read_condition() {
    std::array<Field, 3> fields{{{"key", true}, {"revision"}, {"exists"}}};
    VESPER_TRY(read_fields(fields));
    const auto& [named, revision, exists] = fields;
    if (!named.is_given() || revision.is_given() == exists.is_given())
      return invalid(R"(a condition is {"key": K, "revision": REV} or {"key": K, "exists": BOOL})");
    const Result<std::string_view> key = key_of(named);
    if (!key.ok()) return key.error();
    KeyTransaction::Condition& condition = conditions.emplace_back(std::string(key.value()));
    if (revision.json == "0")
      return invalid(R"(no key has the revision 0: for an absent key, write "exists": false)");
    if (revision.is_given()) return read_number("revision", revision.json, 1, condition.revision);
    if (exists.json != "true" && exists.json != "false")
      return invalid("exists is neither true nor false");
    condition.must_differ = exists.json == "true";
    return {};
  }

  Status read_operation() {
    std::array<Field, 5> fields{
        {{"put", true}, {"delete", true}, {"get", true}, {"value", true}, {"ttl"}}};
    VESPER_TRY(read_fields(fields));
    const auto& [put, erase, get, value, ttl] = fields;
    const std::span verbs = std::span(fields).first(3);
    if (std::ranges::count_if(verbs, &Field::is_given) != 1 || put.is_given() != value.is_given() ||
        (ttl.is_given() && !put.is_given())) {
      return invalid(R"(an operation is {"put": K, "value": V}, also with "ttl", or )"
                     R"({"delete": K}, or {"get": K})");
    }
    const Result<std::string_view> key = key_of(*std::ranges::find_if(verbs, &Field::is_given));
    if (!key.ok()) return key.error();
    if (put.is_given()) return add_put(key.value(), value, ttl);
    const kv::KeyRange keys{key.value(), {}};
    operations.push_back(get.is_given() ? kv::Operation{kv::Range{.keys = keys}}
                                        : kv::Operation{kv::Delete{keys}});
    return {};
  }

  Status add_put(std::string_view key, const Field& value, const Field& ttl) {
    kv::Put put{.key = key, .value = value.json};
    if (ttl.is_given()) VESPER_TRY(read_ttl(ttl.json, put.ttl));
    // A string is stored as its text, which is what etcd's clients expect to read.
    put.is_json = !value.is_base64 && !value.json.starts_with('"');
    if (!put.is_json) {
      const Result<std::string_view> bytes = bytes_of(value);
      if (!bytes.ok()) return bytes.error();
      put.value = bytes.value();
    }
    operations.push_back({put});
    return {};
  }

  JsonReader json_;
  const RequestLimits limits_;
  std::deque<std::string> decoded_;  // a deque does not move its elements
};

}  // namespace

Result<KeyTransaction> KeyTransaction::parse(const HttpRequest& request, RequestLimits limits) {
  if (path_of(request.target).size() + 1 < request.target.size())
    return invalid("/txn takes no query parameter: put everything into the body");
  if (request.if_match || request.if_none_match || request.idempotency_key) {
    return invalid(
        "/txn cannot honour the headers If-Match, If-None-Match and Idempotency-Key: put each "
        "condition into the field \"if\"");
  }
  TransactionReader reader(without_byte_order_mark(request.body), limits);
  VESPER_TRY(reader.read());
  kv::Transaction transaction{.success = std::move(reader.operations)};
  for (const Condition& each : reader.conditions) {
    using enum kv::Compare::Relation;
    const kv::KeyRange keys{each.key, {}};
    transaction.compares.push_back(
        {keys, kv::Target::kRevision, each.must_differ ? kNotEqual : kEqual, each.revision, {}});
    transaction.failure.push_back({kv::Range{.keys = keys, .keys_only = true}});
  }
  service::Execute call({std::move(transaction)});
  return KeyTransaction(std::move(reader.conditions), std::move(call));
}

std::vector<std::string_view> KeyTransaction::failed_keys(const kv::Outcome& outcome) const {
  VESPER_CHECK(outcome.parts.size() == 1 + conditions_.size());
  std::vector<std::string_view> keys;
  std::set<std::string_view> listed;
  for (std::size_t index = 0; index < conditions_.size(); ++index) {
    const Condition& condition = conditions_[index];
    const std::vector<kv::Record>& found = std::get<kv::Ranged>(outcome.parts[1 + index]).records;
    const bool differs = (found.empty() ? 0 : found.front().revision()) != condition.revision;
    if (differs != condition.must_differ && listed.insert(condition.key).second)
      keys.emplace_back(condition.key);
  }
  return keys;
}

}  // namespace vesper::net::api
