// GET /metrics, in the text format of Prometheus. A metric has etcd's name if it means the same.
#pragma once

#include "net/api/etcd/calls.h"
#include "net/api/monitor/memory.h"
#include "net/io/threads.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::api {

struct ThreadLoads {
  std::chrono::nanoseconds event_loop{};  // its CPU time
  std::vector<io::Threads::Load> io = {};
};

HttpReply metrics_reply(const Runtime& runtime, const etcd::Calls::Totals& calls,
                        std::size_t connections, const MemoryReport& memory = {},
                        const ThreadLoads& threads = {});

}  // namespace vesper::net::api
