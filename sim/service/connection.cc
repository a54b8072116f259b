#include "sim/service/connection.h"

#include "sim/service/server.h"
#include "sim/world/draws.h"

namespace vesper::sim {

void Connection::note(const Stream& stream, const char* verb, const auto&... what) const {
  cluster_.world.note(member_, [&] {
    return (("call " + std::to_string(stream.attempt.call->id) + verb) + ... + describe(what));
  });
}

void Connection::tell(const Stream& stream, const CallStep::What& what) const {
  cluster_.world.audience().tell<&WorldObserver::on_call_step>(
      cluster_.world.now(), CallStep{stream.attempt.call->id, what});
}

void Connection::tell_of_client(std::uint64_t id, const ClientStep::What& what) const {
  if (client_.empty()) return;  // no client is known, as when a member relays a call
  cluster_.world.audience().tell<&WorldObserver::on_client_step>(
      cluster_.world.now(), ClientStep{client_, what, id, is_outside_});
}

class Connection::Responder final : public service::Responder {
 public:
  Responder(std::shared_ptr<Connection> connection, SharedStream stream)
      : connection_(std::move(connection)), stream_(std::move(stream)) {}

  void send(const service::Reply& reply) override {
    connection_->note(*stream_, " gets ", reply);
    connection_->tell(*stream_, &reply);
    cluster_.world.stir(mix64(size_of(reply), static_cast<std::uint64_t>(reply.revision)));
    cluster_.world.audience().tell<&WorldObserver::on_reply>(cluster_.world.now(), stream_->attempt,
                                                             reply);
    cluster_.observer().on_reply(stream_->attempt, reply);
    stream_->unsent.push_back(reply);
    stream_->unsent_bytes += size_of(reply);
    connection_->flush(*stream_);
    if (stream_->unsent.size() == 1) cluster_.marks.hit("stream's window full");
  }

  void end(const service::Ending& ending) override {
    connection_->note(*stream_, " ends with ", ending);
    connection_->tell(*stream_, &ending);
    cluster_.observer().on_end(stream_->attempt, ending);
    stream_->ending = ending;
    if (ending.error) {
      const ClientCall& call = *stream_->attempt.call;
      const bool is_retried_like_read =
          is_any_of<service::GrantLease, service::MoveLeader, service::ManageAlarms>(
              call.request) ||
          call.operation<kv::Revoke>();
      stream_->ending->error =
          service::without_retry_signal(*ending.error, ending.effect, is_retried_like_read);
      cluster_.world.stir(static_cast<std::uint64_t>(ending.error->code));
    } else {
      ++cluster_.world.counts().served;
    }
    connection_->free_slot(*stream_);
    connection_->flush(*stream_);
  }

  void on_long_lived() override {
    cluster_.observer().on_long_lived(stream_->attempt);
    connection_->free_slot(*stream_);
  }

  std::size_t unsent() const override { return stream_->unsent_bytes; }

