#include "net/io/worker.h"

namespace vesper::net::io {

Worker::Worker(Reactor& loop, Mailboxes& mail) : mail_(mail), context_{.loop = loop} {
  loop.add(*this);
}

void Worker::end_round() {
  give_turns(context_.reads);
  send_reports();
  obey_orders();
  send_reports();
  give_turns(context_.handshakes);
  send_reports();
}

LoopTime Worker::next_deadline() const {
  return context_.reads.empty() && context_.handshakes.empty() ? kNever : context_.loop.now();
}

// The pending orders are still carried out, because they contain the stopping node's last replies.
void Worker::on_stop() {
  obey_orders();
  sockets_.clear();
}

void Worker::obey_orders() {
  for (Order& order : mail_.orders.take())
    std::visit([&](auto& body) { this->obey(order.socket, std::move(body)); }, order.body);
}

void Worker::obey(SocketId id, Adopt order) {
  VESPER_CHECK(sockets_.try_emplace(id, context_, id, std::move(order)).second);
}

void Worker::obey(SocketId id, Close order) {
  sockets_.at(id).obey(order);
  sockets_.erase(id);
}

void Worker::give_turns(ReadQueue<SocketId>& queue) {
  queue.serve(context_.loop, [this](SocketId id) {
    if (const auto next = sockets_.find(id); next != sockets_.end()) next->second.take_turn();
  });
}

// Wakes the event loop only for an urgent report, or when the weight of the other reports
// (WorkerContext::quiet_weight) reaches kSendWindow. Otherwise the acknowledgement of each short
// reply would cost the event loop an extra round.
void Worker::send_reports() {
  if (context_.reports.empty()) return;
  mail_.reports.put(context_.reports);
  if (!context_.has_urgent_report && context_.quiet_weight < kSendWindow) return;
  context_.has_urgent_report = false;
  context_.quiet_weight = 0;
  mail_.reports.wake();
}

}  // namespace vesper::net::io
