#include "sim/check/meanings.h"

#include <algorithm>

namespace vesper::sim {

namespace {

using Area = Meaning::Area;

constexpr Meaning kMeanings[] = {
    {Area::kScenario, "expectation",
     "Each `[[expect]]` of the scenario must hold when it says. The cluster did not do so, or the "
     "expectation asks more than the faults and timeouts allow."},
    {Area::kScenario, "answer",
     "A named client's step must get the answer in its `expect`, or succeed if it has none. The "
     "cluster gave another answer, or none in time."},
    {Area::kScenario, "step",
     "Each step that is not `optional` must run, and end, before the run does. Its trigger never "
     "came, or what it needs was missing."},
    {Area::kScenario, "final",
     "The condition and the values of `[final]` must hold when the run ends. A write did not "
     "arrive, or the cluster ended in another state."},
    {Area::kScenario, "strict",
     "With `--strict`, a run must have no remark. A step or a fault changed nothing, or a "
     "condition held only on undefined values, so the run tests less than it says."},
    {Area::kProcess, "check",
     "Every assertion in vesper's code must hold. One has failed and ended the process, which is a "
     "bug in vesper or its simulator."},
    {Area::kProcess, "crash",
     "A run must not end its process by a signal, an uncaught exception or a sanitizer's report. "
     "The bug is in vesper or its simulator, or in a property test it may be in your code."},
    {Area::kProcess, "hang",
     "Simulated time must always pass. One event did not end, or events made new ones without end, "
     "which is a bug in vesper or its simulator."},
    {Area::kProcess, "undecided",
     "A run must have enough memory, a real run needs nodes that start and a machine that does not "
     "stall, and `vesper-sim check` must finish its search for an order of the operations. "
     "Otherwise there is no verdict, and nothing is known to be wrong."},
    {Area::kLiveness, "progress",
     "A healthy quorum must elect a leader and serve puts and gets, in time unless a member is "
     "sick, and in the end bring its members to the same state. The cluster was unavailable, and "
     "no fault excuses that."},
    {Area::kLiveness, "service-rate",
     "After the faults, a healthy quorum must regain a quarter of its earlier rate of successes. "
     "The cluster works, but stays too slow."},
    {Area::kLiveness, "late-mount",
     "A node must notice within 5 s that its volume was mounted, and its advice must end the "
     "trouble. The cluster would lack a member whose data is there."},
    {Area::kLiveness, "worse-than-dead",
     "Beside a sick minority, clients must get a quarter of the successes that they get if those "
     "machines crash instead, and a stock client must get nine tenths. An operator would do better "
     "to switch the sick machines off."},
    {Area::kLiveness, "request-hangs",
     "A running node must answer each request within its timeout, even during faults. A client "
     "would wait without end."},
    {Area::kLiveness, "explained-stop",
     "A node may stop itself, or refuse to start, only because of a fault or its removal. The "
     "cluster has lost a member without a cause."},
    {Area::kLoad, "stability",
     "A healthy leader of a healthy quorum must keep its term, under any load and whatever ails "
     "the other nodes. Otherwise clients wait for a needless election."},
    {Area::kLoad, "load-lease",
     "A lease that is renewed within each half of its TTL must not expire, and a renewal must be "
     "answered within each TTL. Load alone would cost a client its lease."},
    {Area::kLoad, "catch-up",
     "A member that is behind must catch up at half of the speed that its links, disks and CPUs "
     "allow, with one snapshot at most. Otherwise the cluster stays without its redundancy."},
    {Area::kRaft, "election-safety",
     "A term must have at most one leader. Two leaders can commit different entries."},
    {Area::kRaft, "term-monotonic",
     "A node's term must never decrease. The node could obey a deposed leader."},
    {Area::kRaft, "vote-once",
     "A node must vote for at most one candidate in a term, even across restarts. A second vote "
     "can elect a second leader."},
    {Area::kRaft, "hard-state-durable",
     "A term or a vote must be on disk before a message contains it, and survive a restart. A node "
     "that forgets it can vote twice."},
    {Area::kRaft, "leader-completeness",
     "A new leader must have every committed entry. An acknowledged write would be lost."},
    {Area::kRaft, "leader-append-only",
     "A leader must never remove or replace entries of its own log. Followers may already have "
     "committed them."},
    {Area::kRaft, "log-matching",
     "Two logs with an entry of the same index and term must be equal up to it. The nodes could "
     "apply different writes."},
    {Area::kRaft, "commit-monotonic",
     "A running node's commit index must never decrease, nor pass the end of its log. The node is "
     "wrong about which entries are final."},
    {Area::kRaft, "commit-durable",
     "A committed entry must be on the disks of a quorum. Otherwise a crash can lose an "
     "acknowledged write."},
    {Area::kRaft, "durable-acknowledgement",
     "A follower must have entries on its disk before it acknowledges them. Otherwise its leader "
     "commits what a crash can lose."},
    {Area::kRaft, "durable-log",
     "A restart must find everything that was fsynced, and nothing that was never written. The "
     "node has lost or invented a part of its log."},
    {Area::kRaft, "state-machine-safety",
     "All nodes must apply the same entries in the same order, and reach the same state. The "
     "members have diverged."},
    {Area::kRaft, "only-client-commands",
     "Each applied put or session must come from a client's request. The cluster has invented or "
     "changed a write."},
    {Area::kRaft, "snapshot",
     "A snapshot must hold the state after its last entry, and never take a node back. The node's "
     "state is not that of its log."},
    {Area::kRaft, "snapshot-committed",
     "A snapshot must contain only committed entries. A new leader could not undo the others."},
    {Area::kRaft, "consistency",
     "A node whose memory was altered must be detected and stop, and no other node may be accused. "
     "Wrong data stays in service, or a sound node is lost."},
    {Area::kRaft, "membership",
     "Members must change one step at a time by joint consensus, each step exactly as its cause "
     "demands, and only an eligible node may lead. Two quorums need not overlap, or a member has "
     "changed unasked."},
    {Area::kRaft, "promotion",
     "A learner must catch up before it becomes a voter. A voter that is behind can stall "
     "commits."},
    {Area::kRaft, "replacement",
     "A leader may begin an automatic replacement only for a node with a member's credentials, "
     "with a quorum, for a silent member, one at a time, and after the backoff. Otherwise an empty "
     "node could disturb a working cluster."},
    {Area::kRaft, "one-directory",
     "With automatic replacement, an id must never take part with a second data directory, and no "
     "second cluster may start. An empty directory has forgotten its votes and its acknowledged "
     "writes."},
    {Area::kRaft, "addition",
     "An operator may be told that a member was added only if the cluster has assigned its id. The "
     "new machine could not join."},
    {Area::kRaft, "one-cluster",
     "An empty node must listen for an election timeout before it bootstraps, needs a request, and "
     "must not bootstrap a second cluster. Two clusters would accept writes under the same "
     "addresses."},
    {Area::kRaft, "sound-disk",
     "A node may find its disk corrupt only if a fault has damaged it. The node mistook a crash "
     "for corruption, and no longer votes."},
    {Area::kRaft, "doubt-abstains",
     "A node whose disk has lost a part of its log must not campaign, and may vote only for the "
     "previous leader. Its vote could elect a leader that lacks committed entries."},
    {Area::kRaft, "vote-room",
     "A node with a full disk must keep room for a term, a vote and a new leader's first entry. "
     "Otherwise a full cluster cannot elect a leader."},
    {Area::kRaft, "frame-integrity",
     "A message that was corrupted on its way must change nothing at its receiver. The node has "
     "acted on wrong bytes."},
    {Area::kClients, "linearizability",
     "Each get and put must take effect at one instant between its start and its end. A client saw "
     "a stale value, or one that no order of the operations explains."},
    {Area::kClients, "acknowledged-write",
     "After a run with `--real`, each key's version must count each acknowledged put once, and no "
     "rejected put. The cluster has lost a write, or has applied one that it should not have."},
    {Area::kClients, "read-confirmed",
     "A read needs a leader that a quorum has confirmed since the read began, or a leader lease "
     "while no newer leader exists. Otherwise it may return stale data; with `lease_reads`, a "
     "stopped or slow clock can cause that."},
    {Area::kClients, "stale-read",
     "Unless it is serializable, a read must see every write that was applied before it began. A "
     "client got old data; with `lease_reads`, a stopped or slow clock can cause that."},
    {Area::kClients, "lost-write",
     "A write that was reported as successful must be applied, at the place in the log that its "
     "answer names. An acknowledged write is lost."},
    {Area::kClients, "rejected-write",
     "A write that was reported as without effect must never be applied. A client that retries "
     "would write twice."},
    {Area::kClients, "exactly-once",
     "A write that is forwarded, or has a session, must take effect at most once over all its "
     "attempts. A retry was applied again, or was judged wrongly."},
    {Area::kClients, "session-in-use",
     "A session may expire only to make room for a new one, and only the least recently used of "
     "the owner with the most. A client has lost its protection against repeated writes."},
    {Area::kClients, "revision-goes-back",
     "A member must not show a lower revision than before its restart, unless its disk was "
     "corrupted or replaced. Clients would see time run backwards."},
    {Area::kClients, "store-model",
     "Each answer of the store must agree with a simple model at that place in the Raft log. The "
     "store has executed an operation wrongly."},
    {Area::kClients, "rights",
     "A plain get or put must be denied exactly if the access rules deny it. A user got in without "
     "permission, or was locked out."},
    {Area::kClients, "lease-time",
     "A lease must not end before its TTL has passed since its grant or an answered keep-alive. "
     "Its holder would lose keys and locks that it still relies on."},
    {Area::kClients, "lease-answer",
     "The answer to a keep-alive must be true at some moment of the request. The holder is wrong "
     "about its lease."},
    {Area::kClients, "lease-late",
     "In a calm cluster, a lease that nobody renews must end soon after its TTL. The keys and "
     "locks of a dead client stay."},
    {Area::kCauses, "refusal",
     "A node may refuse, redirect or give up a request only for a true reason, and must refuse "
     "puts while earlier ones time out. Clients get needless errors, or a backlog grows."},
    {Area::kCauses, "admission",
     "A node must stay within its largest window of writes, and admit no write whose client has "
     "left. It takes on work that it cannot finish, or that nobody awaits."},
    {Area::kCauses, "fairness",
     "The clients in a node's backlog must take turns. One client's writes can starve another's."},
    {Area::kCauses, "forwarding",
     "A node must pass requests to its leader at once, and repeat them after a silence. Its "
     "clients wait without need."},
    {Area::kCauses, "needless-message",
     "A node must not repeat a message early, or send what nobody needs. It wastes the network."},
    {Area::kCauses, "needless-entry",
     "A leader must not append an entry that cannot change anything. It wastes every member's log "
     "and disk."},
    {Area::kCauses, "needless-write",
     "An idle node must stop writing its WAL. It wears its disk without need."},
    {Area::kCauses, "upkeep",
     "A node must publish its profile, look for a leader, promote learners, compare states and end "
     "its doubt when that is due. Work that no client asks for stays undone."},
    {Area::kCauses, "lease-abandoned",
     "A lease that nobody renews must end, however often the leader changes. The locks of a dead "
     "client would stay for ever."},
    {Area::kCauses, "lease-clock",
     "The clock of leases may count only time in which a node led. Leases would expire while "
     "nobody could renew them."},
    {Area::kCauses, "auto-compaction",
     "A leader must compact history that is too large or too old, but not otherwise, and not by "
     "age while a client compacts. Memory grows, or readers lose revisions early."},
    {Area::kCauses, "snapshot-due",
     "A node must make a snapshot that it has promised or that bounds its log, and none without a "
     "true reason. Its log grows without limit, or its disk works in vain."},
    {Area::kCauses, "retention",
     "A node must remove old entries, segments and snapshots, but not a snapshot that an operator "
     "reads. Its disk fills, or a backup breaks."},
    {Area::kCauses, "backup-possible",
     "A node must complete a backup that is being read, even with a full disk. An operator cannot "
     "save the data."},
    {Area::kCauses, "backup-content",
     "A backup must hold exactly the state at one entry. A restore would give wrong data."},
    {Area::kCauses, "backup-blocks",
     "A node must end a backup that nobody reads before it stops writes. One stalled operator "
     "would block all clients."},
    {Area::kCauses, "restart-memory",
     "A node must load a saved state into the memory that its records take. It might not restart "
     "under its own limit."},
    {Area::kCauses, "memory-limit",
     "A leader must go by the memory of the smallest voter, and allow no write more than it has "
     "itself. A member could run out of memory."},
    {Area::kCauses, "memory-account",
     "A node must count all the memory that it holds, and free compacted history. Its limit would "
     "not protect it."},
    {Area::kCauses, "memory-bound",
     "A node's store must not grow beyond its share of memory. The process could be killed."},
    {Area::kCauses, "version",
     "A cluster with data of an older format must raise its version before it serves or appends a "
     "command. Members would apply that command under different rules."},
    {Area::kCauses, "own-state",
     "What a node reports as done must be in force at that node too: a write, a change of members "
     "or a new leader. The client's next request to the same node would not see it."},
    {Area::kCauses, "disk-budget",
     "A node must measure its volume and count its files, and announce no more room than it has. "
     "The store could outgrow a disk."},
    {Area::kCauses, "disk-full",
     "A node must report each change between a full disk and one with room, and must not call a "
     "disk full that is four fifths empty. Operators and peers act on a wrong state."},
    {Area::kCauses, "election",
     "A node may begin a term only after a quorum's pre-votes or at its leader's request, must "
     "support exactly the candidates that deserve it, and must campaign when it has no leader. "
     "A healthy leader is deposed, or a cluster stays without one."},
    {Area::kCauses, "handover",
     "A leader must step down without a quorum or with a hung disk, and otherwise only for a later "
     "term or in an orderly transfer; a node may transfer leadership, or refuse calls, only for an "
     "ailment "
     "that it has. A healthy member disturbs the cluster, or a sick one keeps its clients."},
    {Area::kCauses, "fence",
     "After an idle time or a graceful stop, a node must restart without a quorum, and it must get "
     "ready to stop when asked. It stays unavailable although it has its data."},
    {Area::kCauses, "wakeup",
     "A node must ask for a turn when work or a timeout is due, and not otherwise. It sleeps "
     "through work, or spins."},
    {Area::kCauses, "status",
     "A node must report its true members, streams, failed writes and installed snapshots. "
     "Operators and metrics see wrong numbers."},
    {Area::kDisaster, "covered-directory",
     "A directory that a node has left for a late volume must not run again unasked. At a "
     "later boot, it could revive an empty cluster beside the real one, or a removed member."},
    {Area::kDisaster, "lineages-mix",
     "A directory may accept entries or votes only within its cluster id, from one directory of "
     "each node, and must stay in its timeline. Two timelines have mixed."},
    {Area::kDisaster, "restored-state",
     "A restored or forced cluster must have the contents of its backup or disk, their revision, "
     "the members that were asked for, the newest version, no alarm, and revisions "
     "below 10^14. The recovery has lost or changed data, or clients would round revisions."},
    {Area::kDisaster, "revision-once",
     "A restored or forced cluster must not issue a revision that an earlier cluster has issued. A "
     "client's stale compare-and-set could succeed."},
    {Area::kDisaster, "history-kept",
     "After volumes are rolled back, a member must not mix its log with another history, drop a "
     "committed entry, or serve under a leader that lacks such an entry. An acknowledged write "
     "would be undone unnoticed."},
    {Area::kDisaster, "newest-log-elected",
     "A member that has just started must not vote for a log that is older than that of a running "
     "voter which it knows, or which has called it, for three election timeouts, and "
     "for two more if the voter has reported its log. Old copies would outvote the only member "
     "that has the newest writes."},
    {Area::kDisaster, "quorum-stops",
     "No member may stop itself while it is in a connected quorum, or awaits its first leader "
     "after a restore. A stale directory has brought down a sound member."},
    {Area::kService, "at-most-once",
     "An RPC must take effect at most once over all automatic retries of its client. An error has "
     "invited the retry of a write that may have happened."},
    {Area::kService, "no-effect",
     "An RPC whose error says that it had no effect must have none. A client that retries would "
     "write twice."},
    {Area::kService, "reply",
     "An RPC that succeeds must get its reply, and the reply must agree with the model. A client "
     "was told something untrue."},
    {Area::kService, "call-error",
     "Each error of an RPC must have its documented cause. A client was refused without reason, or "
     "for the wrong one."},
    {Area::kService, "limit",
     "A member must keep its limits on requests and streams, and refuse for a limit only when it "
     "is reached. It can be overloaded, or refuses needlessly."},
    {Area::kService, "deadline",
     "An RPC must time out neither before its deadline nor long after it. A client is cut off "
     "early, or waits too long."},
    {Area::kService, "call-hangs",
     "An RPC must end even without a deadline, once its member has no backlog of writes. A client "
     "would wait without end."},
    {Area::kService, "call-slot",
     "A stream must not hold one of its connection's slots for RPCs. Open streams would block "
     "other calls."},
    {Area::kService, "has-leader",
     "Calls that require a leader must end when it is lost, but not during a start, and only a "
     "sick follower says `no leader` while it knows one, which must also end its watches and "
     "waiting locks. Clients stay at a useless member, or leave a good one."},
    {Area::kService, "graceful-stop",
     "A stopping member must end its streams, transfer leadership, finish its RPCs and then exit. "
     "A planned restart would cause errors or an election."},
    {Area::kService, "access",
     "Permissions must decide exactly what is served. A user got in without permission, or was "
     "locked out."},
    {Area::kService, "token",
     "A token must be valid while it is in use, and no longer. A client loses its login, or an "
     "expired token still works."},
    {Area::kService, "watch-stream",
     "A watcher must get each change once and in order, and no progress notification may overtake "
     "a change. A client's cache would be wrong."},
    {Area::kService, "watch-resume",
     "A watcher that resumes on another stream must get each change once and in order. A reconnect "
     "has lost or repeated events."},
    {Area::kService, "watch-size",
     "A message of a watch must keep its size limit. A client would refuse the message."},
    {Area::kService, "watch-batch",
     "A watcher that keeps up must get one message for each revision. A client that reads only the "
     "first event would keep an old value."},
    {Area::kService, "watch-notice",
     "A progress notification must have a form that its client expects. The client would crash."},
    {Area::kService, "watch-stalls",
     "A watcher must get its replies, events and notifications in time. The client's view stays "
     "stale."},
    {Area::kService, "flow-control",
     "A member must not send more to a stream whose client does not read. A slow client would fill "
     "the member's memory."},
    {Area::kService, "watch-account",
     "A stream must be charged for exactly its watchers. The limit on the memory of streams would "
     "be wrong."},
    {Area::kService, "watch-position",
     "A watcher's unread events must be readable again from its position. A slow client would get "
     "other events."},
    {Area::kService, "watch-steady",
     "A client that keeps reading must lose no event and no previous value to compaction. It would "
     "have to list all keys again."},
    {Area::kService, "watch-quiet",
     "Compaction by age must not overtake an idle watcher. The watcher could not resume after a "
     "reconnect."},
    {Area::kService, "renewal",
     "Each keep-alive must get the leader's answer, and a half-closed stream must end after the "
     "last one. A client cannot tell whether its lease lives."},
    {Area::kService, "lock-holder",
     "A lock must have one holder until that unlocks or its lease ends. Two clients believe that "
     "they hold it."},
    {Area::kService, "lock-fencing",
     "A write that is guarded by a lock must succeed only while its client holds the lock. A "
     "former holder has changed data."},
    {Area::kService, "lock-waiter",
     "The first waiter must get a lock that is free. A client waits without end."},
    {Area::kService, "lock-queue",
     "A waiter that gives up must leave the lock's queue. Its key would block those behind it."},
    {Area::kService, "observer",
     "An observer of an election must be told of each leader. It would follow a former one."},
    {Area::kService, "way-out",
     "On disks with a size, a client of any member must be able to delete all keys, compact, and "
     "write again. A full cluster would stay full."},
    {Area::kService, "call-succeeds",
     "After the last fault, each kind of RPC must succeed at each member within five attempts. A "
     "member has not recovered."},
    {Area::kService, "needless-work",
     "A member must not keep hashing a correct password, or wait for a read index to accept a "
     "valid token. Calls are slower than they need be."},
    {Area::kService, "nothing-left",
     "A client that is gone must leave no RPC, request, timer, memory account or stream in a "
     "member. The member leaks memory."},
    {Area::kProperty, "always",
     "A property's `always()` condition must hold at every revision and after every event. Your "
     "program has broken it."},
    {Area::kProperty, "eventually",
     "A property's `eventually()` condition must become true after the operations and faults have "
     "ended. Your program does not converge."},
    {Area::kProperty, "sometimes",
     "A property's `sometimes()` condition must hold in at least one case. The cases never reach "
     "the situation that you want to test."},
    {Area::kProperty, "stuck",
     "Each operation of a property must end after the faults, and let time pass between its calls. "
     "Your program has a deadlock or a busy loop, or needs a longer timeout."},
    {Area::kProperty, "assertion",
     "Each `RC_ASSERT` of a property must hold. One has failed, during or after the run."},
    {Area::kProperty, "exception",
     "A property's code must not throw. Your code has let an exception escape, or a request or a "
     "plan was invalid."},
    {Area::kProperty, "loop",
     "A property's client or condition must wait for a call within its limit of CPU time. Your "
     "code probably has an endless loop."},
    {Area::kServe, "command",
     "The command under `serve` must exit with status 0, and report no failed test. Your program "
     "has failed, perhaps because of an injected fault."},
    {Area::kServe, "timeout",
     "The command under `serve` must end within `--timeout`. Your program hangs, or needs more "
     "time."},
    {Area::kServe, "remark",
     "Without `--allow-remarks`, the calls of the command must show no mistake, such as a "
     "compacted "
     "watch that is never resumed. The remark says what your program has missed."},
    {Area::kServe, "setup",
     "The command under `serve` must start and connect to the simulated cluster. Nothing was "
     "tested."},
    {Area::kServe, "interrupted",
     "The command under `serve` must run to its end. A signal has stopped the run, so there is no "
     "verdict."},
};

}  // namespace

std::span<const Meaning> all_meanings() {
  return kMeanings;
}

const Meaning* meaning_of(std::string_view violation) {
  const auto* const found = std::ranges::find(kMeanings, violation, &Meaning::violation);
  return found == std::end(kMeanings) ? nullptr : found;
}

std::string rule_line(std::string_view violation) {
  const Meaning* const meaning = meaning_of(violation);
  return meaning == nullptr ? "" : "rule: " + std::string(meaning->text) + '\n';
}

}  // namespace vesper::sim
