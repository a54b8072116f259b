#include "net/io/worker_socket.h"

#include "net/buffers.h"

namespace vesper::net::io {

// Input that waits for the event loop is not charged to any memory budget. To bound that input, at
// most kLongReadsMax connections of a thread may read ahead by more than kShortReadBytes.
constexpr std::size_t kShortReadBytes = std::size_t{16} * 1024;
constexpr std::size_t kLongReadsMax = 16;

WorkerSocket::WorkerSocket(WorkerContext& context, SocketId id, Adopt order)
    : context_(context), id_(id), client_(order.client), channel_(std::move(order.channel)) {
  if (!context.loop.watch(channel_.socket(), watched_, *this).ok()) fail();
}

// --- Orders ---

void WorkerSocket::obey(Send order) {
  const std::size_t weight = weight_of(order.bytes);
  if (!channel_.is_open()) return report(Sent{.weight = weight});
  context_.has_urgent_report |= order.is_awaited;
  if (output_.empty()) {
    output_ = std::move(order.bytes);
  } else {
    output_.append(order.bytes);
  }
  send(weight);
}

void WorkerSocket::obey(Consumed order) {
  VESPER_CHECK(order.weight <= unconsumed_);
  unconsumed_ -= order.weight;
  if (unconsumed_ >= kReadWindow) return;
  set_long_read(false);
  watch_more();
}

void WorkerSocket::obey(Recall /*order*/) {
  is_recalled_ = true;
  if (channel_.is_open() && !is_blocked_) give_back();
}

void WorkerSocket::obey(Close order) {
  if (channel_.is_open() && order.drops_output) channel_.drop_output();
  channel_.close();
  set_long_read(false);
  report(Closed{});
}

// --- Events of the socket ---

void WorkerSocket::on_ready(std::uint32_t events) {
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) return fail();
  if ((events & ~wanted_events()) != 0) watch(wanted_events());
  if ((events & EPOLLRDHUP) != 0 && !std::exchange(has_hung_up_, true)) report(HungUp{});
  if ((events & EPOLLOUT) != 0 && is_blocked_) send(0);
  if ((events & EPOLLIN) == 0 || !may_read() || is_queued_) return;

  const bool is_handshake = !channel_.is_established();
  const auto used = context_.loop.read_clock() - context_.loop.now();
  if (!is_handshake && context_.reads.empty() && used < kTimeSlice) return read();
  (is_handshake ? context_.handshakes : context_.reads).push(id_, client_, next_read_of(channel_));
  set_queued(true);
}

void WorkerSocket::set_queued(bool is_queued) {
  is_queued_ = is_queued;
  report_quietly(Queued{is_queued}, weight_of({}));
}

void WorkerSocket::take_turn() {
  set_queued(false);
  if (may_read()) read();
  watch_more();
}

std::uint32_t WorkerSocket::wanted_events() const {
  std::uint32_t events = 0;
  if (may_read() && !is_queued_) events |= EPOLLIN;
  if (is_blocked_) events |= EPOLLOUT;
  if (!has_hung_up_) events |= EPOLLRDHUP;
  return events;
}

void WorkerSocket::watch(std::uint32_t events) {
  if (channel_.is_open() && std::exchange(watched_, events) != events)
    context_.loop.change(channel_.socket(), events, *this);
}

// --- Input ---

// Reading stops while output is blocked. Otherwise a client that does not read could make ever more
// output pile up, including the replies of the TLS layer itself.
bool WorkerSocket::may_read() const {
  return channel_.is_open() && !has_input_ended_ && !is_blocked_ && unconsumed_ < kReadWindow;
}

void WorkerSocket::read() {
  const bool was_established = channel_.is_established();
  const bool is_long = expects_long_read_ && context_.long_reads < kLongReadsMax;
  const std::size_t most = is_long ? WorkerContext::kLongReadBytes : kShortReadBytes;
  std::string bytes;
  has_input_ended_ = !channel_.receive(std::span(context_.scratch).first(most), bytes);
  if (channel_.has_tls_failed()) return was_established ? fail() : give_back();

  if (!was_established && channel_.is_established()) report(Established{channel_.tls()->peer()});
  expects_long_read_ = bytes.size() >= most / 2;
  set_long_read(is_long && bytes.size() > kShortReadBytes);
  if (!bytes.empty()) {
    unconsumed_ += weight_of(bytes);
    report(Received{std::move(bytes)});
  }
  if (has_input_ended_) report(InputEnded{});
  if (channel_.held() > 0) send(0);
}

void WorkerSocket::set_long_read(bool has_one) {
  if (std::exchange(has_long_read_, has_one)) --context_.long_reads;
  if (has_one) ++context_.long_reads;
}

// --- Output ---

void WorkerSocket::send(std::size_t weight) {
  const std::optional<std::size_t> accepted = channel_.send({output_}, taken_);
  if (!accepted) {
    report(Sent{.weight = weight});
    return fail();
  }
  if (taken_ >= output_.size() / 2) output_.substr(std::exchange(taken_, 0)).swap(output_);
  const bool was_blocked = std::exchange(is_blocked_, held() > 0);
  report_quietly(Sent{weight, *accepted, held()}, weight);
  context_.has_urgent_report |= was_blocked || is_blocked_ || has_input_ended_;
  if (is_recalled_ && !is_blocked_) return give_back();
  watch_more();
}

// --- Ends ---

void WorkerSocket::give_back() {
  context_.loop.forget(channel_.socket());
  report(Returned{std::exchange(channel_, {})});
}

void WorkerSocket::fail() {
  channel_.close();
  empty(output_, 0);
  report(Broken{});
}

}  // namespace vesper::net::io
