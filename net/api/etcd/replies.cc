#include "net/api/etcd/replies.h"

#include <fmt/format.h>

#include <functional>

#include "core/store/store.h"
#include "net/api/etcd/event_list.h"
#include "net/api/etcd/range_stream.h"
#include "net/api/etcd/response.h"
#include "net/auth/authorization.h"
#include "net/etcd_messages/auth_messages.h"

namespace vesper::net::etcd {

namespace {

// An operation's outcome that is within both limits is encoded at once, without a LongReply.
constexpr std::size_t kShortRecords = 32;
constexpr std::size_t kShortBytes = std::size_t{16} * 1024;
// About this many bytes of a list are encoded or measured in one step.
constexpr std::size_t kListBytesAtOnce = std::size_t{32} * 1024;

// A repeated field that ends a reply, and may have many elements.
struct List {
  const Field* field = nullptr;
  std::size_t size = 0;
  // Encodes the element with the given index. The function keeps the elements' data alive.
  std::function<void(std::size_t, const FieldOutput&)> element;
};

// A reply that ends with a long list. Each element is encoded twice: first to measure the reply's
// length, and then to send it.
class LongList final : public LongReply {
 public:
  LongList(bool is_json, std::string start, List list, std::size_t first, std::string end)
      : is_json_(is_json),
        start_(std::move(start)),
        end_(std::move(end)),
        list_(std::move(list)),
        measured_(first),
        written_(first),
        left_(start_.size() + end_.size()) {}

  bool measure() override {
    std::string text(measured_ == 0 ? "[" : "");  // so that the first element gets no comma
    left_ -= text.size();
    while (measured_ < list_.size && text.size() < kListBytesAtOnce)
      list_.element(measured_++, {is_json_, text});
    left_ += text.size();
    return measured_ == list_.size;
  }
  std::size_t left() const override { return left_; }
  void write(std::size_t bytes, io::Output out) override {
    std::string text = std::exchange(start_, {});
    while (written_ < list_.size && text.size() < bytes)
      list_.element(written_++, {is_json_, text});
    if (written_ == list_.size) text += end_;
    left_ -= text.size();
    out.text() += text;
  }
  std::size_t memory() const override {
    return start_.size() + list_.size * 2 * sizeof(kv::Record);
  }

 private:
  const bool is_json_;
  std::string start_;
  const std::string end_;
  const List list_;
  std::size_t measured_;
  std::size_t written_;
  std::size_t left_;
};

// The member's errors for a status response, worded as etcd words them.
std::vector<std::string> errors_in(const service::MemberStatus& status) {
  std::vector<std::string> errors;
  if (!status.leader) errors.push_back(service::no_leader().message);
  for (const kv::Alarm& each : status.alarms)
    errors.push_back(fmt::format("memberID:{} alarm:{} ", each.member, kv::describe(each.kind)));
  return errors;
}

// Writes the fields after the header.
struct BodyWriter {
  const FieldOutput to;
  const std::shared_ptr<EventTexts>& event_texts;
  List rest;

  void operator()(const service::Done&) {}
  void operator()(const service::Executed&) { VESPER_UNREACHABLE(); }
  void operator()(const node::Answer&) { VESPER_UNREACHABLE(); }

  void operator()(const service::WatchCreated& body) {
    to.number(kWatchResponse["watch_id"], body.id);
    to.number(kWatchResponse["created"], true);
  }
  void operator()(const service::WatchRefused& body) {
    (*this)(service::WatchCreated{service::kAllWatchers});
    (*this)(service::WatchEnded{.reason = body.reason});
  }
  void operator()(const service::WatchEnded& body) {
    to.number(kWatchResponse["watch_id"], body.id);
    to.number(kWatchResponse["canceled"], true);
    to.number(kWatchResponse["compact_revision"], body.compacted);
    if (!body.reason.empty()) to.text(kWatchResponse["cancel_reason"], body.reason);
  }
  void operator()(const service::WatchProgress& body) {
    to.number(kWatchResponse["watch_id"], body.id);
  }
  void operator()(const service::WatchEvents& body) {
    to.number(kWatchResponse["watch_id"], body.id);
    to.number(kWatchResponse["fragment"], body.is_fragment);
    const auto element = [body, texts = event_texts](std::size_t i, const FieldOutput& out) {
      const EventText& text = texts->of(body.events[i], out.is_json);
      text.write(body.events[i], text.begin(i == 0), SIZE_MAX, out.out);
    };
    rest = {&kWatchResponse["events"], body.events.size(), element};
  }

