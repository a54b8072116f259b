// Models the memory of results (lists of keys) that a real transport would still be sending to slow
// clients. This memory counts among the service's unread results. When unread results take too much
// memory, the node delays long reads and writes, and the service drops results. Only the memory is
// modelled: a client still gets a reply whose result was dropped. Server owns the UnsentLists.
#pragma once

#include <map>

#include "core/node/api/steady.h"
#include "core/service/service.h"

namespace vesper::sim {

class UnsentLists {
 public:
  // Requires: the service outlives this.
  UnsentLists(service::Service& service, const service::Replica& replica, const MemoryPlan& plan,
              const node::Clock& clock, const WaitScales& waits)
      : service_(service),
        replica_(replica),
        clock_(clock),
        waits_(waits),
        share_(plan.buffers() / 4 * 3) {}

  struct Sizes {
    std::uint64_t own = 0;
    std::uint64_t shared = 0;
  };
  void add(RequestId id, const std::shared_ptr<const kv::Outcome>& outcome, Sizes sizes) {
    lists_.try_emplace(id, *this, outcome, sizes);
    on_change();
  }
  // Records that the client has read another part of the result of the request `id`.
  void read(RequestId id) {
    if (List& list = lists_.at(id); list.outcome) list.read();
    on_change();
  }
  void remove(RequestId id) {
    lists_.erase(id);
    on_change();
  }
  // Asserts two things while unread results fill their memory budget: the service reports this
  // pressure to the node, and the service drops the lists of stalled clients.
  void check_after_run(node::MemoryPressure reported) {
    const Duration delay = waits_.of(WaitKind::kPressure, Duration::milliseconds(10));
    VESPER_CHECK(reported.has_unread_replies == service_.results().is_full());
    VESPER_CHECK(reported.pinned == 0 || !lists_.empty());
    if (!reported.has_unread_replies && reported.pinned == 0) had_room_at_ = clock_.now();
    if (clock_.now() < had_room_at_ + delay) return;
    for (const auto& [id, list] : lists_)
      VESPER_CHECK(!list.outcome ||
                   clock_.now() < list.read_at + waits_.of(node::kStallTime) + delay);
  }

 private:
  struct List final : service::UnreadResults::Result {
    List(UnsentLists& owner, std::shared_ptr<const kv::Outcome> result, Sizes of_result)
        : Result(owner.service_.results(), owner.service_.freed(), result),
          all(owner),
          outcome(std::move(result)),
          sizes(of_result) {
      read();
    }
    void read() {
      on_progress(sizes.own, sizes.shared);
      read_at = all.clock_.now();
    }
    void drop() override {
      const node::MemoryUse use = all.replica_.memory();
      const service::UnreadResults::Freed freed = all.service_.freed();
      const bool has_stalled = all.clock_.now() - read_at >= all.waits_.of(node::kStallTime);
      const bool is_store_replaced =
          use.snapshots > all.share_ || freed.is_all || freed.restored != restored;
      VESPER_CHECK(all.held_.own + all.held_.shared > all.share_);
      VESPER_CHECK(has_stalled || is_store_replaced || all.held_.own > all.share_ ||
                   use.shortage == node::Shortage::kLasting);
      outcome.reset();
      sizes = {};
    }

    UnsentLists& all;
    std::shared_ptr<const kv::Outcome> outcome;  // null once the service has dropped the result
    Sizes sizes;
    Instant read_at;
    const std::uint64_t restored = all.service_.freed().restored;
  };

  void on_change() {
    held_ = {};
    for (const auto& [id, list] : lists_)
      held_ = {held_.own + list.sizes.own, held_.shared + list.sizes.shared};
    const std::uint64_t counted = service_.results().memory(service_.freed());
    VESPER_CHECK(held_.own <= counted && counted <= held_.own + held_.shared);
    VESPER_CHECK(service_.results().is_full() == (held_.own > share_));
  }

  service::Service& service_;
  const service::Replica& replica_;
  const node::Clock& clock_;
  const WaitScales waits_;
  const std::uint64_t share_;
  Sizes held_;  // the total of all lists, as of the last on_change()
  Instant had_room_at_;
  std::map<RequestId, List> lists_;
};

}  // namespace vesper::sim
