#include "net/http/transport.h"

#include "net/buffers.h"

namespace vesper::net {

// A read or write of fewer bytes than this does not count as activity of the connection.
constexpr std::size_t kProgressBytes = 1024;

Transport::Transport(ServerContext& server, Reactor::Source& source, Accepted accepted)
    : server_(server),
      id_(accepted.id),
      has_reserved_seat_(accepted.seat == Seat::kReserved),
      audience_(accepted.audience),
      address_(ClientAddress::of_socket(accepted.channel.socket())),
      channel_(
          server.loop, source, [this] { schedule_flush(); }, std::move(accepted.channel)),
      client_(std::move(accepted.client)),
      seat_(has_reserved_seat_ ? server.budgets.peer_connections : server.budgets.connections,
            has_reserved_seat_ ? client_->peer_connections : client_->connections),
      unsent_(server.budgets.replies, client_->replies) {
  VESPER_CHECK(seat_.grow_to(1));
  if (!channel_.start().ok()) close();
}

HttpRequest Transport::request_of(const HttpHead& head) const {
  Credentials given = credentials(head.authorization);
  if (const TlsPeer* const tls = channel_.tls_peer(); tls && !tls->has_user_for_http())
    given.certificate.clear();
  return {.method = std::string(head.method),
          .target = std::string(head.target),
          .idempotency_key = std::optional<std::string>(head.idempotency_key),
          .upgrade = std::string(head.upgrade),
          .upgrade_host = head.upgrade.empty() ? std::string() : std::string(head.host),
          .credentials = std::move(given),
          .needs_leader = head.needs_leader,
          .tls = channel_.tls_peer(),
          .timeout = head.timeout,
          .proof = std::string(head.proof),
          .audience = audience_,
          .if_match = std::optional<std::string>(head.if_match),
          .if_none_match = std::optional<std::string>(head.if_none_match),
          .last_event_id = std::optional<std::string>(head.last_event_id),
          .has_json_body = head.has_json_body,
          .body_coding = head.body_coding};
}

Credentials Transport::credentials(std::string_view authorization) const {
  const TlsPeer* const tls = channel_.tls_peer();
  return {std::string(authorization), tls ? tls->user() : std::string(), client_->hash(), address_};
}

Credentials Transport::identify(std::string_view authorization) {
  Credentials found = credentials(authorization);
  if (found.authorization.empty() && found.certificate.empty()) return found;
  std::string name = server_.handler.user_of(found);
  if (name.empty() || client_->is(name)) return found;
  Client user = server_.clients.find(std::move(name));
  // If the user's share of connections is used up, the connection stays charged to client_.
  if (!server_.budgets.connections.admits(user->connections, 0)) return found;
  seat_.move_to(user->connections);
  unsent_.move_to(user->replies);
  client_ = std::move(user);
  found.client = client_->hash();
  return found;
}

bool Transport::prepare_to_read() {
  if (is_prepared_) return true;
  is_prepared_ = channel_.local().pass_gate([this] { schedule_flush(); });
  // Only clients' sockets move to an I/O thread, so that members and probes never queue behind
  // clients.
  if (is_prepared_ && serves_clients() && !server_.io_threads.empty())
    channel_.lend(*std::ranges::min(server_.io_threads, {}, &io::Dispatcher::connections),
                  client_->hash());
  return is_prepared_;
}

std::size_t Transport::receive(std::string& input, std::size_t most) {
  const std::size_t before = input.size();
  const bool goes_on = channel_.receive(std::span(server_.scratch).first(most), input);
  const std::size_t count = input.size() - before;
  // Closing is safe even if the client has only shut down its sending side. HTTP/1 reads nothing
  // while a reply is pending, so the client already has all its replies. A stream ends with its
  // client's input.
  if (!goes_on && (count == 0 || !channel_.is_established())) {
    close();
    return 0;
  }
  if (count >= kProgressBytes) mark_active();
  if (channel_.held() > 0) schedule_flush();
  return count;
}

bool Transport::attach_value(const SharedBytes& value, std::string_view rest) {
  value_ = server_.values.hold(value, client_);
  if (value_) rest_ = rest;
  return has_value();
}

bool Transport::has_output() const {
  const std::size_t size = output_.size() + (value_ ? value_->bytes.size() : 0) + rest_.size();
  return channel_.has_output() || sent_ < size;
}

void Transport::schedule_flush() {
  if (!std::exchange(is_flush_scheduled_, true)) server_.flushes.push_back(id_);
}

bool Transport::may_send_large(std::size_t bytes) const {
  const Budget& budget = server_.budgets.replies;
  // Sockets may still refuse the output that waits for an I/O thread, and the budget then counts
  // it.
  for (const io::Dispatcher* const thread : server_.io_threads) bytes += thread->unacknowledged();
  return server_.round.may_send_bulk() && !channel_.is_congested() &&
         budget.used() + bytes < budget.bound() / 4;
}

std::optional<std::size_t> Transport::send() {
  const auto count = channel_.send(parts(), sent_);
  if (!count || has_output()) return count;
  sent_ = 0;
  value_.reset();
  rest_.clear();
  empty(output_, kIdleBufferBytes);
  return count;
}

bool Transport::send_all() {
  const bool is_bulk = has_value();
  const bool must_wait = is_bulk && !server_.round.may_send_bulk();
  const std::optional<std::size_t> count = must_wait ? 0 : send();
  if (!count || !unsent_.resize(output_.size() + channel_.held())) {
    close();
    return false;
  }
  if (is_bulk) server_.round.bytes_sent += *count;
  if (must_wait || *count >= kProgressBytes) mark_active();
  if (!has_output()) return true;
  if (!is_blocked()) set_timeout(server_.limits.write_time);
  watch(EPOLLOUT);
  return false;
}

bool Transport::send_piece(std::size_t held) {
  return count_piece(send(), held);
}

bool Transport::send_from(std::string& piece, io::Loans& loans) {
  const std::optional<std::size_t> count = channel_.send(piece, loans);
  output_ = piece;
  return count_piece(count, 0);
}

bool Transport::count_piece(std::optional<std::size_t> count, std::size_t held) {
  server_.round.bytes_sent += count.value_or(0);
  if (count && unsent_.resize(held + output_.size() + channel_.held())) return true;
  close();
  return false;
}

// Only an earlier deadline adds a timer. For a later deadline, on_timer() re-arms the existing
// timer when it fires. So a typical request does not touch the timer queue.
void Transport::set_deadline(LoopTime time) {
  deadline_ = time;
  if (time < timer_) server_.timers.emplace(timer_ = time, id_);
}

void Transport::set_read_timeout(std::chrono::milliseconds time) {
  if (is_blocked() && has_output()) return;
  mark_active();
  set_timeout(time);
}

bool Transport::on_timer(LoopTime time) {
  if (time != timer_) return false;
  timer_ = kNever;
  // A timer that fires very late suggests that the whole process was paused. The deadline is then
  // extended once, so that the I/O thread can pass on the input that arrived meanwhile.
  constexpr std::chrono::milliseconds kGrace{100};
  if (channel_.is_lent() && grace_until_ < deadline_ && deadline_ < server_.loop.now() - kGrace)
    grace_until_ = server_.loop.now() + kGrace;
  deadline_ = std::max(deadline_, grace_until_);
  if (deadline_ <= server_.loop.now()) return true;
  set_deadline(deadline_);
  return false;
}

}  // namespace vesper::net
