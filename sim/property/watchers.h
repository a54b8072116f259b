// Holds the open watches of one client of a property test. Each watch buffers the changes that the
// client's program has not taken yet.
#pragma once

#include <map>

#include "sim/clients/watch_stream.h"
#include "sim/property/values.h"

namespace vesper::property {

class Watchers {
 public:
  // How far the program has consumed a watch of `prefix`: it still needs the changes with a
  // revision above `after`.
  struct Position {
    std::string prefix;
    Revision after = 0;
  };

  // This object must live until its client crashes, because `library` holds callbacks into it.
  // `on_news` is called when has_news() may have changed.
  Watchers(sim::Client& library, std::function<void()> on_news)
      : library_(library), on_news_(std::move(on_news)) {}

  Client::Watch open(Position position);
  void close(Client::Watch watch);
  void close_all();

  // Throws std::invalid_argument unless the watch is open.
  Position position_of(Client::Watch watch) const;
  bool has_news(Client::Watch watch) const;
  // Removes and returns the buffered changes. If there are none and the member has ended or refused
  // the watch, throws Compacted or Rejected. Requires: the watch is open.
  std::vector<KeyValue> take(Client::Watch watch);
  // The call id of the stream that all watches share. Requires: a watch has been opened.
  std::uint64_t call() const { return stream_->call(); }

 private:
  struct Open {
    Position position;
    std::uint64_t number = 0;  // the watcher's number in stream_
    std::vector<KeyValue> changes;
    Revision compacted = 0;
  };

  void on_reply(const service::Reply& reply);

  sim::Client& library_;
  const std::function<void()> on_news_;
  std::optional<sim::WatchStream> stream_;  // created with the first watch
  std::map<Client::Watch, Open> open_;
};

}  // namespace vesper::property
