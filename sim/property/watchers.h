// The open watches of one client, each with the changes that its program has not taken yet.
#pragma once

#include <map>

#include "sim/clients/watch_stream.h"
#include "sim/property/values.h"

namespace vesper::property {

class Watchers {
 public:
  // What a watch is yet to give to its program.
  struct Position {
    std::string prefix;
    Revision after = 0;
  };

  // It must last until the client crashes. `on_news` is called when has_news() may have changed.
  Watchers(sim::Client& library, std::function<void()> on_news)
      : library_(library), on_news_(std::move(on_news)) {}

  Client::Watch open(Position position);
  void close(Client::Watch watch);
  void close_all();

  // Throws std::invalid_argument unless the watch is open. The others require that it is.
  Position position_of(Client::Watch watch) const;
  bool has_news(Client::Watch watch) const;
  // After the last changes of a watch that has ended, it throws the reason.
  std::vector<KeyValue> take(Client::Watch watch);
  // Of the stream.
  std::uint64_t call() const { return stream_->call(); }

 private:
  struct Open {
    Position position;
    std::uint64_t number = 0;  // in the stream
    std::vector<KeyValue> changes;
    Revision compacted = 0;
  };

  void on_reply(const service::Reply& reply);

  sim::Client& library_;
  const std::function<void()> on_news_;
  std::optional<sim::WatchStream> stream_;  // from the first watch on
  std::map<Client::Watch, Open> open_;
};

}  // namespace vesper::property
