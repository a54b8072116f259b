// Limits the size of a request. Only the member that receives a request from a client checks it
// against the configured limits. When members apply the log, they all use the fixed limits of
// widest(). So members with different settings reach the same state.
#pragma once

#include <algorithm>

#include "core/base/limits.h"

namespace vesper {

struct RequestLimits {
  std::size_t bytes = limits::kRequestBytes;  // a request's maximum size in etcd's encoding
  std::size_t operations = limits::kTransactionOperations;

  static constexpr RequestLimits widest() {
    return {limits::kRequestBytesMax, limits::kTransactionOperationsMax};
  }

  // The limit on the total number of compares and operations in a transaction. It always allows a
  // transaction whose compare, success and failure lists each have `operations` elements.
  constexpr std::size_t parts() const {
    return std::max(limits::kTransactionParts, 3 * operations);
  }
  // The size limit of a request in vesper's own encoding, in which each compare or operation may be
  // a little longer than in etcd's encoding.
  constexpr std::size_t operation_bytes() const {
    return std::min(bytes + 32 * parts(), limits::kOperationBytesMax);
  }
  // The size limit of a gRPC message. It exceeds `bytes`, so that a slightly oversized request is
  // still read, and gets etcd's error instead of gRPC's.
  constexpr std::size_t message_bytes() const { return bytes + std::size_t{512} * 1024; }
};

static_assert(RequestLimits().operation_bytes() == limits::kOperationBytes);

}  // namespace vesper
