// Connections whose output is made in pieces, each when the one before is sent: gRPC, and long
// replies and dialogs of HTTP/1.
#include "net/http/server.h"

namespace vesper::net {

// A short request takes several rounds, and waits for one piece in each. When the round has had
// its share of bulk, there is still room for short replies.
std::size_t HttpServer::piece_bytes() const {
  return value_bytes_ < kValueBytesARound ? 16 * 1024 : 4 * 1024;
}

// `held`: other memory of the reply. False: the connection has ended.
bool HttpServer::send_piece(HttpConnection& connection, std::size_t held) {
  const std::optional<std::size_t> count = connection.send();
  if (!count || !connection.unsent.resize(held + connection.output_memory())) {
    end(connection);
    return false;
  }
  value_bytes_ += *count;
  return true;
}

// --- Long replies ---

void HttpServer::flush_long_reply(HttpConnection& connection) {
  LongReply& body = *connection.long_reply;
  if (!connection.has_output()) {
    connection.active_at = loop_.now();
    set_deadline(connection, limits_.write_time);
    if (connection.state == State::kMeasuring && body.measure()) {
      connection.state = State::kProducing;
      append_reply({.long_body = connection.long_reply}, connection.form, connection.output);
    }
    if (connection.state == State::kProducing) body.write(piece_bytes(), connection.output);
  }
  if (connection.state == State::kMeasuring || body.left() > 0) {
    if (send_piece(connection, body.memory())) watch(connection, EPOLLOUT);
    return;
  }
  end_pieces(connection);
}

void HttpServer::end_pieces(HttpConnection& connection) {
  connection.long_reply.reset();
  connection.dialog.reset();
  connection.unsent.give_back();
  connection.state = State::kClosing;
  if (!connection.form.close) await_head(connection);
  flush(connection);
}

// --- Dialogs ---

void HttpServer::begin_dialog(HttpTicket ticket, std::shared_ptr<Dialog> dialog) {
  HttpConnection& connection = *connections_.find(ticket);
  connection.share.reset();
  connection.place.reset();
  connection.state = State::kMeasuring;
  connection.form.close |= connection.form.is_http10;
  connection.dialog = std::move(dialog);
  connection.dialog->begin(
      connection.form.is_http10 ? Dialog::Framing::kNone : Dialog::Framing::kChunks, budgets_,
      connection.client, [this, &connection] { touch(connection); });
  touch(connection);
}

void HttpServer::flush_dialog(HttpConnection& connection) {
  Dialog& dialog = *connection.dialog;
  if (!connection.has_output()) {
    connection.active_at = loop_.now();
    if (connection.state == State::kMeasuring && (dialog.has_output() || dialog.is_finished())) {
      connection.state = State::kProducing;
      if (dialog.error() && !dialog.has_output()) {
        append_reply(dialog.error_as_reply(), connection.form, connection.output);
        return end_pieces(connection);
      }
      append_stream_head(connection.form, connection.output);
    }
    dialog.write(piece_bytes(), connection.output);
    if (dialog.is_finished() && !dialog.has_output()) {
      if (!connection.form.is_http10) connection.output += "0\r\n\r\n";
      return end_pieces(connection);
    }
  }
  if (!send_piece(connection, 0)) return;
  const bool has_more = connection.has_output() || dialog.has_output() || dialog.is_finished();
  connections_.set_deadline(connection,
                            has_more ? connection.active_at + limits_.write_time : kNever);
  watch(connection, has_more ? EPOLLOUT : EPOLLRDHUP);
}

// --- gRPC ---

void HttpServer::begin_grpc(HttpConnection& connection) {
  if (connection.is_in_kept_place()) return end(connection);
  connection.state = State::kGrpc;
  connection.grpc = std::make_unique<GrpcSession>(GrpcSession::Context{
      loop_, limits_, budgets_, handler_, connection.client,
      [this, &connection] { touch(connection); },
      [this, &connection](std::string_view token) { return identify(connection, token); }});
  if (is_leaving_) connection.grpc->go_away();
  feed_grpc(connection);
}

void HttpServer::feed_grpc(HttpConnection& connection) {
  if (!connection.grpc->receive(connection.reader.waiting())) return end(connection);
  connection.reader.drop_all();
  // Most requests only wait for the node now, and their reply will touch the connection.
  const GrpcSession& session = *connection.grpc;
  const bool only_waits =
      session.is_busy() && !session.has_more() && !session.is_over() && session.wants_input();
  if (!only_waits || session.next_deadline() < connection.deadline) touch(connection);
}

void HttpServer::flush_grpc(HttpConnection& connection) {
  GrpcSession& session = *connection.grpc;
  if (!connection.has_output()) {
    connection.active_at = loop_.now();
    if (!session.produce(piece_bytes(), connection.output)) return end(connection);
  }
  if (!send_piece(connection, 0)) return;
  const bool is_blocked = connection.has_output();
  if (!is_blocked && session.is_over()) {
    connection.grpc.reset();
    connection.state = State::kRefusing;  // lingers, so that the client can read the last frames
    return flush(connection);
  }
  const LoopTime own = connection.active_at + (is_blocked ? limits_.write_time : limits_.idle_time);
  connections_.set_deadline(connection, std::min(own, session.next_deadline()));
  // A client that does not read cannot ask for more.
  if (is_blocked) return watch(connection, EPOLLOUT);
  const std::uint32_t reads = session.wants_input() ? std::uint32_t{EPOLLIN} : 0;
  watch(connection, session.has_more() ? reads | EPOLLOUT : reads);
}

void HttpServer::on_grpc_late(HttpConnection& connection) {
  const auto silence = loop_.now() - connection.active_at;
  if (connection.has_output() && silence >= limits_.write_time) return end(connection);
  if (silence >= limits_.idle_time && !connection.grpc->is_busy()) connection.grpc->go_away();
  connection.grpc->expire();
  touch(connection);
}

std::size_t HttpServer::unfinished() {
  std::size_t count = 0;
  connections_.for_each([&](const HttpConnection& each) {
    if (each.long_reply || each.dialog ||
        (each.grpc && (each.grpc->has_calls() || each.has_output())))
      ++count;
  });
  return count;
}

void HttpServer::go_away() {
  if (std::exchange(is_leaving_, true)) return;
  connections_.for_each([](HttpConnection& each) {
    if (each.grpc) each.grpc->go_away();
  });
}

}  // namespace vesper::net