  void operator()(const service::LeaseRenewed& body) {
    to.number(kLeaseResponse["ID"], body.lease);
    to.number(kLeaseResponse["TTL"], body.seconds);
  }
  void operator()(const service::KeyRenewed& /*of /kv*/) { VESPER_UNREACHABLE(); }
  void operator()(const service::LeaseInfo& body) {
    to.number(kLeaseResponse["ID"], body.lease);
    to.number(kLeaseResponse["TTL"], body.time.granted == 0 ? -1 : body.time.left);
    to.number(kLeaseResponse["grantedTTL"], body.time.granted);
    const auto element = [keys = body.keys](std::size_t i, const FieldOutput& out) {
      out.bytes(kLeaseResponse["keys"], (*keys)[i].key());
    };
    if (body.keys) rest = {&kLeaseResponse["keys"], body.keys->size(), element};
  }
  void operator()(const service::LeaseList& body) {
    const auto element = [all = body.leases](std::size_t i, const FieldOutput& out) {
      out.message(kLeasesField,
                  [&] { out.number(kLeaseRequest["ID"], kv::lease_in((*all)[i]).id); });
    };
    rest = {&kLeasesField, body.leases->size(), element};
  }

  void operator()(const service::Locked& body) { to.bytes(kLockKeyField, body.key); }
  void operator()(const service::CurrentLeader& body) { to.record(kEvent["kv"], body.record); }
  void operator()(const service::Elected& body) {
    to.message(kLeaderField, [&] {
      to.bytes(kLeaderKey["name"], body.name);
      to.bytes(kLeaderKey["key"], body.key);
      to.number(kLeaderKey["rev"], body.created);
      to.number(kLeaderKey["lease"], body.lease);
    });
  }

  void operator()(const service::Token& body) {
    to.text(kTokenField, auth::format_authorization(body));
  }
  void operator()(const service::AuthStatus& body) {
    to.number(kAuthStatus["enabled"], body.is_enabled);
    to.number(kAuthStatus["authRevision"], body.revision);
  }
  void operator()(const service::UserNames& body) { texts(kUsersField, body.names); }
  void operator()(const service::RoleNames& body) { texts(kRolesField, body.names); }
  void operator()(const service::Permissions& body) {
    messages(kPermissionsField, body.role, [this](const kv::Users::Role::value_type& each) {
      to.number(kPermission["permType"], static_cast<int>(each.second) - 1);
      to.bytes(kPermission["key"], each.first.first);
      to.bytes(kPermission["range_end"], each.first.second);
    });
  }

