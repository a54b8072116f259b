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
  UnsentLists(service::Service& service, const MemoryPlan& plan)
      : service_(service), share_(plan.buffers() / 4 * 3) {}

  void add(RequestId id, std::uint64_t bytes) {
    lists_.try_emplace(id, *this, bytes);
    check_account();
  }
  void remove(RequestId id) {
    lists_.erase(id);
    check_account();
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
      bytes = 0;
    }

    UnsentLists& all;
    std::uint64_t bytes;
  };

  void check_account() {
    std::uint64_t held = 0;
    for (const auto& [id, list] : lists_) held += list.bytes;
    const std::uint64_t counted = service_.results().memory(service_.freed());
    VESPER_CHECK(held <= counted && counted <= 2 * held);
    VESPER_CHECK(service_.results().is_full() == (held > share_));
    bytes_at_last_change_ = held;
  }

  service::Service& service_;
  const std::uint64_t share_;
  std::uint64_t bytes_at_last_change_ = 0;
  std::map<RequestId, List> lists_;
};

}  // namespace vesper::sim
