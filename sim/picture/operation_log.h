// Records in words what all clients ask, which answers they get, and what their writes do to the
// store. The log finds an operation by any of the ids that a checker may cite for it
// (OperationRef). The class Picture extends the log.
#pragma once

#include <deque>
#include <map>

#include "core/base/text.h"
#include "sim/run/runner.h"

namespace vesper::sim {

// Cuts a client's key or value to at most `most` bytes, and marks the cut with dots.
inline std::string shortened(std::string_view text, std::size_t most = 60) {
  most = start_of_character(text, most);
  return std::string(text.substr(0, most)) + (text.size() > most ? "..." : "");
}

// What an operation asks, and the lane of the picture that the operation belongs to.
struct Summary {
  // The order must match TOPICS in run.js. kMark is not an operation, but something that happens to
  // a client, such as a fault.
  enum class Topic : std::uint8_t { kOther, kGet, kPut, kLease, kLock, kWatcher, kStream, kMark };
  std::string text;
  Topic topic = Topic::kOther;
  std::string subject;  // the key, the lease, the candidate's key, or the watched keys
  std::string value;    // the value that a put writes, or that a get has found
};

class OperationLog : public WorldObserver {
 public:
  struct Stamp {
    Instant at;
    std::uint64_t event = 0;
  };
  enum class Outcome : std::uint8_t { kDone, kFailed, kUnknown };
  // One item of the log: an operation, a call, or a part of a stream (a watcher or a keep-alive).
  struct Logged {
    std::string client;
    std::optional<NodeId> node;  // the node that was asked last
    Summary asked;
    Stamp start;
    bool is_internal = false;  // the request comes from a node, not from a client
    std::string caller;        // a suffix for the text, such as " as 'ann'"
    std::optional<Stamp> end;
    Outcome outcome = Outcome::kUnknown;
    std::string answer;  // until `end` is set: the reply that is on its way to the client
    std::vector<std::pair<Stamp, std::string>> notes;   // replies of a stream, and further attempts
    std::vector<std::pair<Stamp, std::string>> faults;  // the faults that hit this item
    // For a stream, its latest watcher or keep-alive. find() returns that part instead of the
    // stream.
    const Logged* newest_part = nullptr;
    Duration lasts;  // only for Topic::kMark: how long the mark lasts
  };
  struct Change {
    Stamp when;
    Index entry;
    kv::Revision revision = 0;  // 0: the entry has made no revision
    std::string text;
  };
  // The lifetime of a lease, or of a key that was created with a lease.
  struct Lifetime {
    kv::LeaseId lease = 0;
    std::string key;
    std::string text;
    Stamp start;
    std::optional<Stamp> end;
  };
  struct Named {
    const Logged* operation = nullptr;
    std::string role;
  };

  // The log omits the REST API's gets and puts by clients that call a node directly, up to the
  // simulator event with the number `begin`. A long run has millions of such operations.
  explicit OperationLog(std::uint64_t begin) : begin_(begin) {}
  OperationLog(const OperationLog&) = delete;
  OperationLog& operator=(const OperationLog&) = delete;

  const std::deque<Logged>& operations() const { return operations_; }
  const std::vector<Change>& changes() const { return changes_; }
  const std::deque<Lifetime>& lifetimes() const { return lifetimes_; }
  // Returns nullptr if the log has no operation with this id.
  const Logged* find(const OperationRef& name) const;
  // The operations that the evidence cites and the log has, each only once.
  std::vector<Named> witnesses(const Evidence& evidence) const;

  void on_invoke(Instant at, const Operation& operation) override;
  void on_retry(Instant at, OperationId id, NodeId node) override;
  void on_redirect(Instant at, OperationId id, NodeId node) override { on_retry(at, id, node); }
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant at, OperationId id) override;
  void on_call_step(Instant at, const CallStep& step) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_store_change(Instant at, const StoreChange& change) override;
  void on_event_end(Instant /*at*/, std::uint64_t event) override {
    event_ = event;
    replied_ = {};
  }

 protected:
  // Called before the log records a step of a client, a request or the store.
  virtual void on_moment(Instant /*at*/) {}

  const std::uint64_t begin_;
  std::uint64_t event_ = 0;  // the number of the last finished simulator event

 private:
  Stamp stamp(Instant at) const { return {at, event_ + 1}; }
  Logged* named(const OperationRef& name) const {
    return own_or<OperationRef, Logged*>(names_, name, nullptr);
  }
  Logged& add(Instant at, std::string client, std::optional<NodeId> node, Summary asked);
  void end(Instant at, Logged& operation, Outcome outcome, std::string answer) const;
  void end_call(Instant at, std::uint64_t call, const std::string& why);
  void on_noted(Instant at, const CallStep& step);
  void on_stream_reply(Instant at, Logged& stream, const CallStep& step);
  // Returns the open call at this node whose summary equals `asked`, or nullptr unless there is
  // exactly one.
  Logged* served_by(NodeId node, const Summary& asked) const;

  std::deque<Logged> operations_;
  std::map<OperationRef, Logged*> names_;
  std::map<OperationRef, Index> entries_;  // the entry that made each revision or RBAC change
  std::map<std::string, Logged*> puts_;    // the puts of the REST API, by Summary::text
  // A put that the service has just submitted to its node. The next on_invoke() tells the put's
  // OperationId.
  Logged* service_put_ = nullptr;
  CallRef replied_;  // the part of a stream that has got a reply in this event
  Index applied_;
  // By the id of each open call: the call itself or, for a stream, the watchers and keep-alives
  // that have had no reply yet.
  std::map<std::uint64_t, std::vector<Logged*>> unanswered_;
  std::vector<Change> changes_;
  std::deque<Lifetime> lifetimes_;
  std::map<kv::LeaseId, Lifetime*> leases_;
  std::map<std::string, Lifetime*> leased_keys_;
};

// Like run_scenario, but also fills RunResult::witnesses, which describes the operations that a
// violation cites. If there are such operations, the scenario is run a second time with an
// OperationLog, so runs without a violation do not pay for the log. `again` holds the observers of
// the second run.
RunResult run_with_witnesses(const Scenario& scenario, RunOptions options, const Observers& again);

}  // namespace vesper::sim
