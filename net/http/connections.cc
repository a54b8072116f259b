#include "net/http/connections.h"

#include <algorithm>
#include <utility>

namespace vesper::net {

HttpConnection& HttpConnections::add(const Make& make) {
  const HttpTicket ticket{.connection = ++last_};
  return *open_.emplace(last_, make(ticket)).first->second;
}

HttpConnection* HttpConnections::find(HttpTicket ticket) const {
  const auto found = open_.find(ticket.connection);
  return found == open_.end() ? nullptr : found->second.get();
}

HttpConnection* HttpConnections::sweep() {
  if (open_.empty()) return nullptr;
  auto at = open_.find(swept_next_);
  if (at == open_.end()) at = open_.begin();
  const auto next = std::next(at);
  swept_next_ = next == open_.end() ? 0 : next->first;
  return at->second.get();
}

void HttpConnections::end(HttpConnection& connection) {
  connection.state = HttpConnection::State::kClosed;
  connection.seat.give_back();
  connection.waits.give_back();
  connection.share.reset();
  connection.place.reset();
  connection.stream.reset();
  connection.dialog.reset();
  connection.grpc.reset();
  connection.channel.close();
  ended_.push_back(std::move(open_.extract(connection.ticket().connection).mapped()));
}

void HttpConnections::end_all() {
  for (const auto& [id, connection] : open_) connection->send();
  open_.clear();
  ended_.clear();
}

void HttpConnections::set_deadline(HttpConnection& connection, LoopTime deadline) {
  connection.deadline = deadline;
  if (deadline >= connection.armed) return;
  connection.armed = deadline;
  armed_.push({deadline, connection.ticket()});
}

HttpConnection* HttpConnections::take_late(LoopTime now) {
  while (!armed_.empty() && armed_.top().at <= now) {
    const Armed armed = armed_.top();
    armed_.pop();
    HttpConnection* connection = find(armed.ticket);
    if (connection == nullptr || connection->armed != armed.at) continue;  // stale
    connection->armed = kNever;
    if (connection->deadline <= now) return connection;
    if (connection->deadline != kNever) set_deadline(*connection, connection->deadline);
  }
  return nullptr;
}

}  // namespace vesper::net
