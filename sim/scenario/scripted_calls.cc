#include "sim/scenario/scripted_calls.h"

#include <deque>

namespace vesper::sim {

namespace {

class RequestMaker {
 public:
  RequestMaker(const std::string& client, const Learned& learned)
      : client_(client), learned_(learned) {}

  using Request = service::Request;
  Request operator()(const verbs::Put& put) { return service::Execute(operation(put)); }
  Request operator()(const verbs::Get& get) { return service::Execute(operation(get)); }
  Request operator()(const verbs::Delete& erase) { return service::Execute(operation(erase)); }
  Request operator()(const verbs::Txn& txn) {
    kv::Transaction all{{}, operations(txn.success), operations(txn.failure)};
    for (const verbs::Compare& each : txn.compares) add(each, all.compares);
    return service::Execute({all});
  }
  Request operator()(const verbs::Compact& compact) {
    return service::Execute({kv::Compact{learned_.resolve(compact.revision)}});
  }

  Request operator()(const verbs::Grant& grant) {
    return service::GrantLease{0, grant.ttl.nanoseconds() / 1'000'000'000};
  }
  Request operator()(const verbs::KeepAlive&) { return service::OpenKeepAliveStream(); }
  Request operator()(const verbs::TimeToLive& of) { return service::GetLease{id(of.lease), true}; }
  Request operator()(const verbs::Revoke& revoke) {
    return service::Execute({kv::Revoke{id(revoke.lease)}});
  }

  Request operator()(const verbs::Lock& lock) {
    return service::Campaign{lock.lock, id(lock.lease), client_, true};
  }
  Request operator()(const verbs::Unlock& unlock) { return service::Unlock{win(unlock.lock).key}; }
  Request operator()(const verbs::Campaign& campaign) {
    return service::Campaign{campaign.election, id(campaign.lease), campaign.value};
  }
  Request operator()(const verbs::Proclaim& news) {
    return service::Proclaim{win(news.election).key, win(news.election).created, news.value};
  }
  Request operator()(const verbs::Resign& resign) {
    return service::Resign{win(resign.election).key, win(resign.election).created};
  }
  Request operator()(const verbs::Leader& of) { return service::GetLeader{of.election}; }
  Request operator()(const verbs::Observe& of) { return service::GetLeader{of.election, true}; }

  Request operator()(const verbs::Login& as) {
    return service::Authenticate{{as.user, as.password}};
  }
  Request operator()(const verbs::AddUser& of) {
    return service::SetPassword{of.user, of.password};
  }
  Request operator()(const verbs::SetPassword& of) {
    return service::SetPassword{of.user, of.password, false};
  }
  Request operator()(const verbs::DeleteUser& of) { return change({kv::DropUser{of.user}}); }
  Request operator()(const verbs::AddRole& of) { return change({kv::AddRole{of.role}}); }
  Request operator()(const verbs::DeleteRole& of) { return change({kv::DropRole{of.role}}); }
  Request operator()(const verbs::GrantRole& of) { return change({kv::Assign{of.user, of.role}}); }
  Request operator()(const verbs::RevokeRole& of) {
    return change({kv::Assign{of.user, of.role, false}});
  }
  Request operator()(const verbs::Permit& permit) {
    return change({kv::Permit{permit.role, range(permit), permit.rights}});
  }
  Request operator()(const verbs::Auth& auth) { return change({kv::SetAuth{auth.enabled}}); }

  Request operator()(const verbs::Snapshot&) { return service::SaveSnapshot(); }

  Request operator()(const verbs::Watch&) { VESPER_UNREACHABLE(); }
  Request operator()(const verbs::Local&) { VESPER_UNREACHABLE(); }

 private:
  static Request change(const kv::ChangeRules& rules) { return service::Execute({rules}); }

  kv::LeaseId id(const std::optional<verbs::LeaseName>& lease) const {
    return lease ? learned_.leases.at(lease->text) : 0;
  }
  const Learned::Win& win(const verbs::WonName& name) const {
    return learned_.wins.at({client_, name.text});
  }
  kv::KeyRange range(const verbs::Keys& keys) {
    return {bytes_.emplace_back(keys.range_key()), bytes_.emplace_back(keys.range_end())};
  }

  kv::Operation operation(const verbs::Put& put) {
    return {kv::Put{put.key, put.value, id(put.lease)}};
  }
  kv::Operation operation(const verbs::Get& get) {
    return {kv::Range{.keys = range(get),
                      .limit = static_cast<std::int64_t>(get.limit),
                      .revision = learned_.resolve(get.revision),
                      .serializable = get.serializable}};
  }
  kv::Operation operation(const verbs::Delete& erase) { return {kv::Delete{range(erase)}}; }
  std::vector<kv::Operation> operations(const verbs::Branch& branch) {
    std::vector<kv::Operation> all;
    for (const auto& one : branch)
      all.push_back(std::visit([this](const auto& each) { return operation(each); }, one));
    return all;
  }

  void add(const verbs::Compare& compare, std::vector<kv::Compare>& all) const {
    using kv::Target;
    using Relation = kv::Compare::Relation;
    if (compare.holds) {
      // The client still holds the lock or leadership if its key exists and has not been recreated.
      const Learned::Win& held = win(*compare.holds);
      all.push_back({{held.key, {}}, Target::kCreated, Relation::kGreater, 0});
      all.push_back({{held.key, {}}, Target::kCreated, Relation::kLess, held.created + 1});
      return;
    }
    const auto with = [&](Target target, std::int64_t number, std::string_view value = {}) {
      all.push_back({{compare.key, {}}, target, compare.is, number, value});
    };
    if (compare.value) with(Target::kValue, 0, *compare.value);
    if (compare.version) with(Target::kVersion, static_cast<std::int64_t>(*compare.version));
    if (compare.created) with(Target::kCreated, learned_.resolve(compare.created));
    if (compare.modified) with(Target::kRevision, learned_.resolve(compare.modified));
    if (compare.lease) with(Target::kLease, id(compare.lease));
  }

  const std::string& client_;
  const Learned& learned_;
  std::deque<std::string> bytes_;  // owns the strings that the operations' views point to
};

void add_parts(const kv::Outcome& outcome, AnswerSpec& answer) {
  auto& values = answer.values.emplace();
  for (const kv::Part& part : outcome.parts) {
    if (const auto* decided = std::get_if<kv::Decided>(&part))
      answer.succeeded = decided->succeeded;
    if (const auto* deleted = std::get_if<kv::Deleted>(&part))
      answer.count = static_cast<std::uint64_t>(deleted->count);
    if (const auto* ranged = std::get_if<kv::Ranged>(&part)) {
      answer.count = static_cast<std::uint64_t>(ranged->count);
      for (const kv::Record& each : ranged->records) values[std::string(each.key())] = each.value();
    }
  }
  if (values.size() == 1) answer.value = values.begin()->second;
}

}  // namespace

kv::Revision Learned::resolve(const std::optional<verbs::Revision>& revision) const {
  if (!revision) return 0;
  return static_cast<kv::Revision>(revision->number) +
         (revision->step.empty() ? 0 : revisions.at(revision->step));
}

service::Request request_of(const actions::ByClient& action, const Learned& learned) {
  return std::visit(RequestMaker(action.client, learned), action.verb);
}

AnswerSpec parts_of(const Response& response) {
  if (response.error) return {.error = response.error->message};
  AnswerSpec answer;
  if (response.reply) answer.revision = {{}, static_cast<std::uint64_t>(response.reply->revision)};
  if (const auto* done = response.as<service::Executed>()) add_parts(*done->outcome, answer);
  if (const auto* renewed = response.as<service::LeaseRenewed>())
    answer.alive = renewed->seconds > 0;
  if (const auto* lease = response.as<service::LeaseInfo>()) {
    answer.alive = lease->time.granted > 0;
    answer.count = lease->keys ? lease->keys->size() : 0;
  }
  if (const auto* leader = response.as<service::CurrentLeader>())
    answer.value = leader->record.value();
  return answer;
}

std::optional<AnswerSpec> difference(const AnswerSpec& expected, const AnswerSpec& answer) {
  if (answer.error && expected.may_fail) return std::nullopt;
  if (expected.error.has_value() != answer.error.has_value() ||
      (answer.error && answer.error->find(*expected.error) == std::string::npos))
    return AnswerSpec{.error = answer.error, .events = answer.events};
  std::optional<AnswerSpec> found;
  const auto compare = [&](auto part) {
    if (!(expected.*part) || expected.*part == answer.*part) return;
    if (!found) found.emplace();
    (*found).*part = answer.*part;
  };
  compare(&AnswerSpec::succeeded);
  compare(&AnswerSpec::alive);
  compare(&AnswerSpec::value);
  compare(&AnswerSpec::values);
  compare(&AnswerSpec::count);
  compare(&AnswerSpec::revision);
  compare(&AnswerSpec::events);
  if (expected.value && !answer.value) found->values = answer.values;
  return found;
}

}  // namespace vesper::sim
