// Splits the bytes that a gRPC call receives into messages, and charges their memory to a budget.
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

  // open() charges the call's fixed overhead, and append() buffers and charges `bytes`. Both return
  // false if the budget has no room.
  bool open() { return append({}); }
  bool append(std::string_view bytes);
  void move_to(Budget::Account& account) { share_.move_to(account); }

  // --- Unary calls. The message stays charged even after clear(), because the node has a copy ---
  // Returns an error if the bytes so far cannot be the start of exactly one valid message.
  std::optional<GrpcError> check_start(const Rules& rules) const;
  // Call after the last byte. If there is no error, message() is valid afterwards.
  std::optional<GrpcError> complete(const Rules& rules);
  std::string_view message() const { return std::string_view(bytes_).substr(kPrefixBytes); }
  // Discards the message. A small buffer is kept, so that the reply can reuse it (take_buffer).
  void clear();
  std::string take_buffer() { return std::exchange(bytes_, {}); }

  // --- Streaming calls. `stream` gets each complete message, or is finished with an error ---
  void feed(std::string_view bytes, const Rules& rules, ServerStream& stream);
  void end(ServerStream& stream) const;

 private:
  // Each gRPC message has a prefix: a u8 flag that says whether it is compressed, and a u32 length.
  static constexpr std::size_t kPrefixBytes = 5;

  void pass_on(std::string_view framed, const Rules& rules, ServerStream& stream);

  Budget::Share share_;
  std::string bytes_;
};

}  // namespace vesper::net
