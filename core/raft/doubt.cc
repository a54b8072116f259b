// A node is in doubt if its disk lost a part of its log that the node may have acknowledged.
// `doubt_->term`, called D below, is its term when the damage was found: it acknowledged and voted
// only in terms up to D. The log is cut at the first hole. What is left is intact, so the node
// still accepts and acknowledges entries, and still counts as a voter. But it must not act as if it
// still had the lost part:
//
//   - It does not campaign, neither by timeout nor by TimeoutNow, and grants no votes (with one
//     exception, below). Take n voters, of which m are a majority and f are in doubt. A committed
//     entry is on at least m - f intact logs, and a candidate needs m votes from the n - f intact
//     voters. Because 2m - f > n - f, one of them has the entry and refuses a candidate that lacks
//     it. So every leader has all entries that were committed, or that acknowledgements in flight
//     may still commit. An entry is dropped only if a majority of intact logs lacks it: the
//     election does the counting that the literature asks for.
//   - It acknowledges heartbeats. An acknowledgement promises only that the node has not helped a
//     later leader. That depends on term and vote, which are intact, so reads and leases are safe.
//   - From a leader of a term up to D it accepts a commit index only in a message that also
//     verifies the log, not in a heartbeat. A heartbeat's commit index is at most the node's match
//     index, but the matching entries may be lost, with older, overwritten entries in their place.
//
// The doubt ends when an entry of a term above D is committed and durable here. By Log Matching the
// log then equals the log of that term's leader up to there, and that leader has everything that
// terms up to D could commit. An entry of a term up to D is not enough: its leader may still
// receive an acknowledgement from before the damage and commit an entry that is lost here. If the
// doubt were over by then, this node could vote for a candidate that lacks the entry.
//
// How a leader of a later term is elected: if the node was the leader, or its term is above the
// others', the others hold an election anyway. Otherwise it reports the doubt in its heartbeat
// replies. The leader then ignores its acknowledgements for the rest of the term, because old and
// new ones look the same. If the leader hears a majority, it asks for their votes in the next term,
// where counting starts from zero. None of their logs is ahead of its own, so no node has to catch
// up first. The request is marked as by_transfer, because the voters still hear a leader. It breaks
// no lease: the only possible one is this leader's own, which it has just given up.
//
// The exception: a node in doubt votes for this leader in a term above D. The lost entries could
// only be committed in terms up to D, and the leader has all of those: it was elected like every
// leader, and a leader drops nothing. So it can repair even a majority. After a restart it might
// lack entries that it had not written yet, but then it is not the leader any more and does not
// send such a request.
//
// Some losses leave no trace: a disk that lies about a sync, or an operator who restores an older
// copy of a data directory. The node then starts without knowing of the loss, but a leader's
// heartbeat reveals it: its commit index is at most what this node has acknowledged to that leader.
// If the log ends before it, the node has lost entries and is in doubt from then on. It may have
// lost votes as well, so it grants none at all until the doubt is over, even after a restart.
//
// Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST '18), tell faulty
// entries apart by identifiers stored elsewhere, so they can ask for single ones. Here damage may
// hide how long the log was, so the whole suffix counts as lost.
#include "core/raft/raft.h"

#include "core/raft/peer_view.h"

namespace vesper::raft {

void Raft::notice_loss(Index acknowledged) {
  doubt_ = {.term = term(), .may_lack_votes = true};
  forgotten_ = acknowledged;
}

// Requires: a doubt. The sender led the previous term, which is the doubt's term or a later one, so
// it has everything that this node may have lost. The request says so itself, because this node may
// have restarted since and not know its leader.
bool Raft::may_vote_in_doubt(const VoteRequest& request) const {
  return request.leads_anew && term() > doubt_->term && !doubt_->may_lack_votes;
}

void Raft::end_doubt_if_repaired() {
  if (!doubt_ || commit_ > durable()) return;
  if (log_.term_at(commit_) > doubt_->term) doubt_.reset();
}

// --- Leader ---

// `doubt` is from the voter's reply; 0: it is intact.
void Raft::note_doubt(Progress& progress, Term doubt) {
  progress.doubt = doubt;
  if (doubt < term()) return;
  progress.count_no_more();
  std::get<Leader>(role_).has_voters_in_doubt = true;
}

// In its own term this leader cannot end a voter's doubt, so it campaigns for the next term if it
// can win.
void Raft::lead_anew_for_doubt() {
  const auto& leader = std::get<Leader>(role_);
  if (leader.transfer) return;
  const auto is_heard = [&](const Progress& progress) {
    return progress.member() == config_.id ||
           PeerView(config_, now_).is_heard(progress, Silence::kElection);
  };
  const bool is_waited_for =
      std::any_of(leader.progress.begin(), leader.progress.end(),
                  [&](const Progress& each) { return is_heard(each) && !each.counts(); });
  // A voter in doubt about this term votes for its leader; one in doubt about an earlier term does
  // not vote.
  const auto votes = [&](std::size_t i) {
    const Progress& progress = leader.progress[i];
    return is_heard(progress) && (progress.is_intact() || !progress.counts());
  };
  if (!is_waited_for || !has_quorum(configuration(), votes) || !may_campaign()) return;
  become_follower({RoleCause::kRepair});
  start_election(Cause::kLeadAnew);
  std::get<Candidate>(role_).leads_anew = true;
}

}  // namespace vesper::raft
