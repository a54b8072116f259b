#include "core/store/state_machine.h"

#include "core/base/limits.h"
#include "core/store/rights.h"

namespace vesper::kv {

Result<Verdict> StateMachine::apply(Index index, const SharedBytes& payload) {
  Result<Verdict> verdict = begin(index, payload);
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
  return !put.ok() || !keys.is_swept(as_text(put.value().key));
}

Result<Verdict> StateMachine::begin(Index index, const SharedBytes& payload) {
  VESPER_CHECK(!is_busy());
  call_ = {};
  if (is_call(payload.view())) return begin_call(index, payload);
  if (const auto owner = registers(payload.view())) {
    sessions_.open(index, *owner);
    return Verdict::kApplied;
  }
  if (is_check_point(payload.view())) return Verdict::kNone;
  const auto decoded = decode_put(payload.view());
  if (!decoded.ok()) return decoded.error();
  const PutCommand& put = decoded.value();
  if (store_.users().is_enabled() && !is_allowed(put)) return Verdict::kDenied;
  const ByteView value = payload.view().subspan(put.value_offset);
  if (put.once) {
    const std::uint64_t body = pair_hash(put.key, value) + (put.form == Form::kText ? 1 : 0);
    const Verdict verdict = sessions_.judge(index, *put.once, body);
    // Dissertation section 6.3: a number that was processed is not processed again.
    if (verdict != Verdict::kApplied) return verdict;
  }
  store_.put({.key = as_text(put.key), .value = as_text(value), .form = put.form});
  store_.commit();
  return Verdict::kApplied;
}

// In another user's session, the caller could use up the numbers of that user's next puts.
bool StateMachine::is_allowed(const PutCommand& put) const {
  if (put.once && sessions_.is_foreign(put.once->session, owner_of(put.caller.user))) return false;
  return !refusal_of({Put{as_text(put.key)}}, put.caller, store_);
}

Result<Verdict> StateMachine::begin_call(Index index, const SharedBytes& payload) {
  const std::optional<CallCommand> call = decode_call(payload.view());
  Operation operation;
  if (!call || decode_operation(call->operation, operation)) {
    return Error{ErrorCode::kInvalid, "command: an invalid call"};
  }
  call_.origin = call->origin;
  const Verdict verdict = call->origin ? origins_.judge(index, *call->origin) : Verdict::kApplied;
  if (verdict != Verdict::kApplied) return verdict;
  if (const auto* grant = std::get_if<Grant>(&operation.what)) call_.lease = grant->lease;
  if (const auto* revoke = std::get_if<Revoke>(&operation.what)) call_.lease = revoke->lease;
  payload_ = payload;
  execution_.begin(std::move(operation), store_, call->memory_max);
  if (call->origin) execution_.check_rights(call->caller, store_);
  return Verdict::kApplied;
}

void StateMachine::go_on(Work& work) {
  if (execution_.run(store_, work)) payload_ = {};
}

bool StateMachine::scrub(std::uint64_t keys) {
  if (!store_.scrub(keys)) return false;
  // Sessions and users are checked all at once, and so less often if there are many.
  if (++scrub_steps_ < sessions_.size() + store_.users().encoded().size() / 256) return true;
  scrub_steps_ = 0;
  return sessions_.is_sound() && store_.users().is_sound();
}

std::uint64_t StateMachine::begin_capture(std::vector<std::byte>& out) {
  VESPER_CHECK(is_settled());
  const std::size_t before = out.size();
  origins_.encode(out);
  store_.begin_capture();
  return out.size() - before + store_.capture_bytes();
}

Status StateMachine::load_sessions(ByteView bytes, SessionBounds bounds, Index applied) {
  auto sessions = Sessions::decode(bytes, bounds, applied);
  if (!sessions.ok()) return sessions.error();
  sessions_ = std::move(sessions.value());
  return {};
}

Result<std::size_t> StateMachine::load_store(ByteView bytes) {
  ByteView rest = bytes;
  if (!has_origins_) has_origins_ = origins_.load(rest);
  if (has_origins_) VESPER_TRY(store_.load(rest));
  return bytes.size() - rest.size();
}

}  // namespace vesper::kv
