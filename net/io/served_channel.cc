#include "net/io/served_channel.h"

namespace vesper::net::io {

namespace {

void append_or_adopt(std::string bytes, std::string& to) {
  if (to.empty() && to.capacity() < bytes.size()) return to.swap(bytes);
  to += bytes;
}

}  // namespace

ServedChannel::ServedChannel(Reactor& loop, Reactor::Source& source,
                             std::function<void()> on_change, Channel channel)
    : loop_(loop), source_(source), on_change_(std::move(on_change)), local_(std::move(channel)) {}

ServedChannel::~ServedChannel() {
  if (loan_) end_loan({});
}

// --- Moving the Channel between the event loop and an I/O thread ---

void ServedChannel::lend(Dispatcher& thread, std::uint64_t client) {
  loop_.forget(local_.socket());
  loan_ = std::make_unique<Loan>(Loan{thread, local_.is_established()});
  loan_->id = thread.adopt(*this, {std::exchange(local_, {}), client});
}

bool ServedChannel::recall() {
  if (loan_ && !std::exchange(loan_->is_recalled, true)) loan_->thread.order(loan_->id, Recall{});
  return !loan_;
}

void ServedChannel::take(Returned report) {
  if (!loop_.watch(report.channel.socket(), watched_, source_).ok()) return take(Broken{});
  end_loan({});
  local_ = std::move(report.channel);
  if (local_.has_tls_failed()) local_.tls()->report_refusal();
  on_change_();
}

void ServedChannel::close(bool drops_output) {
  if (loan_) return end_loan({drops_output});
  if (drops_output && local_.is_open()) local_.drop_output();
  local_.close();
}

void ServedChannel::end_loan(Close order) {
  loan_->thread.close(loan_->id, order);
  loan_.reset();
}

const TlsPeer* ServedChannel::tls_peer() const {
  if (loan_) return loan_->peer.get();
  return local_.tls() ? local_.tls()->peer().get() : nullptr;
}

// --- Events ---

void ServedChannel::watch(std::uint32_t events) {
  if (std::exchange(watched_, events) == events) return;
  loan_ ? loan_->thread.poll(loan_->id) : loop_.change(local_.socket(), events, source_);
}

void ServedChannel::take(Report& report) {
  std::visit([this](auto& body) { this->take(std::move(body)); }, report.body);
}

std::uint32_t ServedChannel::ready_events() const {
  if (loan_->is_broken) return EPOLLERR;
  if (loan_->is_recalled) return 0;
  const bool is_handshake_done = loan_->peer && !loan_->is_established;
  std::uint32_t events = 0;
  if (!unread_.empty() || is_handshake_done || shows_end_of_input()) events |= EPOLLIN;
  if (has_room()) events |= EPOLLOUT;
  if (loan_->has_hung_up) events |= EPOLLRDHUP;
  return events & watched_;
}

// --- Input ---

void ServedChannel::take(Received report) {
  loan_->received += weight_of(report.bytes);
  append_or_adopt(std::move(report.bytes), unread_);
}

bool ServedChannel::receive(std::span<char> scratch, std::string& plain) {
  if (!loan_ && unread_.empty()) {
    const bool goes_on = local_.receive(scratch, plain);
    if (local_.has_tls_failed()) local_.tls()->report_refusal();
    return goes_on;
  }
  if (loan_ && loan_->peer) loan_->is_established = true;
  if (unread_.empty()) return !shows_end_of_input();
  append_or_adopt(std::exchange(unread_, {}), plain);
  return true;
}

// The end of the input is hidden until all output is sent, because Transport closes the connection
// on seeing it. A client that has shut down only its sending side must get its replies first.
bool ServedChannel::shows_end_of_input() const {
  return loan_->has_input_ended && !is_sending() && held() == 0;
}

// Input is acknowledged only while Transport is reading. Otherwise the read window (messages.h)
// fills up, and further input stays in the kernel's buffer.
void ServedChannel::acknowledge_input() {
  if (loan_->received >= kReadWindow / 2 && unread_.empty() && (watched_ & EPOLLIN) != 0)
    loan_->thread.order(loan_->id, Consumed{std::exchange(loan_->received, 0)});
}

// --- Output ---

bool ServedChannel::has_room() const {
  const std::size_t window = is_congested() ? 1 : kSendWindow;
  return !loan_ || (loan_->unacknowledged < window && held() == 0 && !loan_->is_recalled);
}

std::optional<std::size_t> ServedChannel::send(const Socket::Pieces& pieces, std::size_t& taken,
                                               std::size_t copied_max) {
  if (!loan_) return local_.send(pieces, taken);
  std::string bytes;
  if (has_room()) {
    for (const std::string_view piece : without_prefix(pieces, taken))
      bytes += piece.substr(0, copied_max - bytes.size());
  }
  taken += bytes.size();
  return hand_over(std::move(bytes));
}

std::optional<std::size_t> ServedChannel::send(std::string& piece) {
  VESPER_CHECK(has_room());
  if (!loan_) {
    std::size_t taken = 0;
    const std::optional<std::size_t> count = local_.send({piece}, taken);
    piece.erase(0, taken);
    return count;
  }
  // A piece that fills less than half of its buffer is copied instead of moved, because the send
  // window counts only the bytes and not the buffer's capacity.
  const bool fills_buffer = piece.size() >= piece.capacity() / 2;
  const std::size_t count = hand_over(fills_buffer ? std::exchange(piece, {}) : std::string(piece));
  piece.clear();
  return count;
}

void ServedChannel::send_last(const Socket::Pieces& pieces) {
  std::size_t taken = 0;
  // Hands all output to the I/O thread regardless of the send window, unless the output includes a
  // value that connections share (pieces[1]). Handing such a value over would copy it whole for
  // every connection that sends it.
  if (loan_ && pieces[1].empty() && held() == 0)
    taken = hand_over(std::string(pieces[0]).append(pieces[2]));
  if (taken == 0) send(pieces, taken, kSendWindow);
}

// Passes `bytes` to the I/O thread, and returns the number of bytes that send() reports as sent.
// Bytes that the socket refuses at first are counted again when it accepts them, so that a slow
// reader still shows progress.
std::size_t ServedChannel::hand_over(std::string bytes) {
  const std::size_t count = bytes.size() + std::exchange(loan_->drained, 0);
  if (bytes.empty()) return count;
  loan_->unacknowledged += weight_of(bytes);
  loan_->thread.send(loan_->id, std::move(bytes));
  return count;
}

void ServedChannel::take(Sent report) {
  VESPER_CHECK(report.weight <= loan_->unacknowledged);
  loan_->unacknowledged -= report.weight;
  if (loan_->held > 0) loan_->drained += report.accepted;
  loan_->held = report.held;
  if (report.held > 0) on_change_();
}

}  // namespace vesper::net::io
