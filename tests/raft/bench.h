// A test bench for one Raft object. The test is its clock, network and disk. `receive`, `elapse`
// and `raft()` give it inputs. `settle` simulates a disk that completes every write at once, and
// returns all sent messages in order. With `collect` and `persist` the test simulates a slow disk.
#pragma once

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/raft/raft.h"
#include "tests/core/properties.h"
#include "tests/raft/round_timeouts.h"

namespace vesper::raft::testing {

using Terms = std::vector<std::uint64_t>;  // the terms of a log's entries

Entry entry(std::uint64_t term, std::uint64_t index);
LogPosition at(std::uint64_t term, std::uint64_t index);
Log log_of(const Terms& terms, LogPosition base = {});
// The terms of the entries after the log's base.
Terms terms_of(const Log& log);
// A request with entries of these terms after `previous`.
AppendRequest append(LogPosition previous, const Terms& terms, std::uint64_t commit = 0);
AppendReply accepted(std::uint64_t match);
AppendReply rejected(std::uint64_t index, LogPosition hint);

struct Start {
  std::uint64_t term = 0;
  std::optional<std::uint32_t> vote;
  Terms log;
  std::uint32_t nodes = 3;
  SnapshotId snapshot = {};                 // the log begins after it
  std::optional<std::uint64_t> doubt = {};  // the disk lost part of the log in this term
  bool may_lack_votes = false;              // and perhaps votes
  // Until the first `persist`, the disk may still lose the entries after this one.
  std::optional<std::uint64_t> safe = {};
};

class Bench {
 public:
  // Starts node `config.id` (default: 0) from a disk with the content of `start`.
  explicit Bench(const Start& start = {}, RaftConfig config = with_round_timeouts());

  Raft& raft() { return raft_; }
  const Raft& raft() const { return raft_; }
  Instant now() const { return now_; }

  void receive(std::uint32_t from, std::uint64_t term, MessageBody body);
  void elapse(Duration time);
  // Moves to the next deadline and lets it fire.
  void time_out();
  bool propose(std::string_view command = "x");

  // Calls Raft::collect once and persists nothing.
  const Ready& collect();
  // The disk completes every collected write.
  void persist() { raft_.persisted(now_, written_); }
  WriteId written() const { return written_; }
  // Collects and persists until nothing is left to do. Returns all sent messages in order.
  std::vector<Message> settle();

  // Makes this node the leader, with its peers' votes, and settles. Nothing is committed.
  void elect();
  // Makes it a candidate of the next term that has sent its vote requests.
  void stand();
  // The committed entries and the reads that `settle` has collected so far.
  const std::vector<Entry>& committed() const { return committed_; }
  const std::vector<GrantedRead>& reads() const { return reads_; }
  const std::vector<RequestId>& lost_reads() const { return lost_reads_; }
  // The same for pieces of snapshots.
  const std::vector<ChunkWanted>& chunks_wanted() const { return chunks_wanted_; }
  const std::vector<ChunkReceived>& chunks_received() const { return chunks_received_; }

  bool is_follower() const { return std::holds_alternative<Follower>(raft_.role()); }
  bool is_candidate() const { return std::holds_alternative<Candidate>(raft_.role()); }
  std::uint64_t term() const { return raft_.term().value(); }
  std::uint64_t commit() const { return raft_.commit().value(); }

 private:
  static RaftConfig complete(RaftConfig config, const Start& start);

  NodeId id_;
  Instant now_ = Instant::from_nanoseconds(1'000'000'000);
  Raft raft_;
  Ready ready_;
  WriteId written_;
  std::vector<Entry> committed_;
  std::vector<GrantedRead> reads_;
  std::vector<RequestId> lost_reads_;
  std::vector<ChunkWanted> chunks_wanted_;
  std::vector<ChunkReceived> chunks_received_;
};

// The first message body of this kind, or nullptr. `to`: only messages to this node.
template <class Body>
const Body* find(const std::vector<Message>& messages, std::optional<std::uint32_t> to = {}) {
  for (const Message& message : messages) {
    if (to && message.to != NodeId(*to)) continue;
    if (const Body* body = std::get_if<Body>(&message.body)) return body;
  }
  return nullptr;
}
template <class Body>
std::size_t count_of(const std::vector<Message>& messages) {
  std::size_t count = 0;
  for (const Message& message : messages) count += std::holds_alternative<Body>(message.body);
  return count;
}

// Checks every row of a table. Counts tables and rows. A failure shows the row's `why`.
template <class Row, std::size_t kRows, class Check>
void table(const Row (&rows)[kRows], Check check) {
  for (const Row& row : rows) {
    INFO(std::string(row.why));
    check(row);
    vesper::testing::count_more("rule tables", 1, "rows");
  }
  vesper::testing::count("rule tables", 1);
}

}  // namespace vesper::raft::testing
