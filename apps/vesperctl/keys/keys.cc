// The commands that use etcd's API, in its JSON form: get with options, del, txn, compact, watch
// and lease.
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <iomanip>
#include <iostream>
#include <map>
#include <sstream>
#include <thread>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "core/base/text.h"
#include "core/store/operation.h"
#include "net/json/base64.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

using net::JsonFields;
using net::to_base64;

// --- Requests ---

JsonObject& add_key_range(JsonObject& json, const std::string& key, bool is_prefix) {
  if (!is_prefix) return json.add("key", to_base64(key));
  const std::string zero(1, '\0');
  json.add("key", to_base64(key.empty() ? zero : key));
  return json.add("range_end", to_base64(kv::prefix_end(key)));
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
  JsonObject json;
  json.add("key", to_base64(key)).add("target", name).add("result", relations.at(relation));
  return json.add(field, target == "value" ? to_base64(wanted) : wanted).finish();
}

// put KEY VALUE, get KEY [--prefix], del KEY [--prefix]
std::optional<std::string> operation_of(const std::string& line) {
  std::istringstream in(line);
  std::vector<std::string> words;
  while (!in.eof() && !(in >> std::ws).eof()) {
    if (!(in >> std::quoted(words.emplace_back()))) return std::nullopt;
  }
  JsonObject json;
  if (words.size() == 3 && words[0] == "put") {
    json.object("request_put").add("key", to_base64(words[1]));
    return json.add("value", to_base64(words[2])).finish();
  }
  const bool is_prefix = words.size() == 3 && std::erase(words, "--prefix") == 1;
  if (words.size() != 2 || (words[0] != "get" && words[0] != "del")) return std::nullopt;
  json.object(words[0] == "get" ? "request_range" : "request_delete_range");
  return add_key_range(json, words[1], is_prefix).finish();
}

using TransactionLists = std::array<std::vector<std::string>, 3>;

// Reads the conditions, and the operations for success and for failure. A blank line ends each
// list. Does not wait for the end of the input after the third list, because a person may type it.
Result<TransactionLists> read_lists() {
  constexpr std::string_view kName = "standard input";
  TransactionLists lists;
  std::string bytes;
  std::array<char, 65536> piece{};
  for (std::size_t blank_lines = 0, line_start = 0; blank_lines < lists.size();) {
    const ssize_t count = ::read(STDIN_FILENO, piece.data(), piece.size());
    if (count == 0) break;
    if (count < 0) return invalid(fmt::format("{}: {}", kName, std::strerror(errno)));
    bytes.append(piece.data(), static_cast<std::size_t>(count));
    for (std::size_t end = 0; (end = bytes.find('\n', line_start)) != std::string::npos;
         line_start = end + 1) {
      if (trim_blanks(std::string_view(bytes).substr(line_start, end - line_start)).empty())
        ++blank_lines;
    }
  }
  if (bytes.empty()) return invalid("the standard input is empty; see vesperctl txn --help");
  // Among other line ends, a lone CR is a part of a value, and must not begin another operation.
  const std::vector<std::string> raw_lines = split_exactly(bytes, '\n');
  for (std::size_t i = 0; raw_lines.size() > 1 && i < raw_lines.size(); ++i) {
    if (trim_blanks(raw_lines[i]).find('\r') != std::string_view::npos)
      return error_in_line(kName, i + 1, "a carriage return within the line: pass it with --then");
  }
  const auto lines = decode_lines(kName, bytes);
  if (!lines.ok()) return lines.error();
  std::size_t items = 0;
  for (const auto& [number, text] : lines.value()) {
    const std::size_t blank_lines = number - ++items;
    if (blank_lines >= lists.size())
      return error_in_line(kName, number,
                           "a fourth list: write only one empty line after each list");
    lists[blank_lines].push_back(text);
  }
  return lists;
}

// --- Replies ---

// The error of a stream is an object.
std::string error_in(JsonFields reply, const char* usual) {
  return reply.object("error").text("message", reply.text("error", usual).c_str());
}

void print_keys(JsonFields range, bool keys_only) {
  for (const JsonFields each : range.list("kvs")) {
    std::cout << net::from_base64(each.text("key")).value_or("") << '\n';
    if (!keys_only) std::cout << net::from_base64(each.text("value")).value_or("") << '\n';
  }
}

void print_values(JsonFields range) {
  for (const JsonFields each : range.list("kvs"))
    std::cout << net::from_base64(each.text("value")).value_or("") << '\n';
}

void print_transaction(JsonFields reply) {
  std::cout << (reply["succeeded"].IsTrue() ? "SUCCESS\n" : "FAILURE\n");
  for (const JsonFields each : reply.list("responses")) {
    print_keys(each["response_range"], false);
    if (each["response_put"].IsObject()) std::cout << "OK\n";
    const rapidjson::Value& deleted = each["response_delete_range"];
    if (deleted.IsObject()) std::cout << JsonFields(deleted).text("deleted", "0") << '\n';
  }
}

