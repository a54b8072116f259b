// Records a run for its picture: the nodes, the messages between them, the faults, the clients'
// operations, and the state of each node at every event. An observer, like the trace.
//
// The result is JSON, with one array for each record, which begins with its kind.
// sim/picture/run.js reads it, in the page of sim/picture/page.h and in the playground.
#pragma once

#include <rapidjson/stringbuffer.h>
#include <rapidjson/writer.h>

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "sim/picture/operation_log.h"

namespace vesper::sim {

// A live run fires a timer to have a leader at once.
bool only_fires_timer(const Fault& fault);

class Picture final : public OperationLog {
 public:
  // A browser cannot show millions of events.
  static constexpr std::uint64_t kEventsMost = 150'000;

  // Up to the event `begin`, the picture is thinned out: it has each fault and each change of a
  // role, but only the messages that follow one closely. Each instant that has a record also has
  // the true states of the nodes, and those from just before. The picture also leaves out most
  // events that come at one instant without end.
  explicit Picture(std::uint64_t begin = 0);

  // Call it once, after the run.
  std::string json(std::string_view scenario, const RunResult& result);

  // The picture then has the scenario's description, and RunResult::story with the comments of the
  // file. Requires: the scenario lives until json() is called.
  void set_scenario(const Scenario& scenario) { scenario_ = &scenario; }

  // Before the run: the thinned part also keeps the states at the steps, expectations and outages
  // of this story, which an earlier run with the same seed has told.
  void keep_states_of(const Story& story);

  // Before the run: the clients are a real program, and so many events will be left out at the end.
  void set_program(std::uint64_t later_events) { later_events_ = later_events; }

  // Before the run: the nodes are replays of real processes (sim/replay/timeline.h).
  void set_real() { is_real_ = true; }
  // The process does not run for so long, for an unknown reason. The fault kResumed ends the stall.
  void on_stall(Instant at, NodeId node, Duration lasts);
  // The node's state is unknown until its next start.
  void on_unrecorded(Instant at, NodeId node);

  void on_world(const WorldConfig& config) override;
  void on_busy(Instant at, NodeId node, Duration lasts) override;
  void on_turn_end(Instant at, const node::Node& node, const SimDisk& disk) override;
  void on_start(Instant at, NodeId node, std::uint64_t life) override;
  void on_opened(Instant at, const node::Node& node) override;
  void on_crash(Instant at, NodeId node) override;
  void on_stopped(Instant at, NodeId node, const Error& reason) override;
  void on_wipe(Instant at, NodeId node) override;
  void on_directory_restored(Instant at, const storage::Identity& identity,
                             const StoreContents& /*promised*/) override {
    on_wipe(at, identity.node);
  }
  void on_altered(Instant at, NodeId node) override;
  void on_pause(Instant at, NodeId node) override;
  void on_ready(Instant at, const node::NodeView& view, const raft::Ready& ready) override;
  void on_log_submitted(Instant at, const node::NodeView& view, std::uint64_t ticket,
                        WriteId last) override;
  void on_log_durable(Instant at, NodeId node, std::uint64_t ticket) override;
  void on_restored(Instant at, const node::NodeView& view, LogPosition last,
                   std::uint64_t state_hash) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_frame(Instant at, const FrameStep& step) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_event_end(Instant at, std::uint64_t event) override;

 private:
  // The kinds of records, in the order of `readers` in run.js.
  enum class Kind : std::uint8_t {
    kEvent,   // events and microseconds since the last one; the next records belong to it
    kFrame,   // frame, from, to, original, pattern, its numbers: a frame leaves
    kFate,    // frame, FrameStep::Kind
    kState,   // node, role, term, vote, commit, applied, base, in doubt, disk full, snapshot
    kLog,     // node, from, then term and count of each run: replaces the log from there on
    kDisk,    // node, and what is durable: last entry, term, vote
    kEntry,   // term, index, text
    kLife,    // node, Life
    kFault,   // text, nodes...
    kNote,    // node, text
    kVoters,  // node, and an array for each raft::Standing: the members as it knows them
    kLink,    // from, to, LinkFault::Kind; with equal ends, the machine's own cable
    kGroups,  // an array of nodes for each part of the network; none: all links are healed
    // The next five come last. A stamp is an event and its microseconds; 0, 0: none.
    kOperation,  // client, node + 1, text, Topic, subject, value, two stamps, Outcome, answer,
                 // is internal, microseconds of a mark
    kProgress,   // stamp, text: a note on the last operation
    kWitness,    // place, role: the violation names the last operation
    kChange,     // stamp, revision, text, the place of its witness + 1
    kLifetime,   // lease, key, text, two stamps
    // Among the first ones, in a world with limits.
    kBusy,   // node, microseconds
    kSpace,  // node, used bytes and size of its disk
    // Among the last ones.
    kHit,  // stamp, text: a fault that was aimed at the last operation
    // Among the first ones.
    kKeys,      // node + 1, revision, count; then for each change: key, value or "" if it is gone
    kHandOver,  // node, the new leader + 1, why it is refused: the answer to an operator
  };
  enum class Life : std::uint8_t {
    kStarted,
    kCrashed,
    kPaused,
    kResumed,
    kStopped,
    kWiped,
    kStalled,
    kUnrecorded
  };

