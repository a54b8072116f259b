// The watchers of one node. A watcher has a position, never a queue. It is either idle, and then a
// change of its keys wakes it, or behind, and then it reads the history when its client polls. So a
// client that does not read costs nothing, and a write costs nothing for watchers of other keys.
// StoreDriver owns it.
#pragma once

#include <deque>
#include <list>
#include <set>

#include "core/node/api/counts.h"
#include "core/node/api/ports.h"
#include "core/node/api/store_options.h"
#include "core/node/driver/watch_index.h"
#include "core/raft/config.h"
#include "core/store/store.h"

namespace vesper::node {

class Watches {
 public:
  struct Inputs {
    const StoreOptions& options;
    const raft::RaftConfig& times;
    const Clock& clock;
    const kv::Store& store;
    Answers& answers;
  };
  explicit Watches(const Inputs& inputs) : in_(inputs) {}

  void take(RequestId id, const OpenStream& open);
  void take(RequestId id, const CloseStream& close);
  void take(RequestId id, const Watch& watch);
  void take(RequestId id, const Unwatch& unwatch);
  void take(RequestId id, const Poll& poll);
  void take(RequestId id, const WantProgress& want);
  void take(RequestId id, const StillReading& reading);

  // Does a turn's share of the work. True: there is more.
  bool serve(Instant now, std::optional<NodeId> leader);
  // The store must keep the changes after this revision, even if they are compacted.
  kv::Revision oldest_revision() const { return streams_.empty() ? INT64_MAX : kept_; }
  // Moves that on, up to the slowest watcher whose client is steady (core/node/api/steady.h).
  void release_history(Instant now);
  // The same, past all watchers.
  void abandon_history() { kept_ = table().compacted(); }
  bool has_streams() const { return !streams_.empty(); }
  WatchCounts counts() const;
  std::uint64_t work() const { return work_; }
  void expire(Instant now);
  void reject_polls() {
    while (!polls_.empty()) answer_poll(*polls_.front(), Rejected());
  }
  Instant next_deadline() const {
    return polls_.empty() ? Instant::never() : polls_.front()->deadline;
  }
  void verify() const;

 private:
  struct Stream;
  struct Watcher {
    Stream* stream = nullptr;
    WatchId id = 0;
    std::uint64_t serial = 0;
    std::string bytes;  // `interest` has views into them
    kv::Interest interest;
    kv::Revision from = 0;
    kv::Revision next = 0;     // it has all changes before; if it is idle, also up to announced_
    bool is_too_late = false;  // `from` was compacted when it began
    std::optional<std::list<Watcher*>::iterator> behind;
    kv::KeptCaller caller;
    kv::Revision compacted = 0;  // when it began
  };
  struct Stream {
    RequestId id;
    bool needs_leader = false;
    bool wants_progress = false;
    kv::Revision awaited = 0;  // its last place in early_
    bool is_ready = false;     // it is in ready_ or long_
    std::map<WatchId, Watcher> watchers;
    std::multiset<kv::Revision> starts;      // Watcher::from of each
    std::list<Watcher*> behind;              // they take turns
    std::optional<kv::ChangeReader> reader;  // of the first
    std::optional<RequestId> poll;
    Instant deadline;  // of the poll
    std::list<Stream*>::iterator in_polls;
    // Between two polls.
    Instant stalls_at;
    kv::Revision sending = INT64_MAX;  // the last answer has only later events
  };
  using Streams = std::map<RequestId, Stream>;

  const kv::Table& table() const { return in_.store.keys(); }
  Stream* find(RequestId stream, RequestId asked);
  void confirm(RequestId id);
  void remove(Watcher& watcher);
  std::optional<kv::Failure> refusal_of(const Watcher& watcher) const;
  void wake(Watcher& watcher);
  void queue(Watcher& watcher);
  void make_ready(Stream& stream);
  bool wake_all(kv::Work work);
  void announce(kv::Work work);
  void serve(std::deque<RequestId>& streams, kv::Work work);
  void serve(Stream& stream, kv::Work& work);
  std::optional<Delivery> read(Stream& stream, kv::Work& work);
  kv::Revision least_progress(const Stream& stream) const;
  kv::Revision progress_of(const Stream& stream) const;
  void answer_poll(Stream& stream, Answer answer);
  void follow_leader(Instant now);

  const Inputs in_;
  Streams streams_;
  std::vector<Streams::node_type> closed_;  // their watchers are removed in slices
  WatchIndex<Watcher> idle_;
  std::list<Stream*> polls_;     // by deadline
  std::deque<RequestId> ready_;  // streams that may have an answer for their poll
  // Streams in the middle of a large revision. One at a time reads on, with work of its own: each
  // holds all that it has read, and the other streams must not wait for them.
  std::deque<RequestId> long_;
  // Streams that want progress, by the revision that must be announced first.
  std::set<std::pair<kv::Revision, RequestId>> early_;
  kv::Revision announced_ = 0;  // the changes up to here have woken their watchers
  std::size_t passed_ = 0;      // and so many of the next revision
  std::uint64_t rules_ = 0;     // all idle watchers have their right at this revision of the rules
  kv::Revision kept_ = 0;       // at most the compacted revision, where new watchers may begin
  Instant release_at_;
  Instant led_at_;  // when the node last knew a leader
  bool has_lost_leader_ = false;
  std::uint64_t serials_ = 0;
  std::uint64_t work_ = 0;  // spent on streams so far
};

}  // namespace vesper::node
