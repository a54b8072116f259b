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
#include "sim/service/faults/call_fault_rows.h"
#include "sim/service/faults/client_leases.h"
#include "sim/service/tokens.h"

namespace vesper::kv {
class Store;
}

namespace vesper::sim {

struct Cluster;

// The name of the simulated client that compacts the store or revokes leases when a fault needs it.
inline constexpr const char* kOperatorName = "an operator";

struct FaultChoice {
  CallFault::Kind kind = CallFault::Kind::kLoseReply;
  std::optional<Duration> length;
  std::optional<CallError> error;
  std::optional<WhoseLeases> whose;  // unset: as in CallFault

  // This choice as a CallFault that hits the same call in another run.
  CallFault at(const Target& call) const {
    return {kind,
            {std::string(call.method), call.prefix, call.nth, {}, call.test},
            length,
            0,
            error,
            !call.test.empty(),
            whose.value_or(CallFault().whose)};
  }
};
// Called for each target that no fault from Injector::add() hits. If the returned kind does not fit
// the target's method, it is ignored.
using FaultChooser = std::function<std::optional<FaultChoice>(const Target&)>;

// One direction between a client and a member.
struct ClientLink {
  // A cut drops messages; a connection that has lost one breaks when the cut ends. A clog only
  // holds messages back.
  enum class Fault : std::uint8_t { kCut, kClog };
  std::string client;
  NodeId member;
  bool is_to_client = false;
  auto operator<=>(const ClientLink&) const = default;
};

class Injector {
 public:
  explicit Injector(Cluster& cluster) : cluster_(cluster) {}

  // --- For a run. Calls and leases are tracked only after add() or set_chooser() ---
  void add(const CallFault& fault, bool is_asked_for = false) {
    listed_.push_back({fault, is_asked_for});
  }
  void set_chooser(FaultChooser chooser) { chooser_ = std::move(chooser); }
  void set_listener(std::function<void(const FiredFault&)> tell) { listener_ = std::move(tell); }
  // The first 10,000 faults that have fired.
  const std::vector<FiredFault>& fired() const { return fired_; }
  // The faults from add() that have not fired.
  std::vector<CallFault> unfired() const;
  // Ends the faults that have fired.
  void end_fired();
  // Disarms the faults that a test has asked for.
  void disarm();
  // Ends all faults, and begins no more.
  void stop();
  void begin_test(std::string name) {
    test_ = std::move(name);
    backups_ = {};
    has_seen_watch_ = false;
    model_ = model_of_run_;
  }
  // Limits the faults that the chooser may pick, until the next test begins. A limit that is set
  // before the first test holds for the whole run.
  void limit_faults(const FaultModel& model);
  bool has_test() const { return !test_.empty(); }

  // Both functions return whether any link has changed.
  bool set_link(const ClientLink& link, ClientLink::Fault fault, bool is_on);
  bool heal();
  // Cuts or clogs the client's links to all members, in both directions. The client keeps running.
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
  bool has_seen_watch() const { return has_seen_watch_; }  // in the current test
  void on_lease(kv::LeaseId lease, const std::string& client, const std::string& claim = {}) {
    leases_.note_use(lease, client, claim);
  }
  // 0: the key does not exist, or has no lease.
  kv::LeaseId lease_of(std::string_view key) const;
  using Then = std::function<void()>;
  // Records the fault, and carries out what it does to leases and members. Returns the fault's
  // length; nothing if the call has no lease for the fault to act on, or if there is no earlier
  // backup to restore.
  std::optional<Duration> fire(const Hit& hit, bool has_committed = false);
  // The fault that has just fired counts as having no effect until the returned function is called.
  Then await_effect();
  // Records that a member has shown this revision to a client. Stale reads at that member must not
  // return an older revision.
  void on_shown(NodeId member, kv::Revision revision);
  // The revision that a serializable read sees at this member; nothing unless the member lags.
  std::optional<kv::Revision> read_stale(NodeId member);
  bool is_withheld(kv::LeaseId lease) const { return withheld_.contains(lease); }
  // Writes wait for a while after a restore, so that clients can see that the revision has gone
  // back.
  bool holds_writes() const { return restores_ > 0; }
  EndedTokens& tokens() { return tokens_; }
  // The revision of the most up-to-date running member.
  kv::Revision revision() const;
  // Compacts the store so that a watch from `needed` fails, and then calls `then`.
  void compact_beyond(kv::Revision needed, const Then& then);
  void end_leases(const Hit& hit, const Then& then) {
    revoke(leases_of(hit.target, hit.fault.whose).ids, then);
  }
  // Removes all keys, users and roles, and the most recently used leases.
  void clear_store(const Then& then);
  // Runs `then` as a separate event once `most` has passed, `is_over` holds, or stop() is called.
  void wait(std::optional<Duration> most, Then then, std::function<bool()> is_over = {});
  // Ends the waits that are over. Call after each turn of a member.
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
  using Leases = ClientLeases::Chosen;

  void count(Target& target);
  std::vector<const kv::Store*> running_stores() const;
  const kv::Store* newest_store() const;
  Leases leases_of(const Target& target, WhoseLeases whose) const;
  // Without a length, the keep-alives wait until the lease has expired. With `spares_new_holder`,
  // they are also released when the lease acquires a lock that it did not hold before.
  void withhold(const Leases& leases, std::optional<Duration> length,
                bool spares_new_holder = false);
  bool holds_lock(kv::LeaseId lease) const;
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
  bool has_seen_watch_ = false;

  struct Counts {
    std::uint64_t all = 0;
    // The number of calls for each set of keys. Each key is cut off at its first digit.
    std::map<std::set<std::string>, std::uint64_t> by_keys;
  };
  std::string test_;
  std::shared_ptr<const FaultModel> model_of_run_;
  std::shared_ptr<const FaultModel> model_;  // model_of_run_, narrowed by the current test
  std::map<std::pair<std::string, std::string_view>, Counts> counts_;  // by test and method
  ClientLeases leases_;
  std::multiset<kv::LeaseId> withheld_;
  std::multiset<std::pair<ClientLink, ClientLink::Fault>> links_;
  std::list<Wait> waits_;
  std::map<NodeId, Lag> lags_;
  FaultBackups backups_;
  int restores_ = 0;  // the number of restores that are still holding writes back
  EndedTokens tokens_;
};

}  // namespace vesper::sim
