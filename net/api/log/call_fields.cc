#include "net/api/log/call_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "net/log/quoted.h"

namespace vesper::net {

namespace {

class CallFields {
 public:
  CallFields(const FinishedCall& call, FieldLimits most, std::string& out)
      : call_(call), most_(most), out_(out) {}

  void write() {
    const auto* const token = reply<service::Token>();
    const std::string_view user = token ? token->user : call_.user;
    out_ += R"("user":)";
    user.empty() ? void(out_ += "null") : append_quoted(user, most_.key_bytes, out_);
    // The name that the client claimed is logged for a wrong password, but not for a refused token.
    // That token may be a secret of another system, and the "name" would then be a part of the
    // secret.
    if (!call_.claimed_user.empty() && call_.error && *call_.error == service::wrong_password())
      text("claimed_user", call_.claimed_user);
    word("address", call_.address.text());
    word("operation", call_.method);
    call_.request != nullptr ? add_any(*call_.request) : add_first_key();
    const auto* const put = std::get_if<node::PutDone>(reply<node::Answer>());
    const kv::Revision revision = put ? put->revision : call_.reply ? call_.reply->revision : 0;
    if (revision != 0) number("revision", revision);
    if (put != nullptr && revision == 0) flag("changed", false);
    constexpr std::array<std::string_view, 3> kResults{"ok", "refused", "unknown"};
    word("result", kResults[static_cast<std::size_t>(call_.result)]);
    if (call_.error != nullptr) text("error", call_.error->message);
  }

 private:
  template <class Body>
  const Body* reply() const {
    return call_.reply == nullptr ? nullptr : std::get_if<Body>(&call_.reply->body);
  }

  // --- Fields ---
  std::string& field(std::string_view name) {
    return ((((out_ += ',') += '"') += name) += '"') += ':';
  }
  // Appends a string field. Requires: `value` needs no JSON escapes.
  void word(std::string_view name, std::string_view value) {
    ((field(name) += '"') += value) += '"';
  }
  void text(std::string_view name, std::string_view value) {
    append_quoted(value, most_.key_bytes, field(name));
  }
  void number(std::string_view name, auto value) { field(name) += fmt::format_int(value).c_str(); }
  void flag(std::string_view name, bool value) { field(name) += value ? "true" : "false"; }
  void lease(kv::LeaseId id) {
    if (id != 0) word("lease", fmt::format("{:016x}", id));  // as etcdctl prints it
  }
  void range(const kv::KeyRange& keys) {
    text("key", keys.key);
    if (!keys.end.empty()) text("end", keys.end);
  }
  void nodes(std::string_view name, std::span<const NodeId> ids) {
    constexpr std::size_t kMost = 256;
    if (ids.empty()) return;
    field(name) += '[';
    for (const NodeId id : ids.first(std::min(ids.size(), kMost)))
      (out_ += std::to_string(id.value())) += ',';
    out_.back() = ']';
  }
  void target(NodeId id) { number("target", id.value()); }
  // Leaves out everything before the last @, because a URL may have a password there.
  void peer_urls(std::string_view urls) {
    const std::size_t at = urls.rfind('@');
    text("peer_urls", at == std::string_view::npos ? urls : urls.substr(at));
  }

