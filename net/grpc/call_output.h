// Cuts the replies of a gRPC call into the payloads of HTTP/2 frames, and charges their memory to a
// budget. A long reply is encoded only as frames are requested, so a stalled call keeps no large
// buffer.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

class CallOutput {
 public:
  CallOutput(Budget& budget, Budget::Account& account) : share_(budget, account) {}

  // Sets the "rest": the part of a unary call's reply that is encoded later, piece by piece.
  void set_rest(std::shared_ptr<LongReply> message) { rest_ = std::move(message); }
  LongReply* rest() const { return rest_.get(); }
  // Begins the reply with `start`, reusing the memory of `buffer`.
  // Requires: if rest() is set, its length is known (LongReply::measure() has returned true).
  void begin(std::string_view start, std::string buffer);
  // Charges the memory that this object holds to the budget. False: the budget has no room.
  bool count();
  void move_to(Budget::Account& account) { share_.move_to(account); }

  // Appends at most `most` bytes to `out`: first buffered ones, and then those of `stream`, or of
  // the rest if `stream` is null. False: the reply cannot be completed.
  bool take(std::size_t most, ServerStream* stream, io::Output out);
  // Whether at least a full frame of the rest has been taken since this last returned true.
  bool take_progress();
  bool is_empty() const { return bytes_.empty() && !rest_; }
  void clear();

 private:
  void write_rest(std::size_t bytes, io::Output out);

  Budget::Share share_;
  std::string bytes_;
  std::size_t sent_ = 0;  // how much of bytes_ has been sent
  std::shared_ptr<LongReply> rest_;
  std::size_t taken_ = 0;  // bytes of rest_ taken since take_progress() last returned true
};

}  // namespace vesper::net
