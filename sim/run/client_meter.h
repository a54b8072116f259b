// Measures the clients' reads, writes and other operations on the store. Streams and calls that
// wait for a lock do not count. Nor do operations that say nothing about the cluster's health:
// those that the store rightly refuses, and those that a starting cluster refuses. An observer,
// which changes nothing in a run.
//
// The latency of an operation is the time from its start until its end. Three rules keep a cluster
// that gets worse from looking faster:
// - Reads and writes are measured apart, and a percentile is the worse of the two.
// - A group's failures in a row count as retries of the first one. Each has the time since that one
//   began, up to the clients' timeout.
// - An operation counts once more for each turn of its kind that its waiting client has skipped,
//   because that turn would have met the same slow cluster (coordinated omission).
//
// An outage begins with a success if another operation is open then, and otherwise with the next
// operation. It ends with the next success, or with the last failure before the clients pause. The
// wait for the first success is an outage only if it is longer than a usual start.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/service/status.h"
#include "sim/run/client_figures.h"
#include "sim/run/running_percentile.h"
#include "sim/scenario/quantity.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class ClientMeter final : public WorldObserver {
 public:
  // Ignores all that follows, such as the simulator's own requests at the end of a run.
  void stop(Instant now);
  // For a condition. Until stop(), a latency covers the second that ends with the latest latency,
  // and the outage is the present one. Afterwards, both cover the whole run.
  Duration value(Measure measure, Instant now) const;

  // Whether an operation that began at this time or later has succeeded.
  bool has_served_since(Instant from) const { return last_served_start_ >= from; }

  // These three require stop(). No figures: the clients have made no operation.
  const std::optional<ClientFigures>& figures() const { return whole_; }
  // Those that are long enough to be moments of the run's story.
  const std::vector<Outage>& outages() const { return outages_; }
  std::vector<TimeSlice> slices() const;

  void on_world(const WorldConfig& config) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_invoke(Instant at, const Operation& operation) override;
  void on_answer(Instant at, OperationId id, const node::Answer& answer) override;
  void on_give_up(Instant at, OperationId id) override {
    end(at, {false, id.value()}, Outcome::kFailure);
  }
  void on_skipped_turn(Instant at, ClientId client) override;
  void on_refused_connection(Instant at, ClientId client) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_fault(Instant at, const Fault& fault) override;
  void on_call_step(Instant at, const CallStep& step) override;

 private:
  using Key = std::pair<bool, std::uint64_t>;  // whether it is a call of the service, and its id
  enum class Outcome : std::uint8_t { kSuccess, kFailure, kUncounted };
  // The reads, or the writes, of a group of clients.
  struct Row {
    Instant served_at;
    std::optional<Instant> failing_since;
    std::uint64_t skipped_ppm = 0;  // the fraction of a skipped turn that is not counted yet
  };
  struct Group {
    Duration timeout;
    bool has_operations = true;    // and not only streams
    std::uint64_t writes_ppm = 0;  // the share of its turns
    Row reads;
    Row writes;
  };
  struct Asker {
    std::optional<std::size_t> group;  // its place in WorldConfig::clients
    std::uint64_t skipped_turns = 0;   // since its latest operation began
  };
  struct Open {
    Instant began;
    Asker* asker = nullptr;
    bool is_write = false;
    bool is_early = false;  // the cluster was still starting
  };
  struct Sample {
    Instant at;
    Duration latency;
    bool is_write = false;
    bool is_success = false;
  };
  using Samples = std::span<const Sample>;
  // One percentile of samples_[first, end).
  struct Window {
    RunningPercentile reads;
    RunningPercentile writes;
    std::size_t first = 0;
    std::size_t end = 0;
  };

  static Outcome outcome_of(const std::optional<service::RpcError>& error);
  static ClientFigures figures_of(Samples samples);
  Samples since(Instant from) const;
  Duration recent(std::size_t percent) const;
  void begin(Instant at, Key key, const std::string& client, bool is_write);
  void end(Instant at, Key key, Outcome outcome);
  Duration waited(Instant since, Instant now) const;
  void count_failure(Instant at, const Open& open);
  Group& group_of(const Asker& asker) { return asker.group ? groups_[*asker.group] : ungrouped_; }
  Row& row_of(const Open& open);
  void add_sample(Sample sample, const Open& open);
  void note_asking(Instant at);
  bool counts(const Outage& outage) const;
  std::optional<Outage> present_outage(Instant now) const;
  void keep(const Outage& outage);

  std::vector<Group> groups_;
  Group ungrouped_;                      // all other clients
  std::map<std::string, Asker> askers_;  // by the name of the client
  bool is_put_of_service_ = false;
  std::map<Key, Open> open_;
  std::vector<Sample> samples_;
  Duration node_timeout_;  // within which a node answers
  // The cluster is starting until each initial member knows a leader, or a fault strikes after the
  // first election, or usual_start_ has passed.
  std::set<NodeId> starting_;
  std::optional<Instant> first_election_;
  std::optional<Instant> waiting_since_;
  Instant last_waited_;
  std::optional<Instant> last_served_start_;
  std::uint64_t failures_ = 0;
  Duration usual_start_;
  Outage longest_;
  std::vector<Outage> outages_;
  mutable std::map<std::size_t, Window> windows_;  // by percent; only those that a condition reads
  std::optional<Instant> stopped_at_;
  std::optional<ClientFigures> whole_;
};

}  // namespace vesper::sim
