// The open connections of one server by ticket, with their deadlines. The object of a closed
// connection is kept until the round ends (EventLoop::Source). HttpServer owns it.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <queue>
#include <unordered_map>
#include <vector>

#include "net/http/connection.h"

namespace vesper::net {

class HttpConnections {
 public:
  HttpConnections() = default;
  HttpConnections(const HttpConnections&) = delete;
  HttpConnections& operator=(const HttpConnections&) = delete;

  // Adds the connection that `make` creates for the next ticket.
  using Make = std::function<std::unique_ptr<HttpConnection>(HttpTicket)>;
  HttpConnection& add(const Make& make);
  // nullptr: the connection has ended.
  HttpConnection* find(HttpTicket ticket) const;
  // Returns another connection with each call, and so all of them in turn; nullptr: there is none.
  HttpConnection* sweep();
  template <class Visit>
  void for_each(Visit visit) {
    for (const auto& [id, connection] : open_) visit(*connection);
  }
  void end(HttpConnection& connection);
  // Sends what it can without waiting, and closes all.
  void end_all();
  // Deletes the connections that have ended.
  void end_round() { ended_.clear(); }

  // Replaces the deadline; the new one may be earlier or later. kNever: none.
  void set_deadline(HttpConnection& connection, LoopTime deadline);
  // Not later than the earliest deadline.
  LoopTime next_deadline() const { return armed_.empty() ? kNever : armed_.top().at; }
  // Returns the next connection whose deadline has passed; nullptr: none.
  HttpConnection* take_late(LoopTime now);

  std::size_t live() const { return open_.size(); }

 private:
  // A later deadline does not change the queue: an entry that comes up too early is put back. So a
  // request costs nothing here, and a connection has one valid entry and few stale ones.
  struct Armed {
    LoopTime at;
    HttpTicket ticket;
    bool operator>(const Armed& other) const { return at > other.at; }
  };

  std::unordered_map<std::uint64_t, std::unique_ptr<HttpConnection>> open_;  // by ticket
  std::uint64_t last_ = 0;                                                   // ticket
  std::uint64_t swept_next_ = 0;                                             // ticket
  std::vector<std::unique_ptr<HttpConnection>> ended_;
  std::priority_queue<Armed, std::vector<Armed>, std::greater<>> armed_;
};

}  // namespace vesper::net
