// The memory of the lists that a transport would still be sending to slow clients. It counts among
// the service's unread results, so long reads wait and lists are dropped. Only the memory is
// modelled: the client gets its reply all the same. Server owns it.
#pragma once

#include <map>

#include "core/service/service.h"

namespace vesper::sim {

class UnsentLists {
 public:
  // Requires: the service outlives this.
  UnsentLists(service::Service& service, const MemoryPlan& plan, const node::Clock& clock)
      : service_(service), clock_(clock), share_(plan.buffers() / 4 * 3) {}

  void add(RequestId id, std::uint64_t bytes) {
    lists_.try_emplace(id, *this, bytes);
    check_account();
  }
  void remove(RequestId id) {
    lists_.erase(id);
    check_account();
  }
  // While the share is full, the node knows it, and no stalled list stays.
  void check_after_run(node::MemoryPressure reported) const {
    constexpr Duration kDelay = Duration::milliseconds(10);
    VESPER_CHECK(reported.has_unread_replies == service_.results().is_full());
    if (!reported.has_unread_replies || clock_.now() - changed_at_ <= kDelay) return;
    for (const auto& [id, list] : lists_)
      VESPER_CHECK(list.bytes == 0 || clock_.now() < list.stalls_at + kDelay);
  }

 private:
  // Holds an encoded copy of its records, and shares the records with the store.
  struct List final : service::UnreadResults::Result {
    List(UnsentLists& owner, std::uint64_t size)
        : Result(owner.service_.results(), owner.service_.freed()), all(owner), bytes(size) {
      on_progress(bytes, bytes);
    }
    void drop() override {
      VESPER_CHECK(2 * all.bytes_at_last_change_ > all.share_);
      VESPER_CHECK(all.bytes_at_last_change_ > all.share_ || all.clock_.now() >= stalls_at);
      bytes = 0;
    }

    UnsentLists& all;
    std::uint64_t bytes;
    const Instant stalls_at = all.clock_.now() + Duration::seconds(1);
  };

  void check_account() {
    std::uint64_t held = 0;
    for (const auto& [id, list] : lists_) held += list.bytes;
    const std::uint64_t counted = service_.results().memory(service_.freed());
    VESPER_CHECK(held <= counted && counted <= 2 * held);
    VESPER_CHECK(service_.results().is_full() == (held > share_));
    bytes_at_last_change_ = held;
    changed_at_ = clock_.now();
  }

  service::Service& service_;
  const node::Clock& clock_;
  const std::uint64_t share_;
  Instant changed_at_;
  std::uint64_t bytes_at_last_change_ = 0;
  std::map<RequestId, List> lists_;
};

}  // namespace vesper::sim
