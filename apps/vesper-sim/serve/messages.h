// Sends plain structs between the processes of `serve`. Each message is a u32 length, followed by
// the struct's encoded fields.
#pragma once

#include "apps/vesper-sim/hunt/jobs.h"
#include "sim/serve/codec.h"

namespace vesper::app {

template <class Message>
void send_message(int file, const Message& message) {
  const std::vector<std::byte> fields = sim::codec::bytes_of(message);
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  out.u32(static_cast<std::uint32_t>(fields.size()));
  out.bytes(fields);
  write_all(file, as_text(bytes));
}

// Removes the first message from `arrived` and returns it. Nullopt: that message is incomplete.
template <class Message>
std::optional<Message> take_message(std::string& arrived) {
  ByteReader in(as_bytes(arrived));
  ByteReader fields(in.bytes(in.u32()));
  Message message;
  if (!in.ok() || !sim::codec::read(message, fields)) return std::nullopt;
  arrived.erase(0, in.offset());
  return message;
}

}  // namespace vesper::app
