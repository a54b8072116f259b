// Accounts for the long results that transports still send, such as lists. A result shares its
// records with the store, so they count only when the store may have freed them. When memory is
// short, the results of clients that do not read are dropped, and then long reads wait. Service
// owns it.
#pragma once

#include <list>

#include "core/node/environment.h"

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
    Result(UnreadResults& all, const Freed& freed);
    virtual ~Result() { leave(); }
    Result(const Result&) = delete;
    Result& operator=(const Result&) = delete;

   protected:
    // Call it at first, and whenever its client has read on. `own`: the memory that only this
    // result holds. `shared`: that of its records, or more.
    void on_progress(std::uint64_t own, std::uint64_t shared);
    // It must let go of both. Its call fails.
    virtual void drop() = 0;

   private:
    friend class UnreadResults;
    void leave();

    UnreadResults& all_;
    std::optional<std::list<Result*>::iterator> place_;
    const Freed freed_;
    std::uint64_t own_ = 0;
    std::uint64_t shared_ = 0;
    Instant read_at_;
  };

  UnreadResults(const node::Clock& clock, std::uint64_t bytes_max)
      : clock_(clock), bytes_max_(bytes_max) {}

  bool empty() const { return results_.empty(); }
  // Long reads have to wait.
  bool is_full() const { return own_ > bytes_max_; }
  std::uint64_t memory(const Freed& now) const { return own_ + pinned(now); }
  // `spare`: memory that the store does not use. Clients that read may have it, but they must not
  // delay other reads for long.
  void shed(const Freed& now, std::uint64_t spare, bool do_reads_wait = false);

 private:
  std::uint64_t pinned(const Freed& now) const;

  const node::Clock& clock_;
  const std::uint64_t bytes_max_;
  Instant had_room_at_;         // when it last delayed no read
  std::list<Result*> results_;  // oldest first
  std::uint64_t own_ = 0;
};

}  // namespace vesper::service
