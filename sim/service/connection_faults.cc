// What faults do to a connection. As with TCP, nothing is lost from the middle of a connection that
// goes on. As with a proxy or a busy server, one call can wait or fail while the others pass.
#include "sim/service/connection.h"

namespace vesper::sim {

namespace {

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
  return kind == kLoseReply || kind == kHoldReply || kind == kStallReply ||
         (kind == kCompact && hit.target.revision == 0) ||
         (kind == kWithholdKeepAlives && hit.target.method == "LeaseGrant");
}

}  // namespace

// --- Holding and losing ---

bool Connection::is_silent() const {
  return is_lost_ || up_.holds.contains(kAllCalls) || !faults_.connects(client_, member_);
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
  return faults_.aim(std::move(target));
}

void Connection::send_aimed(const Attempt& attempt, const Target& target, const Input& input) {
  const std::uint64_t id = attempt.id;
  const std::optional<Injector::Hit> hit = aim(attempt, target);
  if (hit && hit->fault.kind == CallFault::Kind::kLateRequest) return send_late(*hit, input);
  if (hit && waits_for_reply(*hit)) {
    if (listeners_.contains(id)) listeners_.at(id).at_reply.push_back(*hit);
  } else if (hit) {
    strike(*hit, up_, id, false);
  }
  if (target.method == "LeaseKeepAlive" && faults_.is_withheld(target.lease))
    faults_.wait({}, hold(up_, id),
                 [this, lease = target.lease] { return !faults_.is_withheld(lease); });
  to_server(id, input);
}

void Connection::send_late(const Injector::Hit& hit, const Input& input) {
  is_lost_ = true;
  carry_to_client([this] { break_at_client(); });
  const auto arrive = [self = shared_from_this(), input] {
    self->carry_to_server(input);
    // The member works on it before it learns that the client is gone.
    self->cluster_.world.after(Duration::seconds(1), [self] { self->sever(); });
  };
  // One revision for the client's retry, and one for its next write.
  const kv::Revision due = hit.fault.length ? INT64_MAX : faults_.revision() + 2;
  faults_.wait(faults_.fire(hit), arrive, [this, due] { return faults_.revision() >= due; });
}

void Connection::reply_aimed(const Attempt& attempt, const service::Reply* reply,
                             const Output& output) {
  const std::uint64_t id = attempt.id;
  if (is_lost_ || !listeners_.contains(id)) return;
  const auto* granted = std::get_if<kv::Granted>(first_part_of(reply));
  if (granted) faults_.on_lease(granted->lease, client_);
  const bool is_created = reply && is_any_of<service::WatchCreated>(reply->body);
  std::optional<Injector::Hit> hit = reply ? aim(attempt, target_of(*reply)) : std::nullopt;
  auto& waiting = listeners_.at(id).at_reply;
  if (!waiting.empty() && (is_created || !attempt.call->as<service::OpenWatchStream>())) {
    hit = waiting.front();
    waiting.pop_front();
  }
  if (!hit) return to_client(id, output);
  if (granted) hit->target.lease = granted->lease;
  // A watcher without a revision has to learn one before it can resume.
  const bool passes = is_created && hit->fault.kind == CallFault::Kind::kCompact;
  if (passes) {
    hit->target.revision = reply->revision + 1;
    to_client(id, output);
  }
  strike(*hit, down_, id, hit->target.writes && tells_of_success(reply));
  if (!passes) to_client(id, output);
}

void Connection::strike(const Injector::Hit& hit, Direction& way, std::uint64_t id,
                        bool has_committed) {
  using enum CallFault::Kind;
  const kv::Revision needed = hit.target.revision;
  if (hit.fault.kind == kCompact && needed > faults_.revision() + 1) return;
  const Duration length = faults_.fire(hit, has_committed);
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
    case kCompact:
      return faults_.wait(length,
                          [this, needed, then = &way == &up_ ? hold(up_, id) : interrupt(id)] {
                            faults_.compact_beyond(needed, then);
                          });
    case kWithholdKeepAlives:
    case kLateRequest:
      return;
  }
}

Injector::Then Connection::interrupt(std::uint64_t id) {
  return [this, id, release = hold(down_, id)] {
    std::erase_if(down_.held, [id](const auto& each) { return each.first == id; });
    to_stream(id, [this](service::Service& running, Stream& stream) { drop(running, stream); });
    to_client(id, [this, id] {
      const service::RpcError error{service::Code::kUnavailable, "the stream was reset"};
      end_at_client(id, {error}, Cause::kStatus);
    });
    release();
  };
}

}  // namespace vesper::sim
