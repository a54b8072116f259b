#include "sim/picture/operation_log.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/text.h"
#include "core/store/command.h"
#include "sim/picture/summaries.h"
#include "sim/run/trace.h"
#include "sim/world/answers.h"

namespace vesper::sim {

namespace {

using Topic = Summary::Topic;

OperationLog::Outcome outcome_in(const node::Answer& answer) {
  using Outcome = OperationLog::Outcome;
  return is_done(answer)           ? Outcome::kDone
         : may_take_effect(answer) ? Outcome::kUnknown
                                   : Outcome::kFailed;
}

}  // namespace

OperationLog::Logged& OperationLog::add(Instant at, std::string client, std::optional<NodeId> node,
                                        Summary asked) {
  return operations_.emplace_back(Logged{std::move(client), node, std::move(asked), stamp(at)});
}

void OperationLog::end(Instant at, Logged& operation, Outcome outcome, std::string answer) const {
  if (operation.end) return;
  operation.end = stamp(at);
  operation.outcome = outcome;
  operation.answer = std::move(answer);
}

// --- Clients of a node ---

void OperationLog::on_invoke(Instant at, const Operation& operation) {
  on_moment(at);
  Logged* logged = std::exchange(service_put_, nullptr);
  if (logged == nullptr) {
    if (operation.call == nullptr && event_ < begin_) return;
    node::Request request = operation.call ? *operation.call : node::Get{operation.key};
    if (operation.kind == OperationKind::kPut) request = node::Put{operation.key, operation.value};
    logged =
        &add(at, fmt::format("c{}", operation.client.value()), operation.node, summary_of(request));
  }
  names_[operation.id] = logged;
  if (operation.kind == OperationKind::kPut) puts_[logged->asked.text] = logged;
}

void OperationLog::on_retry(Instant at, OperationId id, NodeId node) {
  on_moment(at);
  if (Logged* const logged = named(id))
    logged->notes.emplace_back(stamp(at), "asks " + name_of(node));
}

void OperationLog::on_answer(Instant at, OperationId id, const node::Answer& answer) {
  on_moment(at);
  Logged* const logged = named(id);
  if (logged == nullptr || (logged->asked.topic == Topic::kWatcher && is_done(answer))) return;
  if (const SharedBytes* const value = value_of(answer))
    logged->asked.value = shortened(value->text());
  end(at, *logged, outcome_in(answer), in_brief(answer));
}

void OperationLog::on_give_up(Instant at, OperationId id) {
  on_moment(at);
  if (Logged* const logged = named(id)) end(at, *logged, Outcome::kUnknown, "no answer in time");
}

// --- Clients of the service ---

void OperationLog::on_noted(Instant at, const CallStep& step) {
  const auto& [text, lasts] = std::get<CallStep::Noted>(step.what);
  if (Logged* const hit = named(replied_.call == step.call ? replied_ : CallRef{step.call})) {
    hit->faults.emplace_back(stamp(at), text);
    if (lasts == Duration()) return;
  }
  Logged& mark = add(at, step.client, {}, {std::string(text), Topic::kMark});
  mark.lasts = lasts;
  end(at, mark, Outcome::kDone, {});
}

void OperationLog::on_call_step(Instant at, const CallStep& step) {
  on_moment(at);
  if (is_any_of<CallStep::Noted>(step.what)) return on_noted(at, step);
  Logged*& call = names_[CallRef{step.call}];
  if (const auto* began = std::get_if<CallStep::Began>(&step.what)) {
    call = &add(at, step.client, {}, summary_of(began->call));
  } else if (const auto* opened = std::get_if<CallStep::Opened>(&step.what)) {
    const Attempt& attempt = opened->attempt;
    if (call == nullptr) call = &add(at, "another member", {}, summary_of(*attempt.call));
    if (std::exchange(call->node, attempt.member))
      call->notes.emplace_back(stamp(at), "asks " + name_of(attempt.member));
    call->is_internal = attempt.is_relayed;
    call->caller = caller_in(attempt);
    if (attempt.call->takes_messages()) return;
    // A request that arrives after its client has given up may still change the store.
    unanswered_[step.call] = {call};
    if (!call->end) call->outcome = Outcome::kUnknown;
  } else if (const auto* finished = std::get_if<CallStep::Finished>(&step.what)) {
    const auto& error = finished->error;
    std::string answer = error ? error->message : call->answer;
    if (!call->faults.empty() && !call->answer.empty() && call->answer != answer)
      answer += "; lost reply: " + call->answer;
    end(at, *call, error ? call->outcome : Outcome::kDone, std::move(answer));
    end_call(at, step.call, error ? error->message : "its stream has ended");
  } else if (const auto* message = std::get_if<const service::Message*>(&step.what)) {
    Summary asked = summary_of(**message);
    if (asked.topic == Topic::kOther) return void(call->notes.emplace_back(stamp(at), asked.text));
    Logged& part = add(at, call->client, call->node, std::move(asked));
    call->newest_part = &part;
    // Move the faults that have hit the stream to this message, because they have delayed it.
    part.faults.swap(call->faults);
    part.caller = call->caller;
    unanswered_[step.call].push_back(&part);
    if (const auto* renew = std::get_if<service::RenewLease>(*message))
      names_[CallRef{step.call, renew->lease}] = &part;
  } else if (const auto* reply = std::get_if<const service::Reply*>(&step.what)) {
    if (call->asked.topic == Topic::kStream) return on_stream_reply(at, *call, step);
    if (call->end || call->asked.topic == Topic::kWatcher)
      call->notes.emplace_back(stamp(at), in_brief(**reply));
    if (!call->end) call->answer = in_brief(**reply);
    if (const auto* won = std::get_if<service::Locked>(&(*reply)->body))
      call->asked.subject = won->key;
    if (const auto* won = std::get_if<service::Elected>(&(*reply)->body))
      call->asked.subject = won->key;
  } else if (call->end) {
    unanswered_.erase(step.call);
  } else if (const auto& ending = *std::get<const service::Ending*>(step.what); ending.error) {
    call->answer = ending.error->message;
    if (ending.effect == service::Effect::kNone) call->outcome = Outcome::kFailed;
  }
}

void OperationLog::on_stream_reply(Instant at, Logged& stream, const CallStep& step) {
  using namespace service;
  const Reply& reply = *std::get<const Reply*>(step.what);
  const std::string text = in_brief(reply);
  const auto* renewed = std::get_if<LeaseRenewed>(&reply.body);
  const CallRef name = std::visit(
      [&](const auto& body) -> CallRef {
        if constexpr (requires { body.id; }) return {step.call, body.id};
        return {step.call, renewed ? renewed->lease : kAllWatchers};
      },
      reply.body);
  replied_ = name;
  if (is_any_of<LeaseRenewed, WatchCreated, WatchRefused>(reply.body)) {
    std::vector<Logged*>& open = unanswered_[step.call];
    const auto first = std::find_if(open.begin(), open.end(), [&](const Logged* each) {
      return !renewed || each->asked.subject == std::to_string(renewed->lease);
    });
    if (first == open.end()) return;
    Logged& part = **first;
    open.erase(first);
    if (is_any_of<WatchRefused>(reply.body)) return end(at, part, Outcome::kFailed, text);
    names_[name] = &part;
    if (renewed) return end(at, part, Outcome::kDone, text);
  }
  const CallRef last{step.call, name.part == kAllWatchers ? INT64_MAX : name.part};
  for (auto each = names_.lower_bound(name); each != names_.upper_bound(last); ++each) {
    Logged& watcher = *each->second;
    if (&watcher == &stream || (watcher.end && name.part == kAllWatchers)) continue;
    watcher.notes.emplace_back(stamp(at), text);
    if (is_any_of<WatchEnded>(reply.body)) end(at, watcher, Outcome::kDone, text);
  }
}

void OperationLog::end_call(Instant at, std::uint64_t call, const std::string& why) {
  for (Logged* const each : unanswered_[call]) end(at, *each, Outcome::kUnknown, why);
  unanswered_.erase(call);
  const auto last = names_.upper_bound(CallRef{call, INT64_MAX});
  for (auto each = names_.upper_bound(CallRef{call}); each != last; ++each)
    end(at, *each->second, Outcome::kDone, why);
}

// --- Requests at a node ---

OperationLog::Logged* OperationLog::served_by(NodeId node, const Summary& asked) const {
  std::vector<Logged*> found;
  for (const auto& [call, open] : unanswered_) {
    std::copy_if(open.begin(), open.end(), std::back_inserter(found), [&](const Logged* each) {
      return each->node == node && each->asked.topic == asked.topic &&
             each->asked.text == asked.text;
    });
  }
  return found.size() == 1 ? found.front() : nullptr;
}

void OperationLog::on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                                OperationId operation) {
  on_moment(at);
  Logged* logged = named(operation);
  const bool is_of_service = operation == OperationId();
  if (!is_of_service && logged == nullptr) return;
  if (is_of_service) logged = served_by(node, summary_of(request));
  const bool is_call = is_of_service && logged != nullptr;
  if (logged == nullptr) {
    logged = &add(at, name_of(node) + "'s service", node, summary_of(request));
    logged->is_internal = true;
  }
  names_[id] = logged;
  if (is_of_service && is_any_of<node::Put>(request)) service_put_ = logged;
  if (is_call) return;
  logged->caller = caller_in(request);
  // Do not show the node's watch request as a watcher: the log already builds each watcher from the
  // replies of the client's call.
  if (logged->asked.topic == Topic::kWatcher) logged->asked.topic = Topic::kOther;
}

