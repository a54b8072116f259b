// Finds a change that a program under `vesper-sim serve` has missed, to explain a failure. A change
// is missed if it comes after the program's last read or watch event for some keys, and before the
// start of the next watcher of these keys. A program may spread its calls over several connections,
// so all clients count as one program.
#pragma once

#include <deque>
#include <map>

#include "sim/check/violation.h"
#include "sim/service/call.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class WatchGaps final : public WorldObserver {
 public:
  // Only watchers that start at `since` or later are checked.
  explicit WatchGaps(Instant since) : since_(since) {}

  // The first missed change and the watcher that missed it. Empty if no change was missed.
  const Witnesses& witnesses() const { return found_; }

  void on_call_step(Instant at, const CallStep& step) override;
  void on_store_change(Instant at, const StoreChange& change) override;

 private:
  struct OpenCall {
    std::optional<std::string> read;  // if the call is a read: the first key of its range
    std::deque<service::CreateWatch> asked;
    std::map<node::WatchId, std::string> watched;  // each watcher's first key
  };
  void on_answered(Instant at, std::uint64_t call, const service::Reply& reply);
  void find_gap(CallRef watcher, const service::CreateWatch& watch, kv::Revision start);

  const Instant since_;
  std::map<std::uint64_t, OpenCall> calls_;
  // For the first key of each range: the revision at which the program has last seen that range.
  std::map<std::string, kv::Revision> known_;
  std::vector<kv::Event> events_;
  Witnesses found_;
};

}  // namespace vesper::sim
