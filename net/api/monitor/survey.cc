#include "net/api/monitor/survey.h"

#include <algorithm>

#include "core/raft/raft.h"
#include "net/api/members/peer_access.h"
#include "net/json/fields.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

constexpr std::chrono::milliseconds kSurveyPatience{400};  // to connect, and for each read
constexpr std::chrono::milliseconds kSurveyFreshTime{500};
constexpr std::size_t kStatusBytes = 64 * 1024;

std::optional<RawJson> status_in(const PeerReply& reply) {
  JsonReader in(reply.body);
  const bool is_object = in.peek() == JsonReader::Kind::kObject && in.skip_value() && in.end();
  return reply.status == 200 && is_object ? std::optional(RawJson{reply.body}) : std::nullopt;
}

}  // namespace

Survey::Survey(Runtime& runtime, PeerClient& client, const Question& question)
    : runtime_(runtime), client_(client), question_(question) {
  runtime.loop().add(*this);
}

void Survey::ask(Then then) {
  if (runtime_.loop().now() < fresh_until_) return then(result_);
  waiting_.push_back(std::move(then));
  if (waiting_.size() == 1) begin();
}

void Survey::begin() {
  const AddressBook& book = runtime_.addresses();
  if (const raft::Raft* const raft = runtime_.raft()) {
    for (const raft::Member& each : raft->configuration().members())
      members_.push_back(
          {each.id, book.line_of(each), raft::standing_name(each.standing), each.profile.name});
  } else {
    for (std::uint32_t id = 0; id < runtime_.config().cluster_size; ++id)
      members_.push_back({NodeId(id), book.line_of(NodeId(id)), "voter"});
  }
  ends_ = runtime_.loop().now() + 3 * kSurveyPatience;
  for (Member& each : members_) {
    each.client_address = book.client_line_of(each.id);
    if (question_.asks_itself || each.id != runtime_.view().id) ask_member(each.address);
  }
}

void Survey::ask_member(const std::string& address) {
  if (unanswered_.size() == limits::kNodes || !unanswered_.insert(address).second) return;
  const PeerRequest request{.url = address,
                            .target = std::string(question_.target),
                            .headers = {{kProofHeader, question_.proof(runtime_)}},
                            .connect_timeout = kSurveyPatience,
                            .timeout = kSurveyPatience,
                            .reply_bytes_max = question_.reply_bytes_max};
  client_.ask(request, [this, address](const PeerReply& reply) {
    unanswered_.erase(address);
    for (Member& each : members_) {
      if (each.address == address) each.reply = reply;
    }
  });
}

LoopTime Survey::next_deadline() const {
  if (waiting_.empty()) return kNever;
  const auto is_awaited = [this](const Member& each) { return unanswered_.contains(each.address); };
  return std::ranges::any_of(members_, is_awaited) ? ends_ : runtime_.loop().now();
}

void Survey::end_round() {
  if (runtime_.loop().now() < next_deadline()) return;
  result_ = std::exchange(members_, {});
  fresh_until_ = runtime_.loop().now() + kSurveyFreshTime;
  for (const Then& then : std::exchange(waiting_, {})) then(result_);
}

Survey::Question status_question() {
  return {"/status?recent", proof_for_status, kStatusBytes};
}

std::vector<RawJson> statuses_of(const std::vector<Survey::Member>& members) {
  std::vector<RawJson> statuses;
  for (const Survey::Member& each : members) {
    // A lost member and its substitute share an address, but only one of them has answered.
    const bool is_own_reply =
        std::ranges::count(members, each.address, &Survey::Member::address) == 1 ||
        JsonFields(parse_json(each.reply.body)).whole("id") == each.id.value();
    JsonBody json;
    json.add("id", each.id).add("standing", each.standing);
    json.add("status", is_own_reply ? status_in(each.reply) : std::nullopt);
    json.add("address", null_if_empty(each.client_address));
    if (!each.name.empty()) json.add("name", each.name);
    statuses.push_back({json.finish()});
  }
  return statuses;
}

}  // namespace vesper::net::api
