// Finds the messages in the bytes that a gRPC call receives, and counts their memory.
#pragma once

#include "net/grpc/decompressor.h"

namespace vesper::net {

GrpcError not_one_message();

class CallInput {
 public:
  struct Rules {
    std::size_t message_bytes_max;
    Decompressor* decompressor;  // nullptr: no message may be compressed
    HttpHandler& handler;        // counts the traffic
  };
  CallInput(Budget& budget, Budget::Account& account) : share_(budget, account) {}

  // Both return false if the budget has no room. The first counts the call itself.
  bool open() { return append({}); }
  bool append(std::string_view bytes);
  void move_to(Budget::Account& account) { share_.move_to(account); }

  // --- One message. It counts for as long as this object lives: the node has a copy ---
  // Why the bytes so far cannot become one message.
  std::optional<GrpcError> check_start(const Rules& rules) const;
  // Call it after the last byte. Unless it fails, message() is valid.
  std::optional<GrpcError> complete(const Rules& rules);
  std::string_view message() const { return std::string_view(bytes_).substr(kPrefixBytes); }
  // Keeps a short buffer, which saves the reply an allocation.
  void clear();
  std::string take_buffer() { return std::exchange(bytes_, {}); }

  // --- A stream. It gets each whole message, or finishes with an error ---
  void feed(std::string_view bytes, const Rules& rules, ServerStream& stream);
  void end(ServerStream& stream) const;

 private:
  static constexpr std::size_t kPrefixBytes = 5;  // of a message: u8 compressed, u32 length

  void pass_on(std::string_view framed, const Rules& rules, ServerStream& stream);

  Budget::Share share_;
  std::string bytes_;
};

}  // namespace vesper::net
