#include "net/http/connection.h"

#include <sys/socket.h>
#include <sys/uio.h>

#include <array>
#include <cerrno>
#include <string_view>

#include "net/buffers.h"

namespace vesper::net {

namespace {

// An empty buffer with more capacity than this is freed.
constexpr std::size_t kKeptOutputBytes = 8 * 1024;

// Sends what is left of the pieces, with one call. False: the connection has ended.
bool send_pieces(int socket, std::array<std::string_view, 3> pieces, std::size_t& sent) {
  std::array<iovec, 3> left{};
  std::size_t skipped = sent;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const std::size_t skip = std::min(skipped, pieces[i].size());
    skipped -= skip;
    pieces[i].remove_prefix(skip);
    left[i] = {const_cast<char*>(pieces[i].data()), pieces[i].size()};
  }
  msghdr message{};
  message.msg_iov = left.data();
  message.msg_iovlen = left.size();
  constexpr int kFlags = MSG_NOSIGNAL | MSG_DONTWAIT;
  const bool is_one = pieces[1].empty() && pieces[2].empty();  // then the system copies no list
  const ssize_t count = is_one ? ::send(socket, pieces[0].data(), pieces[0].size(), kFlags)
                               : ::sendmsg(socket, &message, kFlags);
  if (count > 0) sent += static_cast<std::size_t>(count);
  return count >= 0 || errno == EAGAIN || errno == EINTR;
}

}  // namespace

HttpConnection::Received HttpConnection::receive(std::span<char> scratch) {
  while (true) {
    const ssize_t count = ::recv(socket_.get(), scratch.data(), scratch.size(), MSG_DONTWAIT);
    if (count > 0) {
      reader.append({scratch.data(), static_cast<std::size_t>(count)});
      return Received::kBytes;
    }
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && errno == EAGAIN) return Received::kNothing;
    return Received::kEnd;
  }
}

bool HttpConnection::has_input() const {
  char byte = 0;
  return ::recv(socket_.get(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) > 0;
}

bool HttpConnection::discard() {
  // With MSG_TRUNC the bytes are discarded without copying them, see tcp(7).
  const ssize_t count =
      ::recv(socket_.get(), nullptr, std::size_t{1} << 30, MSG_TRUNC | MSG_DONTWAIT);
  return count > 0 || (count < 0 && (errno == EAGAIN || errno == EINTR));
}

bool HttpConnection::send() {
  const std::string_view long_value = value ? value->bytes.text() : std::string_view();
  if (has_output() && !send_pieces(socket_.get(), {output, long_value, rest}, sent_)) return false;
  if (has_output()) return true;
  sent_ = 0;
  value.reset();
  rest.clear();
  empty(output, kKeptOutputBytes);
  return true;
}

void HttpConnection::drop_output() {
  const linger reset{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(socket_.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
}

void HttpConnection::end_output() {
  ::shutdown(socket_.get(), SHUT_WR);
}

}  // namespace vesper::net
