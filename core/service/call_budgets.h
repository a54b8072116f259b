// Limits the number of calls that wait for the node, and the memory of streams. No single client
// can use up either budget (core/base/budget.h). Service owns this class.
#pragma once

#include <cstdint>
#include <map>

#include "core/base/budget.h"

namespace vesper::service {

class CallBudgets {
  struct Client {
    std::size_t tickets = 0;
    Budget::Account requests;
    Budget::Account bytes;
  };
  using Clients = std::map<std::uint64_t, Client>;

 public:
  CallBudgets(std::size_t requests, std::size_t bytes) : requests_(requests), bytes_(bytes) {}
  ~CallBudgets() { VESPER_CHECK(clients_.empty()); }

  // One call's shares of the two budgets. They are held until the call's work is done, even if the
  // client has left.
  class Ticket {
    // Declared first, so that the client's accounts outlive the shares.
    struct Entry {
      Clients& all;
      Clients::iterator own;
      ~Entry() {
        if (--own->second.tickets > 0) return;
        VESPER_CHECK(own->second.requests.used == 0);
        VESPER_CHECK(own->second.bytes.used == 0);
        all.erase(own);
      }
    } entry_;

   public:
    Ticket(CallBudgets& of, std::uint64_t client)
        : entry_{of.clients_, of.clients_.try_emplace(client).first},
          requests(of.requests_, entry_.own->second.requests),
          bytes(of.bytes_, entry_.own->second.bytes) {
      ++entry_.own->second.tickets;
    }
    Budget::Share requests;
    Budget::Share bytes;
  };

  std::size_t bytes() const { return bytes_.used(); }
  // The number of clients with a ticket.
  std::size_t clients() const { return clients_.size(); }

  void verify() const;

 private:
  Budget requests_;
  Budget bytes_;
  Clients clients_;
};

}  // namespace vesper::service
