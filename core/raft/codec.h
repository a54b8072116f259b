// Encodes and decodes Raft messages. An encoded message is the body of a frame
// (core/node/api/wire.h), which adds length, checksum and version. The decoder accepts any bytes:
// it returns a message, or an error that says what is wrong and at which offset. It allocates
// memory only for bytes that are there, not for a length that a peer claims.
#pragma once

#include <vector>

#include "core/raft/message.h"

namespace vesper::raft {

// Appends term and body to `out`. The frame carries from and to.
void encode_message(const Message& message, std::vector<std::byte>& out);

// Whether a message that begins with this byte is an AppendRequest or a SnapshotRequest.
bool carries_data(std::byte first);

// Decodes all of `bytes`; left-over bytes are an error. Entries share `bytes`. from and to stay
// unset.
Result<Message> decode_message(const SharedBytes& bytes);
// The same for the bytes from `begin` on, into an existing message, whose from and to do not
// change. After an error the message's content is unspecified. Requires: begin <= bytes.size().
Status decode_message(const SharedBytes& bytes, std::size_t begin, Message& message);

}  // namespace vesper::raft
