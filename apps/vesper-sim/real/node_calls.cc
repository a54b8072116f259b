#include "apps/vesper-sim/real/node_calls.h"

#include <fmt/format.h>

#include <utility>

namespace vesper::app::real {

std::shared_ptr<NodeCalls::Connection> NodeCalls::connection_to(NodeId node) {
  std::vector<std::shared_ptr<Connection>>& idle = idle_[node.value()];
  if (!idle.empty()) {
    std::shared_ptr<Connection> connection = std::move(idle.back());
    idle.pop_back();
    return connection;
  }
  auto connection = std::make_shared<Connection>(sockets_.connect_to_node(ports_[node.value()]));
  connection->socket->on_bytes = [this, &idle, own = connection.get()](std::string_view bytes) {
    if (is_open(own->call)) return take(own->call, bytes);
    std::erase_if(idle, [own](const auto& each) { return each.get() == own; });
  };
  return connection;
}

std::uint64_t NodeCalls::begin(NodeId node, const HttpCall& call, Then then) {
  std::shared_ptr<Connection> connection = connection_to(node);
  connection->call = ++begun_;
  connection->socket->send(fmt::format(
      "{} {} HTTP/1.1\r\nHost: {}:{}\r\n{}Content-Length: {}\r\n\r\n{}", call.method, call.target,
      kProxyHost, ports_[node.value()], call.header, call.body.size(), call.body));
  open_.emplace(begun_, Open{node, std::move(connection), std::move(then)});
  return begun_;
}

void NodeCalls::abandon_all(NodeId node) {
  idle_[node.value()].clear();
  std::erase_if(open_, [node](const auto& each) { return each.second.node == node; });
}

void NodeCalls::take(std::uint64_t call, std::string_view bytes) {
  Result<std::optional<ParsedReply>> parsed =
      parse_http_reply(open_.at(call).received += bytes, bytes.empty());
  if (parsed.ok() && !parsed.value()) return;
  const Open ended = std::move(open_.extract(call).mapped());
  const Socket& socket = *ended.connection->socket;
  HttpOutcome outcome{.was_sent = socket.has_sent()};
  if (parsed.ok()) outcome.reply = std::move(parsed.value());
  if (outcome.reply && outcome.reply->keep_alive && socket.unsent() == 0)
    idle_[ended.node.value()].push_back(ended.connection);
  ++ended_;
  ended.then(outcome);
}

}  // namespace vesper::app::real
