// How a recording (format.h) stores a node's configuration, requests and outputs. The
// functions name every field of their type. So if you add a field to NodeConfig, Request, Answer or
// NodeView, the code does not compile until you handle the field here.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "core/node/api/environment.h"
#include "core/node/config.h"

namespace vesper::node {

// --- Inputs ---

// The whole configuration, except what the node sets itself (in NodeConfig::raft: id,
// configuration, random).
void encode_config(const NodeConfig& config, std::vector<std::byte>& out);
// Decodes exactly one configuration. Errors: kInvalid.
Result<NodeConfig> decode_config(ByteView bytes);

void encode_request(const Request& request, std::vector<std::byte>& out);
// The request's texts point into `bytes`. Nothing: not a valid request.
std::optional<Request> decode_request(ByteView bytes);

void put_status(const Status& status, ByteWriter& out);
// Decodes what put_status wrote. Errors: kInvalid.
Status decode_status(ByteReader& in, Status& decoded);

// --- Outputs: a replay compares only their hashes ---

std::uint64_t hash_of_frame(NodeId to, ByteView frame);
std::uint64_t hash_of_batch(const storage::DiskBatch& batch);
std::uint64_t hash_of_answer(RequestId request, const Answer& answer);
std::uint64_t hash_of_members(const raft::Configuration& members);
// The answer itself records a refusal.
inline bool is_recorded(const NodeEvent& event) {
  return !std::holds_alternative<Refuses>(event.body);
}
std::uint64_t hash_of_event(const NodeEvent& event);

// What is recorded of a node after each turn: its view and its next deadline.
inline constexpr std::size_t kSeenFields = 34;
using Seen = std::array<std::uint64_t, kSeenFields>;
Seen seen_of(const NodeView& view, Instant deadline);
// The name of the field, such as "commit". Requires: field < kSeenFields.
const char* seen_name(std::size_t field);

}  // namespace vesper::node
