// Decides which calls meet a fault, and keeps what the faults of all connections share: the counts,
// the clients' leases and links, and the record. connection_faults.cc has what a connection does.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <set>

#include "sim/service/call_fault.h"
#include "sim/service/target.h"

namespace vesper::kv {
class Store;
}

namespace vesper::sim {

struct Cluster;

struct FaultChoice {
  CallFault::Kind kind = CallFault::Kind::kLoseReply;
  std::optional<Duration> length;
};
// Asked for each target that no listed fault hits. A kind that does not fit is ignored.
using FaultChooser = std::function<std::optional<FaultChoice>(const Target&)>;

// One direction between a client and a member.
struct ClientLink {
  // A connection that has lost something to a cut breaks when the cut ends. A clog loses nothing.
  enum class Fault : std::uint8_t { kCut, kClog };
  std::string client;
  NodeId member;
  bool is_to_client = false;
  auto operator<=>(const ClientLink&) const = default;
};

class Injector {
 public:
  explicit Injector(Cluster& cluster) : cluster_(cluster) {}

  // --- For a run. Calls and leases count from the first of these two on ---
  void add(const CallFault& fault) { listed_.push_back({fault}); }
  void set_chooser(FaultChooser chooser) { chooser_ = std::move(chooser); }
  void set_listener(std::function<void(const FiredFault&)> tell) { listener_ = std::move(tell); }
  // The first 10,000.
  const std::vector<FiredFault>& fired() const { return fired_; }
  // Of those that were added.
  std::vector<CallFault> unfired() const;
  // Whether a fault still holds something back.
  bool is_busy() const { return !waits_.empty(); }
  // Ends all faults, and begins no more.
  void stop();

  // False: nothing changes.
  bool set_link(const ClientLink& link, ClientLink::Fault fault, bool is_on);
  bool heal();
  // From all members, in both directions. The client runs on.
  void cut_off(const std::string& client, ClientLink::Fault fault, Duration length);
  bool has(const ClientLink& link, ClientLink::Fault fault) const {
    return links_.contains({link, fault});
  }
  // Whether both directions work.
  bool connects(const std::string& client, NodeId member) const;

  // --- For connections ---
  struct Hit {
    CallFault fault;
    Target target;  // without its keys
    std::optional<std::size_t> listed;
  };
  bool is_aiming() const { return !is_stopped_ && (chooser_ || !listed_.empty()); }
  bool has_link_faults() const { return !links_.empty(); }
  std::optional<Hit> aim(Target target);
  void on_lease(kv::LeaseId lease, const std::string& client);
  // Records it, and withholds the keep-alives that it asks for. Returns its length.
  Duration fire(const Hit& hit, bool has_committed = false);
  bool is_withheld(kv::LeaseId lease) const { return withheld_.contains(lease); }
  // The highest of any member.
  kv::Revision revision() const;
  // Makes a watch from this revision impossible, as another client could.
  using Then = std::function<void()>;
  void compact_beyond(kv::Revision needed, const Then& then);
  // `then` runs as an event of its own: after the time, once `is_over` holds, or at the stop.
  void wait(std::optional<Duration> most, Then then, std::function<bool()> is_over = {});
  // Call it after each turn of a member.
  void end_waits();

 private:
  struct Listed {
    CallFault fault;
    std::uint64_t seen = 0;
    bool has_fired = false;
  };
  struct Wait {
    Instant until;
    Then then;
    std::function<bool()> is_over;
  };
  struct Leases {
    std::vector<kv::LeaseId> ids;
    Duration longest;
  };

  void count(Target& target);
  const kv::Store* newest_store() const;
  Leases leases_of(const Target& target) const;
  void withhold(const Leases& leases, std::optional<Duration> length);
  void note(const std::string& client, NodeId member, const std::string& text, Duration lasts = {},
            std::uint64_t call = 0) const;
  void execute(const kv::Operation& operation, const Then& then);

  Cluster& cluster_;
  std::vector<Listed> listed_;
  FaultChooser chooser_;
  std::function<void(const FiredFault&)> listener_;
  std::vector<FiredFault> fired_;
  bool is_stopped_ = false;

  struct Counts {
    std::uint64_t all = 0;
    std::map<std::set<std::string>, std::uint64_t> by_keys;  // each up to its first digit
  };
  std::map<std::string_view, Counts> counts_;                  // by method
  std::list<std::pair<kv::LeaseId, std::string>> lease_uses_;  // the latest ones, with the client
  std::multiset<kv::LeaseId> withheld_;
  std::multiset<std::pair<ClientLink, ClientLink::Fault>> links_;
  std::list<Wait> waits_;
};

}  // namespace vesper::sim