  void operator()(const service::MemberList& body) {
    if (body.is_last_new)
      to.message(kMemberAddResponse["member"], [&] { member(body.members.back()); });
    messages(body.is_last_new ? kMemberAddResponse["members"] : kMembersField, body.members,
             [this](const raft::Member& each) { member(each); });
  }
  void operator()(const service::MemberStatus& body) {
    to.text(kStatusResponse["version"], kEtcdVersion);
    to.number(kStatusResponse["dbSize"], body.store_bytes);
    to.number(kStatusResponse["leader"], body.leader ? member_id(*body.leader) : 0);
    to.number(kStatusResponse["raftIndex"], body.commit.value());
    to.number(kStatusResponse["raftTerm"], body.term.value());
    to.number(kStatusResponse["raftAppliedIndex"], body.applied.value());
    texts(kStatusResponse["errors"], errors_in(body));
    to.number(kStatusResponse["dbSizeInUse"], body.store_bytes);
    to.number(kStatusResponse["isLearner"], body.is_learner);
    to.text(kStatusResponse["storageVersion"], kEtcdMinorVersion);
    to.number(kStatusResponse["dbSizeQuota"], body.store_bytes_max);
    to.message(kStatusResponse["downgradeInfo"], [] {});
  }
  void operator()(service::Serving body) { to.number(kServingField, static_cast<int>(body)); }
  void operator()(const service::AlarmList& body) {
    messages(kAlarmsField, body.alarms, [this](const kv::Alarm& each) {
      to.number(kAlarm["memberID"], each.member);
      to.number(kAlarm["alarm"], static_cast<int>(each.kind));
    });
  }
  void operator()(const service::KeysHash& body) {
    to.number(kHashResponse["hash"], body.hash);
    to.number(kHashResponse["compact_revision"], body.compacted);
    to.number(kHashResponse["hash_revision"], body.revision);
  }
  void operator()(const service::SnapshotPart& body) {
    to.number(kSnapshotResponse["remaining_bytes"], body.left);
    to.bytes(kSnapshotResponse["blob"], body.bytes.text());
    to.text(kSnapshotResponse["version"], kEtcdMinorVersion);
  }

  void member(const raft::Member& one) {
    const bool is_learner = one.standing == raft::Standing::kLearner;
    const raft::Profile shown = one.profile.is_named() || !one.has_joined()
                                    ? one.profile
                                    : raft::Profile{name_of(one.id), {one.address}};
    to.number(kMember["ID"], member_id(one.id));
    if (shown.is_named()) to.text(kMember["name"], shown.name);
    texts(kMember["peerURLs"], one.peer_urls());
    texts(kMember["clientURLs"], shown.client_urls);
    to.number(kMember["isLearner"], is_learner);
  }
  void texts(const Field& list, const std::vector<std::string>& all) {
    if (all.empty()) return;
    to.begin_list(list);
    for (const std::string& each : all) to.text(list, each);
    to.json("]");
  }
  void messages(const Field& list, const auto& all, auto fields) {
    if (all.empty()) return;
    to.begin_list(list);
    for (const auto& each : all) to.message(list, [&] { fields(each); });
    to.json("]");
  }
};

}  // namespace

std::unique_ptr<LongReply> encode(const service::Reply& reply, const ReplyFormat& format,
                                  std::string& text, const std::shared_ptr<EventTexts>& texts) {
  text.clear();
  if (const auto* executed = std::get_if<service::Executed>(&reply.body)) {
    if (format.is_in_stream)
      return std::make_unique<RangeStream>(format.responder, executed->outcome);
    Response response(format.encoding, format.responder, executed->outcome);
    if (response.records() > kShortRecords || !response.measure() || response.left() > kShortBytes)
      return std::make_unique<Response>(std::move(response));
    response.write(kShortBytes, text);
    return nullptr;
  }
  const FieldOutput to{format.encoding == Encoding::kJson, text};
  const auto* events = std::get_if<service::WatchEvents>(&reply.body);
  if (events && events->unread)
    return std::make_unique<EventList>(to.is_json, format.responder, reply.revision, *events,
                                       texts);
  to.json(format.is_in_stream ? R"({"result":{)" : "{");
  if (!std::holds_alternative<service::Serving>(reply.body))
    to.header(format.responder, reply.revision);
  BodyWriter writer{to, texts};
  std::visit(writer, reply.body);
  List& list = writer.rest;
  if (list.size > 0) to.begin_list(*list.field);
  std::string end;
  if (to.is_json) end.append(list.size > 0 ? "]" : "").append(format.is_in_stream ? "}}\n" : "}");
  std::size_t written = 0;
  while (written < list.size && text.size() < kListBytesAtOnce) list.element(written++, to);
  if (written < list.size)
    return std::make_unique<LongList>(to.is_json, text, std::move(list), written, end);
  text += end;
  return nullptr;
}

}  // namespace vesper::net::etcd
