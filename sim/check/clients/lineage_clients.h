// Checks the answers that clients get in a world with several clusters, as after a restore. Each
// lineage, which is one history of the log (sim/check/safety/lineages.h), is checked by itself.
//   linearizability  a read sees all that its lineage had applied when the read arrived, a get
//                    returns the last put, and an acknowledged put is in the lineage's log
//   lease-time, lease-answer, lease-late  are defined in leases.h
#pragma once

#include <map>
#include <set>

#include "sim/check/clients/leases.h"
#include "sim/check/safety/lineages.h"

namespace vesper::sim {

class LineageClients final : public Checker {
 public:
  // `lineages` must outlive this checker, and must get each event before this checker does.
  // `fastest` is the drift of the fastest clock, which is passed on to LeaseChecker.
  LineageClients(const LineageChecker& lineages, Drift fastest, bool checks_reads)
      : lineages_(lineages), fastest_(fastest), checks_reads_(checks_reads) {}

  std::optional<Violation> late_lease(Instant calm_since) const;

  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_submitted(Instant at, NodeId node, RequestId id, const node::Request& request,
                    OperationId operation) override;
  void on_request_answered(Instant at, NodeId node, RequestId id,
                           const node::Answer& answer) override;
  void on_clock_jumped(Instant at, Duration by) override;

 private:
  struct History {
    LeaseChecker leases;
    Index last;
    std::set<kv::LeaseId> living;
    // For each key, maps the log index of each put to the hash of the put's value.
    std::map<std::string, std::map<Index, std::uint64_t>> puts;
  };
  struct Asked {
    const History* history;
    Index last;
    std::string key;
    std::optional<std::uint64_t> value;  // for a put: the hash of its value
  };

  // Returns nullptr if the node is in no lineage yet, or if its lineage has forked (see
  // sim/check/safety/lineages.h).
  History* history_of(NodeId node);
  void follow_leases(Instant at, NodeId node, const raft::Entry& entry, History& history) const;
  static bool is_right(const Asked& asked, const node::Answer& answer);

  const LineageChecker& lineages_;
  const Drift fastest_;
  const bool checks_reads_;
  std::map<LineageChecker::LineageId, History> histories_;
  std::map<RequestId, Asked> open_;
};

}  // namespace vesper::sim
