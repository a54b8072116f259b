// Limits the memory of large results, such as those of range reads, that transports are still
// sending. A result shares its records with the store, and **pins** (keeps alive) the records that
// the store frees meanwhile. When memory is short, the results of stalled clients are dropped. The
// results of clients that keep reading (core/node/api/steady.h) are dropped only as a last resort:
// the node first delays new writes and long reads. Service owns this class.
#pragma once

#include <list>

#include "core/base/memory_plan.h"
#include "core/base/waits.h"
#include "core/node/api/environment.h"
#include "core/node/api/memory_use.h"
#include "core/store/table.h"

namespace vesper::service {

class UnreadResults {
 public:
  // How much the node's store has freed so far.
  struct Freed {
    std::uint64_t restored = 0;  // how often a leader's snapshot has replaced the store
    bool is_all = false;         // the store is empty, as while it loads a leader's snapshot
    std::uint64_t bytes = 0;     // the total memory of the freed records (Table::freed_memory)
  };

  // One result that is being sent. A transport derives its own class from this one.
  class Result {
   public:
    // `outcome` holds the result's records until they are sent. `outcome` is null if the records
    // are held elsewhere.
    Result(UnreadResults& all, const Freed& freed, std::shared_ptr<const kv::Outcome> outcome);
    virtual ~Result() { leave(); }
    Result(const Result&) = delete;
    Result& operator=(const Result&) = delete;

   protected:
    // Call on_progress() after construction, and whenever the client has read more. `own`: the
    // memory that only this result holds. `shared`: an upper bound on the memory of the result's
    // records.
    void on_progress(std::uint64_t own, std::uint64_t shared);
    // Must release the result's own and shared memory. The request that produced the result then
    // fails.
    virtual void drop() = 0;

   private:
    friend class UnreadResults;
    // An audit looks up each of the result's records in the store, to find those that are really
    // pinned. Without an audit, all memory that the store frees would count as pinned, even the
    // memory of records that are not in the result.
    struct Audit {
      std::uint64_t freed = 0;  // Freed::bytes when the audit began
      std::uint64_t pinned = 0;
      std::size_t part = 0;
      std::size_t record = 0;
    };

    void audit(const kv::Table& table, kv::Work& work);
    bool has_outlived_store(const Freed& now) const {
      return now.is_all || now.restored != freed_.restored;
    }
    void leave();

    UnreadResults& all_;
    std::optional<std::list<Result*>::iterator> place_;
    const Freed freed_;
    std::shared_ptr<const kv::Outcome> outcome_;
    const bool is_of_write_;  // a client cannot request the result of a write again
    Audit audited_{freed_.bytes};
    std::optional<Audit> audit_;  // in progress
    std::uint64_t own_ = 0;
    std::uint64_t shared_ = 0;
    Instant read_at_;
  };

  UnreadResults(const node::Clock& clock, const MemoryPlan& plan, const WaitScales& waits = {})
      : clock_(clock), plan_(plan), waits_(waits) {}

  bool empty() const { return results_.empty(); }
  // Whether the results have used up their share of memory, so that long reads have to wait.
  bool is_full() const { return own_ > share_; }
  std::uint64_t memory(const Freed& now) const { return own_ + pinned(now); }
  // Drops results as the limits require. Returns the memory pressure of the remaining results;
  // MemoryPressure::fragmentation is not filled in.
  node::MemoryPressure limit(const Freed& now, const kv::Table& table, const node::MemoryUse& use);

  void verify() const;

 private:
  std::uint64_t pinned(const Freed& now) const;
  bool has_long_ones(const kv::Table& table) const;
  void audit(const Freed& now, const kv::Table& table);
  void drop_stalled(bool do_reads_wait);
  void drop_surplus(const Freed& now, const node::MemoryUse& use);
  static void drop(Result& result);

  const node::Clock& clock_;
  const MemoryPlan plan_;
  const WaitScales waits_;
  const std::uint64_t share_ = plan_.buffers() / 4 * 3;
  Instant had_room_at_;         // the last time at which no read had to wait for these results
  std::list<Result*> results_;  // oldest first
  std::uint64_t own_ = 0;
};

}  // namespace vesper::service
