#include "sim/remarks/program.h"

#include "core/base/hash.h"
#include "sim/picture/client_words.h"
#include "sim/service/faults/target.h"

namespace vesper::sim::remarks {

namespace {

constexpr std::size_t kTopicsMax = 4096;

std::string words_for_user(const std::string& user) {
  return "the user " + quote(user, 100);
}

// The Refusal to record if the attempt's token is refused; nothing if the attempt has no token.
std::optional<Refusal> refusal_of_token(const Attempt& attempt) {
  const auto* token = std::get_if<service::Token>(&attempt.options.credentials.authorization);
  if (token == nullptr) return std::nullopt;
  return Refusal{Refusal::Of::kToken, words_for_user(token->user),
                 static_cast<std::int64_t>(token->expires)};
}

bool tells_of(std::string_view message, kv::Failure failure) {
  return message.ends_with(service::error_of(failure).message);
}

}  // namespace

void Program::take(const ClientStep& step, const std::optional<HttpCall>& http) {
  if (const auto* opened = std::get_if<const Attempt*>(&step.what)) {
    const Attempt& attempt = **opened;
    return on_open(calls_[attempt.id] = {attempt, {step.client, attempt.call->id}, http});
  }
  if (is_any_of<ClientStep::Left, ClientStep::Disconnected>(step.what)) {
    const bool has_left = is_any_of<ClientStep::Left>(step.what);
    // A simulated client outlives its connections, so ignore Disconnected for such a client.
    if (!step.is_outside) return has_left ? forget() : void();
    has_left ? watches_.on_left(step.client) : watches_.on_disconnected(step.client);
    return leases_.on_disconnected(step.client);
  }
  const auto found = calls_.find(step.attempt);
  if (found == calls_.end()) return;
  if (const auto* message = std::get_if<const service::Message*>(&step.what))
    return on_message(found->second, **message);
  if (const auto* reply = std::get_if<const service::Reply*>(&step.what))
    return on_reply(found->second, **reply);
  const auto* const ending = std::get_if<const service::Ending*>(&step.what);
  if (ending != nullptr && (*ending)->error) on_error(found->second, (*ending)->error->message);
  watches_.on_end(step.attempt, ending ? Watches::End::kBroken : Watches::End::kOnPurpose);
  calls_.erase(found);
}

// --- What the program sends ---

void Program::on_open(OpenCall& open) {
  const ClientCall& call = *open.attempt.call;
  if (open.is_read_of_watch_route()) return;
  if (call.decoded) return on_sent(open, call.decoded->operation, /*is_conditional=*/false);
  if (const auto* login = call.as<service::Authenticate>())
    refusals_.end(Refusal::Of::kToken, words_for_user(login->login.user));
  if (const auto* campaign = call.as<service::Campaign>()) {
    open.leases.insert(campaign->lease);
    leases_.on_claim(campaign->lease);
  }
  if (const auto* renewal = call.as<service::RenewKey>()) leases_.on_key_renewal(renewal->key);
  for (const std::string_view key : target_of(call).keys) note_topic({key, {}});
}

void Program::on_sent(OpenCall& open, const kv::Operation& operation, bool is_conditional) {
  if (const auto* range = std::get_if<kv::Range>(&operation.what)) {
    note_topic(range->keys);
    if (!refusals_.is_empty())
      refusals_.end_unless({Refusal::Of::kRead, Keys::of(range->keys).words(), range->revision});
  } else if (const auto* put = std::get_if<kv::Put>(&operation.what)) {
    note_topic({put->key, {}});
    if (put->lease == 0) return;
    open.leases.insert(put->lease);
    is_conditional ? leases_.on_claim(put->lease) : leases_.on_use(put->lease);
  } else if (const auto* erase = std::get_if<kv::Delete>(&operation.what)) {
    note_topic(erase->keys);
    leases_.on_delete(erase->keys);
  } else if (const auto* txn = std::get_if<kv::Transaction>(&operation.what)) {
    is_conditional |= !txn->compares.empty();
    for (const kv::Operation& each : txn->success) on_sent(open, each, is_conditional);
    for (const kv::Operation& each : txn->failure) on_sent(open, each, is_conditional);
  } else if (const auto* compact = std::get_if<kv::Compact>(&operation.what)) {
    watches_.on_compact(compact->revision);
  } else if (const auto* revoke = std::get_if<kv::Revoke>(&operation.what)) {
    leases_.on_revoke(revoke->lease);
  }
}

void Program::on_message(const OpenCall& open, const service::Message& message) {
  const bool is_watch_stream = open.attempt.call->as<service::OpenWatchStream>() != nullptr;
  if (const auto* renewal = std::get_if<service::RenewLease>(&message)) {
    leases_.on_renewal(renewal->lease);
  } else if (const auto* unwanted = std::get_if<service::CancelWatch>(&message)) {
    watches_.on_cancel(open.attempt.id, unwanted->id);
  } else if (const auto* wanted = std::get_if<service::CreateWatch>(&message);
             wanted != nullptr && is_watch_stream) {
    note_topic({wanted->key, wanted->end});
    watches_.on_create(open.attempt.id, *wanted, open.source, open.transport());
  }
}

// Detects that the program may have begun its next test. If a test suite does not announce its
// tests, the only sign is a key with a new topic. The topic of a key is its directory (the part
// before the last slash), or the whole key if there is no directory.
void Program::note_topic(kv::KeyRange keys) {
  const std::size_t slash = keys.key.rfind('/');
  const std::string_view topic = slash == 0 ? keys.key : keys.key.substr(0, slash);
  if (topics_.size() == kTopicsMax) topics_.clear();
  if (!topics_.insert(hash64(as_bytes(topic))).second) return;
  watches_.on_new_topic(keys);
  leases_.on_new_topic();
}

// --- What the program receives ---

void Program::on_reply(const OpenCall& open, const service::Reply& reply) {
  const ClientCall& call = *open.attempt.call;
  if (const auto* refused = std::get_if<service::WatchRefused>(&reply.body)) {
    on_error(open, refused->reason);
  } else if (!refusals_.is_empty() && !call.takes_messages()) {
    // An open stream keeps working after its token has expired, so only a reply to another kind of
    // call proves that the token is valid.
    if (const auto token = refusal_of_token(open.attempt)) refusals_.end(token->of, token->subject);
  }
  if (call.as<service::OpenWatchStream>()) return watches_.on_reply(open.attempt.id, reply);
  if (const auto* done = std::get_if<service::Executed>(&reply.body))
    return on_executed(open, *done->outcome);
  if (const auto* renewed = std::get_if<service::LeaseRenewed>(&reply.body)) {
    return renewed->seconds > 0 ? leases_.on_alive(renewed->lease, renewed->seconds)
                                : leases_.on_ended(renewed->lease, open.source, open.transport());
  }
  if (const auto* key = std::get_if<service::KeyRenewed>(&reply.body)) {
    return leases_.on_key_renewed(call.as<service::RenewKey>()->key, *key, open.source,
                                  open.transport());
  }
  if (const auto* answer = std::get_if<node::Answer>(&reply.body)) on_answer(open, *answer);
}

// Replies to the get and put of /request lack a revision, so the store's current revision is used
// instead.
void Program::on_answer(const OpenCall& open, const node::Answer& answer) {
  const kv::Revision revision = facts_.changes.revision();
  const Target target = target_of(*open.attempt.call);
  if (target.writes) return watches_.on_known(revision);
  if (!std::holds_alternative<node::Got>(answer)) return;  // a redirect or a failure reads nothing
  for (const std::string_view key : target.keys)
    watches_.on_read({Watches::Read::Kind::kListing, {key, {}}, revision}, open.source.client);
}

void Program::on_executed(const OpenCall& open, const kv::Outcome& outcome) {
  using enum Watches::Read::Kind;
  const ClientCall& call = *open.attempt.call;
  const std::string& client = open.source.client;
  const kv::Part* const first = outcome.parts.empty() ? nullptr : &outcome.parts.front();
  if (const auto* granted = std::get_if<kv::Granted>(first))
    return leases_.on_alive(granted->lease, granted->seconds);
  if (const auto* range = call.operation<kv::Range>()) {
    if (open.is_read_of_watch_route()) {
      if (open.http->after > outcome.revision)
        watches_.on_future_revision(range->keys, *open.http->after + 1, open.source);
      return;
    }
    const bool lists = !range->count_only && range->revision <= 0;
    return watches_.on_read({lists ? kListing : kOther, range->keys, outcome.revision}, client);
  }
  watches_.on_known(outcome.revision);
  if (const auto* put = call.operation<kv::Put>()) {
    leases_.on_registered(*put);
  } else if (const auto* erase = call.operation<kv::Delete>()) {
    // Deleting a range counts as reading it, because the program now knows that it is empty.
    if (!erase->keys.end.empty()) watches_.on_read({kOther, erase->keys, outcome.revision}, client);
  } else if (const auto* txn = call.operation<kv::Transaction>()) {
    const auto* const decided = std::get_if<kv::Decided>(first);
    const bool has_failed = decided != nullptr && !decided->succeeded;
    on_transacted(*txn, {has_failed ? kFailedCompare : kCompare, {}, outcome.revision}, client);
  }
}

// Records the transaction's compares and ranges as reads, even those of the branch that did not
// run.
void Program::on_transacted(const kv::Transaction& transaction, const Watches::Read& compared,
                            const std::string& client) {
  for (const kv::Compare& each : transaction.compares)
    watches_.on_read({compared.kind, each.keys, compared.revision}, client);
  for (const auto* branch : {&transaction.success, &transaction.failure}) {
    for (const kv::Operation& each : *branch) {
      if (const auto* range = std::get_if<kv::Range>(&each.what))
        watches_.on_read({.keys = range->keys, .revision = compared.revision}, client);
      if (const auto* nested = std::get_if<kv::Transaction>(&each.what))
        on_transacted(*nested, compared, client);
    }
  }
}

void Program::on_error(const OpenCall& open, std::string_view message) {
  const auto* const range = open.attempt.call->operation<kv::Range>();
  if (range != nullptr && tells_of(message, kv::Failure::kCompacted)) {
    refusals_.add({Refusal::Of::kRead, Keys::of(range->keys).words(), range->revision},
                  open.source);
  } else if (open.leases.size() == 1 && tells_of(message, kv::Failure::kLeaseNotFound)) {
    leases_.on_ended(*open.leases.begin(), open.source, open.transport());
  } else if (tells_of(message, kv::Failure::kOldPassword)) {
    if (const auto token = refusal_of_token(open.attempt)) refusals_.add(*token, open.source);
  }
}

// --- The verdict ---

void Program::forget() {
  refusals_.forget();
  watches_.forget();
  leases_.forget();
}

void Program::review() {
  refusals_.review();
  watches_.review();
  leases_.review();
}

void Program::report(CallRemarks& remarks) const {
  refusals_.report(remarks);
  watches_.report(remarks);
  leases_.report(remarks);
}

}  // namespace vesper::sim::remarks
