// The links between machines: how each direction delays, loses or changes frames, and which ones
// are cut or clogged. Links only keeps state and draws random values; World keeps the frames in
// flight.
#pragma once

#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/random.h"
#include "core/base/types.h"
#include "core/node/api/lane.h"
#include "sim/world/config.h"
#include "sim/world/machine_id.h"

namespace vesper::sim {

class Links {
 public:
  explicit Links(const WorldConfig& config);

  // What happens to the next frame: when each copy arrives. No copies: it is lost.
  struct Arrivals {
    std::size_t copies = 0;
    bool is_lost_in_burst = false;
    bool is_retransmitted = false;
    std::array<Duration, 2> after;
  };
  Arrivals draw(Instant now, MachineId from, MachineId to, ByteView frame = {});
  // From now on, a frame that is lost at random is sent again, as by TCP, and so only comes late.
  void retransmit_losses() { retransmits_ = true; }
  // The delay of a frame that leaves now, if it must not overtake the last one of its lane.
  Duration in_order(Instant now, MachineId from, MachineId to, node::Lane lane, Duration delay);
  // If the next copy is to be corrupted: the random stream for that. Otherwise nullptr.
  RandomStream* draw_corruption(MachineId from, MachineId to);
  // The stream that decides whether an old frame is replayed after this one, and chooses it.
  RandomStream& replays(MachineId from, MachineId to) { return at(from, to).replays; }
  const LinkSpec& config(MachineId from, MachineId to) const { return at(from, to).config; }

  // Whether this direction is neither cut nor partitioned.
  bool has_route(MachineId from, MachineId to) const;
  bool is_unplugged(MachineId machine) const { return unplugged_[machine.value()]; }
  bool passes(MachineId from, MachineId to) const {
    return has_route(from, to) && !is_unplugged(from) && !is_unplugged(to);
  }
  bool is_clogged(MachineId from, MachineId to) const { return at(from, to).is_clogged; }
  // Whether the next frame is one of many in a row that are lost by number.
  bool is_silent(MachineId from, MachineId to) const;
  // When an interceptor last let a frame pass, and when it last dropped, held or long delayed one.
  struct Intercepted {
    std::optional<Instant> passed;
    std::optional<Instant> withheld;
  };
  Intercepted& intercepted(MachineId from, MachineId to) { return at(from, to).intercepted; }
  const Intercepted& intercepted(MachineId from, MachineId to) const {
    return at(from, to).intercepted;
  }

  // Each returns whether it changed anything.
  bool partition(const std::vector<std::vector<MachineId>>& groups);
  bool cut(MachineId from, MachineId to) { return !std::exchange(at(from, to).is_cut, true); }
  bool mend(MachineId from, MachineId to) { return std::exchange(at(from, to).is_cut, false); }
  bool heal();
  bool set_unplugged(MachineId machine, bool is_out) {
    return std::exchange(unplugged_[machine.value()], is_out) != is_out;
  }
  bool clog(MachineId from, MachineId to) { return !std::exchange(at(from, to).is_clogged, true); }
  bool unclog(MachineId from, MachineId to) {
    return std::exchange(at(from, to).is_clogged, false);
  }
  // A link never gets more bandwidth than it began with, and keeps its queue.
  bool set_all(const LinkSpec& config);
  bool set(MachineId from, MachineId to, LinkSpec config);

 private:
  struct Link {
    LinkSpec config;
    RandomStream delays;
    RandomStream drops;
    RandomStream duplicates;
    RandomStream bursts;
    RandomStream corruptions;
    RandomStream replays;
    std::vector<FrameSpan> lost;
    std::uint64_t sent = 0;
    std::size_t lost_before = 0;  // number of spans that are over
    bool is_cut = false;
    bool is_clogged = false;
    // For burst losses: the current state, and when it ends. It begins with the first frame.
    bool is_bad = false;
    std::optional<Instant> state_until;
    Bandwidth bandwidth_max = config.bandwidth.value();
    std::array<Instant, 2> last_arrival{};  // by lane
    Intercepted intercepted{};
  };
  std::optional<Duration> time_to_retransmit(Link& link, Parts lost) const;
  static bool is_lost_by_number(Link& link);
  static bool is_lost_in_burst(Instant now, Link& link);
  Link& at(MachineId from, MachineId to) { return links_[from.value() * nodes_ + to.value()]; }
  const Link& at(MachineId from, MachineId to) const {
    return links_[from.value() * nodes_ + to.value()];
  }

  std::uint32_t nodes_;
  bool retransmits_ = false;
  std::vector<Link> links_;
  std::vector<std::uint32_t> group_of_;           // by machine
  std::array<bool, limits::kNodes> unplugged_{};  // likewise
};

}  // namespace vesper::sim
