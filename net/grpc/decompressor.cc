#include "net/grpc/decompressor.h"

#include <fmt/format.h>
#include <zlib.h>

namespace vesper::net {

// The most that one connection may decompress in one round of the event loop: some tens of
// milliseconds of work. One socket read reaches this limit only at a compression ratio of 500.
constexpr std::size_t kUnpackedBytesARound = std::size_t{32} * 1024 * 1024;
constexpr std::size_t kUnpackedPieceBytes = std::size_t{16} * 1024;
constexpr int kGzipWindowBits = MAX_WBITS + 16;

std::optional<GrpcError> Decompressor::unpack(std::string_view gzip, Budget::Share& share,
                                              std::string& out) {
  if (std::exchange(round_, loop_.now()) != loop_.now()) round_bytes_ = 0;
  z_stream state{};
  if (round_bytes_ > kUnpackedBytesARound || inflateInit2(&state, kGzipWindowBits) != Z_OK)
    return service::too_many_requests();
  const std::unique_ptr<z_stream, int (*)(z_stream*)> cleanup(&state, inflateEnd);
  state.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(gzip.data()));  // zlib only reads
  state.avail_in = static_cast<uInt>(gzip.size());
  std::array<char, kUnpackedPieceBytes> piece;
  for (const std::size_t end = out.size() + message_bytes_max_;;) {
    state.next_out = reinterpret_cast<Bytef*>(piece.data());
    state.avail_out = kUnpackedPieceBytes;
    const int result = inflate(&state, Z_NO_FLUSH);
    const std::size_t size = piece.size() - state.avail_out;
    round_bytes_ += size;
    if (result != Z_OK && result != Z_STREAM_END) {
      return GrpcError{GrpcCode::kInternal,
                       fmt::format("grpc: failed to decompress the received message: {}",
                                   state.msg != nullptr ? state.msg : "it is cut short")};
    }
    if (out.size() + size > end) {
      return GrpcError{GrpcCode::kResourceExhausted,
                       fmt::format("grpc: received message after decompression larger than max {}",
                                   message_bytes_max_)};
    }
    if (!share.grow_to(share.amount() + size)) return service::too_many_requests();
    out.append(piece.data(), size);
    if (result != Z_STREAM_END) continue;
    if (state.avail_in == 0) return std::nullopt;
    inflateReset(&state);  // another gzip stream is concatenated (RFC 1952 section 2.2)
  }
}

}  // namespace vesper::net