void OperationLog::on_request_answered(Instant at, NodeId node, RequestId id,
                                       const node::Answer& answer) {
  on_moment(at);
  Logged* const logged = named(id);
  if (logged == nullptr || (logged->asked.topic == Topic::kWatcher && is_done(answer))) return;
  if (logged->end) {
    logged->answer += fmt::format("; later {} says: {}", name_of(node), in_brief(answer));
  } else if (logged->is_internal) {
    end(at, *logged, outcome_in(answer), in_brief(answer));
  } else {
    logged->answer = in_brief(answer);
  }
}

// --- The store ---

void OperationLog::on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                              const node::Applied& /*applied*/) {
  on_moment(at);
  if (entry.index() <= applied_ || entry.kind() != raft::EntryKind::kCommand) return;
  applied_ = entry.index();
  if (const auto call = kv::decode_call(entry.payload())) {
    kv::Operation operation;
    if (call->origin) {
      names_[applied_] = named(call->origin->request);
    } else if (!kv::decode_operation(call->operation, operation)) {
      Logged& own = add(at, "the leader", view.id, summary_of(operation));
      own.is_internal = true;
      end(at, own, Outcome::kDone, "applied");
      names_[applied_] = &own;
    }
  } else if (const auto put = kv::decode_put(entry.payload()); put.ok()) {
    const ByteView value = entry.payload().subspan(put.value().value_offset);
    const auto found =
        puts_.find(summary_of(node::Put{as_text(put.value().key), as_text(value)}).text);
    if (found != puts_.end()) names_[applied_] = found->second;
  }
}

