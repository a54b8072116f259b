// What the judge (judge.h) must know about a call that came as an HTTP request instead of over
// gRPC: to /v3, /kv, /watch or /request. The call of the service does not show these facts.
#pragma once

#include <optional>

#include "core/store/operation.h"

namespace vesper::sim {

struct HttpCall {
  // The route /watch begins with a read of its own, whose result the program never gets.
  bool is_read_of_watch_route = false;
  // The revision after which that request asks to watch. The route answers 410 and opens no watcher
  // if its read finds a lower revision.
  std::optional<kv::Revision> after;
};

}  // namespace vesper::sim