// One attempt: the node itself waits for a leader. Prints the reply if JSON is wanted.
int ask_store(const StoreCommand& options, const std::string& method, JsonObject& request,
              rapidjson::Document& parsed) {
  // Renewals go on for longer than the timeout, which applies to each of them.
  const Reply reply =
      Api(method == "lease/keepalive" ? options.timeout : time_left_of(options.timeout))
          .send(options.address, "POST", ("/v3/" + method).c_str(), request.finish());
  const bool reads =
      method == "kv/range" || method == "lease/timetolive" || method == "lease/leases";
  const char* const doubt = reads ? "" : "; the request may still take effect";
  if (reply.delivery != Delivery::kAnswered) {
    const bool is_sent = reply.delivery == Delivery::kBroken;
    return unreachable(options.address + (is_sent ? std::string(" did not answer in time") + doubt
                                                  : " cannot be reached"));
  }
  parsed = net::parse_json(reply.body);
  if (options.json) std::cout << reply.body << (reply.body.ends_with('\n') ? "" : "\n");
  if (reply.status == 200 &&
      (JsonFields(parsed)["header"].IsObject() || JsonFields(parsed)["result"].IsObject()))
    return kSuccess;
  const bool is_unknown = reply.status == 503 && reply.outcome != "rejected";
  fail(error_in(parsed, "the reply is not that of a node") + (is_unknown ? doubt : ""));
  return is_unknown ? kUnreachable : kFail;
}

std::int64_t number_in(JsonFields object, const char* name) {
  return std::strtoll(object.text(name).c_str(), nullptr, 10);
}

// --- Commands that go on: they wait for a node that restarts ---

using SteadyClock = std::chrono::steady_clock;
constexpr std::chrono::milliseconds kReconnectPause{200};

struct WatchPrinter {
  const WatchOptions& options;
  std::int64_t next = options.revision;
  std::uint64_t printed = 0;
  bool is_heard = false;  // on this connection
  std::string error = "it cannot be reached";
  std::optional<int> status;

  void take(const std::string& line) {
    const rapidjson::Document parsed = net::parse_json(line);
    const JsonFields result = JsonFields(parsed)["result"];
    error = error_in(parsed, error.c_str());
    if (!JsonFields(parsed)["result"].IsObject()) return;
    is_heard = true;
    if (result["canceled"].IsTrue()) {
      const std::string gone = fmt::format(
          "revision {} is compacted, and the oldest is {}: get the keys, and watch from there",
          next, number_in(result, "compact_revision"));
      fail(result.text("cancel_reason", gone.c_str()));
      status = kFail;
    }
    if (next == 0 || !result["created"].IsTrue())
      next = number_in(result["header"], "revision") + 1;
    if (options.json && !result.list("events").empty()) std::cout << line;
    for (const JsonFields event : result.list("events")) {
      if (!status && !options.json) {
        std::cout << event.text("type", "PUT") << '\n';
        for (const char* part : {"key", "value"}) {
          std::cout << net::from_base64(event.object("kv").text(part)).value_or("") << '\n';
        }
      }
      if (++printed == options.count) status = kSuccess;
    }
    if (!std::cout.flush()) status = kFail;
  }
};

int no_such_lease(std::int64_t id) {
  return fail(fmt::format("lease {:x} has expired, or was never granted", id));
}

