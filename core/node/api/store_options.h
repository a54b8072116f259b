// The limits and times of a node's store. Nodes of one cluster may have different ones.
#pragma once

#include "core/base/request_limits.h"
#include "core/base/time.h"

namespace vesper::node {

struct StoreOptions {
  // Writes that this node takes must not raise kv::Store::memory above this.
  std::uint64_t memory_max = limits::kStoreMemory;
  // As a leader, it compacts history that is larger or older. A time of zero: of any age.
  std::uint64_t history_memory_max = limits::kHistoryMemory;
  Duration history_time = Duration::seconds(600);
  // A Call is answered within this time. It includes the wait for a leader.
  Duration call_timeout = Duration::seconds(7);
  // The work of one turn (kv::Work), for writing and for reading; not 0.
  std::uint64_t slice_keys = limits::kSliceKeys;
  // The time until the next turn, if work is left and no input comes.
  Duration slice_pause;
  // Of the whole process, in bytes (core/base/memory_plan.h); 0: none.
  std::uint64_t memory_limit = 0;
  // For the requests that this node takes; from 1 to limits::kRequestBytesMax and
  // limits::kTransactionOperationsMax.
  std::uint64_t request_bytes_max = limits::kRequestBytes;
  std::uint64_t transaction_operations_max = limits::kTransactionOperations;

  RequestLimits request_limits() const {
    return {static_cast<std::size_t>(request_bytes_max),
            static_cast<std::size_t>(transaction_operations_max)};
  }
  // It also compacts, now and then, all but this many revisions; 0: it does not.
  std::uint64_t history_revisions = 0;
  // Between two notices to a quiet watcher that wants them. Zero: about call_timeout.
  Duration progress_interval;
  // As a leader, it checkpoints each lease that was not renewed for so long. Zero: it checkpoints
  // only while leaders keep changing (core/node/driver/lease_timers.h).
  Duration lease_checkpoint_interval;
  // etcd's quota for keys and history together, counted like a SizeLimit; 0: none.
  std::uint64_t quota = 0;
  // False: etcd's flags have set history_time, so watchers get no warning of it, as in etcd.
  bool is_history_time_own = true;

  // Only the simulator changes the rest. None may be 0.
  // For history_revisions. A watcher that reconnects needs time, however few are to be kept.
  Duration revision_count_interval = Duration::seconds(300);
  std::size_t unapplied_bytes_max = limits::kUnappliedBytes;
  std::size_t waiting_write_bytes_max = limits::kWaitingWriteBytes;
  std::size_t forwarded_bytes_max = limits::kInflightBytes;
  std::size_t waiting_keep_alives_max = limits::kWaitingKeepAlives;
  std::size_t lease_batch = limits::kLeaseBatch;
  std::size_t long_reads_max = limits::kLongReads;
};

}  // namespace vesper::node
