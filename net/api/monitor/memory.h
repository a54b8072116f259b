// Breaks down the process's memory use, for /status and /metrics. All figures are bytes.
#pragma once

#include <string_view>
#include <vector>

#include "core/node/api/memory_use.h"

namespace vesper::service {
class Service;
}

namespace vesper::net {
struct HttpBudgets;
}

namespace vesper::net::api {

struct MemoryReport {
  node::MemoryUse node;
  std::uint64_t resident = 0;  // the resident set size, from the kernel
  std::vector<std::pair<std::string_view, std::uint64_t>> accounts;
  std::uint64_t address_space = 0;
};
MemoryReport report_memory(const node::MemoryUse& node, const service::Service& service,
                           const HttpBudgets& budgets);

}  // namespace vesper::net::api
