#include "net/io/dispatcher.h"

#include "net/io/served_channel.h"

namespace vesper::net::io {

// The I/O thread is congested when this much output waits for it. Sending that output takes about a
// millisecond, and a short reply may have to wait behind it.
constexpr std::size_t kCongestedBytes = std::size_t{1024} * 1024;
// During congestion, only this many connections get EPOLLOUT in a round, in rotation.
constexpr std::size_t kCongestedWriters = 8;

Dispatcher::Dispatcher(Reactor& loop, Mailboxes& mail) : loop_(loop), mail_(mail) {
  loop.add(*this);
}

// --- Orders ---

SocketId Dispatcher::adopt(ServedChannel& owner, Adopt order) {
  const SocketId id{++adopted_};
  channels_[id].owner = &owner;
  this->order(id, std::move(order));
  return id;
}

std::size_t Dispatcher::send(SocketId id, Send order, Loans& loans) {
  const std::size_t weight = weight_of(order.text.size() + std::exchange(loans.bytes, 0));
  order.values.reserve(loans.values.size());
  for (LentValue& each : loans.values)
    order.values.push_back({each.offset, lent_.emplace_back(std::move(each.bytes)).text()});
  loans.values.clear();
  unacknowledged_ += order.weight = weight;
  // During congestion, a connection may have only one Send in flight, so the acknowledgement must
  // wake the event loop.
  order.is_awaited |= is_congested();
  this->order(id, std::move(order));
  return weight;
}

void Dispatcher::close(SocketId id, Close order) {
  channels_.erase(id);
  ++closing_;
  this->order(id, order);
}

bool Dispatcher::is_congested() const {
  return unacknowledged_ >= kCongestedBytes;
}

void Dispatcher::send_orders() {
  std::erase_if(polled_, [this](SocketId id) { return !stays_polled(id); });
  is_due_ =
      std::ranges::any_of(polled_, [this](SocketId id) { return due_events(*find(id)) != 0; });
  if (orders_.empty()) return;
  mail_.orders.put(orders_);
  mail_.orders.wake();
}

// --- Reports and readiness ---

ServedChannel* Dispatcher::find(SocketId id) const {
  const auto found = channels_.find(id);
  return found == channels_.end() ? nullptr : found->second.owner;
}

void Dispatcher::end_round() {
  for (Report& report : mail_.reports.take()) take(report);
  const std::size_t favoured = std::min(kCongestedWriters, polled_.size());
  // Iterates by index, because a handler may append to polled_, or close any connection.
  for (std::size_t i = 0, count = polled_.size(); i < count; ++i) {
    ServedChannel* const channel = find(polled_[i]);
    if (channel == nullptr) continue;
    if (const std::uint32_t events = i < favoured ? channel->ready_events() : due_events(*channel))
      channel->notify(events);
  }
  std::rotate(polled_.begin(), polled_.begin() + static_cast<std::ptrdiff_t>(favoured),
              polled_.end());
}

void Dispatcher::take(Report& report) {
  if (std::holds_alternative<Closed>(report.body)) --closing_;
  if (const auto* const sent = std::get_if<Sent>(&report.body)) {
    VESPER_CHECK(sent->weight <= unacknowledged_);
    unacknowledged_ -= sent->weight;
    VESPER_CHECK(sent->lent <= lent_.size());
    lent_.erase(lent_.begin(), lent_.begin() + static_cast<std::ptrdiff_t>(sent->lent));
    VESPER_CHECK(unacknowledged_ > 0 || lent_.empty());
  }
  ServedChannel* const channel = find(report.socket);
  if (channel == nullptr) return;
  poll(report.socket);
  channel->take(report);
}

void Dispatcher::poll(SocketId id) {
  if (!std::exchange(channels_.at(id).is_polled, true)) polled_.push_back(id);
  is_due_ = true;
}

std::uint32_t Dispatcher::due_events(const ServedChannel& channel) const {
  return is_congested() ? channel.ready_events() & ~std::uint32_t{EPOLLOUT}
                        : channel.ready_events();
}

bool Dispatcher::stays_polled(SocketId id) {
  const auto found = channels_.find(id);
  if (found == channels_.end()) return false;
  Entry& entry = found->second;
  entry.owner->acknowledge_input();
  entry.owner->ask_if_writable();
  return entry.is_polled = entry.owner->ready_events() != 0;
}

}  // namespace vesper::net::io
