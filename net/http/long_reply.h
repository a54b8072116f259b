// The body of a reply that is too long to be made in one round. The server first lets it find its
// length, and then takes it in pieces, as fast as the client reads them.
#pragma once

#include <cstddef>
#include <optional>

#include "net/io/output.h"

namespace vesper::net {

class LongReply {
 public:
  virtual ~LongReply() = default;
  // Does a small part of the work. True: the length is known.
  virtual bool measure() = 0;
  // A Content-Type that only measuring could find. Null: that of the HttpReply holds. Requires: the
  // length is known.
  virtual const char* content_type() const { return nullptr; }
  // The bytes that are not written yet. Requires: the length is known.
  virtual std::size_t left() const = 0;
  // Appends about so many of them. If it has to search for them, that may be none.
  virtual void write(std::size_t bytes, io::Output out) = 0;
  // Only in a stream, when nothing is left. True: it goes on as a further message.
  virtual bool begin_next() { return false; }
  // The memory that only this reply holds.
  virtual std::size_t memory() const = 0;
  // That of the records which it shares with the store. Nullopt: not known.
  virtual std::optional<std::size_t> shared_memory() const { return std::nullopt; }
  // Its content was dropped for lack of memory. It can be neither measured nor written.
  virtual bool is_lost() const { return false; }
};

}  // namespace vesper::net
