// The numbers that decide when a node refuses a write, how it shares its disk and memory, and when
// it considers a machine unhealthy. These numbers affect a cluster's performance and availability,
// but never its correctness.
//
// The sizes of queues are in core/base/limits.h, and the thresholds of failure detection in
// core/raft/peer_view.h. The durations of Pacing, WriteWindow, Backups and steady.h are public in
// their own headers, because the simulator's checkers or the tests rely on them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "core/raft/config.h"

namespace vesper::node::policy {

// A fraction of a duration.
struct Share {
  std::int64_t parts = 1;
  std::int64_t of = 1;
};
constexpr Duration operator*(Duration whole, Share share) {
  return whole * share.parts / share.of;
}

// A wait that is a multiple of one of Raft's timeouts. The simulator may scale it.
struct RelativeWait {
  WaitKind kind;
  Duration raft::RaftConfig::*unit;
  Share share = {};

  Duration in(const raft::RaftConfig& config) const {
    return config.waits.of(kind, config.*unit * share);
  }
};
inline constexpr auto kHeartbeats = &raft::RaftConfig::heartbeat_interval;
inline constexpr auto kElections = &raft::RaftConfig::election_timeout_min;
inline constexpr auto kLongElections = &raft::RaftConfig::election_timeout_max;

// --- Admission (flow/admission.h) ---

// A put or grant is refused if an earlier entry has been uncommitted for this share of its timeout,
// because it would wait at least as long. With a longer queue, the leader would commit all
// proposals and answer none in time, and the clients' retries would keep the queue full.
inline constexpr Share kCommitWaitOfTimeout{3, 4};
// A write that has found no room at the leader is proposed again after this time.
inline constexpr RelativeWait kWriteRetry{WaitKind::kWriteRetry, kHeartbeats, {1, 4}};
// A member forwards a write again if the write has had no effect for this time. A large write gets
// more time, because resending a write that is merely slow would make the link slower.
inline constexpr RelativeWait kWriteRepeat{WaitKind::kWriteRepeat, kElections, {1, 2}};

// --- Reads, leases and members (driver/, members/) ---

// The pause before a node retries a read that Raft has refused or lost.
inline constexpr RelativeWait kReadRetry{WaitKind::kReadRepeat, kHeartbeats};
// A keep-alive or its reply may be lost, so a member forwards the keep-alive again.
inline constexpr RelativeWait kKeepAliveRepeat{WaitKind::kKeepAliveRepeat, kHeartbeats, {2}};
// The pause before a leader retries a lease entry that it could not append.
inline constexpr RelativeWait kLeaseRetry{WaitKind::kLeaseRetry, kHeartbeats};
// The interval at which a member resends its profile, and a leader its poll for the members'
// versions. Either message may be lost.
inline constexpr RelativeWait kMemberRepeat{WaitKind::kMemberRepeat, kHeartbeats};
// A member that has found a fork tells the cluster for at most this long (old_copies/fork_alarm.h).
inline constexpr RelativeWait kForkNotices{WaitKind::kMemberRepeat, kLongElections, {5}};
// A new member is not replaced automatically until a backoff has passed (members/replacements.h).
// Each further member at the same address multiplies that address's backoff by
// kReplacementBackoffFactor. The backoff is reset once a member lasts for twice the longest
// backoff.
inline constexpr FixedWait kFirstReplacementBackoff{WaitKind::kReplacement, Duration::seconds(10)};
inline constexpr FixedWait kLongestReplacementBackoff{WaitKind::kReplacement,
                                                      Duration::seconds(3600)};
inline constexpr std::int64_t kReplacementBackoffFactor = 4;

// --- The limits of disks and memory (flow/) ---

// A member repeats its limit at this interval, because a frame may be lost, and its receiver may
// restart.
inline constexpr FixedWait kLimitInterval{WaitKind::kLimits, Duration::seconds(1)};
// The interval at which a node measures its volume, to notice the space that other programs take.
// The node also measures the volume after each new WAL segment, and at each kDiskRetry.
inline constexpr FixedWait kMeasureInterval{WaitKind::kMeasure, Duration::seconds(1)};
// A disk is crowded if other programs' files leave the node less than 1/kCrowdedDivisor of the
// volume. A crowded disk counts as failed, so that its lack of space does not stop the other
// voters.
inline constexpr std::uint64_t kCrowdedDivisor = 16;

// The next four constants are divisors of the room that the voters have for one snapshot, which is
// about 44 % of a volume.
//
// Keys must leave this part of the room free. The remaining room is the 40 % of the volume that
// apps/manual/operate/size.md promises for keys.
inline constexpr std::uint64_t kFreeOfKeysDivisor = 12;
// The history of deleted keys must leave this part of the room free. A full store leaves just as
// much free, because its history takes half of the part that kFreeOfKeysDivisor reserves.
inline constexpr std::uint64_t kFreeOfDeletedDivisor = 2 * kFreeOfKeysDivisor;
// The largest put: about a tenth of the volume.
inline constexpr std::uint64_t kLargestPutDivisor = 4;
// Uncommitted puts may take only this small part of the room, because neither a snapshot nor a
// compaction can free uncommitted entries.
inline constexpr std::uint64_t kUncommittedDivisor = 32;

// The memory plan reserves kUncountedBytes plus 1/kUncountedDivisor of the limit for overhead such
// as fragmentation. Overhead beyond this reserve is subtracted from the usable memory
// (apps/manual/operate/size.md).
inline constexpr std::uint64_t kUncountedBytes = std::uint64_t{16} << 20;
inline constexpr std::uint64_t kUncountedDivisor = 32;

// --- A sick disk (flow/disk_health.h) ---

// Nothing tells a node that another program has freed space, so the node tries a full disk again.
inline constexpr RelativeWait kDiskRetry{WaitKind::kDiskRetry, kLongElections};
// How long a leader waits for a hanging disk before it looks for a successor. The wait is long,
// because a transfer delays the clients, and is not worth it for a disk that is merely slow.
inline constexpr RelativeWait kHungDisk{WaitKind::kHungDisk, kLongElections, {4}};
// How long a voter remembers the typical time of its disk writes after the last one. The voter uses
// that time to judge whether its disk is fast enough for a leader.
inline constexpr RelativeWait kSlowWriteMemory{WaitKind::kSlowWrite, kLongElections, {2}};

// --- A slow leader (health/commit_latency.h) ---

// A leader is not slow if its commit latency is at most this time or one heartbeat interval,
// whichever is longer.
inline constexpr Duration kNoticeableDelay = Duration::milliseconds(100);
// A leader's patience is the longer of these two times: mild slowness must last that long before
// the leader looks for a successor. The manual promises a transfer "usually within ten seconds".
inline constexpr FixedWait kLeastPatience{WaitKind::kPatience, Duration::milliseconds(7500)};
inline constexpr RelativeWait kPatience{WaitKind::kPatience, kElections, {7}};
// The patience runs out this many times as fast while a commit takes an election timeout or more.
inline constexpr std::int64_t kSevereWeight = 4;
// If a node becomes leader within kHandoverTime after offering to take over, it assumes that it has
// replaced a slow leader. If the new leader is slow too, the transfer has not helped. So the new
// leader's patience is multiplied by kProbationFactor until its commits have been fast for
// kProbation.
inline constexpr RelativeWait kHandoverTime{WaitKind::kProbation, kElections, {16}};
inline constexpr std::int64_t kProbationFactor = 8;
inline constexpr RelativeWait kProbation{WaitKind::kProbation, kElections, {4}};
// How long a leader counts a follower's complaint about a slow link. This exceeds kSpeedCheckPause,
// so the follower can repeat the complaint before it expires.
inline constexpr RelativeWait kComplaintLifetime{WaitKind::kFollowerProbe, kElections, {3, 2}};
// A leader whose turns are long because it serves many clients is not sick. So the speed check
// of a possible successor must include an equal load. These constants convert the leader's
// answers and kv::Work to a number of bytes that takes about as much processor time to send.
inline constexpr std::uint64_t kBytesOfAnswer = 1024;
inline constexpr std::uint64_t kBytesOfWork = 64;
inline constexpr std::uint64_t kTurnsOfCommit = 4;

// --- Replacing a sick leader (health/succession.h, health/speed_check.h) ---

// To pass a speed check, a voter must send the leader's amount of traffic this many times as fast
// as the leader. If all members are equally slow, or the load is too high, no voter passes.
inline constexpr std::int64_t kFarBetterFactor = 4;
// The pings of a speed check begin small and double, so a speed check fails before it fills a
// narrow link.
inline constexpr unsigned kSpeedCheckPings = 5;
// A speed check resends at most this many lost pings, and only while the leader commits nothing.
inline constexpr unsigned kLostPings = 8;
// A ping of this many bytes shows whether a link loses long packets.
inline constexpr std::uint64_t kSeveralPackets = 4096;
// A slow leader sends the voters a **question**: a request to run a speed check. The pause between
// questions begins at kFirstRest, and doubles up to kLongestRest.
inline constexpr RelativeWait kFirstRest{WaitKind::kQuestion, kElections, {3}};
inline constexpr RelativeWait kLongestRest{WaitKind::kQuestion, kElections, {48}};
// A voter that passes the speed check offers to take over. Offers are valid until the question is
// this old.
inline constexpr RelativeWait kOfferLifetime{WaitKind::kQuestion, kElections, {16}};
// The leader resends its current question at this interval, because a sick link may lose frames.
inline constexpr RelativeWait kQuestionRepeat{WaitKind::kQuestion, kElections, {1, 4}};
// To replace a leader that is cut off, a voter must get an answer to each ping from all other
// voting followers within this share of an election timeout.
inline constexpr Share kReachAllOfElection{1, 2};
// The pause between attempts to transfer leadership, which is long because each attempt delays
// writes. A full WAL accepts no writes anyway, so the pause is shorter then.
inline constexpr RelativeWait kTransferPause{WaitKind::kTransferPause, kLongElections, {4}};
inline constexpr RelativeWait kFullLogTransferPause{WaitKind::kTransferPause, kLongElections};

// --- A sick follower (health/health.h, health/uplink.h, core/service/fitness.h) ---

// A follower that needs longer than this to apply or forward a write refuses calls, so that its
// clients go to another member.
inline constexpr RelativeWait kTolerableDelay{WaitKind::kSickFollower, kElections, {4}};
// A follower lags if it needs longer than this to apply a committed entry. It must then prove that
// it still works, by completing a linearizable read.
inline constexpr RelativeWait kLag{WaitKind::kSickFollower, kElections, {1, 4}};
// How long a call waits for that read (kAwaitProof) or for an election (kAwaitLeader), before the
// client is sent to another member.
inline constexpr RelativeWait kAwaitProof{WaitKind::kSickFollower, kElections, {1, 4}};
inline constexpr RelativeWait kAwaitLeader{WaitKind::kLeaderless, kLongElections, {2}};
// A call waits at least this long before it is sent to another member. etcd's Go client tries 100
// times, so if no member can serve, the client keeps trying for as long as etcd would let a request
// wait.
inline constexpr Duration kLeastWaitForProof = Duration::milliseconds(70);
// At this interval a leader tells its lagging followers the commit index. Heartbeats are not
// enough: their commit index never exceeds the last entry that the follower has acknowledged.
inline constexpr RelativeWait kTellLaggards{WaitKind::kFollowerProbe, kElections, {1, 2}};
// At this interval a follower pings its leader while forwarded writes take long. An answer within
// the interval shows that the link has room for larger pings.
inline constexpr RelativeWait kPingInterval{WaitKind::kFollowerProbe, kElections, {1, 4}};
// The pause between two speed checks of a follower's own links, and the longer pause after a failed
// one.
inline constexpr RelativeWait kSpeedCheckPause{WaitKind::kFollowerProbe, kElections};
inline constexpr RelativeWait kFailedSpeedCheckPause{WaitKind::kFollowerProbe, kElections, {8}};
// For this time after complaining to the leader about a slow link, a follower assumes that the
// leader's end of the link is faulty.
inline constexpr RelativeWait kBlameLeader{WaitKind::kFollowerProbe, kElections, {2}};
// A follower allows this extra delay for each forwarded byte, which equals 1 Mbit/s. So a large
// value on a low-bandwidth link does not count as a fault.
inline constexpr Duration kTimeOfByte = Duration::microseconds(8);
// The maximum numbers of commits and of pings whose delay a follower measures at the same time.
inline constexpr std::size_t kTimedCommits = 64;
inline constexpr std::size_t kTimedPings = 64;

// --- Idle and leaderless nodes ---

// After this many heartbeat intervals without a new entry, a node is idle and writes a fence
// (log/freshness.h).
inline constexpr RelativeWait kIdleTime{WaitKind::kIdle, kHeartbeats, {6}};
// After this time without a leader, a node ends the watch streams that require a leader.
inline constexpr RelativeWait kLeaderless{WaitKind::kLeaderless, kLongElections, {3}};

}  // namespace vesper::node::policy
