// Checks locks and elections, with rules that each span several calls. A winner is a client that
// has got the lock or won the election.
//   lock-holder   a winner stays first in its queue, until it unlocks, resigns or loses its lease
//   lock-fencing  a write that is guarded by a winner's key succeeds only while the winner is
//                 the first in the queue
//   lock-queue    a waiter that gives up leaves the queue, if its member can write
#pragma once

#include "sim/check/service/facts.h"

namespace vesper::sim {

// Returns the head of the queue for the lock or election `name`: the key that was created first.
std::optional<kv::KeyValue> first_candidate(const Facts& facts, const std::string& name,
                                            kv::Revision at);
inline std::string candidate_key(const service::Campaign& campaign) {
  return fmt::format("{}/{:x}", campaign.name, campaign.lease);
}

class LockChecker {
 public:
  explicit LockChecker(const Facts& facts) : facts_(facts) {}

  void on_campaign(const std::string& key, CallRef call) { campaigns_[key] = call; }
  void on_won(const std::string& name, const kv::KeyValue& winner, CallRef call) {
    winners_[std::string(winner.key)] = {name, winner.created, call};
  }
  // A client has sent this call, which may release a lock, or delete its key like any other key.
  void on_open(const ClientCall& call);
  // The attempt has ended without a win, but may have left its candidate's key in the queue.
  void on_abandoned(const Attempt& attempt, const Arrival& opened, bool has_waited);
  void on_start(NodeId member) { abandoned_.erase(member); }
  // The model of the store has just carried out this operation.
  void on_write(const kv::Operation& operation, const kv::Outcome& outcome);
  void check_queues(const MemberFacts& member);
  // Returns the call that owns `first`, the first key of a queue, for the report of a violation.
  Witnesses owner_of(const kv::KeyValue& first) const;

 private:
  struct Abandoned {
    Attempt attempt;
    Arrival opened;
    bool has_waited = false;
  };
  struct Winner {
    std::string name;
    kv::Revision created = 0;
    CallRef call;
  };

  void on_execute(const kv::Operation& operation);

  const Facts& facts_;
  std::map<std::string, Winner, std::less<>> winners_;       // by key
  std::map<std::string, CallRef> campaigns_;                 // the latest call for each key
  std::set<std::pair<std::string, kv::Revision>> released_;  // revision 0 after an Unlock
  std::set<std::pair<std::string, std::string>> deleted_;    // key ranges of clients' deletes
  std::map<NodeId, std::vector<Abandoned>> abandoned_;
};

}  // namespace vesper::sim
