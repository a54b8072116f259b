#include "net/api/monitor/memory.h"

#include <unistd.h>

#include <fstream>

#include "core/service/service.h"
#include "net/http/clients.h"

namespace vesper::net::api {

MemoryReport report_memory(const node::MemoryUse& node, const service::Service& service,
                           const HttpBudgets& budgets) {
  std::uint64_t mapped_pages = 0;
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> mapped_pages >> pages;
  return {node,
          pages * static_cast<std::uint64_t>(::getpagesize()),
          {{"keys", node.keys},
           {"history", node.history + node.compacted},
           {"log", node.log},
           {"snapshots", node.snapshots + node.backups},
           {"requests", budgets.client_bodies.used() + budgets.peer_bodies.used()},
           {"replies", node.reads + service.result_memory() + budgets.replies.used()},
           {"watchers", service.stream_memory()}},
          mapped_pages * static_cast<std::uint64_t>(::getpagesize())};
}

}  // namespace vesper::net::api
