#include "net/grpc/call_input.h"

#include <fmt/format.h>

#include "net/buffers.h"

namespace vesper::net {

namespace {

// The fixed overhead that each open call charges to the budget for request bodies.
constexpr std::size_t kOpenCallBytes = 1024;

// The next two functions require that `framed` begins with a message's complete 5-byte prefix.
std::size_t announced_length(std::string_view framed) {
  std::size_t length = 0;
  for (const char c : framed.substr(1, 4)) length = length << 8 | static_cast<unsigned char>(c);
  return length;
}

std::optional<GrpcError> check_prefix(std::string_view framed, const CallInput::Rules& rules) {
  if (framed[0] != 0 && !(framed[0] == 1 && rules.decompressor != nullptr))
    return {{GrpcCode::kUnimplemented, "grpc: a compressed request needs grpc-encoding: gzip"}};
  const std::size_t length = announced_length(framed);
  const std::size_t most = rules.message_bytes_max;
  if (length <= most) return std::nullopt;
  return {{GrpcCode::kResourceExhausted,
           fmt::format("grpc: received message larger than max ({} vs. {})", length, most)}};
}

}  // namespace

GrpcError not_one_message() {
  return {GrpcCode::kInternal, "grpc: the request must be exactly one message"};
}

bool CallInput::append(std::string_view bytes) {
  if (!share_.grow_to(kOpenCallBytes + bytes_.size() + bytes.size())) return false;
  bytes_ += bytes;
  return true;
}

std::optional<GrpcError> CallInput::check_start(const Rules& rules) const {
  if (bytes_.size() < kPrefixBytes) return std::nullopt;
  if (auto refusal = check_prefix(bytes_, rules)) return refusal;
  if (message().size() > announced_length(bytes_)) return not_one_message();
  return std::nullopt;
}

std::optional<GrpcError> CallInput::complete(const Rules& rules) {
  if (bytes_.size() < kPrefixBytes || message().size() != announced_length(bytes_))
    return not_one_message();
  rules.handler.on_grpc_received(bytes_.size());
  if (bytes_[0] == 0) return std::nullopt;
  std::string plain(kPrefixBytes, '\0');
  if (auto error = rules.decompressor->unpack(message(), share_, plain)) return error;
  bytes_ = std::move(plain);
  return std::nullopt;
}

void CallInput::clear() {
  empty(bytes_, kOpenCallBytes);
}

void CallInput::feed(std::string_view bytes, const Rules& rules, ServerStream& stream) {
  // Works on a local buffer, because handling a message may end the call, which clears bytes_.
  std::string buffer = take_buffer();
  std::string_view rest = buffer += bytes;
  while (!stream.is_finished() && rest.size() >= kPrefixBytes) {
    if (auto refusal = check_prefix(rest, rules)) return stream.finish(std::move(refusal));
    const std::size_t length = kPrefixBytes + announced_length(rest);
    if (rest.size() < length) break;
    share_.resize(kOpenCallBytes);  // from here on, the stream accounts for the message
    pass_on(rest.substr(0, length), rules, stream);
    rest.remove_prefix(length);
  }
  if (stream.is_finished()) rest = {};
  if (buffer.erase(0, buffer.size() - rest.size()).empty()) empty(buffer, kOpenCallBytes);
  if (!share_.resize(kOpenCallBytes + buffer.capacity()))
    return stream.finish(service::too_many_requests());
  bytes_ = std::move(buffer);
}

void CallInput::pass_on(std::string_view framed, const Rules& rules, ServerStream& stream) {
  rules.handler.on_grpc_received(framed.size());
  const std::string_view content = framed.substr(kPrefixBytes);
  if (framed[0] == 0) return stream.on_request(content);
  const std::size_t counted = share_.amount();
  std::string plain;
  const auto error = rules.decompressor->unpack(content, share_, plain);
  share_.resize(counted);
  error ? stream.finish(error) : stream.on_request(plain);
}

void CallInput::end(ServerStream& stream) const {
  if (stream.is_finished()) return;
  if (bytes_.empty()) return stream.on_requests_end();
  stream.finish(
      GrpcError{GrpcCode::kInternal, "grpc: the stream ended in the middle of a message"});
}

}  // namespace vesper::net
