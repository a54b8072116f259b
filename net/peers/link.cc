#include "net/peers/link.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include "core/base/text.h"
#include "net/buffers.h"
#include "net/http/message.h"
#include "net/tls/node_tls.h"

namespace vesper::net {

namespace {

using std::chrono::milliseconds;

// Pause between failed attempts.
constexpr milliseconds kBackoffMin{10};
constexpr milliseconds kBackoffMax{200};
// Interval at which a name lookup is checked.
constexpr milliseconds kLookPause{5};
constexpr milliseconds kLookupPatience{100};
constexpr std::size_t kGreetingBytes = 4 * 1024;
// A peer that cannot be accepted is logged again after this time.
constexpr std::chrono::seconds kLogPause{60};
constexpr std::size_t kLoggedBytes = 300;
// An empty buffer with more capacity than this is freed.
constexpr std::size_t kKeptFrameBytes = 1024 * 1024;
// TCP sends this much without waiting, even after a pause.
constexpr std::size_t kFirstFlightBytes = std::size_t{12} * 1024;

constexpr std::string_view kWelcome = "HTTP/1.1 101 ";

// The value of a header in the reply of a node, which writes them all in the same way; empty: none.
std::string_view header_in(std::string_view reply, const std::string& name) {
  const std::string begin = "\r\n" + name + ": ";
  const std::size_t at = reply.find(begin);
  if (at == std::string_view::npos) return {};
  reply.remove_prefix(at + begin.size());
  return reply.substr(0, reply.find('\r'));
}

}  // namespace

PeerLink::PeerLink(const OwnIdentity& own, NodeId to, std::vector<NodeAddress> addresses,
                   EventLoop& loop, Logger& logger)
    : own_(own),
      to_(to),
      addresses_(std::move(addresses)),
      loop_(loop),
      logger_(logger),
      backoff_(kBackoffMin) {}

void PeerLink::send(ByteView frame) {
  if (state_ == State::kOpen) deadline_ = loop_.now();
  if (waiting_.empty()) long_frame_ = 0;
  if (frame.size() > kLongFrameBytes) long_frame_ = std::max(long_frame_, frame.size());
  const std::size_t most = kPeerWaitingBytes + long_frame_ - FrameSeal::kBytes;
  if (waiting_.size() + frame.size() > most) {
    ++failures_;
    empty(waiting_, kKeptFrameBytes);
  }
  if (waiting_.empty() || waiting_.size() - last_piece_ >= kPieceBytes) {
    last_piece_ = waiting_.size();
    waiting_.resize(waiting_.size() + FrameSeal::kBytes);
  }
  ByteWriter(waiting_).bytes(frame);
  FrameSeal::set_size(std::span(waiting_).subspan(last_piece_));
}

void PeerLink::set_addresses(std::vector<NodeAddress> addresses) {
  VESPER_CHECK(!addresses.empty());
  addresses_ = std::move(addresses);
  std::erase_if(*hosts_, [this](const auto& each) {
    return std::ranges::count(addresses_, each.first, &NodeAddress::line) == 0;
  });
  if (state_ == State::kIdle || state_ == State::kClosed ||
      std::ranges::count(addresses_, dialled_) > 0)
    return;
  drop_connection();
  state_ = State::kIdle;
  deadline_ = kNever;
}

void PeerLink::set_record(SharedBytes record) {
  record_ = std::move(record);
  is_record_due_ = true;
  if (is_open()) send({});
}

void PeerLink::take_along(PeerLink& other) {
  if (waiting_.empty() || other.waiting_.empty() || !is_open() || !other.is_open()) return;
  if (!sending_.empty() || waiting_.size() + other.waiting_.size() > kFirstFlightBytes) return;
  int unacknowledged = 0;
  if (::ioctl(channel_.socket(), SIOCOUTQ, &unacknowledged) != 0 || unacknowledged > 0) return;
  waiting_.insert(waiting_.begin(), other.waiting_.begin(), other.waiting_.end());
  last_piece_ += other.waiting_.size();
  other.waiting_.clear();
}

void PeerLink::end_round() {
  const bool is_late = deadline_ <= loop_.now();
  switch (state_) {
    case State::kIdle:
      if (!waiting_.empty()) begin();
      return;
    case State::kPausing:
      if (!is_late) return;
      state_ = State::kIdle;
      deadline_ = kNever;
      if (!waiting_.empty()) begin();
      return;
    case State::kLookingUp:
      return await_lookup();
    case State::kConnecting:
    case State::kGreeting:
      if (!is_late) return;
      ++misses_;
      return fail();
    case State::kOpen:
      if (is_late || !sending_.empty()) flush();
      if (receipt_due_ <= loop_.now()) on_receipt_late();
      return;
    case State::kClosed:
      return;
  }
}

void PeerLink::begin() {
  if (next_ >= addresses_.size()) {
    next_ = 0;
    ++rounds_;
  }
  dialled_ = addresses_[next_++];
  host().look_up(dialled().host, dialled().port);
  state_ = State::kLookingUp;
  lookup_due_ = loop_.now() + kLookupPatience;
  await_lookup();
}

void PeerLink::await_lookup() {
  deadline_ = loop_.now() + kLookPause;
  if (host().lookup().is_over() || (lookup_due_ <= loop_.now() && !host().addresses().empty()))
    connect();
}

// The peer owes no receipt for what came soon after its last one. So an empty piece asks first.
void PeerLink::on_receipt_late() {
  if (std::exchange(has_asked_for_receipt_, true)) {
    ++misses_;
    channel_.drop_output();
    return fail("does not answer on an open connection: dialling it again");
  }
  send({});
  flush();
  if (is_open()) receipt_due_ = loop_.read_clock() + own_.timeouts.reply * patience_;
}

void PeerLink::connect() {
  const std::vector<HostAddress>& found = host().addresses();
  if (found.empty()) return fail("has a name that does not resolve: " + host().lookup().problem());
  const HostAddress& to = found[rounds_ % found.size()];
  FileDescriptor socket(
      ::socket(to.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket.is_open()) return fail();
  channel_ = Channel(std::move(socket), own_.tls ? own_.tls->call(dialled().host) : nullptr);
  const int on = 1;
  ::setsockopt(channel_.socket(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  const auto patience = static_cast<unsigned>(own_.timeouts.reply.count() * patience_);
  ::setsockopt(channel_.socket(), IPPROTO_TCP, TCP_USER_TIMEOUT, &patience, sizeof patience);
  state_ = State::kConnecting;
  deadline_ = loop_.now() + own_.timeouts.connect * patience_;
  watched_ = EPOLLOUT;
  const auto* address = reinterpret_cast<const sockaddr*>(&to.storage);
  const bool is_on_its_way =
      ::connect(channel_.socket(), address, to.size) == 0 || errno == EINPROGRESS;
  if (!is_on_its_way || !loop_.watch(channel_.socket(), EPOLLOUT, *this).ok()) fail();
}

void PeerLink::on_ready(std::uint32_t events) {
  switch (state_) {
    case State::kConnecting:
      return greet();
    case State::kGreeting:
      return read_greeting();
    case State::kOpen: {
      std::array<char, 256> scratch;
      std::string receipts;
      const bool has_ended = (events & (EPOLLERR | EPOLLHUP)) != 0 ||
                             ((events & EPOLLIN) != 0 && !channel_.receive(scratch, receipts));
      if (!receipts.empty()) receipt_due_ = kNever;
      if (has_ended) fail();
      return;  // the end of the round sends the rest
    }
    case State::kIdle:
    case State::kLookingUp:
    case State::kPausing:
    case State::kClosed:
      return;
  }
}

void PeerLink::greet() {
  int error = 0;
  socklen_t size = sizeof error;
  ::getsockopt(channel_.socket(), SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) return fail();
  call_ = {.from = own_.id, .to = to_, .nonce = new_nonce(own_.process), .at = own_.address};
  greeted_ = 0;
  if (!send_greeting()) return fail();
  state_ = State::kGreeting;
  greeting_.clear();
  deadline_ = loop_.now() + own_.timeouts.reply;
  watched_ = EPOLLIN;
  loop_.change(channel_.socket(), EPOLLIN, *this);
}

// With TLS, the request follows the handshake. A new connection always has room for so few bytes.
bool PeerLink::send_greeting() {
  // The header Host tells the peer which address this node has dialled (AddressBook::note_dial).
  const std::size_t scheme = dialled().line.find("://");
  const std::string host =
      scheme == std::string::npos ? dialled().host : dialled().line.substr(scheme + 3);
  const std::string request = "GET " + peer_target(call_) + " HTTP/1.1\r\nHost: " + host +
                              "\r\nConnection: Upgrade\r\nUpgrade: " + kPeerProtocol + "\r\n\r\n";
  return channel_.send({request}, greeted_).has_value();
}

void PeerLink::read_greeting() {
  std::array<char, kGreetingBytes> scratch;
  const bool goes_on = channel_.receive(scratch, greeting_);
  if (const TlsSession* const tls = channel_.tls()) {
    if (!tls->problem().empty()) return fail(tls->problem());
    const Status is_node =
        tls->is_established() ? tls->peer()->check_is_node_at(dialled().host) : Status();
    if (!is_node.ok()) return fail("has a certificate that " + is_node.error().message);
  }
  if (greeting_.empty() && !(goes_on && send_greeting())) return fail();
  if (greeting_.size() > kGreetingBytes) return fail();
  const std::size_t end = greeting_.find("\r\n\r\n");
  if (end == std::string::npos) return goes_on ? void() : fail();
  if (!greeting_.starts_with(kWelcome)) {
    return fail("refuses this node: " + greeting_.substr(end + 4));
  }
  const std::string_view nonce = header_in(greeting_, kNonceHeader);
  const std::string_view proof = header_in(greeting_, kProofHeader);
  if (!own_.secret.is_proof(proof, call_, nonce)) {
    return fail(
        "has another secret: start all nodes of a cluster with the same --secret-file (or "
        "VESPER_PEER_SECRET)");
  }
  seal_ = std::move(own_.secret.seals(call_, nonce).front());
  sending_.assign(FrameSeal::kBytes, std::byte{0});  // an empty piece is the proof
  seal_->seal(sending_);
  state_ = State::kOpen;
  deadline_ = kNever;
  backoff_ = kBackoffMin;
  log_again_at_ = {};
  is_record_due_ = !record_.empty();
  if (on_answer_) on_answer_(dialled(), process_in(nonce));
}

void PeerLink::seal_all(std::vector<std::byte>& pieces) {
  for (std::span<std::byte> rest(pieces); !rest.empty();) {
    const std::size_t size = FrameSeal::piece_size(rest);
    seal_->seal(rest.first(size));
    rest = rest.subspan(size);
  }
}

void PeerLink::flush() {
  deadline_ = kNever;
  bool is_done = false;
  do {
    if (sent_ == sending_.size() && !waiting_.empty()) {
      empty(sending_, kKeptFrameBytes);
      std::swap(sending_, waiting_);
      if (std::exchange(is_record_due_, false)) {
        sending_.insert(sending_.begin(), record_.view().begin(), record_.view().end());
        sending_.insert(sending_.begin(), FrameSeal::kBytes, std::byte{0});
        FrameSeal::set_size(std::span(sending_).first(FrameSeal::kBytes + record_.size()));
      }
      seal_all(sending_);
      sent_ = 0;
    }
    if (!sending_.empty() && receipt_due_ == kNever) {
      receipt_due_ = loop_.now() + ByteStream::kReceiptInterval * 5 / 4;
      has_asked_for_receipt_ = false;
    }
    if (!channel_.send({as_text(sending_)}, sent_)) return fail();
    is_done = sent_ == sending_.size() && channel_.held() == 0;
  } while (is_done && !waiting_.empty());
  if (is_done) {
    empty(sending_, kKeptFrameBytes);
    sent_ = 0;
  }
  const std::uint32_t events = is_done ? EPOLLIN : EPOLLIN | EPOLLOUT;
  if (watched_ == events) return;
  watched_ = events;
  loop_.change(channel_.socket(), events, *this);
}

// Drops all frames that are being sent or waiting, as a network may.
void PeerLink::fail() {
  if (!waiting_.empty() || !sending_.empty()) ++failures_;
  drop_connection();
  state_ = State::kPausing;
  deadline_ = loop_.now() + backoff_;
  backoff_ = std::min(backoff_ * 2, kBackoffMax);
}

// A stranger may listen at the peer's address and choose what this says.
void PeerLink::fail(std::string_view why) {
  if (patience_ == 1 && log_again_at_ <= loop_.now()) {
    std::string text = name_of(to_) + " at " + dialled().line + ' ' + std::string(why);
    text.resize(std::min(text.size(), kLoggedBytes));
    logger_.line(LogLevel::kWarning, escape_unprintable(text));
    log_again_at_ = loop_.now() + kLogPause;
  }
  fail();
}

void PeerLink::start_over() {
  if (!channel_.is_open()) return;
  channel_.drop_output();
  fail();
}

void PeerLink::drop_connection() {
  receipt_due_ = kNever;
  channel_.close();
  empty(waiting_, kKeptFrameBytes);
  empty(sending_, kKeptFrameBytes);
  sent_ = 0;
}

void PeerLink::close() {
  if (state_ == State::kOpen) flush();
  drop_connection();
  state_ = State::kClosed;
  deadline_ = kNever;
}

}  // namespace vesper::net
