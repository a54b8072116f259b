// Injects faults into the calls of clients. The Injector decides which calls meet a fault, and
// keeps the state that all connections share: the counts of calls, the clients' leases and links,
// and the list of faults that have fired. connection_faults.cc carries out the faults on a
// connection, and injector_cluster.cc the faults on the members and their store.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <set>

#include "sim/service/backups.h"
#include "sim/service/call_fault.h"
#include "sim/service/target.h"
#include "sim/service/tokens.h"

namespace vesper::kv {
class Store;
}

namespace vesper::sim {

struct Cluster;

// The client that compacts and revokes for faults.
inline constexpr const char* kOperatorName = "an operator";

struct FaultChoice {
  CallFault::Kind kind = CallFault::Kind::kLoseReply;
  std::optional<Duration> length;
  std::optional<CallError> error;

  // This choice as a CallFault that hits the same call in another run.
  CallFault at(const Target& call) const {
    return {
        kind, {std::string(call.method), call.prefix, call.nth, {}, call.test}, length, 0, error};
  }
};
// The length of a fault that does not state one. `lease_time` is as in Target.
Duration usual_length(CallFault::Kind kind, Duration lease_time);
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
  void add(const CallFault& fault, bool is_asked_for = false) {
    listed_.push_back({fault, is_asked_for});
  }
  void set_chooser(FaultChooser chooser) { chooser_ = std::move(chooser); }
  void set_listener(std::function<void(const FiredFault&)> tell) { listener_ = std::move(tell); }
  // The first 10,000 faults that have fired.
  const std::vector<FiredFault>& fired() const { return fired_; }
  // The faults from add() that have not fired.
  std::vector<CallFault> unfired() const;
  // Ends the faults that have fired, and disarms those that a test has asked for.
  void calm();
  // Ends all faults, and begins no more.
  void stop();
  void begin_test(std::string name) {
    test_ = std::move(name);
    backups_ = {};
    model_ = model_of_run_;
  }
  // For the chooser. It holds until the next test begins; before the first test, for the whole run.
  void limit_faults(const FaultModel& model);
  bool has_test() const { return !test_.empty(); }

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
  using Then = std::function<void()>;
  // Records the fault, and carries out what it does to leases and members. Returns the fault's
  // length; nothing if the call has no lease for the fault to act on, or if there is no earlier
  // backup to restore.
  std::optional<Duration> fire(const Hit& hit, bool has_committed = false);
  // The fault that has just fired counts as having no effect until the returned function is called.
  Then await_effect();
  // A member has shown this revision to a client, so a lag must not take the member back before it.
  void on_shown(NodeId member, kv::Revision revision);
  // The revision that a serializable read sees at this member; nothing unless the member lags.
  std::optional<kv::Revision> read_stale(NodeId member);
  bool is_withheld(kv::LeaseId lease) const { return withheld_.contains(lease); }
  // Writes wait for a while after a restore, so that clients can see that the revision has gone
  // back.
  bool holds_writes() const { return restores_ > 0; }
  EndedTokens& tokens() { return tokens_; }
  // The highest of any member.
  kv::Revision revision() const;
  // Makes a watch from this revision impossible, as another client could.
  void compact_beyond(kv::Revision needed, const Then& then);
  void end_leases(const Target& of, const Then& then) { revoke(leases_of(of).ids, then); }
  // Removes all keys, users and roles, and the latest leases.
  void clear_store(const Then& then);
  // `then` runs as an event of its own: after the time, once `is_over` holds, or at the stop.
  void wait(std::optional<Duration> most, Then then, std::function<bool()> is_over = {});
  // Call it after each turn of a member.
  void end_waits();

 private:
  struct Listed {
    CallFault fault;
    bool is_asked_for = false;
    std::uint64_t seen = 0;
    bool has_fired = false;
  };
  struct Lag {
    kv::Revision shown = 1;
    Then on_stale_read;  // set while the member lags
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
  std::vector<const kv::Store*> running_stores() const;
  const kv::Store* newest_store() const;
  Leases leases_of(const Target& target) const;
  void withhold(const Leases& leases, std::optional<Duration> length);
  void strike_members(CallFault::Kind kind, NodeId member, Duration length);
  bool may_restore() const;
  void restore(Duration without_writes);
  void revoke(std::vector<kv::LeaseId> leases, const Then& then);
  void clear_rules(const Then& then);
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
  std::string test_;
  std::shared_ptr<const FaultModel> model_of_run_;
  std::shared_ptr<const FaultModel> model_;  // the same, combined with that of the test
  std::map<std::pair<std::string, std::string_view>, Counts> counts_;  // by test and method
  std::list<std::pair<kv::LeaseId, std::string>> lease_uses_;  // the latest ones, with the client
  std::multiset<kv::LeaseId> withheld_;
  std::multiset<std::pair<ClientLink, ClientLink::Fault>> links_;
  std::list<Wait> waits_;
  std::map<NodeId, Lag> lags_;
  FaultBackups backups_;
  int restores_ = 0;  // that still hold writes
  EndedTokens tokens_;
};

}  // namespace vesper::sim
