// The commands that use etcd's API, in its JSON form: del, txn, compact, watch and lease.
#include <fmt/format.h>

#include <iostream>
#include <thread>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/keys/standard_input.h"
#include "apps/vesperctl/keys/store_request.h"
#include "apps/vesperctl/keys/transaction_text.h"
#include "net/json/base64.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

using net::JsonFields;
using net::to_base64;

// --- Replies ---

void print_key(JsonFields pair) {
  for (const char* part : {"key", "value"})
    std::cout << net::from_base64(pair.text(part)).value_or("") << '\n';
}

void print_transaction(JsonFields reply) {
  std::cout << (reply["succeeded"].IsTrue() ? "SUCCESS\n" : "FAILURE\n");
  for (const JsonFields each : reply.list("responses")) {
    for (const JsonFields pair : each.object("response_range").list("kvs")) print_key(pair);
    if (each["response_put"].IsObject()) std::cout << "OK\n";
    const rapidjson::Value& replaced = each.object("response_put")["prev_kv"];
    if (replaced.IsObject()) print_key(replaced);
    const rapidjson::Value& deleted = each["response_delete_range"];
    if (deleted.IsObject()) std::cout << JsonFields(deleted).text("deleted", "0") << '\n';
    for (const JsonFields pair : JsonFields(deleted).list("prev_kvs")) print_key(pair);
  }
}

// Returns an ExitStatus. Prints the reply if JSON is wanted.
int ask_store(const StoreCommand& options, const std::string& method, JsonObject& request,
              rapidjson::Document& parsed) {
  StoreReply reply = send_to_store(options, method, request);
  print_if_json(options, reply);
  parsed = std::move(reply.parsed);
  return reply.status;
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
          next, int64_in(result, "compact_revision"));
      fail(result.text("cancel_reason", gone.c_str()));
      status = kFail;
    }
    if (next == 0 || !result["created"].IsTrue()) next = int64_in(result["header"], "revision") + 1;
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
    const std::int64_t seconds = int64_in(JsonFields(reply)["result"], "TTL");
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
  if (int64_in(reply, "TTL") < 0) return no_such_lease(options.id);
  if (options.json) return kSuccess;
  if (options.action == kGrant) std::cout << fmt::format("{:x}\n", int64_in(reply, "ID"));
  if (options.action == kRevoke || options.action == kPut) std::cout << "OK\n";
  if (options.action == kShow) {
    std::cout << fmt::format("{} of {} s left\n", int64_in(reply, "TTL"),
                             int64_in(reply, "grantedTTL"));
  }
  for (const rapidjson::Value& key : JsonFields(reply).list("keys")) {
    if (key.IsString()) std::cout << net::from_base64(key.GetString()).value_or("") << '\n';
  }
  for (const JsonFields each : JsonFields(reply).list("leases"))
    std::cout << fmt::format("{:x}\n", int64_in(each, "ID"));
  return kSuccess;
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
    auto read = read_lists_from_input(options.timeout);
    if (!read.ok()) {
      fail(read.error().message);
      return kBadUsage;
    }
    lists = std::move(read.value());
    restart_timeout();
  } else if (options.compares.empty() && !options.failure.empty()) {
    fail("--else needs --if. With these options, txn does not read its standard input");
    return kBadUsage;
  } else if (options.success.empty() && options.failure.empty() && has_own_input()) {
    fail("with --if, txn does not read its standard input: give the operations with --then");
    return kBadUsage;
  }
  JsonObject fields;
  if (const Status added = add_transaction(fields, lists); !added.ok()) {
    fail(added.error().message);
    return kBadUsage;
  }
  rapidjson::Document reply;
  // kFail would claim that a condition is false.
  if (ask_store(options, "kv/txn", fields, reply) != kSuccess) return kUnreachable;
  if (!options.json) print_transaction(reply);
  return JsonFields(reply)["succeeded"].IsTrue() ? kSuccess : kFail;
}

}  // namespace vesper::ctl
