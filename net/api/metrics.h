// GET /metrics, in the text format of Prometheus. A metric has etcd's name if it means the same.
#pragma once

#include "net/api/etcd/calls.h"
#include "net/api/memory.h"

namespace vesper::net {
class Runtime;
}

namespace vesper::net::api {

HttpReply metrics_reply(const Runtime& runtime, const etcd::Calls::Totals& calls,
                        std::size_t connections, const MemoryReport& memory = {});

}  // namespace vesper::net::api
