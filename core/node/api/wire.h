// The frames that nodes send to each other, over their connections or the simulator's network.
//   0  u32 magic "VSP6": the digit is the format of the sender's data directory
//   4  u8  kind: 1 Raft message, 2 Hello, 3 Form, 4 Refusal, 5 Forward, 6 LeaseRequest,
//          7 LeaseReply, 8 VersionRequest, 9 VersionReply, 10 MemoryLimit, 11 Publish,
//          12 DiskLimit, 15 LinkProbe, 16 Fingerprint, 17 LastEntry, 18 ForkNotice,
//          19 ForkNoted, 20 LeaderHistory; a zero
//   6  u16 length of the TermStarts at the end of a Raft message's body (Frame::terms); else 0
//   8  u32 body length                    16  u64 cluster id (0: not formed; see lineage.h)
//  12  u32 CRC-32C of all other bytes     24  u64 sender's incarnation
//  32  u32 from, 36 u32 to                40  body
// In a stream, frames directly follow each other. The first 12 bytes of a frame tell its size.
#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "core/base/large_variant.h"
#include "core/node/api/requests.h"
#include "core/raft/message.h"
#include "core/store/term_history.h"

namespace vesper::node {

// "I am up and empty" (cluster id 0). Sent by a node that waits until its cluster is formed, or
// until a cluster adds it. With their cluster id, a learner or a node in doubt that hears no leader
// sends it too, and a later member that hears no founder.
struct Hello {
  // Number of nodes in the sender's ip list; all must agree. 0: it joins a cluster.
  std::uint32_t cluster_size = 0;
  Incarnation heard;  // the receiver's incarnation, as last heard by the sender; 0: none
  std::uint64_t initial_cluster = 0;  // InitialCluster::digest; all must agree. 0 is not sent
  bool asks_to_bootstrap = false;     // the sender has a Bootstrap request. False is not sent
};
// "The cluster is formed, by these founders." A member's answer to a Hello.
struct Form {
  std::vector<Incarnation> founders;  // by node id
  // As in storage::Identity. It is sent only if it is below the frame's version.
  ClusterVersion founding_version = kOldestLiveVersion;
  // Empty, or as many as `founders` (core/node/members/lineage.h).
  std::vector<Incarnation> lineage = {};
};

// "You are not a member", according to a committed configuration.
struct Refusal {
  enum class Reason : std::uint8_t {
    kRemoved = 1,         // the id's member was removed; ids are not used again
    kOtherDirectory = 2,  // the id belongs to another data directory
  };
  Reason reason = Reason::kRemoved;
  Incarnation refused;  // the incarnation that is refused
};

// "My state, right after the check point at `index` was applied" (core/node/log/consistency.h).
struct Fingerprint {
  Index index;
  std::uint64_t state_hash = 0;
  // The id in the TermStart of the leader that wrote the check point. 0 below version 6, and then
  // left out of the frame.
  std::uint64_t writer = 0;
};

// "Append this command to the log", to the leader (core/node/driver/writes.h).
struct Forward {
  SharedBytes command;
};

// Keep-alives, to the leader (core/node/driver/keep_alives.h).
struct LeaseRequest {
  std::uint64_t batch = 0;
  std::vector<KeepAlive> questions;
};
struct LeaseReply {
  std::uint64_t batch = 0;
  std::vector<std::optional<LeaseTime>> times;  // none: not decided yet, ask again
};

// "Which versions do you read?", from a leader (core/node/members/upgrade.h).
struct VersionRequest {
  std::uint64_t poll = 0;
};
struct VersionReply {
  std::uint64_t poll = 0;
  ClusterVersion highest;
};

// "My process may use so much memory" (core/node/flow/memory_budget.h).
struct MemoryLimit {
  std::uint64_t bytes = 0;  // not 0
};

// "My disk has room for a snapshot of this size" (core/node/flow/disk_budget.h).
struct DiskLimit {
  std::uint64_t bytes = 0;
  bool is_crowded = false;  // other files have taken nearly all of the volume
  bool is_stuck = false;    // it has no room for what the leader sends
  bool operator==(const DiskLimit&) const = default;
};

// "This is my profile", to the leader (core/node/members/publisher.h). A node that joins sends it
// before each Hello, without a cluster id.
struct Publish {
  raft::Profile profile;
};

// Finds out which member is sick (core/node/health/health.h).
struct LinkProbe {
  enum class Step : std::uint8_t {
    kAsk = 1,        // from the leader: "do you reach a quorum within this time?"
    kPing = 2,       // from a voter that was asked
    kPong = 3,       // the answer to it
    kOffer = 4,      // to the leader: "I do"
    kBulkPing = 5,   // a ping in the bulk lane, padded with `bytes` zeros
    kComplaint = 6,  // to the leader: "so many bytes take so long to you, but not to the others"
    kCommitted = 7,  // to a follower that lags: "the entry with the index `id` is committed"
    kAskForAll = 8,  // as kAsk, for all voters instead of a quorum
  };
  static constexpr std::uint64_t kBytesMax = std::uint64_t{1} << 20;  // of a question or a ping
  static std::uint64_t id_at(Instant now) { return static_cast<std::uint64_t>(now.nanoseconds()); }

