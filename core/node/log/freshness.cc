#include "core/node/log/freshness.h"

#include <algorithm>

#include "core/node/api/policy.h"

namespace vesper::node {

Freshness::Freshness(const Inputs& inputs, storage::LogRecord::Commit found)
    : in_(inputs), last_(found) {
  if (found.is_fence) fence_ = found.index;
  // A node in doubt cannot trust its fence: a record that lifted the fence may have been in the
  // lost part of the WAL.
  if (!in_.raft.doubt()) shown_ = fence_;
}

bool Freshness::may_apply(Index entry) const {
  return !fence_ || entry <= *fence_ || (lifted_by_ && in_.wal.durable_commits() >= *lifted_by_);
}

// --- The read index ---

void Freshness::ask(Instant now) {
  if (shown_ || asked_ || !in_.raft.leader()) return;
  const RequestId read = in_.read_index.next_id();
  if (in_.read_index.ask_for_node(now)) asked_ = read;
}

void Freshness::on_granted(raft::GrantedRead read) {
  if (!shown_) shown_ = read.index;
}

void Freshness::on_lost(RequestId read) {
  if (asked_ == read) asked_.reset();
}

// --- The log ---

// While a leader is known, a running node writes a fence only if its whole log is committed and
// durable. Uncommitted entries will soon be committed, which would lift the fence again. Entries
// that are not durable suggest a backlog, and the record that lifts the fence would wait behind
// that backlog.
bool Freshness::may_fence() const {
  const raft::Raft& raft = in_.raft;
  if (last_.is_fence || !shown_ || raft.commit() < *shown_ || raft.doubt()) return false;
  if (in_.wal.is_full()) return false;
  return std::min(raft.commit(), raft.durable()) == raft.log().last_index() || !raft.leader() ||
         in_.waiters.has(Pending::kStop);
}

void Freshness::append(bool is_fence) {
  const bool lifts = last_.is_fence && !is_fence;
  last_ = {in_.raft.commit(), is_fence};
  last_number_ = in_.wal.append(last_);
  if (lifts) lifted_by_ = last_number_;
  if (!is_fence) return;
  VESPER_CHECK(!lifted_by_ && in_.applied <= last_.index);
  fence_ = last_.index;
}

void Freshness::repeat_fence() {
  if (last_.is_fence && is_current() && !in_.raft.doubt()) last_number_ = in_.wal.append(last_);
}

void Freshness::record(Instant now, bool has_entries) {
  if (lifted_by_ && in_.wal.durable_commits() >= *lifted_by_) {
    fence_.reset();
    lifted_by_.reset();
  }
  if (has_entries) idle_at_ = now + policy::kIdleTime.in(in_.raft.config());
  const bool stops = in_.waiters.has(Pending::kStop);
  const bool has_news = in_.raft.commit() > last_.index;
  if ((stops || now >= idle_at_) && !fence_ && may_fence()) {
    append(true);
  } else if (last_.is_fence ? !stops && (has_entries || has_news) : has_entries && has_news) {
    append(false);
  }
  if (stops && in_.wal.durable_commits() == last_number_ && !may_fence())
    in_.waiters.end(Pending::kStop, ReadyToStop());
}

void Freshness::verify() const {
  VESPER_CHECK(!last_.is_fence || (fence_ == last_.index && !lifted_by_));
  // A fence that no record lifts would stop this node from applying entries.
  VESPER_CHECK(last_.is_fence || fence_.has_value() == lifted_by_.has_value());
  VESPER_CHECK(!lifted_by_ || *lifted_by_ <= last_number_);
}

}  // namespace vesper::node
