// Cuts the replies of a gRPC call into the parts that its frames take, and counts their memory. It
// makes only what is asked for, so a call that stalls keeps no buffer.
#pragma once

#include "net/http/server_stream.h"

namespace vesper::net {

class CallOutput {
 public:
  CallOutput(Budget& budget, Budget::Account& account) : share_(budget, account) {}

  // The end of the one message of a unary call.
  void set_rest(std::shared_ptr<LongReply> message) { rest_ = std::move(message); }
  LongReply* rest() const { return rest_.get(); }
  // Begins that message, in the memory of `buffer`. Requires: the rest, if any, is measured.
  void begin(std::string_view start, std::string buffer);
  // False: the budget has no room for what it holds.
  bool count();
  void move_to(Budget::Account& account) { share_.move_to(account); }

  // Appends at most so many bytes: its own, and then those of the stream, if any. False: the reply
  // cannot be completed.
  bool take(std::size_t most, ServerStream* stream, std::string& out);
  // True once for each full frame of the rest that was taken.
  bool take_progress();
  bool is_empty() const { return bytes_.empty() && !rest_; }
  void clear();

 private:
  void write_rest(std::size_t bytes, std::string& out);

  Budget::Share share_;
  std::string bytes_;
  std::size_t sent_ = 0;  // of these
  std::shared_ptr<LongReply> rest_;
  std::size_t taken_ = 0;  // of the rest, since the last progress
};

}  // namespace vesper::net
