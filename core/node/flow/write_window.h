// Limits the writes of one member that are in flight: admitted, and not yet applied here. What is
// in the log can be neither reordered nor dropped, so the window holds only what the cluster
// completes in a short time. The window measures the time from admission to applying, and so
// follows the slowest of links, disks and processors. The class Writes owns it.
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

  // One measure, to compare writes and queues.
  std::uint64_t weight() const { return bytes + scans; }
  bool is_light() const { return weight() < kLight; }
};

class WriteWindow {
 public:
  // The window holds the bytes that the cluster completes in this time, which exceeds the two round
  // trips of a write between regions.
  static constexpr Duration kBytesTime = Duration::milliseconds(300);
  // The time for scans is shorter, because reads and keep-alives also wait for scans.
  static constexpr Duration kScansTime = Duration::milliseconds(100);

  explicit WriteWindow(const StoreOptions& options);

  struct Slot {
    Instant since;
    WriteCost used;  // the window's use at admission, including this write
  };
  // The oldest write does not count, so that the next is always on its way behind a large one.
  bool has_room(WriteCost next, WriteCost oldest) const;
  // A few light writes fit into a full window.
  bool has_spare_room(WriteCost next) const {
    return next.is_light() && next.scans == 0 && light_ < least_.bytes / 16;
  }
  Slot take(WriteCost cost, Instant now);
  void give_back(WriteCost cost);
  void on_applied(const Slot& slot, WriteCost cost, Instant now);
  WriteCost used() const { return used_; }
  // A cautious estimate of the time until all its bytes are applied.
  Duration drain_time() const;

  // --- Overload: writes have found no room for three rounds, and the window no longer grows ---

  void on_crowded();
  // The queues have run empty, or the leader has changed.
  void end_overload(Instant now);
  // From the admission of a write to its answer. Nullopt: there is no overload.
  std::optional<Duration> overload_latency() const;
  // Whether, in an overload, the window and the weight `waiting` behind it need more than `time`.
  bool takes_longer(std::uint64_t waiting, Duration time) const;

  // `admitted`: the costs of the writes that the owner has on their way.
  void verify(const std::vector<WriteCost>& admitted) const;

 private:
  // A round lasts until a write that was admitted in it is applied.
  struct Round {
    Instant since;
    Duration length;
    std::uint64_t applied = 0;  // their weight
    // Set if a write has found no room. The window still grows after a shorter round.
    std::optional<Duration> target;
  };
  WriteCost size() const;
  bool is_at_most() const { return used_.bytes >= most_.bytes || used_.scans >= most_.scans; }
  std::optional<Round> usual_round() const;

  const WriteCost least_;
  const WriteCost most_;
  WriteCost used_;
  std::uint64_t light_ = 0;  // the weight of the light writes in the window
  // The last applied write: its cost together with the writes ahead of it, and its latency.
  WriteCost passed_;
  Duration latency_;
  Round round_;
  std::vector<Round> crowded_;  // the last rounds that show the capacity
};

}  // namespace vesper::node
