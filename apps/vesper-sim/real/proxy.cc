#include "apps/vesper-sim/real/proxy.h"

#include <algorithm>
#include <utility>

#include "net/peers/handshake.h"
#include "sim/world/draws.h"

namespace vesper::app::real {

namespace {

// With so many bytes on their way, the proxy stops reading, as a full TCP window would.
constexpr std::size_t kWindowBytes = std::size_t{8} * 1024 * 1024;

// A node writes its request at once, so the first chunk has the whole first line.
std::optional<NodeId> caller_in(std::string_view request) {
  constexpr std::string_view kMethod = "GET ";
  if (!request.starts_with(kMethod)) return std::nullopt;
  request.remove_prefix(kMethod.size());
  const Result<net::PeerCall> call = net::parse_peer_target(request.substr(0, request.find(' ')));
  return call.ok() ? std::optional(call.value().from) : std::nullopt;
}

}  // namespace

Proxy::Proxy(Sockets& sockets, const sim::Links& links, const sim::WorldConfig& config)
    : sockets_(sockets), links_(links), delays_(Random(config.seed), {Purpose::kLinkDelay}) {
  for (std::uint32_t node = 0; node < config.nodes; ++node) {
    listeners_.push_back(sockets_.listen());
    listeners_.back()->on_accept = [this, node](std::shared_ptr<Socket> caller) {
      accept(sim::MachineId(node), std::move(caller));
    };
  }
}

std::vector<std::uint16_t> Proxy::ports() const {
  std::vector<std::uint16_t> ports;
  for (const std::shared_ptr<Socket>& each : listeners_) ports.push_back(each->own_port());
  return ports;
}

void Proxy::accept(sim::MachineId to, std::shared_ptr<Socket> caller) {
  Connection& connection = connections_.emplace_back(to);
  caller->on_bytes = [this, &connection](std::string_view bytes) {
    if (!std::exchange(connection.has_begun, true)) {
      const std::optional<NodeId> from = caller_in(bytes);
      if (from && from->value() < listeners_.size()) connection.from.emplace(from->value());
    }
    take(connection, connection.of_caller, bytes);
  };
  connection.of_caller.sender = std::move(caller);
}

void Proxy::take(Connection& connection, Stream& stream, std::string_view bytes) {
  Instant due = read_clock();
  if (const std::optional<sim::MachineId> from = connection.from) {
    const sim::LinkSpec& link = &stream == &connection.of_caller
                                    ? links_.config(*from, connection.to)
                                    : links_.config(connection.to, *from);
    due = due + sim::draw_delay(link.delay, delays_);
  }
  stream.waiting.push_back({due, std::string(bytes)});
  stream.waiting_bytes += bytes.size();
}

bool Proxy::passes(const Connection& connection) const {
  return connection.from ? links_.passes(*connection.from, connection.to)
                         : !links_.is_unplugged(connection.to);
}

Instant Proxy::forward(Connection& connection, Stream& stream, Stream& opposite, Instant now) {
  const bool is_clogged = connection.from && links_.is_clogged(*connection.from, connection.to);
  while (!is_clogged && !stream.waiting.empty() && stream.waiting.front().due <= now) {
    const std::string bytes = std::move(stream.waiting.front().bytes);
    stream.waiting.pop_front();
    stream.waiting_bytes -= bytes.size();
    stream.has_ended = bytes.empty();
    connection.has_lost_bytes = connection.has_lost_bytes || !passes(connection);
    if (connection.has_lost_bytes || stream.has_ended) continue;
    if (!opposite.sender) {
      opposite.sender = sockets_.connect_to_node(listeners_[connection.to.value()]->own_port());
      opposite.sender->on_bytes = [this, &connection](std::string_view reply) {
        take(connection, connection.of_callee, reply);
      };
    }
    opposite.sender->send(bytes);
  }
  const std::size_t unsent = opposite.sender ? opposite.sender->unsent() : 0;
  if (stream.sender) stream.sender->is_reading = stream.waiting_bytes + unsent < kWindowBytes;
  return is_clogged || stream.waiting.empty() ? Instant::never() : stream.waiting.front().due;
}

bool Proxy::is_over(const Connection& connection) const {
  const Stream& caller = connection.of_caller;
  const Stream& callee = connection.of_callee;
  if (caller.has_ended && !callee.sender) return true;
  // An end does not learn through a cut link that the other end has closed.
  if (connection.has_lost_bytes) return passes(connection);
  return (caller.has_ended && callee.sender->unsent() == 0) ||
         (callee.has_ended && caller.sender->unsent() == 0);
}

Instant Proxy::forward() {
  const Instant now = read_clock();
  Instant next = Instant::never();
  for (Connection& each : connections_) {
    next = std::min({next, forward(each, each.of_caller, each.of_callee, now),
                     forward(each, each.of_callee, each.of_caller, now)});
  }
  connections_.remove_if([this](const Connection& each) { return is_over(each); });
  return next;
}

}  // namespace vesper::app::real