  struct OnDisk {
    Index last;
    Term term;
    std::optional<NodeId> vote;
  };
  // Role, term, vote, configuration, doubt and a full disk: a change of one can become a moment.
  using Milestones = std::tuple<node::Role, Term, std::optional<NodeId>, Index, bool, bool>;
  // What the picture has last seen of a node. The thinned part records only some of these states.
  struct Seen {
    const node::Node* node = nullptr;  // while it is up
    // The node's last entry, and where each term begins in its log. Both are empty at first.
    std::optional<Index> last;
    std::map<Index, Term> terms;
    std::optional<Index> log_changed_from;              // since the last record of the log
    std::optional<std::array<std::uint64_t, 9>> state;  // the numbers of Kind::kState
    bool has_new_state = false;
    std::vector<std::vector<NodeId>> members;  // by their standing
    bool has_new_members = false;
    std::optional<OnDisk> new_disk;
    Milestones milestones;
    std::uint64_t disk_used = 0;  // as recorded
    // What the disk holds after all writes so far, after each one that waits, and after each batch.
    OnDisk written;
    std::deque<std::pair<WriteId, OnDisk>> writes;
    std::map<std::uint64_t, OnDisk> batches;
    std::optional<OnDisk> durable;  // if it has not been seen yet
  };
  // The store that the picture shows.
  struct SeenStore {
    std::optional<NodeId> node;
    ClusterId cluster;
    kv::Revision revision = 0;
    std::uint64_t count = 0;
    std::map<std::string, std::string> keys;  // the first ones
    bool is_new = false;
  };
  Seen& seen(NodeId node);

  bool is_recording() const {
    return (event_ >= begin_ || event_ < detailed_until_) && at_once_ < kAtOnceMost;
  }
  // In the thinned part: records the present event, and some that follow.
  void begin_details();
  static Milestones milestones_of(const node::NodeView& view);
  static bool has_seen_entry(const Seen& node, Index index);
  // Whether the node has changed in a way that can become a moment.
  static bool has_news(const Seen& node);
  // After whatever may have changed a node. Records the changes, unless thinning postpones that.
  void look_at_nodes(Instant at);
  static void look_at(Seen& node);
  static void look_at_log(Seen& node);
  void look_at_store();
  // Records what has been seen and has no record yet, at the instant at which it was last seen.
  void add_seen();
  void add_keys();
  void add_stamp(Stamp stamp);
  void add_moment(std::uint64_t event, Instant at);
  template <class... Values>
  void begin_record(Kind kind, const Values&... values);
  template <class... Values>
  void add(Kind kind, Instant at, const Values&... values);
  template <class... Values>
  void append(Kind kind, const Values&... values);
  void add_value(const std::optional<Stamp>& stamp);
  void add_value(std::uint64_t number) { json_.Uint64(number); }
  void add_value(std::string_view text);
  void add_value(NodeId node) { json_.Uint(node.value()); }
  void add_value(const std::vector<NodeId>& nodes) {
    for (const NodeId node : nodes) add_value(node);
  }
  void add_groups(const std::vector<std::vector<NodeId>>& groups);
  // A text as the number of its pattern, and the numbers in it: "vote 3" is "vote \t" and 3.
  void add_pattern(std::string_view text);
  void add_entry(Instant at, const raft::Entry& entry);
  void add_links(Instant at, const Fault& fault);
  void add_disk(NodeId id, const OnDisk& disk);
  void add_log(NodeId id, const Seen& node);
  // For what happens at this time, which becomes a moment of the picture.
  void on_moment(Instant at) override;
  void add_operations(const Evidence& evidence);
  // What the nodes themselves say, so that a test can compare the page with it.
  void add_check(std::uint64_t event);

  rapidjson::StringBuffer records_;
  rapidjson::Writer<rapidjson::StringBuffer> json_{records_};
  static constexpr std::uint64_t kAtOnceMost = 2000;
  std::uint64_t at_once_ = 0;  // events at this instant so far
  Instant now_;
  std::uint64_t detailed_until_ = 0;  // an event of the thinned part
  std::uint64_t details_left_ = kEventsMost / 2;
  std::set<std::uint64_t> frames_under_way_;  // that have a record
  std::map<std::string, std::string> keys_;   // as recorded
  SeenStore store_;
  Stamp seen_at_;
  std::set<std::int64_t> kept_times_;  // microseconds
  bool is_transfer_asked_ = false;     // the next request is an operator's
  std::set<RequestId> transfers_;      // that have no answer yet
  std::uint64_t told_event_ = 0;
  std::int64_t told_time_ = 0;  // microseconds
  std::optional<std::uint64_t> later_events_;
  bool is_real_ = false;
  const Scenario* scenario_ = nullptr;
  std::string limits_;
  std::vector<Seen> nodes_;
  std::map<std::string, std::uint64_t, std::less<>> patterns_;
  std::set<LogPosition> entries_;  // that have a record
  std::vector<std::string> checks_;
  std::uint64_t recorded_events_ = 0;
  std::uint64_t check_each_ = 8;
};

}  // namespace vesper::sim
