#include "apps/vesperctl/client/api.h"

#include <fmt/format.h>
#include <rapidjson/stringbuffer.h>
#include <rapidjson/writer.h>

#include <algorithm>
#include <mutex>
#include <set>
#include <utility>

#include "apps/vesperctl/client/http_connection.h"
#include "net/address/ip_list.h"
#include "net/http/client.h"
#include "net/json/base64.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

// Reads numbers as strings, so that they keep all digits. null: it is not JSON.
rapidjson::Document parse(const std::string& body) {
  return net::parse_json<rapidjson::kParseNumbersAsStringsFlag |
                         rapidjson::kParseValidateEncodingFlag>(body);
}

// A string, or the digits of a number.
std::optional<std::string> text(const rapidjson::Value& value) {
  if (!value.IsString()) return std::nullopt;
  return std::string(value.GetString(), value.GetStringLength());
}

net::TlsContext tls_of_process;
std::string authorization_of_process;

using ApiClock = std::chrono::steady_clock;
ApiClock::time_point start_of_process = ApiClock::now();

std::unique_ptr<HttpConnection> connection_to(const net::NodeAddress& to) {
  return std::make_unique<HttpConnection>(to, to.is_tls() ? Api::tls().get() : nullptr);
}

httplib::Result send_over(HttpConnection& connection, httplib::Request& request,
                          Api::Password password, const HttpConnection::Limits& limits) {
  const bool is_trusted = password == Api::Password::kSent;
  if (is_trusted && !Api::authorization().empty())
    request.set_header("Authorization", Api::authorization());
  httplib::Result result = connection.send(request, limits);
  if (!result && is_trusted) report_tls_problem(connection.url(), connection.tls_problem());
  return result;
}

}  // namespace

void read_body(Reply& reply) {
  const rapidjson::Document document = parse(reply.body);
  reply.is_success = reply.status == 200 && text(net::JsonFields(document)["code"]) == "success";
  if (!reply.is_success)
    reply.redirect = text(net::JsonFields(document).object("payload")["message"]);
}

std::string refusal_in(const Reply& reply) {
  const std::string error = text_of(reply.body, "error");
  const bool lacks_role = reply.status == 403 && error == "permission denied";
  return lacks_role ? error + ": this command needs the role root. Give --user or --cert" : error;
}

std::chrono::milliseconds time_left_of(std::chrono::milliseconds timeout) {
  const auto used =
      std::chrono::floor<std::chrono::milliseconds>(ApiClock::now() - start_of_process);
  return std::max(timeout - used, std::chrono::milliseconds(100));
}

void restart_timeout() {
  start_of_process = ApiClock::now();
}

void report_tls_problem(const std::string& address, const std::string& problem) {
  if (problem.empty()) return;
  const std::string text = "TLS: " + address + ' ' + problem;
  static std::mutex mutex;
  static std::set<std::string> said;
  const std::lock_guard lock(mutex);
  if (said.insert(text).second) fmt::print(stderr, "{}\n", text);
}

Status Api::use_tls(const net::TlsFiles& files) {
  auto made = net::make_context(files);
  if (!made.ok()) return made.error();
  tls_of_process = std::move(made.value());
  return {};
}

const net::TlsContext& Api::tls() {
  if (tls_of_process) return tls_of_process;
  static const net::TlsContext of_the_system = net::make_context({}).value();
  return of_the_system;
}

net::TlsContext Api::tls_for(std::span<const std::string> addresses) {
  const auto is_tls = [](const std::string& each) {
    const auto address = net::parse_address_leniently(each);
    return address.ok() && address.value().is_tls();
  };
  return std::ranges::any_of(addresses, is_tls) ? tls() : nullptr;
}

bool Api::has_tls_files() {
  return tls_of_process != nullptr;
}

void Api::use_password(std::string_view login) {
  authorization_of_process = "Basic " + net::to_base64(login);
}

const std::string& Api::authorization() {
  return authorization_of_process;
}

Api::Api(std::chrono::milliseconds answer_timeout, Password password)
    : answer_timeout_(answer_timeout), password_(password) {}
Api::~Api() = default;

bool Api::is_address(std::string_view text) {
  return net::parse_address(text).ok();
}

bool Api::can_dial(std::string_view text) {
  return net::parse_address_leniently(text).ok();
}

void Api::set_answer_timeout(std::chrono::milliseconds timeout) {
  answer_timeout_ = timeout;
}

