// The part of World that simulates limited link bandwidth, disk throughput and CPU speed.
#include <algorithm>
#include <utility>

#include "sim/world/world_impl.h"

namespace vesper::sim {

namespace {

constexpr Size kRealQueue{std::uint64_t{8} << 20};  // vesperd's send queue (net/peers/link.h)

// Schedules the event for the pipe's next finished item. Outdated events of the pipe need not be
// cancelled: they find no finished item, and do nothing.
void await_pipe(EventQueue& queue, const Machine& owner, Event event) {
  event.generation = owner.life;
  event.who = owner.id.value();
  if (event.at != Instant::never()) queue.push(event);
}

void await_uplink(EventQueue& queue, const Machine& from, MachineId to) {
  const Instant at = from.uplinks.at(to).pipe.next_at();
  await_pipe(queue, from, {.at = at, .what = to.value(), .kind = EventKind::kLinkPipe});
}

void await_disk(EventQueue& queue, const Machine& owner) {
  await_pipe(queue, owner, {.at = owner.disk_pipe.next_at(), .kind = EventKind::kDiskPipe});
}

}  // namespace

// --- Links ---

// As in vesperd, a send queue (lane) that overflows drops all its waiting frames, and one oversized
// frame does not count towards the queue's limit.
void WorldImpl::enqueue(Machine::Outgoing outgoing) {
  Machine& from = machine(outgoing.frame.source);
  const MachineId to = outgoing.frame.destination;
  const LinkSpec& link = links.config(from.id, to);
  auto& [pipe, long_frames] = from.uplinks[to];
  const node::Lane lane = outgoing.lane;
  const std::uint64_t bytes = outgoing.frame.bytes.size();
  const std::uint64_t room = (link.queue.value() == Size() ? kRealQueue : link.queue.value()).bytes;
  std::uint64_t& long_frame = long_frames[static_cast<std::size_t>(lane)];
  if (pipe.waiting_bytes(lane) == 0) long_frame = 0;
  if (bytes > room / 2) long_frame = std::max(long_frame, bytes);
  if (pipe.waiting_bytes(lane) + bytes > room + long_frame) {
    ++counts.overflows;
    pipe.drop_waiting(lane, [&](const auto& each) { lose(FrameStep::Kind::kNoRoom, each.frame); });
  }
  pipe.set_bandwidth(now, link.bandwidth.value());
  pipe.push(now, lane, bytes, std::move(outgoing));
  if (pipe.waiting_bytes(lane) == 0) return await_uplink(queue, from, to);
  ++counts.queued;
}

void WorldImpl::on_link_pipe(const Event& event) {
  Machine& from = *machines[event.who];
  if (from.life != event.generation) return;
  const MachineId to(event.what);
  std::optional<Machine::Outgoing> passed = from.uplinks.at(to).pipe.pop(now);
  if (!passed) return;
  await_uplink(queue, from, to);
  tell_frame_step({.kind = FrameStep::Kind::kDeparted, .queued = now - passed->sent_at},
                  passed->frame);
  const Duration delay = links.in_order(now, from.id, to, passed->lane, passed->delay);
  deliver_in(delay + passed->extra, std::move(passed->frame));
}

void WorldImpl::note_links_changed(const Fault& fault) {
  tell(fault);
  for (const auto& from : machines) {
    for (auto& [to, uplink] : from->uplinks) {
      uplink.pipe.set_bandwidth(now, links.config(from->id, to).bandwidth.value());
      await_uplink(queue, *from, to);
    }
  }
}

// --- Disks ---

void Machine::transfer(storage::DiskLane lane, std::uint64_t bytes, Duration then) {
  cpu.count_bytes(bytes);
  const Bandwidth throughput = disk.config().throughput.value();
  if (!throughput.is_limited()) return finish_in(lane, then);
  disk_pipe.set_bandwidth(world_.now, throughput);
  disk_pipe.push(world_.now, lane, bytes, {lane, then});
  await_disk(world_.queue, *this);
}

void WorldImpl::on_disk_pipe(const Event& event) {
  Machine& owner = *machines[event.who];
  if (owner.life != event.generation) return;
  const std::optional<Machine::Transfer> passed = owner.disk_pipe.pop(now);
  if (!passed) return;
  await_disk(queue, owner);
  owner.finish_in(passed->lane, passed->latency);
}

// --- Processors ---

void WorldImpl::charge_turn(Machine& machine) {
  const Duration cost = machine.cpu.end_turn(now, machine.real_node().counts().work);
  if (cost > Duration()) observers.tell<&WorldObserver::on_busy>(now, machine.member, cost);
}

void WorldImpl::drop_backlog(Machine& machine) {
  for (auto& uplink : machine.uplinks) {
    uplink.second.pipe.drop_all(
        [&](const auto& each) { lose(FrameStep::Kind::kDropped, each.frame); });
  }
  machine.disk_pipe = {};
  machine.cpu.reset();
}

}  // namespace vesper::sim