  // --- Keys ---
  void add_first_key() {
    if (!call_.key.empty()) text(call_.is_range ? "first_range" : "first_key", call_.key);
  }
  // Opens the JSON object for one key. False: the list is full, and the key is counted as omitted.
  bool begin_key(std::string_view op, const kv::KeyRange& keys) {
    if (out_.size() > most_.list_bytes) {
      ++omitted_;
      return false;
    }
    if (out_.back() != '[') out_ += ',';
    ((out_ += R"({"op":")") += op) += '"';
    range(keys);
    return true;
  }
  void add_only_key(std::string_view op, std::string_view key) {
    field("keys") += '[';
    out_ += begin_key(op, {key, {}}) ? "}]" : "]";
  }
  // Lists the keys that `operation` touches, using its results in parts_. If there are no results,
  // the branch that a transaction took is unknown, so both branches are listed.
  void list_keys(const kv::Operation& operation) {
    const kv::Part* const part = next_part_ < parts_.size() ? &parts_[next_part_++] : nullptr;
    if (const auto* txn = std::get_if<kv::Transaction>(&operation.what)) {
      const auto* const decided = std::get_if<kv::Decided>(part);
      if (decided == nullptr || decided->succeeded)
        for (const kv::Operation& each : txn->success) list_keys(each);
      if (decided == nullptr || !decided->succeeded)
        for (const kv::Operation& each : txn->failure) list_keys(each);
    } else if (const auto* put = std::get_if<kv::Put>(&operation.what)) {
      has_changed_ = true;
      if (!begin_key("put", {put->key, {}})) return;
      lease(put->lease);
      if (put->ttl != 0) number("ttl", put->ttl);
      out_ += '}';
    } else if (const auto* deletion = std::get_if<kv::Delete>(&operation.what)) {
      const auto* const deleted = std::get_if<kv::Deleted>(part);
      has_changed_ = has_changed_ || (deleted != nullptr && deleted->count > 0);
      if (!begin_key("delete", deletion->keys)) return;
      if (deleted != nullptr) number("deleted", deleted->count);
      out_ += '}';
    } else if (const auto* get = std::get_if<kv::Range>(&operation.what)) {
      if (!call_.is_write && begin_key("get", get->keys)) out_ += '}';
    }
  }

  // --- Requests ---
  void add_any(const auto& variant) {
    std::visit([this](const auto& each) { this->add(each); }, variant);
  }
  void add(const auto& /*without_fields*/) {}

  void add(const service::Execute& asked) {
    kv::Operation operation;
    if (kv::decode_operation(asked.operation, operation, RequestLimits::widest()))
      return add_first_key();
    if (!node::is_any_of<kv::Put, kv::Delete, kv::Transaction, kv::Range>(operation.what))
      return add_any(operation.what);
    if (const auto* executed = reply<service::Executed>()) parts_ = executed->outcome->parts;
    field("keys") += '[';
    list_keys(operation);
    out_ += ']';
    if (omitted_ > 0) number("more_keys", omitted_);
    if (parts_.empty()) return;
    if (const auto* decided = std::get_if<kv::Decided>(&parts_.front()))
      flag("succeeded", decided->succeeded);
    if (call_.is_write && !has_changed_) flag("changed", false);
  }
  void add(const kv::Compact& asked) { number("compact_revision", asked.revision); }
  void add(const kv::Revoke& asked) { lease(asked.lease); }
  void add(const service::RenewKey& asked) { add_only_key("renew", asked.key); }
  void add(const service::GetLease& asked) { lease(asked.lease); }
  void add(const service::GrantLease& asked) {
    const auto* const executed = reply<service::Executed>();
    const kv::Granted granted = executed ? std::get<kv::Granted>(executed->outcome->parts.front())
                                         : kv::Granted{asked.lease, asked.seconds};
    lease(granted.lease);
    number("ttl", granted.seconds);
  }

  void add(const service::Campaign& asked) {
    text("name", asked.name);
    lease(asked.lease);
    if (const auto* locked = reply<service::Locked>()) return add_winner(*locked);
    if (const auto* elected = reply<service::Elected>()) return add_winner(*elected);
    if (call_.result != CallResult::kUnknown || asked.lease == 0) return;
    // A candidate that gives up deletes the key that it has put.
    add_only_key("delete", fmt::format("{}/{:x}", asked.name, asked.lease));
  }
  void add_winner(const auto& winner) {
    add_only_key("put", winner.key);
    if (winner.is_noop) flag("changed", false);
  }
  void add_release(std::string_view key) {
    add_only_key("delete", key);
    if (const auto* done = reply<service::Done>(); done && done->is_noop) flag("changed", false);
  }
  void add(const service::Proclaim& asked) { add_only_key("put", asked.key); }
  void add(const service::Unlock& asked) { add_release(asked.key); }
  void add(const service::Resign& asked) { add_release(asked.key); }
  void add(const service::GetLeader& asked) { text("name", asked.name); }

  void add(const service::Authenticate& asked) {
    if (call_.error != nullptr) text("claimed_user", asked.login.user);
  }
  void add(const service::SetPassword& asked) { text("name", asked.user); }
  void add(const kv::ChangeRules& asked) { add_any(asked.what); }
  void add(const kv::DropUser& asked) { text("name", asked.user); }
  void add(const kv::AddRole& asked) { text("role", asked.role); }
  void add(const kv::DropRole& asked) { text("role", asked.role); }
  void add(const kv::Assign& asked) {
    text("name", asked.user);
    text("role", asked.role);
  }
  void add(const kv::Permit& asked) {
    constexpr std::array kNames{"none", "read", "write", "readwrite"};
    text("role", asked.role);
    range(asked.keys);
    word("permission", kNames[static_cast<std::size_t>(asked.rights)]);
  }

  void add(const service::AddMember& asked) {
    if (const auto* list = reply<service::MemberList>(); list && list->is_last_new)
      target(list->members.back().id);
    peer_urls(asked.address);
    flag("learner", asked.is_learner);
  }
  void add(const service::UpdateMember& asked) { add(node::MoveMember{asked.id, asked.address}); }
  void add(const service::PromoteMember& asked) { target(asked.id); }
  void add(const service::RemoveMember& asked) { target(asked.id); }
  void add(const service::MoveLeader& asked) { target(asked.to); }
  void add(const service::ManageAlarms& asked) {
    if (!call_.is_write) return;
    word("alarm", kv::describe(asked.alarm.kind));
    flag("active", asked.action == service::ManageAlarms::Action::kActivate);
  }

  void add(const service::AskNode& asked) { add_any(asked.request); }
  void add(const node::Get& asked) { add_only_key("get", asked.key); }
  void add(const node::Put& asked) { add_only_key("put", asked.key); }
  void add(const node::AddMember& asked) {
    const auto* const done = std::get_if<node::MembersChanged>(reply<node::Answer>());
    if (done != nullptr && done->added) target(*done->added);
    peer_urls(asked.address);
    flag("learner", !asked.becomes_voter);
  }
  void add(const node::MoveMember& asked) {
    target(asked.id);
    peer_urls(asked.address);
  }
  void add(const node::ReplaceMember& asked) {
    target(asked.lost);
    peer_urls(asked.url);
  }
  void add(const node::ChangeMembers& asked) {
    nodes("promote", asked.change.promote);
    nodes("remove", asked.change.remove);
  }
  void add(const node::MoveLeader& asked) {
    if (asked.to) target(*asked.to);
  }

  const FinishedCall& call_;
  const FieldLimits most_;
  std::string& out_;
  std::span<const kv::Part> parts_;
  std::size_t next_part_ = 0;
  std::size_t omitted_ = 0;
  bool has_changed_ = false;
};

}  // namespace

void append_call_fields(const FinishedCall& call, FieldLimits most, std::string& out) {
  CallFields(call, most, out).write();
}

}  // namespace vesper::net
