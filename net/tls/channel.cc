#include "net/tls/channel.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>

#include "net/buffers.h"

namespace vesper::net {

namespace {

// A slow reader keeps one such part in memory, encrypted.
constexpr std::size_t kEncryptedAtOnce = 64 * 1024;
// An empty buffer with more capacity than this is freed.
constexpr std::size_t kKeptEncryptedBytes = 4 * 1024;

bool must_try_later() {
  return errno == EAGAIN || errno == EINTR;
}

}  // namespace

bool Channel::receive(std::span<char> scratch, std::string& plain) {
  const ssize_t count = ::recv(socket_.get(), scratch.data(), scratch.size(), MSG_DONTWAIT);
  if (count <= 0) return count < 0 && must_try_later();
  const std::string_view bytes(scratch.data(), static_cast<std::size_t>(count));
  if (!tls_) {
    plain += bytes;
    return true;
  }
  if (tls_->decrypt(bytes, plain)) return true;
  // A goodbye may come together with the last bytes. Then the next read reports it again.
  if (tls_->problem().empty()) ::shutdown(socket_.get(), SHUT_RD);
  return false;
}

bool Channel::has_input() const {
  char byte = 0;
  return ::recv(socket_.get(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

bool Channel::discard() {
  // With MSG_TRUNC the bytes are discarded without copying them, see tcp(7).
  const ssize_t count =
      ::recv(socket_.get(), nullptr, std::size_t{1} << 30, MSG_TRUNC | MSG_DONTWAIT);
  return count > 0 || (count < 0 && must_try_later());
}

std::optional<std::size_t> Channel::send(Pieces pieces, std::size_t& taken) {
  std::size_t skipped = taken;
  for (std::string_view& piece : pieces) {
    const std::size_t skip = std::min(skipped, piece.size());
    skipped -= skip;
    piece.remove_prefix(skip);
  }
  if (!tls_) {
    const auto count = send_plain(pieces);
    taken += count.value_or(0);
    return count;
  }
  std::size_t count = 0;
  if (!send_held(count)) return std::nullopt;
  for (std::string_view piece : pieces) {
    while (!piece.empty() && held() == 0 && tls_->is_established()) {
      const std::string_view part = piece.substr(0, kEncryptedAtOnce);
      tls_->encrypt(part);
      if (!tls_->is_established() || !send_held(count)) return std::nullopt;
      piece.remove_prefix(part.size());
      taken += part.size();
    }
  }
  if (held() == 0) empty(tls_->output(), kKeptEncryptedBytes);
  return count;
}

std::optional<std::size_t> Channel::send_plain(const Pieces& pieces) {
  constexpr int kFlags = MSG_NOSIGNAL | MSG_DONTWAIT;
  ssize_t count = 0;
  if (!pieces[1].empty() || !pieces[2].empty()) {
    std::array<iovec, 3> list{};
    for (std::size_t i = 0; i < list.size(); ++i)
      list[i] = {const_cast<char*>(pieces[i].data()), pieces[i].size()};
    msghdr message{};
    message.msg_iov = list.data();
    message.msg_iovlen = list.size();
    count = ::sendmsg(socket_.get(), &message, kFlags);
  } else if (!pieces[0].empty()) {
    count = ::send(socket_.get(), pieces[0].data(), pieces[0].size(), kFlags);
  }
  if (count < 0 && !must_try_later()) return std::nullopt;
  return static_cast<std::size_t>(std::max<ssize_t>(count, 0));
}

bool Channel::send_held(std::size_t& count) {
  const auto sent = send_plain({tls_->output()});
  tls_->output().erase(0, sent.value_or(0));
  count += sent.value_or(0);
  return sent.has_value();
}

void Channel::say_goodbye() {
  if (!tls_ || !is_open() || held() > 0) return;
  tls_->say_goodbye();
  send_plain({std::exchange(tls_->output(), {})});
}

void Channel::end_output() {
  say_goodbye();
  ::shutdown(socket_.get(), SHUT_WR);
}

void Channel::drop_output() {
  const linger reset{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

void Channel::close() {
  say_goodbye();
  socket_.close();
  tls_.reset();
}

}  // namespace vesper::net
