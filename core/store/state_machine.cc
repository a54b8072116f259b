#include "core/store/state_machine.h"

#include "core/base/limits.h"
#include "core/migration/plain_pairs.h"
#include "core/store/rights.h"

namespace vesper::kv {

Result<Verdict> StateMachine::apply(Index index, const SharedBytes& payload, Term term) {
  Result<Verdict> verdict = begin(index, payload, term);
  Work work = Work::unlimited();
  execution_.drop_outcome();
  if (is_busy()) go_on(work);
  return verdict;
}

bool StateMachine::may_begin(ByteView payload) const {
  const Table& keys = store_.keys();
  if (!keys.is_sweeping()) return true;
  if (is_check_point(payload) || keys.unlisted_memory() >= limits::kUnlistedMemory) return false;
  if (is_call(payload)) return true;  // its execution knows whether to wait
  const auto put = decode_put(payload);
  if (!put.ok()) return true;
  const std::string_view key = as_text(put.value().key);
  const std::size_t value_bytes = payload.size() - put.value().value_offset;
  return !keys.is_swept(key) &&
         store_.check_quota(put.value().memory_max, key, value_bytes) != Quota::kUndecided;
}

Result<Verdict> StateMachine::begin(Index index, const SharedBytes& payload, Term term) {
  VESPER_CHECK(!is_busy());
  call_ = {};
  own_lease_changes().begun.clear();
  own_lease_changes().ended.clear();
  Result<Command> command = decode_command(payload.view());
  if (!command.ok()) return command.error();
  return std::visit(
      [&](auto& each) {
        return begin_command({index, payload, term}, each);
      },
      command.value());
}

Result<Verdict> StateMachine::begin_command(const Entry& entry, RegisterCommand command) {
  sessions_.open(entry.index, command.owner);
  return Verdict::kApplied;
}

Result<Verdict> StateMachine::begin_command(const Entry& entry, RaiseCommand command) {
  raise(command.to);
  if (command.id == 0) return Verdict::kNone;
  const Revision revision = store_.keys().revision();
  if (terms_.awaits_new_revision())
    store_.skip(revision_after_restore(revision, command.time) - revision);
  terms_.add(TermStart{entry.term, entry.index, command.id, revision});
  return Verdict::kNone;
}

Result<Verdict> StateMachine::begin_command(const Entry& /*entry*/, const Fork& fork) {
  if (!rules().has_term_history)
    return Error{ErrorCode::kInvalid, "command: a fork at too low a version"};
  terms_.add(fork);
  return Verdict::kNone;
}

void StateMachine::restore(LogPosition last, std::optional<Revision> revision_gap) {
  raise(kNewestVersion);
  store_.alarms() = {};
  store_.forget_lease_checkpoints();  // the backup lacks later renewals
  terms_.on_restored({last.term, last.index.next(), 0, store_.keys().revision()}, !revision_gap);
  // The first leader would discard the history, so no member has to store or load it.
  if (!revision_gap) store_.compact(store_.keys().revision());
  if (const Revision gap = revision_gap.value_or(0); gap > 0) store_.skip(gap);
}

Result<Verdict> StateMachine::begin_command(const Entry& /*entry*/,
                                            const LeaseCheckpoint& checkpoint) {
  if (!rules().has_lease_checkpoints)
    return Error{ErrorCode::kInvalid, "command: a lease checkpoint at too low a version"};
  store_.apply(checkpoint);
  return Verdict::kNone;
}

Result<Verdict> StateMachine::begin_command(const Entry& entry, PutCommand& put) {
  const auto& [index, payload, term] = entry;
  using migration::kPlainSessionBit;
  const bool is_plain =
      rules().has_plain_sessions && put.once && put.once->session.value() > kPlainSessionBit;
  if (is_plain) {
    put.once->session = SessionId(put.once->session.value() - kPlainSessionBit);
    if (sessions_.is_foreign(put.once->session, OwnerId())) return Verdict::kNeverIssued;
  }
  if (store_.users().is_enabled() && !is_allowed(put)) return Verdict::kDenied;
  if (!store_.alarms().raised().empty()) return Verdict::kStopped;
  const ByteView value = payload.view().subspan(put.value_offset);
  const Quota quota = store_.check_quota(put.memory_max, as_text(put.key), value.size());
  VESPER_CHECK(quota != Quota::kUndecided);
  if (put.once) {
    const std::uint64_t body = pair_hash(put.key, value) + (put.form == Form::kText ? 1 : 0);
    const Verdict verdict = sessions_.judge(index, *put.once, body, quota == Quota::kWithin);
    // Dissertation section 6.3: a number that was processed is not processed again.
    if (verdict != Verdict::kApplied) return verdict;
  }
  if (quota == Quota::kExceeded) return Verdict::kNoSpace;
  KeyValue fields{.key = as_text(put.key), .value = as_text(value), .form = put.form};
  if (!rules().has_revisions) {
    put_plain_pair(fields.key, fields.value);
    return Verdict::kApplied;
  }
  const auto text = is_plain && put.form == Form::kJson
                        ? migration::text_of_json_string(fields.value)
                        : std::nullopt;
  if (text) fields = {.key = fields.key, .value = *text, .form = Form::kText};
  store_.put(fields);
  store_.commit();
  return Verdict::kApplied;
}

void StateMachine::put_plain_pair(std::string_view key, std::string_view json) {
  const std::optional<std::string> text = migration::text_of_json_string(json);
  store_.overwrite(text ? KeyValue{key, *text, Form::kText} : KeyValue{key, json, Form::kJson});
}

// In another user's session, the caller could use up the numbers of that user's next puts.
bool StateMachine::is_allowed(const PutCommand& put) const {
  if (put.once && sessions_.is_foreign(put.once->session, owner_of(put.caller.user))) return false;
  return !refusal_of({Put{as_text(put.key)}}, put.caller, store_);
}

Result<Verdict> StateMachine::begin_command(const Entry& entry, DecodedCall& decoded) {
  if (!rules().has_revisions)
    return Error{ErrorCode::kInvalid, "command: a call at too low a version"};
  const auto& [index, payload, term] = entry;
  auto& [call, operation] = decoded;
  if (!rules().has_least_versions && has_least_version(operation))
    return Error{ErrorCode::kInvalid, "command: a put with a key's version at too low a version"};
  if (!rules().has_own_leases && least_ttl(operation) != 0)
    return Error{ErrorCode::kInvalid, "command: a put with a ttl at too low a version"};
  call_.origin = call.origin;
  const Verdict verdict = call.origin ? origins_.judge(index, *call.origin) : Verdict::kApplied;
  if (verdict != Verdict::kApplied) return verdict;
  if (const auto* grant = std::get_if<Grant>(&operation.what)) call_.lease = grant->lease;
  if (const auto* revoke = std::get_if<Revoke>(&operation.what)) call_.lease = revoke->lease;
  call_.compacts = std::holds_alternative<Compact>(operation.what);
  call_.began_at = store_.keys().revision();
  payload_ = payload;
  execution_.begin(std::move(operation), store_, call.memory_max);
  if (call.origin) execution_.check_rights(call.caller, store_);
  if (rules().has_work_limits) execution_.limit_cost(store_, call.history_max);
  return Verdict::kApplied;
}

void StateMachine::go_on(Work& work) {
  Users& users = store_.users();
  const bool was_enabled = users.is_enabled();
  if (execution_.run(store_, work)) payload_ = {};
  if (was_enabled && !users.is_enabled() && rules().ends_tokens) users.end_tokens();
}

bool StateMachine::scrub(std::uint64_t keys) {
  if (!store_.scrub(keys)) return false;
  // Sessions and users are checked all at once, and so less often if there are many.
  if (++scrub_steps_ < sessions_.size() + store_.users().encoded_size() / 256) return true;
  scrub_steps_ = 0;
  return sessions_.is_sound() && store_.users().is_sound();
}

void StateMachine::begin_capture() {
  VESPER_CHECK(can_capture());
  store_.begin_capture();
}

Status StateMachine::load_sessions(ByteView bytes, SessionBounds bounds, Index applied) {
  auto sessions = Sessions::decode(bytes, bounds, applied);
  if (!sessions.ok()) return sessions.error();
  sessions_ = std::move(sessions.value());
  return {};
}

Status StateMachine::load_plain_pairs(ByteView& bytes) {
  while (true) {
    const auto taken = migration::take_plain_pair(bytes);
    if (!taken.ok()) return taken.error();
    if (!taken.value()) return {};
    const auto& [key, json] = *taken.value();
    pairs_hash_ += pair_hash(key, json);
    put_plain_pair(as_text(key), as_text(json));
  }
}

Result<std::size_t> StateMachine::load_store(ByteView bytes) {
  ByteView rest = bytes;
  if (!rules().has_revisions) {
    VESPER_TRY(load_plain_pairs(rest));
    return bytes.size() - rest.size();
  }
  if (!has_terms_) has_terms_ = !rules().has_term_history || terms_.load(rest);
  if (has_terms_ && !has_origins_) has_origins_ = origins_.load(rest);
  if (has_origins_) VESPER_TRY(store_.load(rest));
  return bytes.size() - rest.size();
}

bool StateMachine::is_loaded(std::uint64_t hash) const {
  if (!rules().has_revisions) return sessions_.state_hash() + pairs_hash_ == hash;
  return store_.is_loaded() && state_hash() == hash;
}

}  // namespace vesper::kv
