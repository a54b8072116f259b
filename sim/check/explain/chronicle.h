// Records the times that the explanation of a failure needs, because the world knows only its
// present state: when each link was cut or changed, when a machine became slow, and when the
// cluster last had a leader or made progress. Explainer owns the Chronicle. The Chronicle observes
// every run, also those that pass, so it spends no time on formatting text.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "sim/world/observer.h"

namespace vesper::sim {

class Chronicle final : public WorldObserver {
 public:
  // When each fault that is still active on a link began, and when the link's settings last
  // changed.
  struct Link {
    std::optional<Instant> cut;
    std::optional<Instant> partitioned;
    std::optional<Instant> clogged;
    std::optional<Instant> changed;
  };
  struct Machine {
    std::optional<Instant> disk_changed;
    std::optional<Instant> slowed;
    std::optional<Instant> clock_stopped;
    std::optional<Instant> drift_changed;
    Duration longest_jump;
    Instant jumped;  // when longest_jump happened
    bool leads = false;
    Instant elected;  // when the node last became leader
  };
  // Faults of one kind at one instant, such as all cuts of links by one step of a scenario.
  struct Strike {
    Instant at;
    Fault first;
    std::size_t others = 0;
  };

  const Link& link(NodeId from, NodeId to) const { return links_[place_of(from, to)]; }
  const Machine& machine(NodeId node) const { return machines_[node.value()]; }
  // The last few strikes, oldest first. forgotten_faults() counts the faults before them.
  const std::deque<Strike>& strikes() const { return strikes_; }
  std::size_t forgotten_faults() const { return forgotten_faults_; }
  // When a leader last stepped down, crashed, stopped or was paused.
  std::optional<Instant> leader_lost() const { return leader_lost_; }

  // A time that is longer than a healthy cluster needs to commit an entry and apply it everywhere.
  Duration patience() const { return patience_; }
  // When the newest applied entry was first applied by any node. This function and long_applied()
  // assume that the world has only one history of the log.
  Instant progressed() const { return newest_.at; }
  // Roughly the newest entry that some node applied at least patience() ago.
  Index long_applied(Instant now) const;

  void on_world(const WorldConfig& config) override;
  void on_crash(Instant at, NodeId node) override { end_leadership(at, node); }
  void on_stopped(Instant at, NodeId node, const Error& /*reason*/) override {
    end_leadership(at, node);
  }
  void on_pause(Instant at, NodeId node) override;
  void on_node_event(Instant at, const node::NodeEvent& event) override;
  void on_applied(Instant at, const node::NodeView& view, const raft::Entry& entry,
                  const node::Applied& applied) override;
  void on_fault(Instant at, const Fault& fault) override;

 private:
  // Records that some node had applied `entry` by the time `at`.
  struct Reached {
    Instant at;
    Index entry;
  };
  std::size_t place_of(NodeId from, NodeId to) const {
    return from.value() * machines_.size() + to.value();
  }
  void end_leadership(Instant at, NodeId node);
  void add_strike(Instant at, const Fault& fault);
  void note(Instant at, const Partition& fault);
  void note(Instant at, const LinkFault& fault);
  void note(Instant at, const NetworkFault& fault);
  void note(Instant at, const ProcessFault& fault);
  void note(Instant at, const DiskFault& fault);
  void note(Instant at, const ClockFault& fault);
  // Other kinds of faults are ignored here. An explanation gets their times from the FaultLedger.
  template <class Other>
  void note(Instant /*at*/, const Other& /*fault*/) {}

  std::vector<Link> links_;
  std::vector<Machine> machines_;
  std::deque<Strike> strikes_;
  std::size_t forgotten_faults_ = 0;
  std::optional<Instant> leader_lost_;
  Duration patience_;
  Reached newest_;
  Reached recent_;  // at least patience_ after older_
  Reached older_;
};

}  // namespace vesper::sim