 private:
  const std::shared_ptr<Connection> connection_;
  const SharedStream stream_;
  Cluster& cluster_ = connection_->cluster_;
};

Connection::Connection(Cluster& cluster, NodeId member, std::uint64_t seed)
    : cluster_(cluster),
      member_(member),
      draws_(Random(seed), {Purpose::kClientDelay}),
      free_slots_(cluster.spec.call_slots.value()) {}

// --- The wire ---

Duration Connection::delay(Direction& way) {
  if (!region_.empty()) delay_ = path_of(way).delay(cluster_.world);
  const Duration most = Duration::milliseconds(draws_.below(50) == 0 ? 60 : 2);
  const Duration drawn =
      delay_ ? draw_delay(*delay_, draws_) : draws_.between(Duration::microseconds(50), most);
  way.last_arrival = std::max(way.last_arrival, cluster_.world.now() + drawn);
  return way.last_arrival - cluster_.world.now();
}

void Connection::carry_to_server(Input input) {
  if (is_closed_) return;
  cluster_.server(member_).post(
      delay(up_), [self = shared_from_this(), input = std::move(input)](service::Service& running) {
        if (!self->is_closed_) input(running);
      });
}

void Connection::carry_to_client(Output output) {
  cluster_.world.after(delay(down_),
                       [self = shared_from_this(), output = std::move(output)] { output(); });
}

Connection::Input Connection::opening(const Attempt& attempt) {
  return [this, attempt](service::Service& running) {
    const auto stream = std::make_shared<Stream>(Stream{attempt});
    faults_.tokens().translate(stream->attempt.options.credentials.authorization);
    streams_.emplace(attempt.id, stream);
    waiting_.insert(attempt.id);
    if (is_going_away_) return refuse_waiting();
    if (free_slots_ == 0) cluster_.marks.hit("call waited for a slot");
    begin_calls(running);
  };
}

Connection::Input Connection::for_stream(std::uint64_t id, StreamInput input) {
  return [this, id, input = std::move(input)](service::Service& running) {
    if (const SharedStream stream = own_or(streams_, id, {})) input(running, *stream);
  };
}

void Connection::to_server(std::uint64_t id, Input input) {
  pass(up_, id, [this, input = std::move(input)]() mutable { carry_to_server(std::move(input)); });
}

void Connection::to_stream(std::uint64_t id, StreamInput input) {
  if (listeners_.contains(id)) to_server(id, for_stream(id, std::move(input)));
}

void Connection::to_client(std::uint64_t id, Output output) {
  pass(down_, id,
       [this, output = std::move(output)]() mutable { carry_to_client(std::move(output)); });
}

// --- The client's side ---

void Connection::open(const Attempt& attempt, Listener listener) {
  if (client_.empty() && !attempt.is_relayed)
    client_ = cluster_.client_name(attempt.options.credentials.client);
  if (attempt.call->as<service::Authenticate>()) {
    listener.on_reply = [this, tell_client = listener.on_reply](service::Reply reply) {
      if (auto* const token = std::get_if<service::Token>(&reply.body))
        *token = faults_.tokens().for_client(*token);
      tell_client(reply);
    };
  }
  listeners_.emplace(attempt.id, Awaited{std::move(listener), attempt});
  tell_of_client(attempt.id, &attempt);
  Input input = opening(attempt);
  if (!faults_.is_aiming()) return to_server(attempt.id, std::move(input));
  pass(up_, attempt.id,
       [this, attempt, input] { send_aimed(attempt, target_of(*attempt.call), input); });
}

void Connection::send(std::uint64_t id, const service::Message& message) {
  if (!listeners_.contains(id)) return;
  tell_of_client(id, &message);
  Input input = for_stream(id, [this, message](service::Service& running, Stream& stream) {
    stream.early.push_back(message);
    pass_on(running, stream);
  });
  if (!faults_.is_aiming()) return to_server(id, std::move(input));
  pass(up_, id, [this, attempt = listeners_.at(id).attempt, message, input] {
    send_aimed(attempt, target_of(message), input);
  });
}

void Connection::half_close(std::uint64_t id) {
  to_stream(id, [this](service::Service& running, Stream& stream) {
    stream.is_half_closed = true;
    pass_on(running, stream);
  });
}

void Connection::acknowledge(std::uint64_t id, std::size_t bytes) {
  to_stream(id, [this, bytes](service::Service& running, Stream& stream) {
    stream.unread_bytes -= bytes;
    if (stream.unsent.empty()) return;
    flush(stream);
    if (stream.unsent.empty()) running.on_written(*stream.call);
  });
}

void Connection::cancel(std::uint64_t id) {
  to_stream(id, [this](service::Service& running, Stream& stream) { drop(running, stream); });
  if (listeners_.erase(id) > 0) tell_of_client(id, ClientStep::Cancelled());
}

void Connection::reset(Duration silence) {
  tell_of_client(kAllCalls, ClientStep::Left());
  up_.last_arrival = std::max(up_.last_arrival, cluster_.world.now() + silence);
  to_server(kAllCalls, [this](service::Service& running) { break_at_server(running); });
  break_at_client();
}

void Connection::end_at_client(std::uint64_t id, const service::Ending& ending, Cause cause) {
  const auto listener = listeners_.extract(id);
  if (!listener) return;
  tell_of_client(id, &ending);
  listener.mapped().on_end(ending, cause);
}

void Connection::break_at_client() {
  is_broken_ = true;
  takes_calls_ = false;
  const service::RpcError error{service::Code::kUnavailable, "the connection is broken"};
  while (!listeners_.empty())
    end_at_client(listeners_.begin()->first, {error, service::Effect::kPossible}, Cause::kBroken);
  tell_of_client(kAllCalls, ClientStep::Disconnected());
}

// --- The server's side ---

void Connection::break_at_server(service::Service& running) {
  is_closed_ = true;
  for (const auto& [id, stream] : std::exchange(streams_, {})) drop(running, *stream);
}

void Connection::begin_calls(service::Service& running) {
  while (free_slots_ > 0 && !waiting_.empty()) {
    const SharedStream stream = streams_.at(waiting_.extract(waiting_.begin()).value());
    const Attempt& attempt = stream->attempt;
    --free_slots_;
    stream->has_slot = true;
    cluster_.world.note(member_, [&] { return "opens " + describe(attempt); });
    tell(*stream, CallStep::Opened{attempt});
    cluster_.observer().on_open(attempt);
    stream->call = running.open(attempt.call->request, attempt.options,
                                std::make_unique<Responder>(shared_from_this(), stream));
    pass_on(running, *stream);
  }
}

void Connection::pass_on(service::Service& running, Stream& stream) {
  if (!stream.call) return;
  for (const service::Message& message : std::exchange(stream.early, {})) {
    note(stream, " sends ", message);
    tell(stream, &message);
    cluster_.observer().on_account(stream.attempt, running.memory_of(*stream.call));
    cluster_.observer().on_message(stream.attempt, message);
    running.on_message(*stream.call, message);
  }
  if (!stream.is_half_closed) return;
  note(stream, " is half-closed");
  cluster_.observer().on_half_close(stream.attempt);
  running.on_half_close(*stream.call);
}

void Connection::free_slot(Stream& stream) {
  if (!std::exchange(stream.has_slot, false)) return;
  ++free_slots_;
  if (waiting_.empty()) return;
  cluster_.server(member_).post(
      {}, [self = shared_from_this()](service::Service& running) { self->begin_calls(running); });
}

void Connection::flush(Stream& stream) {
  const std::uint64_t id = stream.attempt.id;
  const auto deliver = [&](const service::Reply* reply, Output output) {
    faults_.is_aiming() ? reply_aimed(stream.attempt, reply, output)
                        : to_client(id, std::move(output));
  };
  for (; !stream.unsent.empty() && stream.unread_bytes < cluster_.spec.window_bytes.value();
       stream.unsent.pop_front()) {
    const std::size_t size = size_of(stream.unsent.front());
    stream.unsent_bytes -= size;
    stream.unread_bytes += size;
    deliver(&stream.unsent.front(), [this, id, reply = stream.unsent.front()] {
      if (!listeners_.contains(id)) return;
      tell_of_client(id, &reply);
      // Call a copy of the callback, because the client may cancel the call and so destroy the
      // original.
      std::function{listeners_.at(id).on_reply}(reply);
    });
  }
  cluster_.observer().on_unsent(stream.attempt, stream.unsent_bytes);
  if (!stream.unsent.empty() || !stream.ending) return;
  deliver(nullptr,
          [this, id, ending = *stream.ending] { end_at_client(id, ending, Cause::kStatus); });
  streams_.erase(id);
}

void Connection::drop(service::Service& running, Stream& stream) {
  streams_.erase(stream.attempt.id);
  waiting_.erase(stream.attempt.id);
  if (!stream.call || stream.ending) return;
  note(stream, " is cancelled");
  cluster_.marks.hit("call cancelled");
  cluster_.observer().on_cancel(stream.attempt);
  running.cancel(*stream.call);
  free_slot(stream);
}

void Connection::go_away() {
  is_going_away_ = true;
  to_client(kAllCalls, [this] { takes_calls_ = false; });
  refuse_waiting();
}

void Connection::refuse_waiting() {
  for (const std::uint64_t id : std::exchange(waiting_, {})) {
    streams_.erase(id);
    cluster_.marks.hit("call refused by GOAWAY");
    to_client(id, [this, id] {
      end_at_client(id,
                    {service::RpcError{service::Code::kUnavailable, "the connection is draining"}},
                    Cause::kRefused);
    });
  }
}

void Connection::close() {
  is_closed_ = true;
  streams_.clear();
  to_client(kAllCalls, [this] { break_at_client(); });
}

bool Connection::is_sending() const {
  return std::any_of(streams_.begin(), streams_.end(),
                     [](const auto& each) { return !each.second->unsent.empty(); });
}

}  // namespace vesper::sim