  Step step = Step::kAsk;
  std::uint64_t id = 0;     // an answer repeats that of its question
  Duration within = {};     // of a ping: answer only if your disk is so fast; 0: in any case
  std::uint64_t bytes = 0;  // 0 is not encoded
};

// "My log ends here", from or to a member that has just started (old_copies/cold_start.h).
struct LastEntry {
  LogPosition position;
  bool may_lead = false;        // the sender is a voter, and not in doubt
  bool has_had_leader = false;  // since the sender started
  bool asks = false;            // for the receiver's LastEntry
};

// "I stop, because my leader's history lacks entries of this log" (old_copies/fork_alarm.h).
struct ForkNotice {
  Index last;
  std::vector<kv::TermStart> terms;
};
// "The cluster has raised the alarm for your ForkNotice."
struct ForkNoted {};
// "These leaders have written my committed entries", from a leader to a candidate that it does not
// know.
struct LeaderHistory {
  Index commit;
  std::vector<kv::TermStart> terms;
};

struct FrameBody final
    : std::variant<raft::Message, Hello, Form, Refusal, Fingerprint, Forward, LeaseRequest,
                   LeaseReply, VersionRequest, VersionReply, MemoryLimit, Publish, DiskLimit,
                   LinkProbe, LastEntry, ForkNotice, ForkNoted, LeaderHistory> {
  FrameBody() = default;
  VESPER_LARGE_VARIANT(FrameBody);
};
struct Frame {
  ClusterId cluster;
  Incarnation incarnation;
  NodeId from;
  NodeId to;
  FrameBody body;
  ClusterVersion version = kOldestLiveVersion;
  // Who has written the entries that a Raft message refers to (old_copies/history_guard.h).
  std::vector<kv::TermStart> terms = {};
};

inline constexpr std::size_t kFrameHeaderBytes = 40;

// Appends the frame to `out`.
void encode_frame(const Frame& frame, std::vector<std::byte>& out);
// The same for a Raft message without copying it into a Frame.
struct FrameHead {
  ClusterId cluster;
  Incarnation incarnation;
  ClusterVersion version = kOldestLiveVersion;
};
void encode_raft_frame(const FrameHead& head, const raft::Message& message,
                       std::vector<std::byte>& out, kv::TermStarts terms = {});

// The whole size of the frame that starts with these bytes; nothing if there are fewer than 12.
// Errors: kMismatch (another format version), kInvalid (not a frame), kLimit (longer than
// limits::kFrameBytes).
Result<std::optional<std::size_t>> frame_size(ByteView bytes);

// The nodes that a frame names as its sender and its receiver. Requires: it has a whole header.
struct FrameEnds {
  NodeId from;
  NodeId to;
};
FrameEnds frame_ends(ByteView frame);

// Decodes exactly one frame. Any bytes are allowed. Entries share `bytes`. Errors: as frame_size.
Result<Frame> decode_frame(const SharedBytes& bytes);
// The same, into a newly constructed frame. After an error do not use its contents.
Status decode_frame(const SharedBytes& bytes, Frame& frame);

}  // namespace vesper::node
