#include "net/api/survey.h"

#include <fmt/format.h>

#include "net/api/peer_access.h"
#include "net/api/replies.h"
#include "net/http/client.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

constexpr std::chrono::milliseconds kSurveyPatience{400};  // to connect, and for each read
constexpr std::chrono::milliseconds kSurveyFreshTime{500};
constexpr std::size_t kStatusBytes = 64 * 1024;

struct Surveyed {
  NodeId id;
  std::string address;
  const char* standing;
  std::string name;
  std::string client_address;
};

std::string status_at(const std::string& address, const TlsContext& tls, const std::string& proof) {
  const auto to = parse_address(address);
  if (!to.ok()) return "null";
  HttpClient client(to.value(), tls.get());
  client->set_connection_timeout(kSurveyPatience);
  client->set_read_timeout(kSurveyPatience);
  client->set_write_timeout(kSurveyPatience);
  client->set_default_headers({{kProofHeader, proof}});
  std::string body;
  const auto ends = std::chrono::steady_clock::now() + 2 * kSurveyPatience;
  const httplib::Result reply = client->Get("/status?recent", [&](const char* data,
                                                                  std::size_t size) {
    return body.append(data, size).size() < kStatusBytes && std::chrono::steady_clock::now() < ends;
  });
  JsonReader in(body);
  std::string_view whole;
  const bool is_object = in.peek() == JsonReader::Kind::kObject && in.value(whole) && in.end();
  return reply && reply->status == 200 && is_object ? body : "null";
}

std::string survey_of(const std::vector<Surveyed>& members, const TlsContext& tls,
                      const std::string& proof, Survey::Questions& open) {
  // A resolver has no timeout of ours, so a question may outlast its survey.
  const auto is_answered = [](const auto& question, LoopTime by) {
    return question.wait_until(by) != std::future_status::timeout;
  };
  const LoopTime now = std::chrono::steady_clock::now();
  std::erase_if(open, [&](const auto& each) { return is_answered(each.second, now); });
  for (const Surveyed& each : members) {
    if (open.contains(each.address)) continue;
    // Without a free thread, one after the other.
    open[each.address] =
        std::async(std::launch::async | std::launch::deferred, status_at, each.address, tls, proof);
  }
  std::string json = "[";
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto& status = open[members[i].address];
    json += fmt::format(R"({}{{"id":{},"standing":"{}","status":{},"address":)", i == 0 ? "" : ",",
                        members[i].id.value(), members[i].standing,
                        is_answered(status, now + 3 * kSurveyPatience) ? status.get() : "null");
    append_address(members[i].client_address, json);
    if (!members[i].name.empty()) append_json_string(members[i].name, json += R"(,"name":)");
    json += '}';
  }
  return json + ']';
}

}  // namespace

void Survey::ask(Then then) {
  if (runtime_.loop().now() < fresh_until_) return then(result_);
  waiting_.push_back(std::move(then));
  if (waiting_.size() == 1) begin();
}

void Survey::begin() {
  const AddressBook& book = runtime_.addresses();
  std::vector<Surveyed> members;
  if (const raft::Raft* const raft = runtime_.raft()) {
    for (const raft::Member& each : raft->configuration().members())
      members.push_back(
          {each.id, book.line_of(each), raft::standing_name(each.standing), each.profile.name});
  } else {
    for (std::uint32_t id = 0; id < runtime_.config().cluster_size; ++id)
      members.push_back({NodeId(id), book.line_of(NodeId(id)), "voter"});
  }
  for (Surveyed& each : members) each.client_address = book.client_line_of(each.id);
  NodeTls* const tls = runtime_.own().tls;
  const auto run = [this, members, context = tls ? tls->context() : nullptr,
                    proof = proof_for_status(runtime_)] {
    runtime_.loop().post(
        [this, result = survey_of(members, context, proof, questions_)] { end(result); });
  };
  try {
    running_ = std::async(std::launch::async, run);
  } catch (const std::system_error&) {
    end("[]");
  }
}

void Survey::end(std::string result) {
  result_ = std::move(result);
  fresh_until_ = runtime_.loop().now() + kSurveyFreshTime;
  for (const Then& then : std::exchange(waiting_, {})) then(result_);
}

}  // namespace vesper::net::api
