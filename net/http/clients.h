// What each client uses of the server's budgets. All connections from one IP address are one
// client, and so are those from one IPv6 network of 64 bits: its owner can use any address in it.
// A connection on which a user has proved itself counts for that user instead.
#pragma once

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <span>
#include <variant>

#include "core/base/budget.h"
#include "core/base/hash.h"
#include "net/loop/event_loop.h"

namespace vesper::net {

// What all clients use together (HttpLimits).
struct HttpBudgets {
  Budget connections;
  Budget peer_connections;
  Budget requests;
  Budget client_bodies;
  Budget peer_bodies;
  Budget replies;

  bool has_many_replies() const { return replies.used() > replies.bound() / 2; }
};

class HttpClients {
 public:
  using Address = std::array<unsigned char, 16>;
  using Name = std::variant<Address, std::string>;  // or a user
  struct Client {
    Client(HttpClients& clients, const Name& from) : all(clients), name(from) {}
    ~Client() {
      for (const Budget::Account& each :
           {connections, peer_connections, requests, bodies, long_bodies, peer_bodies, replies})
        VESPER_CHECK(each.used == 0);
      all.clients_.erase(name);
    }
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;

    // Not 0.
    std::uint64_t hash() const {
      const auto of = [](const auto& bytes) { return hash64(std::as_bytes(std::span(bytes))); };
      return std::max<std::uint64_t>(1, std::visit(of, name));
    }
    bool is(std::string_view user) const { return name.index() == 1 && std::get<1>(name) == user; }

    Budget::Account connections;
    Budget::Account peer_connections;
    Budget::Account requests;
    Budget::Account bodies;
    Budget::Account long_bodies;
    Budget::Account peer_bodies;
    Budget::Account replies;
    LoopTime read_at;  // the last round that read from it

   private:
    HttpClients& all;
    const Name name;
  };

  // Keep the result for as long as the client uses anything.
  std::shared_ptr<Client> find(const sockaddr_storage& from) { return find(address_of(from)); }
  std::shared_ptr<Client> find(const Name& name) {
    std::weak_ptr<Client>& known = clients_[name];
    if (auto client = known.lock()) return client;
    const auto client = std::make_shared<Client>(*this, name);
    known = client;
    return client;
  }

 private:
  static Address address_of(const sockaddr_storage& from) {
    constexpr std::size_t kNetworkBytes = 8;
    Address address{};
    if (from.ss_family != AF_INET6) {
      const in_addr& four = reinterpret_cast<const sockaddr_in&>(from).sin_addr;
      const auto* bytes = reinterpret_cast<const unsigned char*>(&four);
      std::copy_n(bytes, sizeof four, address.end() - sizeof four);
      return address;
    }
    const in6_addr& six = reinterpret_cast<const sockaddr_in6&>(from).sin6_addr;
    const bool is_four = IN6_IS_ADDR_V4MAPPED(&six);
    const std::span bytes(six.s6_addr);
    if (is_four) {
      std::copy(bytes.begin() + 12, bytes.end(), address.begin() + 12);
    } else {
      std::copy_n(bytes.begin(), kNetworkBytes, address.begin());
    }
    return address;
  }

  std::map<Name, std::weak_ptr<Client>> clients_;
};

// What a request uses. Keep it until the node has answered, even if the client leaves: otherwise a
// client could fill the node with requests that it abandons.
struct RequestShares {
  RequestShares(HttpBudgets& budgets, std::shared_ptr<HttpClients::Client> from)
      : client(std::move(from)),
        body(budgets.client_bodies, client->bodies),
        waiting(budgets.requests, client->requests) {}

  const std::shared_ptr<HttpClients::Client> client;
  Budget::Share body;
  Budget::Share waiting;
};

}  // namespace vesper::net