int keep_alive(const LeaseOptions& options) {
  for (auto ends = SteadyClock::now();;) {
    const auto asked = SteadyClock::now();
    rapidjson::Document reply;
    if (const int status =
            ask_store(options, "lease/keepalive", JsonObject().add("ID", options.id), reply)) {
      if (SteadyClock::now() >= ends) return status;
      std::this_thread::sleep_for(kReconnectPause);
      continue;
    }
    const std::int64_t seconds = number_in(JsonFields(reply)["result"], "TTL");
    if (seconds <= 0) return no_such_lease(options.id);
    if (!options.json) std::cout << fmt::format("lease {:x} lives for {} s\n", options.id, seconds);
    if (!std::cout.flush() || options.once) return kSuccess;
    ends = asked + std::chrono::seconds(std::min<std::int64_t>(seconds, 86'400));
    std::this_thread::sleep_until(asked + (ends - asked) / 3);
  }
}

// Returns the method.
const char* add_lease_request(const LeaseOptions& options, JsonObject& json) {
  using enum LeaseOptions::Action;
  if (options.action == kList) return "lease/leases";
  if (options.action == kPut) {
    json.add("key", to_base64(options.key)).add("value", to_base64(options.value));
    json.add("lease", options.id);
    return "kv/put";
  }
  json.add("ID", options.id);
  if (options.action == kRevoke) return "lease/revoke";
  options.action == kGrant ? json.add("TTL", options.seconds) : json.add("keys", true);
  return options.action == kGrant ? "lease/grant" : "lease/timetolive";
}

}  // namespace

int run_watch(const WatchOptions& options) {
  constexpr std::chrono::seconds kSilence{60};  // a node sends notices much more often
  WatchPrinter printer{options};
  for (auto gives_up = SteadyClock::now() + options.timeout;;) {
    JsonObject json;
    add_key_range(json.object("create_request"), options.key, options.is_prefix);
    const std::string body =
        json.add("start_revision", printer.next).add("progress_notify", true).finish();
    // A stream may be silent for long, so a short request first shows that the node answers at all.
    if (Api(std::max<std::chrono::milliseconds>(options.timeout, kReconnectPause))
            .send(options.address, "GET", "/version", {})
            .delivery == Delivery::kAnswered) {
      Api::stream(options.address, "/v3/watch", body, kSilence, [&](const std::string& line) {
        printer.take(line);
        return !printer.status;
      });
    }
    if (printer.status) return *printer.status;
    if (std::exchange(printer.is_heard, false)) gives_up = SteadyClock::now() + options.timeout;
    if (SteadyClock::now() >= gives_up) break;
    std::this_thread::sleep_for(kReconnectPause);
  }
  return unreachable(fmt::format("cannot watch at {}: {}; continue at another node with --rev {}",
                                 options.address, printer.error, printer.next));
}

int run_lease(const LeaseOptions& options) {
  using enum LeaseOptions::Action;
  if (options.action == kKeepAlive) return keep_alive(options);
  JsonObject fields;
  const char* const method = add_lease_request(options, fields);
  rapidjson::Document reply;
  if (const int status = ask_store(options, method, fields, reply)) return status;
  if (number_in(reply, "TTL") < 0) return no_such_lease(options.id);
  if (options.json) return kSuccess;
  if (options.action == kGrant) std::cout << fmt::format("{:x}\n", number_in(reply, "ID"));
  if (options.action == kRevoke || options.action == kPut) std::cout << "OK\n";
  if (options.action == kShow) {
    std::cout << fmt::format("{} of {} s left\n", number_in(reply, "TTL"),
                             number_in(reply, "grantedTTL"));
  }
  for (const rapidjson::Value& key : JsonFields(reply).list("keys")) {
    if (key.IsString()) std::cout << net::from_base64(key.GetString()).value_or("") << '\n';
  }
  for (const JsonFields each : JsonFields(reply).list("leases"))
    std::cout << fmt::format("{:x}\n", number_in(each, "ID"));
  return kSuccess;
}

int run_range(const RangeOptions& options) {
  JsonObject fields;
  add_key_range(fields, options.key, options.is_prefix);
  fields.add("revision", options.revision).add("limit", options.limit);
  fields.add("keys_only", options.keys_only).add("count_only", options.count_only);
  rapidjson::Document reply;
  if (const int status = ask_store(options, "kv/range", fields, reply))
    return options.value_only ? kUnreachable : status;  // kFail would claim that the key is absent
  const std::string count = JsonFields(reply).text("count", "0");
  if (!options.json)
    options.value_only ? print_values(reply) : print_keys(reply, options.keys_only);
  if (!options.json && options.count_only) std::cout << count << '\n';
  return count == "0" && !options.is_prefix && !options.count_only ? kFail : kSuccess;
}

int run_delete(const KeysOptions& options) {
  JsonObject fields;
  add_key_range(fields, options.key, options.is_prefix);
  rapidjson::Document reply;
  const int status = ask_store(options, "kv/deleterange", fields, reply);
  if (status == kSuccess && !options.json)
    std::cout << JsonFields(reply).text("deleted", "0") << '\n';
  return status;
}

int run_compact(const CompactOptions& options) {
  rapidjson::Document reply;
  const int status =
      ask_store(options, "kv/compaction", JsonObject().add("revision", options.revision), reply);
  if (status == kSuccess && !options.json)
    std::cout << "compacted revision " << options.revision << '\n';
  return status;
}

int run_transaction(const TransactionOptions& options) {
  TransactionLists lists{options.compares, options.success, options.failure};
  if (lists == TransactionLists()) {
    auto read = read_lists();
    if (!read.ok()) {
      fail(read.error().message);
      return kBadUsage;
    }
    lists = std::move(read.value());
    restart_timeout();
  }
  JsonObject fields;
  for (const auto& list : lists) {
    const bool is_compare = &list == &lists[0];
    fields.array(is_compare ? "compare" : &list == &lists[1] ? "success" : "failure");
    for (const std::string& line : list) {
      const auto json = is_compare ? compare_of(line) : operation_of(line);
      if (!json) {
        fail(fmt::format("'{}' is not {}; see vesperctl txn --help", escape_unprintable(line),
                         is_compare ? "a condition" : "an operation"));
        return kBadUsage;
      }
      fields.element(RawJson{*json});
    }
    fields.end();
  }
  rapidjson::Document reply;
  if (const int status = ask_store(options, "kv/txn", fields, reply)) return status;
  if (!options.json) print_transaction(reply);
  return JsonFields(reply)["succeeded"].IsTrue() ? kSuccess : kFail;
}

}  // namespace vesper::ctl
