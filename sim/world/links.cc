#include "sim/world/links.h"

#include <algorithm>

#include "sim/world/draws.h"

namespace vesper::sim {

namespace {

// Without the settings that do nothing.
LinkSpec in_effect(LinkSpec link) {
  if (link.burst.drop.value() == Parts()) link.burst = {};
  if (link.replay.value() == Parts()) link.replay_age = {};
  return link;
}

}  // namespace

Links::Links(const WorldConfig& config)
    : nodes_(config.all_nodes()), group_of_(config.all_nodes(), 0) {
  const Random random(config.seed);
  for (std::uint32_t from = 0; from < nodes_; ++from) {
    for (std::uint32_t to = 0; to < nodes_; ++to) {
      const std::pair<NodeId, NodeId> ends{from, to};
      links_.push_back({.config = own_or(config.links, ends, config.network),
                        .delays = {random, {Purpose::kLinkDelay, from, to}},
                        .drops = {random, {Purpose::kLinkDrop, from, to}},
                        .duplicates = {random, {Purpose::kLinkDuplicate, from, to}},
                        .bursts = {random, {Purpose::kLinkBurst, from, to}},
                        .corruptions = {random, {Purpose::kLinkCorrupt, from, to}},
                        .replays = {random, {Purpose::kLinkReplay, from, to}},
                        .lost = own_or(config.lost_frames, ends, {})});
    }
  }
}

Links::Arrivals Links::draw(Instant now, MachineId from, MachineId to, ByteView frame) {
  Link& link = at(from, to);
  Arrivals arrivals;
  if (is_lost_by_number(link) || !passes(from, to)) return arrivals;
  std::optional<Duration> late = Duration();
  if (happens(link.config.drop, link.drops))
    late = time_to_retransmit(link, link.config.drop.value());
  if (!late) return arrivals;
  const Size longest = link.config.drop_above.value();
  if (longest != Size() && frame.size() > longest.bytes) return arrivals;
  if (link.config.drop_bulk.value() != Parts() && node::lane_of(frame) == node::Lane::kBulk &&
      happens(link.config.drop_bulk, link.drops))
    return arrivals;
  arrivals.is_lost_in_burst = is_lost_in_burst(now, link);
  if (arrivals.is_lost_in_burst) late = time_to_retransmit(link, link.config.burst.drop.value());
  if (!late) return arrivals;
  arrivals.is_retransmitted = *late > Duration();
  arrivals.after[arrivals.copies++] = *late + draw_delay(link.config.delay, link.delays);
  if (happens(link.config.duplicate, link.duplicates)) {
    arrivals.after[arrivals.copies++] = draw_delay(link.config.delay, link.delays);
  }
  return arrivals;
}

// The sender notices a loss after a round trip, and waits twice as long after each further one.
// Nothing: the frame stays lost, because the connection has timed out.
std::optional<Duration> Links::time_to_retransmit(Link& link, Parts lost) const {
  constexpr int kRetransmissions = 5;
  Duration waited;
  for (int i = 0; retransmits_ && i < kRetransmissions; ++i) {
    waited = waited + mean_of(link.config.delay) * (2 << i);
    if (!happens(lost, link.drops)) return waited;
  }
  return std::nullopt;
}

Duration Links::in_order(Instant now, MachineId from, MachineId to, node::Lane lane,
                         Duration delay) {
  Instant& last = at(from, to).last_arrival[static_cast<std::size_t>(lane)];
  last = std::max(last, now + delay);
  return last - now;
}

bool Links::is_lost_by_number(Link& link) {
  if (link.lost.empty()) return false;
  ++link.sent;
  while (link.lost_before < link.lost.size() && link.lost[link.lost_before].last < link.sent) {
    ++link.lost_before;
  }
  return link.lost_before < link.lost.size() && link.lost[link.lost_before].first <= link.sent;
}

bool Links::is_lost_in_burst(Instant now, Link& link) {
  const BurstSpec& burst = link.config.burst;
  if (burst.drop.value() == Parts()) return false;
  const Duration mean_good = burst.mean_good.value();
  const Duration mean_bad = burst.mean_bad.value();
  // After a long silence, start again instead of drawing all the states in between.
  const Duration round = mean_good + mean_bad;
  if (!link.state_until || now - *link.state_until > round * 100) {
    link.is_bad = false;
    link.state_until = now + exponential(link.bursts, mean_good);
  }
  while (*link.state_until <= now) {
    link.is_bad = !link.is_bad;
    link.state_until = *link.state_until +
                       exponential(link.bursts, link.is_bad ? mean_bad : mean_good) +
                       Duration::nanoseconds(1);
  }
  return link.is_bad && happens(burst.drop, link.bursts);
}

RandomStream* Links::draw_corruption(MachineId from, MachineId to) {
  Link& link = at(from, to);
  return happens(link.config.corrupt, link.corruptions) ? &link.corruptions : nullptr;
}

bool Links::has_route(MachineId from, MachineId to) const {
  return group_of_[from.value()] == group_of_[to.value()] && !at(from, to).is_cut;
}

bool Links::is_silent(MachineId from, MachineId to) const {
  constexpr std::uint64_t kMany = 10;  // an election takes several frames; few losses only delay it
  const Link& link = at(from, to);
  const std::uint64_t next = link.sent + 1;
  return std::any_of(link.lost.begin(), link.lost.end(), [next](const FrameSpan& span) {
    return span.first <= next && next <= span.last && span.last - span.first >= kMany;
  });
}

bool Links::partition(const std::vector<std::vector<MachineId>>& groups) {
  const std::vector<std::uint32_t> before = group_of_;
  for (std::uint32_t node = 0; node < nodes_; ++node) group_of_[node] = nodes_ + node;  // alone
  for (std::uint32_t group = 0; group < groups.size(); ++group) {
    for (const MachineId node : groups[group]) group_of_[node.value()] = group;
  }
  for (std::uint32_t a = 0; a < nodes_; ++a) {
    for (std::uint32_t b = 0; b < a; ++b) {
      if ((before[a] == before[b]) != (group_of_[a] == group_of_[b])) return true;
    }
  }
  return false;
}

bool Links::heal() {
  bool is_change = false;
  for (std::uint32_t& group : group_of_)
    is_change |= std::exchange(group, group_of_[0]) != group_of_[0];
  for (Link& link : links_) is_change |= std::exchange(link.is_cut, false);
  return is_change;
}

bool Links::set_all(const LinkSpec& config) {
  bool is_change = false;
  for (std::uint32_t from = 0; from < nodes_; ++from) {
    for (std::uint32_t to = 0; to < nodes_; ++to)
      is_change |= set(MachineId(from), MachineId(to), config);
  }
  return is_change;
}

bool Links::set(MachineId from, MachineId to, LinkSpec config) {
  Link& link = at(from, to);
  config.bandwidth = slower_of(config.bandwidth.value(), link.bandwidth_max);
  config.queue = link.config.queue;
  // Otherwise a fault's long delay would hold up frames that are sent after its end.
  if (link.config.delay != config.delay) link.last_arrival = {};
  if (link.config.burst != config.burst) link.state_until.reset();
  return in_effect(std::exchange(link.config, config)) != in_effect(config) && from != to;
}

}  // namespace vesper::sim
