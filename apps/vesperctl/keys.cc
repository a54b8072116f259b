// The commands that use etcd's API, in its JSON form: get with options, del, txn and compact.
#include <fmt/format.h>
#include <rapidjson/document.h>

#include <iomanip>
#include <iostream>
#include <map>
#include <sstream>

#include "apps/vesperctl/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/request.h"
#include "net/http/base64.h"

namespace vesper::ctl {

namespace {

// --- Requests ---

std::string bytes_field(std::string_view name, std::string_view bytes) {
  std::string text = fmt::format(R"("{}":")", name);
  net::append_base64(bytes, text);
  return text + '"';
}

std::string keys_fields(const std::string& key, bool is_prefix) {
  if (!is_prefix) return bytes_field("key", key);
  const std::string zero(1, '\0');
  std::string end = key.substr(0, key.find_last_not_of('\xff') + 1);
  if (!end.empty()) end.back() = static_cast<char>(end.back() + 1);
  return bytes_field("key", key.empty() ? zero : key) + ',' +
         bytes_field("range_end", end.empty() ? zero : end);
}

// value("KEY") = "VALUE"
std::optional<std::string> compare_of(const std::string& line) {
  const std::map<std::string, std::pair<const char*, const char*>> targets{
      {"value", {"VALUE", "value"}},
      {"version", {"VERSION", "version"}},
      {"create", {"CREATE", "create_revision"}},
      {"mod", {"MOD", "mod_revision"}},
      {"lease", {"LEASE", "lease"}}};
  const std::map<std::string, const char*> relations{
      {"=", "EQUAL"}, {"!=", "NOT_EQUAL"}, {"<", "LESS"}, {">", "GREATER"}};
  std::istringstream in(line);
  std::string target, key, rest, relation, wanted;
  std::getline(in >> std::ws, target, '(');
  if (in.peek() == '"') in >> std::quoted(key);
  std::getline(in, rest, ')');
  key += rest;
  if (!(in >> relation >> std::quoted(wanted)) || in >> rest) return std::nullopt;
  if (!targets.contains(target) || !relations.contains(relation)) return std::nullopt;
  const auto [name, field] = targets.at(target);
  if (target != "value" && !is_utf8(wanted)) return std::nullopt;
  return fmt::format(R"({{{},"target":"{}","result":"{}",{}}})", bytes_field("key", key), name,
                     relations.at(relation),
                     target == "value" ? bytes_field(field, wanted)
                                       : fmt::format(R"("{}":{})", field, json_string(wanted)));
}

// put KEY VALUE, get KEY [--prefix], del KEY [--prefix]
std::optional<std::string> operation_of(const std::string& line) {
  std::istringstream in(line);
  std::vector<std::string> words;
  while (!in.eof() && !(in >> std::ws).eof()) {
    if (!(in >> std::quoted(words.emplace_back()))) return std::nullopt;
  }
  if (words.size() == 3 && words[0] == "put") {
    return fmt::format(R"({{"request_put":{{{},{}}}}})", bytes_field("key", words[1]),
                       bytes_field("value", words[2]));
  }
  const bool is_prefix = words.size() == 3 && std::erase(words, "--prefix") == 1;
  if (words.size() != 2 || (words[0] != "get" && words[0] != "del")) return std::nullopt;
  return fmt::format(R"({{"request_{}":{{{}}}}})", words[0] == "get" ? "range" : "delete_range",
                     keys_fields(words[1], is_prefix));
}

// --- Replies ---

// Null if it is missing.
const rapidjson::Value& field_in(const rapidjson::Value& object, const char* name) {
  static const rapidjson::Value none;
  return object.IsObject() && object.HasMember(name) ? object[name] : none;
}

std::string text_in(const rapidjson::Value& object, const char* name, const char* usual = "") {
  return field_in(object, name).IsString() ? object[name].GetString() : usual;
}

std::span<const rapidjson::Value> list_in(const rapidjson::Value& object, const char* name) {
  if (!field_in(object, name).IsArray()) return {};
  return {object[name].Begin(), object[name].Size()};
}

void print_keys(const rapidjson::Value& range, bool keys_only) {
  for (const rapidjson::Value& each : list_in(range, "kvs")) {
    std::cout << net::from_base64(text_in(each, "key")).value_or("") << '\n';
    if (!keys_only) std::cout << net::from_base64(text_in(each, "value")).value_or("") << '\n';
  }
}

void print_transaction(const rapidjson::Value& reply) {
  std::cout << (field_in(reply, "succeeded").IsTrue() ? "SUCCESS\n" : "FAILURE\n");
  for (const rapidjson::Value& each : list_in(reply, "responses")) {
    print_keys(field_in(each, "response_range"), false);
    if (field_in(each, "response_put").IsObject()) std::cout << "OK\n";
    const rapidjson::Value& deleted = field_in(each, "response_delete_range");
    if (deleted.IsObject()) std::cout << text_in(deleted, "deleted", "0") << '\n';
  }
}

// One attempt: the node itself waits for a leader. Prints the reply if JSON is wanted.
int ask_store(const StoreCommand& options, const std::string& method, const std::string& fields,
              rapidjson::Document& parsed) {
  const Reply reply =
      Api(options.timeout)
          .send(options.address, "POST", ("/v3/kv/" + method).c_str(), '{' + fields + '}');
  const char* const doubt = method == "range" ? "" : "; the request may still take effect";
  if (reply.delivery != Delivery::kAnswered) {
    const bool is_sent = reply.delivery == Delivery::kBroken;
    fail(options.address +
         (is_sent ? std::string(" did not answer in time") + doubt : " cannot be reached"));
    return kUnreachable;
  }
  parsed.Parse<rapidjson::kParseIterativeFlag>(reply.body.data(), reply.body.size());
  if (options.json) std::cout << reply.body << '\n';
  if (reply.status == 200 && field_in(parsed, "header").IsObject()) return kSuccess;
  const bool is_unknown = reply.status == 503 && reply.outcome != "rejected";
  fail(text_in(parsed, "error", "the reply is not that of a node") + (is_unknown ? doubt : ""));
  return is_unknown ? kUnreachable : kFail;
}

}  // namespace

int run_range(const RangeOptions& options) {
  const std::string fields =
      fmt::format(R"({},"revision":{},"limit":{},"keys_only":{},"count_only":{})",
                  keys_fields(options.key, options.is_prefix), options.revision, options.limit,
                  options.keys_only, options.count_only);
  rapidjson::Document reply;
  if (const int status = ask_store(options, "range", fields, reply)) return status;
  const std::string count = text_in(reply, "count", "0");
  if (!options.json) print_keys(reply, options.keys_only);
  if (!options.json && options.count_only) std::cout << count << '\n';
  return count == "0" && !options.is_prefix && !options.count_only ? kFail : kSuccess;
}

int run_delete(const KeysOptions& options) {
  rapidjson::Document reply;
  const int status =
      ask_store(options, "deleterange", keys_fields(options.key, options.is_prefix), reply);
  if (status == kSuccess && !options.json) std::cout << text_in(reply, "deleted", "0") << '\n';
  return status;
}

int run_compact(const CompactOptions& options) {
  rapidjson::Document reply;
  const int status =
      ask_store(options, "compaction", fmt::format(R"("revision":{})", options.revision), reply);
  if (status == kSuccess && !options.json)
    std::cout << "compacted revision " << options.revision << '\n';
  return status;
}

int run_transaction(const TransactionOptions& options) {
  std::array lists{options.compares, options.success, options.failure};
  const bool reads_input = lists == decltype(lists)();
  for (auto& list : lists) {
    for (std::string line; reads_input && std::getline(std::cin, line) && !line.empty();)
      list.push_back(line);
    const bool is_compare = &list == &lists[0];
    for (std::string& line : list) {
      const auto json = is_compare ? compare_of(line) : operation_of(line);
      if (!json) {
        fail(fmt::format("'{}' is not {}; see vesperctl txn --help", line,
                         is_compare ? "a condition" : "an operation"));
        return kBadUsage;
      }
      line = *json;
    }
  }
  const std::string fields =
      fmt::format(R"("compare":[{}],"success":[{}],"failure":[{}])", fmt::join(lists[0], ","),
                  fmt::join(lists[1], ","), fmt::join(lists[2], ","));
  rapidjson::Document reply;
  if (const int status = ask_store(options, "txn", fields, reply)) return status;
  if (!options.json) print_transaction(reply);
  return field_in(reply, "succeeded").IsTrue() ? kSuccess : kFail;
}

}  // namespace vesper::ctl
