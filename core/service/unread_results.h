// Accounts for the long results that transports still send, such as lists. A result shares its
// records with the store, and **pins** those that the store frees meanwhile. When memory is short,
// the results of stalled clients are dropped. The results of steady clients
// (core/node/api/steady.h) are dropped only as a last resort; first, writes and long reads wait.
// Service owns this class.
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
  // What the node's store has let go of.
  struct Freed {
    std::uint64_t restored = 0;  // NodeView::restored
    bool is_all = false;         // as while it loads a leader's snapshot
    std::uint64_t bytes = 0;     // Table::freed_memory
  };

  // A transport derives from it.
  class Result {
   public:
    // `outcome`: has its records until they are sent; null if they are elsewhere.
    Result(UnreadResults& all, const Freed& freed, std::shared_ptr<const kv::Outcome> outcome);
    virtual ~Result() { leave(); }
    Result(const Result&) = delete;
    Result& operator=(const Result&) = delete;

   protected:
    // Call it at first, and whenever its client has read on. `own`: the memory that only this
    // result holds. `shared`: that of its records, or more.
    void on_progress(std::uint64_t own, std::uint64_t shared);
    // Must release the result's own and shared memory. The result's call fails.
    virtual void drop() = 0;

   private:
    friend class UnreadResults;
    // Looks up each record in the store. Otherwise writes of other keys would count as pinned.
    struct Audit {
      std::uint64_t freed = 0;  // Freed::bytes when it began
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
    const bool is_of_write_;  // so its client cannot ask for it again
    Audit audited_{freed_.bytes};
    std::optional<Audit> audit_;  // in progress
    std::uint64_t own_ = 0;
    std::uint64_t shared_ = 0;
    Instant read_at_;
  };

  UnreadResults(const node::Clock& clock, const MemoryPlan& plan, const WaitScales& waits = {})
      : clock_(clock), plan_(plan), waits_(waits) {}

  bool empty() const { return results_.empty(); }
  // Long reads have to wait.
  bool is_full() const { return own_ > share_; }
  std::uint64_t memory(const Freed& now) const { return own_ + pinned(now); }
  // Drops results as the limits require. Returns the memory pressure of the rest, without
  // fragmentation.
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
  Instant had_room_at_;         // when it last delayed no read
  std::list<Result*> results_;  // oldest first
  std::uint64_t own_ = 0;
};

}  // namespace vesper::service
