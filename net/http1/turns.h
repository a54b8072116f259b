// The requests that wait until their long body may be read. Clients take turns, however many
// requests each has. Of one client's requests the newest comes first: under overload, one that has
// waited long would be answered too late anyway. Patient requests (HttpHandler::is_patient) follow,
// oldest first. HttpServer owns it.
#pragma once

#include <list>
#include <map>

#include "net/http/transport.h"

namespace vesper::net {

class Turns {
 public:
  bool empty() const { return clients_.empty(); }

  // Remove the connection before it ends.
  void add(const Transport& connection, bool is_patient = false) {
    const auto [client, is_new] = by_client_.try_emplace(connection.client().get());
    if (is_new) client->second = clients_.emplace(clients_.end());
    Waiting& waiting = *client->second;
    by_connection_.emplace(
        &connection, waiting.insert(is_patient ? waiting.begin() : waiting.end(), &connection));
  }

  void remove(const Transport& connection) {
    const auto client = by_client_.find(connection.client().get());
    client->second->erase(by_connection_.extract(&connection).mapped());
    if (!client->second->empty()) return;
    clients_.erase(client->second);
    by_client_.erase(client);
  }

  // Offers the turn to the next clients, at most `offers` of them. Removes and returns the request
  // that takes it; nullptr: none does.
  template <class Takes>
  const Transport* give(std::size_t offers, Takes takes) {
    for (auto client = clients_.begin(); client != clients_.end() && offers-- > 0; ++client) {
      const Transport* const next = client->back();
      if (!takes(*next)) continue;
      clients_.splice(clients_.end(), clients_, client);
      remove(*next);
      return next;
    }
    return nullptr;
  }

 private:
  using Waiting = std::list<const Transport*>;  // of one client, served from the back; never empty
  std::list<Waiting> clients_;                  // in the order of their turns
  std::map<const HttpClients::Client*, std::list<Waiting>::iterator> by_client_;
  std::map<const Transport*, Waiting::iterator> by_connection_;
};

}  // namespace vesper::net