Reply Api::send(const std::string& address, const char* method, const char* path,
                const std::string& body, const std::string& idempotency_key) {
  const ApiClock::time_point end = ApiClock::now() + answer_timeout_;
  if (connection_ == nullptr || connection_->url() != address) {
    const auto to = net::parse_address_leniently(address);
    if (!to.ok()) return {};
    connection_ = connection_to(to.value());
  }
  httplib::Request request;
  request.method = method;
  request.path = path;
  request.body = body;
  if (!body.empty()) request.set_header("Content-Type", "application/json");
  if (!idempotency_key.empty()) request.set_header("Idempotency-Key", idempotency_key);
  httplib::Result result =
      send_over(*connection_, request, password_, {answer_timeout_, end, is_worth_waiting_});

  Reply reply;
  if (!result) {
    reply.delivery =
        net::HttpClient::is_not_sent(result.error()) ? Delivery::kNotSent : Delivery::kBroken;
    reply.tls_problem = connection_->tls_problem();
    connection_.reset();
    return reply;
  }
  reply.delivery = Delivery::kAnswered;
  reply.status = result->status;
  reply.body = std::move(result->body);
  reply.outcome = result->get_header_value("Vesper-Outcome");
  reply.retry_after = result->get_header_value("Retry-After");
  read_body(reply);
  return reply;
}

void Api::stream(const std::string& address, const char* path, const std::string& body,
                 std::chrono::milliseconds silence,
                 const std::function<bool(const std::string&)>& take) {
  httplib::Request request;
  request.method = "POST";
  request.path = path;
  request.body = body;
  request.set_header("Grpc-Metadata-Hasleader", "true");  // or a node that is cut off is silent
  std::string line;
  request.content_receiver = [&](const char* data, std::size_t size, std::uint64_t, std::uint64_t) {
    for (const char c : std::string_view(data, size)) {
      line += c;
      if (c == '\n' && !take(std::exchange(line, {}))) return false;
    }
    return true;
  };
  const auto connection = connection_to(net::parse_address(address).value());
  // A refusal has no newline.
  if (send_over(*connection, request, Password::kSent, {.silence = silence}) && !line.empty())
    take(line);
}

std::string get_body(std::string_view key) {
  return JsonObject().add("type", "get").object("payload").add("key", key).finish();
}

std::string put_body(std::string_view key, std::string_view value) {
  JsonObject json;
  json.add("type", "put").object("payload").add("key", key);
  return json.add("value", RawJson{std::string(value)}).finish();
}

std::string forwarded_put_body(std::string_view key, std::string_view value) {
  return JsonObject().add("key", net::to_base64(key)).add("value", net::to_base64(value)).finish();
}

Reply as_reply_to_put(Reply reply) {
  if (reply.delivery != Delivery::kAnswered) return reply;
  const rapidjson::Document document = parse(reply.body);
  reply.is_success = reply.status == 200 && net::JsonFields(document)["header"].IsObject();
  reply.redirect.reset();
  if (reply.is_success) {
    reply.body = net::JsonBody("success").finish();
  } else if (reply.status >= 500) {
    reply = {.delivery = Delivery::kAnswered,
             .status = 200,
             .body = net::JsonBody("fail").finish(),
             .outcome = reply.outcome == "rejected" ? "rejected" : "unknown"};
  } else {
    const std::string why = text_of(reply.body, "message");
    reply.body = net::JsonBody("fail").add("error", why).finish();
    reply.outcome.clear();
  }
  return reply;
}

std::string json_string(std::string_view text) {
  rapidjson::StringBuffer buffer;
  rapidjson::Writer(buffer).String(text.data(), static_cast<rapidjson::SizeType>(text.size()));
  return {buffer.GetString(), buffer.GetSize()};
}

std::optional<std::string> string_value_of(const std::string& body) {
  const rapidjson::Document document = parse(body);
  const auto value = text(net::JsonFields(document).object("payload")["value"]);
  return value ? std::optional(json_string(*value)) : std::nullopt;
}

std::string text_of(const std::string& body, const char* name) {
  return text(net::JsonFields(parse(body))[name]).value_or("");
}

std::optional<std::string> client_of(const std::string& body) {
  const rapidjson::Document document = parse(body);
  auto client = text(net::JsonFields(document).object("payload")["client"]);
  const bool is_number =
      client && !client->empty() && client->find_first_not_of("0123456789") == std::string::npos;
  return is_number ? std::move(client) : std::nullopt;
}

}  // namespace vesper::ctl
