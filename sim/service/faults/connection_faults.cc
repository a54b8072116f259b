// Carries out faults on a Connection. As with TCP, a connection that loses a message also loses all
// later messages. As with a proxy or a busy server, one call can wait or fail while the others
// pass.
#include "sim/service/connection.h"

namespace vesper::sim {

namespace {

// Enough time for every member to apply a write.
constexpr Duration kTimeToSpread = Duration::milliseconds(200);

const kv::Part* first_part_of(const service::Reply* reply) {
  const auto* done = reply ? std::get_if<service::Executed>(&reply->body) : nullptr;
  return done && !done->outcome->parts.empty() ? &done->outcome->parts.front() : nullptr;
}

bool tells_of_success(const service::Reply* reply) {
  if (reply == nullptr) return false;
  if (const auto* answer = std::get_if<node::Answer>(&reply->body))
    return is_any_of<node::PutDone>(*answer);
  const auto* decided = std::get_if<kv::Decided>(first_part_of(reply));
  return decided == nullptr || decided->succeeded;
}

bool waits_for_reply(const Injector::Hit& hit) {
  using enum CallFault::Kind;
  const CallFault::Kind kind = hit.fault.kind;
  return row_of(kind).at == call_faults::At::kReply ||
         (kind == kCompact && hit.target.revision == 0) ||
         ((kind == kWithholdKeepAlives || kind == kEndLease) &&
          (hit.target.method == "LeaseGrant" ||
           (hit.target.writes && !hit.target.expiring_key.empty())));
}

}  // namespace

// --- Holding and losing ---

bool Connection::is_silent() const {
  return is_lost_ || up_.holds.contains(kAllCalls) || !faults_.connects(client_, member_) ||
         !path_of(up_).passes(cluster_.world);
}

void Connection::retransmit(const Direction& way, Injector::Then release) {
  constexpr Duration kRetransmissionTimeout = Duration::milliseconds(200);  // TCP's least in Linux
  cluster_.world.after(kRetransmissionTimeout, [self = shared_from_this(), &way,
                                                release = std::move(release)] {
    self->path_of(way).passes(self->cluster_.world) ? release() : self->retransmit(way, release);
  });
}

bool Connection::is_blocked(Direction& way, std::uint64_t id) {
  if (faults_.has_link_faults() && !is_lost_) {
    using enum ClientLink::Fault;
    const ClientLink link{client_, member_, &way == &down_};
    const auto ends = [this, link](ClientLink::Fault fault) {
      return [this, link, fault] { return !faults_.has(link, fault); };
    };
    if (faults_.has(link, kCut)) {
      is_lost_ = true;
      faults_.wait(
          {}, [self = shared_from_this()] { self->sever(); }, ends(kCut));
    } else if (faults_.has(link, kClog) && !way.holds.contains(kAllCalls)) {
      faults_.wait({}, hold(way, kAllCalls), ends(kClog));
    }
  }
  if (!path_of(way).passes(cluster_.world) && !way.holds.contains(kAllCalls))
    retransmit(way, hold(way, kAllCalls));
  return is_lost_ || way.holds.contains(kAllCalls) || way.holds.contains(id);
}

Injector::Then Connection::hold(Direction& way, std::uint64_t id) {
  way.holds.insert(id);
  return [self = shared_from_this(), &way, id] {
    way.holds.extract(id);
    for (auto& [of, step] : std::exchange(way.held, {})) self->pass(way, of, std::move(step));
  };
}

void Connection::sever() {
  is_lost_ = true;
  carry_to_server([this](service::Service& running) { break_at_server(running); });
  carry_to_client([this] { break_at_client(); });
}

// --- Aimed faults ---

std::optional<Injector::Hit> Connection::aim(const Attempt& attempt, Target target) {
  if (!faults_.is_aiming() || attempt.is_relayed || is_lost_ || is_closed_) return std::nullopt;
  target.call = attempt.call->id;
  target.client = client_;
  target.is_outside = is_outside_;
  target.member = member_;
  target.timeout = attempt.options.timeout;
  target.needs_leader = attempt.options.needs_leader;
  target.has_token = is_any_of<service::Token>(attempt.options.credentials.authorization);
  return faults_.aim(std::move(target));
}

void Connection::send_aimed(const Attempt& attempt, Target target, const Input& input) {
  const std::uint64_t id = attempt.id;
  if (attempt.call->as<service::RenewKey>()) target.lease = faults_.lease_of(target.expiring_key);
  const std::optional<Injector::Hit> hit = aim(attempt, target);
  if (hit && hit->fault.kind == CallFault::Kind::kLateRequest) return send_late(*hit, input);
  if (hit && waits_for_reply(*hit)) {
    if (listeners_.contains(id)) listeners_.at(id).at_reply.push_back(*hit);
  } else if (hit) {
    strike(*hit, up_, id, false);
    if (hit->fault.kind == CallFault::Kind::kError) return;
  }
  const auto* const range = attempt.call->operation<kv::Range>();
  if (range != nullptr && range->serializable && range->revision <= 0 && listeners_.contains(id)) {
    if (const auto stale = faults_.read_stale(member_)) return send_stale(attempt, *stale);
  }
  if (target.method == "LeaseKeepAlive" && faults_.is_withheld(target.lease))
    faults_.wait({}, hold(up_, id),
                 [this, lease = target.lease] { return !faults_.is_withheld(lease); });
  if (target.writes && faults_.holds_writes())
    faults_.wait({}, hold(up_, id), [this] { return !faults_.holds_writes(); });
  to_server(id, input);
}

void Connection::send_late(const Injector::Hit& hit, const Input& input) {
  is_lost_ = true;
  carry_to_client([this] { break_at_client(); });
  const auto arrive = [self = shared_from_this(), input] {
    self->carry_to_server(input);
    // Give the member time to execute the request before the member learns that the client is gone.
    self->cluster_.world.after(Duration::seconds(1), [self] { self->sever(); });
  };
  // By default, the request arrives two revisions later: after the client's retry and next write.
  const kv::Revision due = hit.fault.length ? INT64_MAX : faults_.revision() + 2;
  // A test of a watcher needs a writer, which is rarely under test itself. So the watcher may see
  // the next write first. A test that reads the key later still finds the old value.
  const bool spares_watcher = hit.target.is_outside && hit.target.method != "Txn" &&
                              !hit.fault.length && faults_.has_seen_watch();
  // After an earlier fault, the watcher may first have to connect again.
  const Duration head_start = faults_.fired().empty() ? kTimeToSpread : Duration::seconds(20);
  const auto arrive_soon = [self = shared_from_this(), arrive, head_start] {
    self->faults_.wait(head_start, arrive);
  };
  faults_.wait(faults_.fire(hit), spares_watcher ? Injector::Then(arrive_soon) : arrive,
               [this, due] { return faults_.revision() >= due; });
}

// Simulates a lagging member: reads at the old `revision`, and rewrites the reply so that this
// revision looks current.
void Connection::send_stale(Attempt attempt, kv::Revision revision) {
  kv::Range range = *attempt.call->operation<kv::Range>();
  range.revision = revision;
  const service::Execute request(kv::Operation{range});
  attempt.call = std::make_shared<ClientCall>(
      ClientCall{attempt.call->id, request, {}, copy_call(as_text(request.operation), {})});
  auto& on_reply = listeners_.at(attempt.id).on_reply;
  on_reply = [tell_client = on_reply, revision](service::Reply reply) {
    auto& outcome = std::get<service::Executed>(reply.body).outcome;
    outcome = std::make_shared<kv::Outcome>(*outcome);
    reply.revision = outcome->revision = revision;
    std::get<kv::Ranged>(outcome->parts.front()).revision = revision;
    tell_client(reply);
  };
  to_server(attempt.id, opening(attempt));
}

// Returns the lease that a grant, or a put with a ttl, has made. 0: none.
kv::LeaseId Connection::note_new_lease(const ClientCall& call, const service::Reply* reply) {
  if (const auto* granted = std::get_if<kv::Granted>(first_part_of(reply))) {
    faults_.on_lease(granted->lease, client_);
    return granted->lease;
  }
  const auto* const execute = call.as<service::Execute>();
  if (execute == nullptr || execute->least_ttl == 0 || !tells_of_success(reply)) return 0;
  const Target target = target_of(call);
  const kv::LeaseId lease = faults_.lease_of(target.expiring_key);
  if (lease != 0)
    faults_.on_lease(lease, client_, std::string(target.claims ? target.expiring_key : ""));
  return lease;
}

void Connection::reply_aimed(const Attempt& attempt, const service::Reply* reply,
                             const Output& output) {
  const std::uint64_t id = attempt.id;
  if (is_lost_ || !listeners_.contains(id)) return;
  const kv::LeaseId granted = note_new_lease(*attempt.call, reply);
  const bool is_stale = attempt.call != listeners_.at(id).attempt.call;
  if (reply && !is_stale) faults_.on_shown(member_, reply->revision);
  const bool is_created = reply && is_any_of<service::WatchCreated>(reply->body);
  std::optional<Injector::Hit> hit = reply ? aim(attempt, target_of(*reply)) : std::nullopt;
  auto& waiting = listeners_.at(id).at_reply;
  if (!waiting.empty() && (is_created || !attempt.call->as<service::OpenWatchStream>())) {
    hit = waiting.front();
    waiting.pop_front();
  }
  if (!hit) return to_client(id, output);
  if (granted != 0) hit->target.lease = granted;
  // Let WatchCreated through before the fault, because that reply tells the client the revision to
  // resume from.
  const bool passes = is_created && hit->fault.kind == CallFault::Kind::kCompact;
  if (reply && hit->target.revision == 0) hit->target.revision = reply->revision + 1;
  if (passes) to_client(id, output);
  strike(*hit, down_, id, hit->target.writes && tells_of_success(reply));
  if (!passes) to_client(id, output);
}

void Connection::strike(const Injector::Hit& hit, Direction& way, std::uint64_t id,
                        bool has_committed) {
  using enum CallFault::Kind;
  const kv::Revision needed = hit.target.revision;
  if (hit.fault.kind == kCompact && needed > faults_.revision() + 1) return;
  const std::optional<Duration> length = faults_.fire(hit, has_committed);
  if (!length) return;
  switch (hit.fault.kind) {
    case kLoseRequest:
    case kLoseReply:
    case kSilence:
      is_lost_ = true;
      [[fallthrough]];
    case kReset:
      return faults_.wait(length, [self = shared_from_this()] { self->sever(); });
    case kHoldRequest:
    case kHoldReply:
      faults_.wait(length, hold(up_, kAllCalls));
      return faults_.wait(length, hold(down_, kAllCalls));
    case kStallRequest:
    case kStallReply:
      return faults_.wait(length, hold(way, id));
    case kCompact: {
      const service::RpcError error{service::Code::kUnavailable, "the stream was reset"};
      const bool breaks = &way == &down_ && hit.target.method != "Range";
      const Injector::Then then = breaks ? interrupt(id, {error}) : hold(way, id);
      return faults_.wait(length, [this, needed, then] { faults_.compact_beyond(needed, then); });
    }
    case kError:
    case kErrorReply: {
      if (hit.fault.error == CallError::kInvalidToken && listeners_.contains(id))
        faults_.tokens().end(listeners_.at(id).attempt.options.credentials.authorization);
      // Lease calls count as having no effect, because etcd lets clients retry them in any case.
      const bool may_act = hit.fault.kind == kErrorReply && hit.target.writes &&
                           !hit.target.method.starts_with("Lease");
      return faults_.wait(
          length, interrupt(id, {error_of(hit.fault),
                                 may_act ? service::Effect::kPossible : service::Effect::kNone}));
    }
    case kEndLease:
      return faults_.end_leases(
          hit, [this, length, then = hold(way, id)] { faults_.wait(length, then); });
    case kLateWatch: {
      const auto has_passed = [this, before = faults_.revision()] {
        return faults_.revision() > before;
      };
      const auto start = [this, has_passed, confirm = faults_.await_effect(),
                          then = hold(way, id)] {
        if (has_passed()) confirm();
        faults_.wait(kTimeToSpread, [=] {
          if (has_passed()) confirm();
          then();
        });
      };
      return faults_.wait(length, start, has_passed);
    }
    case kWithholdKeepAlives:
    case kLateRequest:
    case kLagMember:
    case kCutMember:
    case kRestartMember:
    case kOutage:
    case kRestore:
      return;
  }
}

Injector::Then Connection::interrupt(std::uint64_t id, const service::Ending& ending) {
  return [this, id, ending, release = hold(down_, id)] {
    std::erase_if(down_.held, [id](const auto& each) { return each.first == id; });
    to_stream(id, [this](service::Service& running, Stream& stream) { drop(running, stream); });
    to_client(id, [this, id, ending] { end_at_client(id, ending, Cause::kStatus); });
    release();
  };
}

}  // namespace vesper::sim