void OperationLog::on_store_change(Instant at, const StoreChange& change) {
  on_moment(at);
  entries_.emplace(RevisionRef(static_cast<std::uint64_t>(change.revision)), change.entry);
  entries_.emplace(RulesRef(change.rules), change.entry);
  if (const auto* grant = std::get_if<kv::Grant>(&change.operation.what)) {
    leases_[grant->lease] = &lifetimes_.emplace_back(
        Lifetime{grant->lease, {}, fmt::format("granted for {} s", grant->seconds), stamp(at)});
  } else if (const auto* revoke = std::get_if<kv::Revoke>(&change.operation.what);
             revoke != nullptr &&
             leases_.contains(revoke->lease)) {  // a key's own lease has no grant
    Lifetime& lease = *leases_.at(revoke->lease);
    lease.end = stamp(at);
    lease.text += revoke->serial == 0 ? ", until it is revoked" : ", until it expires";
  } else if (is_any_of<kv::Compact, kv::Skip, kv::ChangeRules>(change.operation.what)) {
    changes_.push_back({stamp(at), change.entry, 0, summary_of(change.operation).text});
  }
  if (change.events.empty()) return;
  std::vector<std::string> texts;
  for (const kv::Event& event : change.events) {
    texts.push_back(ClientWords().of(event));
    const std::string key(event.key());
    if (event.change.is_deletion()) {
      if (const auto leased = leased_keys_.extract(key)) leased.mapped()->end = stamp(at);
    } else if (const kv::KeyValue now = event.change.record.fields();
               now.lease != 0 && now.version == 1) {
      leased_keys_[key] = &lifetimes_.emplace_back(Lifetime{now.lease, key, {}, stamp(at)});
    }
  }
  changes_.push_back({stamp(at), change.entry, change.revision,
                      shortened(fmt::to_string(fmt::join(texts, ", ")), 160)});
}

// --- Witnesses ---

const OperationLog::Logged* OperationLog::find(const OperationRef& name) const {
  if (entries_.contains(name)) return named(entries_.at(name));
  const auto* call = std::get_if<CallRef>(&name);
  const Logged* const found = named(name);
  if (call && !found) return named(CallRef{call->call});
  return found && found->newest_part ? found->newest_part : found;
}

std::vector<OperationLog::Named> OperationLog::witnesses(const Evidence& evidence) const {
  std::vector<Named> all;
  const auto include = [&](const Logged* operation, const std::string& role) {
    const auto is_it = [&](const Named& each) { return each.operation == operation; };
    if (operation && std::none_of(all.begin(), all.end(), is_it)) all.push_back({operation, role});
  };
  for (const OperationId id : evidence.operations) include(find(id), {});
  for (const WitnessOperation& each : evidence.witnesses) include(find(each.operation), each.role);
  return all;
}

RunResult run_with_witnesses(const Scenario& scenario, RunOptions options, const Observers& again) {
  constexpr std::uint64_t kEventsLogged = 1'000'000;
  options.of_control = again;
  RunResult result = run_scenario(scenario, options);
  if (result.evidence.operations.empty() && result.evidence.witnesses.empty()) return result;
  OperationLog log(result.event - std::min(result.event, kEventsLogged));
  options.observers = again;
  options.observers.add(log);
  run_scenario(scenario, options);
  for (const auto& [each, role] : log.witnesses(result.evidence)) {
    const std::string line = fmt::format(
        "witness: {} {}{}: {}{}{}{}", format_instant(each->start.at), each->client,
        each->node ? " at " + name_of(*each->node) : "", each->asked.text, each->caller,
        each->answer.empty() ? "" : " -> " + each->answer, role.empty() ? "" : " | " + role);
    result.witnesses += escape_unprintable(line) + '\n';
  }
  return result;
}

}  // namespace vesper::sim
