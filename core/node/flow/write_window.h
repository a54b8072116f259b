// Limits one member's writes in flight: those that the member has admitted but not yet applied.
// Entries in the Raft log can be neither reordered nor dropped, so the window admits only as much
// as the cluster completes in a short time. The window measures the time from admission to
// applying, and so adapts to the bottleneck, whether that is a link, a disk or a processor. The
// class Writes owns the window.
#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "core/node/api/store_options.h"

namespace vesper::node {

struct WriteCost {
  static constexpr std::uint64_t kLight = 4096;

  std::uint64_t bytes = 0;
  std::uint64_t scans = 0;  // kv::scan_cost

  // The cost as a single number, for comparing writes and queues.
  std::uint64_t weight() const { return bytes + scans; }
  bool is_light() const { return weight() < kLight; }
};

class WriteWindow {
 public:
  // The window holds the bytes that the cluster completes in this time, which exceeds the two round
  // trips of a write between regions.
  static constexpr Duration kBytesTime = Duration::milliseconds(300);
  // The window holds the scans that the cluster completes in this time. The time is shorter than
  // kBytesTime, because reads and keep-alives also wait for scans.
  static constexpr Duration kScansTime = Duration::milliseconds(100);

  explicit WriteWindow(const StoreOptions& options);

  struct Slot {
    Instant since;
    WriteCost used;  // the window's use at admission, including this write
  };
  // Whether the write `next` may be admitted. The oldest write in flight is not counted, so that
  // another write can be pipelined behind a large one.
  bool has_room(WriteCost next, WriteCost oldest) const;
  // Whether `next` may be admitted even if the window is full. A few light writes may.
  bool has_spare_room(WriteCost next) const {
    return next.is_light() && next.scans == 0 && light_ < least_.bytes / 16;
  }
  Slot take(WriteCost cost, Instant now);
  void give_back(WriteCost cost);
  void on_applied(const Slot& slot, WriteCost cost, Instant now);
  WriteCost used() const { return used_; }
  // A cautious estimate of the time until all writes in the window are applied.
  Duration drain_time() const;

  // --- Overload: the window was full for three rounds (see Round), and no longer grows ---

  void on_crowded();
  // Call it when no writes are queued any more, or the leader has changed.
  void end_overload(Instant now);
  // The usual time from a write's admission to its answer. Nullopt: there is no overload.
  std::optional<Duration> overload_latency() const;
  // Whether the writes in flight, plus queued writes of the total weight `waiting`, need more than
  // `time`. Always false if there is no overload.
  bool takes_longer(std::uint64_t waiting, Duration time) const;

  // `admitted`: the costs of the owner's writes in flight.
  void verify(const std::vector<WriteCost>& admitted) const;

 private:
  // A period of measurement. It ends when a write that was admitted during the period is applied.
  struct Round {
    Instant since;
    Duration length;
    std::uint64_t applied = 0;  // the weight of the writes that were applied in this round
    // Set if a write has found no room in this round. A round that is shorter than the target makes
    // the window grow, and so is not a sign of overload.
    std::optional<Duration> target;
  };
  WriteCost size() const;
  bool is_at_maximum() const { return used_.bytes >= most_.bytes || used_.scans >= most_.scans; }
  std::optional<Round> usual_round() const;

  const WriteCost least_;
  const WriteCost most_;
  WriteCost used_;
  std::uint64_t light_ = 0;  // the weight of the light writes in the window
  // The next two fields describe the last applied write. `passed_` is its cost plus the cost of the
  // writes that were ahead of it in the window.
  WriteCost passed_;
  Duration latency_;
  Round round_;
  std::vector<Round> crowded_;  // the last rounds with a full window, which show the throughput
};

}  // namespace vesper::node
