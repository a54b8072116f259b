// The commands of the state machine, as the payload of a log entry:
//   u8 1  a put:                u32 key length, key, then the value to the end
//   u8 2  a put in a session:   u64 session, u64 number (core/store/sessions.h), then as a put
//   u8 3  registers a session:  nothing more
//   u8 4  a check point:        nothing more; changes nothing (core/node/log/consistency.h)
//   u8 5  registers a session:  u64 its owner, not 0
//   u8 6, u8 7  as 1 and 2, but the value is plain text, not JSON
//   u8 8  a call:               varint Origin::number; unless it is 0: varint node, u64 life,
//                               varint applied, varint request. Then varint memory_max; the caller,
//                               as its name after its length and a varint password; the operation
//                               to the end (operation.h)
//   u8 9  a put by a user:      the caller as above, then a command 1, 2, 6 or 7
//   u8 10 raises the cluster version: u32 the version, 3 or more. From version 6 on, also u64 a
//                               random id and varint the leader's time: microseconds since 1970, or
//                               kv::time_of_restore. That form is also each leader's no-op
//   u8 11 a call: varint history_max, then as 8 without its first byte
//   u8 12 a put: varint memory_max, not 0, then a command 1, 2, 6, 7 or 9
//   u8 13 a lease checkpoint: varint clock; to the end, for each deadline:
//                               u64 lease, varint serial, varint time. Times are in nanoseconds
//   u8 14 records a fork:       a kv::Fork (term_history.h)
// Logs hold these bytes: a number keeps its meaning for ever (core/FORMATS.md).
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/limits.h"
#include "core/base/result.h"
#include "core/base/version.h"
#include "core/store/lease_checkpoint.h"
#include "core/store/operation.h"
#include "core/store/term_history.h"

namespace vesper::kv {

// Identifies one client request across all its attempts.
struct IdempotencyKey {
  SessionId session;
  RequestNumber number;
  constexpr auto operator<=>(const IdempotencyKey&) const = default;
};

// Points into the bytes it was decoded from.
struct PutCommand {
  ByteView key;
  std::size_t value_offset = 0;  // in the payload
  std::optional<IdempotencyKey> once;
  Form form = Form::kJson;
  Caller caller;
  std::uint64_t memory_max = 0;  // as in CallCommand
};

// The node at which a client waits for a write (origins.h).
struct Origin {
  NodeId node;
  std::uint64_t life = 0;    // drawn at random when the node starts
  std::uint64_t number = 0;  // counts from 1 in each life
  Index applied;             // by the node, when it chose the number
  RequestId request;         // finds the request in a recording or a simulation
};
struct CallCommand {
  std::optional<Origin> origin;  // none: the leader's own (core/node/driver/auto_compactor.h)
  std::uint64_t memory_max = 0;  // it is in the log, so that all nodes decide the same
  ByteView operation;
  Caller caller;                                       // counts only with an origin
  std::uint64_t history_max = limits::kHistoryMemory;  // for Execution::limit_cost
};
void encode_call(const CallCommand& call, std::vector<std::byte>& out);
bool is_call(ByteView payload);
// Nullopt: another command, or invalid bytes. Does not look at the operation.
std::optional<CallCommand> decode_call(ByteView payload);
// For people.
std::string describe(const CallCommand& call);

// Appends the payload to `out`. Requires: the key is not empty; key and value are within limits.h;
// the session and the number of `once` are not 0.
void encode_put(ByteView key, ByteView value, std::vector<std::byte>& out,
                const std::optional<IdempotencyKey>& once = std::nullopt, Form form = Form::kJson,
                Caller caller = {}, std::uint64_t memory_max = 0);
void encode_register(std::vector<std::byte>& out, OwnerId owner = OwnerId());
void encode_check_point(std::vector<std::byte>& out);
struct RaiseCommand {
  ClusterVersion to;
  std::uint64_t id = 0;  // of the TermStart that the entry becomes; 0 only below version 6
  std::uint64_t time = 0;
};
void encode_raise(const RaiseCommand& raise, std::vector<std::byte>& out);
void encode_fork_command(const Fork& fork, std::vector<std::byte>& out);
void encode_lease_checkpoint(const LeaseCheckpoint& checkpoint, std::vector<std::byte>& out);

struct DecodedCall {
  CallCommand call;
  Operation operation;
};
struct RegisterCommand {
  OwnerId owner;
};
struct CheckPointCommand {};
using Command = std::variant<PutCommand, DecodedCall, RegisterCommand, CheckPointCommand,
                             RaiseCommand, LeaseCheckpoint, Fork>;
// Errors: kInvalid, for all that this program cannot apply.
Result<Command> decode_command(ByteView payload);

// Who registers a session; nullopt: it is another command.
std::optional<OwnerId> registers(ByteView payload);
bool is_check_point(ByteView payload);
std::optional<RaiseCommand> decode_raise(ByteView payload);
std::optional<ClusterVersion> raises_to(ByteView payload);
// Nullopt: another command, or invalid bytes.
std::optional<LeaseCheckpoint> decode_lease_checkpoint(ByteView payload);
// Errors: kInvalid, for any bytes that encode_put does not produce.
Result<PutCommand> decode_put(ByteView payload);

// Hashes a key and its value. The key's length is the first seed, so that moving a byte between key
// and value changes the hash.
std::uint64_t pair_hash(ByteView key, ByteView value);

}  // namespace vesper::kv
