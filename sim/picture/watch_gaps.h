// Finds a change that a real program has missed: it comes after the last read or event of some
// keys, and before their next watcher starts. A program may spread its calls over connections, so
// all clients count as one.
#pragma once

#include <deque>
#include <map>

#include "sim/check/violation.h"
#include "sim/service/call.h"
#include "sim/world/observer.h"

namespace vesper::sim {

class WatchGaps final : public WorldObserver {
 public:
  // Only watchers that start at this time or later can miss a change.
  explicit WatchGaps(Instant since) : since_(since) {}

  // The first such change and its watcher, or nothing.
  const Witnesses& witnesses() const { return found_; }

  void on_call_step(Instant at, const CallStep& step) override;
  void on_store_change(Instant at, const StoreChange& change) override;

 private:
  struct OpenCall {
    std::optional<std::string> read;  // its first key
    std::deque<service::CreateWatch> asked;
    std::map<node::WatchId, std::string> watched;  // likewise
  };
  void on_answered(Instant at, std::uint64_t call, const service::Reply& reply);
  void find_gap(CallRef watcher, const service::CreateWatch& watch, kv::Revision start);

  const Instant since_;
  std::map<std::uint64_t, OpenCall> calls_;
  std::map<std::string, kv::Revision> known_;  // how far, by the first key of a range
  std::vector<kv::Event> events_;
  Witnesses found_;
};

}  // namespace vesper::sim
