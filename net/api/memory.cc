#include "net/api/memory.h"

#include <unistd.h>

#include <fstream>

#include "core/service/service.h"
#include "net/http/clients.h"

namespace vesper::net::api {

MemoryReport report_memory(const node::MemoryUse& node, const service::Service& service,
                           const HttpBudgets& budgets) {
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;  // the second number
  return {node,
          pages * static_cast<std::uint64_t>(::getpagesize()),
          {{"keys", node.keys},
           {"history", node.history + node.compacted},
           {"log", node.log},
           {"snapshots", node.snapshots + node.backups},
           {"requests", budgets.client_bodies.used() + budgets.peer_bodies.used()},
           {"replies", node.reads + service.result_memory() + budgets.replies.used()},
           {"watchers", service.stream_memory()}}};
}

}  // namespace vesper::net::api
