#include "net/api/log/observed_responder.h"

#include <algorithm>
#include <utility>

#include "core/service/answers.h"
#include "core/service/request_traits.h"

namespace vesper::net {

namespace {

void clear_values(kv::Operation& operation) {
  if (auto* put = std::get_if<kv::Put>(&operation.what)) put->value = {};
  auto* const txn = std::get_if<kv::Transaction>(&operation.what);
  if (txn == nullptr) return;
  for (kv::Compare& each : txn->compares) each.value = {};
  for (kv::Operation& each : txn->success) clear_values(each);
  for (kv::Operation& each : txn->failure) clear_values(each);
}

// Copies a request, but leaves out the values of a long operation, because the copy is not charged
// to any memory budget.
std::unique_ptr<service::Request> copy_for_observers(const service::Request& request) {
  constexpr std::size_t kShortBytes = 2048;
  const auto* const execute = std::get_if<service::Execute>(&request);
  if (execute == nullptr || execute->operation.size() <= kShortBytes)
    return std::make_unique<service::Request>(request);
  kv::Operation operation;
  if (kv::decode_operation(execute->operation, operation, RequestLimits::widest())) return nullptr;
  clear_values(operation);
  return std::make_unique<service::Request>(service::Execute(operation));
}

// Estimates the size of a range's result from a sample of its records. Reading every record of a
// long result would delay the event loop.
std::uint64_t sampled_bytes(const kv::Ranged& ranged) {
  const std::size_t count = ranged.records.size();
  const std::size_t samples = std::min<std::size_t>(count, 32);
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < samples; ++i) {
    const kv::Record& record = ranged.records[i * count / samples];
    bytes += record.key().size() + (ranged.keys_only ? 0 : record.value().size());
  }
  return samples == 0 ? 0 : bytes * count / samples;
}

void add_reply_to(FinishedCall& call, const service::ReplyBody& body) {
  if (const auto* executed = std::get_if<service::Executed>(&body)) {
    for (const kv::Part& part : executed->outcome->parts) {
      const auto* const ranged = std::get_if<kv::Ranged>(&part);
      if (ranged == nullptr) continue;
      call.keys_read += ranged->records.size();
      call.keys_in_range += static_cast<std::uint64_t>(ranged->count);
      call.reply_bytes += sampled_bytes(*ranged);
    }
  } else if (const auto* events = std::get_if<service::WatchEvents>(&body)) {
    call.keys_read += events->events.size();
    call.reply_bytes += events->memory;
  } else if (const auto* part = std::get_if<service::SnapshotPart>(&body)) {
    call.reply_bytes += part->bytes.size();
  } else if (const auto* got = std::get_if<node::Got>(std::get_if<node::Answer>(&body))) {
    call.keys_read = call.keys_in_range = got->value ? 1 : 0;
    call.reply_bytes = got->value ? got->value->size() : 0;
  }
}

// Extracts the error, if any, from a reply. For REST routes, the node's refusal arrives as an
// ordinary reply, not as an error.
service::Ending ending_in(const service::Reply& reply) {
  const auto refused = [](std::string why) {
    return service::Ending{service::RpcError{service::Code::kFailedPrecondition, std::move(why)}};
  };
  const auto* const answer = std::get_if<node::Answer>(&reply.body);
  if (answer == nullptr) return {};
  if (const auto* impossible = std::get_if<node::Impossible>(answer))
    return refused(impossible->why);
  if (node::is_any_of<node::Elsewhere>(*answer)) return refused("redirected to the leader");
  if (node::is_any_of<node::PutRefused>(*answer)) return refused("refused by its session");
  const service::Effect effect = service::effect_of(*answer);
  if (effect == service::Effect::kPossible && !node::is_any_of<node::Unknown>(*answer)) return {};
  return {service::why_not(*answer, /*has_leader=*/false), effect};
}

}  // namespace

void CallOrigin::report_refusal(const service::RpcError& error) const {
  // The original error message may quote the request, so observers get a fixed text instead.
  const service::RpcError plain{error.code, "the request is malformed, or beyond a limit"};
  FinishedCall call{method, address, began, std::chrono::steady_clock::now()};
  call.is_write = method == "Put" || method == "DeleteRange" || method == "Txn" ||
                  method == "POST /txn" || method.starts_with("PUT ") ||
                  method.starts_with("DELETE ");
  call.result = CallResult::kRefused;
  call.error = &plain;
  for (CallObserver* const each : observers) each->on_finished(call);
}

void ObservedResponder::observe(const service::Request& request) {
  const service::RequestTraits traits = service::traits_of(request);
  call_.key = {key_.data(), traits.keys.key.copy(key_.data(), key_.size())};
  call_.is_range = !traits.keys.end.empty();
  call_.is_write = traits.is_write();
  call_.request_bytes = traits.bytes;
  const auto wants = [&](auto* each) { return each->wants_request(request, traits.is_write()); };
  if (std::any_of(observers_.begin(), observers_.end(), wants))
    request_ = copy_for_observers(request);
}

// The observers are called first, because write_reply() consumes the reply's records.
void ObservedResponder::send(const service::Reply& reply) {
  add_reply_to(call_, reply.body);
  if (call_.is_long_lived && !call_.is_write) {
    for (CallObserver* const each : observers_) each->on_streamed(call_, reply);
  } else {
    report(ending_in(reply), &reply);
  }
  write_reply(reply);
}

void ObservedResponder::end(const service::Ending& ending) {
  report(ending);
  write_end(ending);
}

void ObservedResponder::on_cancelled(service::Effect effect) {
  is_cancelled_ = true;
  if (call_.is_long_lived && !call_.is_write) return report({});  // the usual end of a stream
  report({service::RpcError{service::Code::kCancelled, "the client has cancelled it, or is gone"},
          effect});
}

void ObservedResponder::report(const service::Ending& ending, const service::Reply* reply) {
  if (std::exchange(is_reported_, true)) return;
  call_.ended = std::chrono::steady_clock::now();
  call_.request = request_.get();
  if (ending.error) {
    const bool is_open = ending.effect == service::Effect::kPossible;
    call_.result = is_open ? CallResult::kUnknown : CallResult::kRefused;
    call_.error = &*ending.error;
  } else {
    call_.reply = reply;
  }
  for (CallObserver* const each : observers_) each->on_finished(call_);
  call_.error = nullptr;
  call_.reply = nullptr;
}

}  // namespace vesper::net
