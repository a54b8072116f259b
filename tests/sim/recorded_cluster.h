// A small simulated cluster whose nodes record their lives, as vesperd does.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "core/node/node.h"
#include "core/record/recorder.h"
#include "tests/core/memory_room.h"
#include "tests/storage/memory_disk.h"

namespace vesper::sim::recorded_cluster {

using vesper::testing::MemoryDisk;
using vesper::testing::MemoryRoom;

inline constexpr std::uint32_t kNodes = 3;
inline constexpr std::size_t kRoom = 16 * 1024 * 1024;
inline constexpr const char* kProgram = "test";
inline constexpr const char* kSources = "0123456789abcdef";

struct Post {
  NodeId to;
  SharedBytes frame;
};

// The clocks of a machine.
struct Clocks {
  Duration uptime = Duration::seconds(1);  // at the world's time 0
  std::int64_t drift_ppm = 0;
  Duration wall_error;
};

// One life of a node, recorded or not.
class Life final : public node::Clock,
                   public node::Network,
                   public node::Clients,
                   public node::Observer {
 public:
  Life(NodeId id, MemoryDisk& disk, const Instant& time, MemoryRoom* room, Clocks clocks)
      : id_(id), disk_(disk), time_(time), clocks_(clocks) {
    config_.id = id;
    config_.cluster_size = kNodes;
    config_.clock_origin = Duration::seconds(1'800'000'000) + clocks.wall_error + (time - now());
    config_.listen_intervals = 0;  // leaves the short runs time for requests
    config_.wal.segment_bytes = 64 * 1024;
    config_.snapshots.entries = 40;
    config_.snapshots.trailing_entries = 5;
    config_.check_interval = Duration::milliseconds(300);
    const node::Environment environment{*this, *this, disk, *this, *this, Random(id.value() + 1)};
    if (room != nullptr) {
      recorder_ = std::make_unique<node::Recorder>(
          *room, node::Recorder::Life{kProgram, kSources, config_, environment});
    }
    node_ = std::make_unique<node::Node>(config_, given(environment));
    const Status opened = node_->open();
    if (recorder_) recorder_->opened(opened);
    REQUIRE(opened.ok());
    see();
  }

  void on_frame(const SharedBytes& frame) {
    std::vector<std::byte> bytes(frame.view().begin(), frame.view().end());
    if (turns_ >= alter_frame_from && altered_in == 0) {
      bytes.back() ^= std::byte{1};
      altered_in = turns_ + 1;  // the turn that handles it
    }
    if (recorder_) recorder_->on_message(SharedBytes::copy_of(bytes));
    node_->on_message(frame);
  }
  void ask(const node::Request& request) {
    const RequestId id(++requests_);
    if (recorder_) recorder_->on_request(id, request);
    node_->on_request(id, request);
  }
  void take_turn() {
    for (const auto lane : {storage::DiskLane::kLog, storage::DiskLane::kBackground}) {
      while (disk_.has_work(lane)) {
        auto done = disk_.step(lane);
        if (!done) continue;
        if (recorder_) recorder_->on_disk_done(*done);
        node_->on_disk_done(std::move(*done));
      }
    }
    ++turns_;
    if (recorder_) recorder_->begin_turn();
    node_->run_turn();
    see();
  }
  void end() {
    if (recorder_) recorder_->end();
  }

  node::NodeView view() const { return node_->view(); }
  std::vector<Post> take_posts() { return std::exchange(posts_, {}); }
  std::uint64_t turns() const { return turns_; }
  std::uint64_t answers() const { return answers_; }

  // The first frame or answer from this turn on is recorded with a change.
  std::uint64_t alter_frame_from = UINT64_MAX;
  std::uint64_t alter_answer_from = UINT64_MAX;
  // The turn of that change.
  std::uint64_t altered_in = 0;

  Instant now() const override {
    return time_ + clocks_.uptime + (time_ - Instant()) * clocks_.drift_ppm / 1'000'000;
  }
  void send(NodeId to, ByteView frame) override {
    posts_.push_back({to, SharedBytes::copy_of(frame)});
  }
  void meet(const node::AddressRecord&) override {}
  // If the node is recorded, each answer comes here twice: from the node, then from the recorder.
  void answer(RequestId request, const node::Answer& answer) override {
    if (clients_ == nullptr || passes_) {
      ++answers_;
      return;
    }
    node::Answer told = answer;
    if (turns_ >= alter_answer_from && altered_in == 0) {
      told = node::Unknown();
      altered_in = turns_;
    }
    passes_ = true;
    clients_->answer(request, told);
    passes_ = false;
  }

 private:
  node::Environment given(const node::Environment& environment) {
    if (!recorder_) return environment;
    const node::Environment recorded = recorder_->environment();
    clients_ = &recorded.clients;
    return {recorded.clock, recorded.network,  recorded.disk,
            *this,          recorded.observer, recorded.random};
  }
  void see() {
    const node::NodeView view = node_->view();
    const Instant deadline = node_->next_deadline();
    if (recorder_) recorder_->seen(view, deadline);
  }

  NodeId id_;
  MemoryDisk& disk_;
  const Instant& time_;
  Clocks clocks_;
  node::NodeConfig config_;
  node::Clients* clients_ = nullptr;
  bool passes_ = false;
  std::unique_ptr<node::Recorder> recorder_;
  std::unique_ptr<node::Node> node_;
  std::vector<Post> posts_;
  std::uint64_t turns_ = 0;
  std::uint64_t requests_ = 0;
  std::uint64_t answers_ = 0;
};

struct Setup {
  std::uint32_t recorded = 1;  // the nodes below this id
  Duration latency;
  std::array<Clocks, kNodes> clocks;
};

class World {
 public:
  explicit World(std::size_t room = kRoom, Setup setup = {})
      : room_bytes_(room), setup_(setup), disks_(kNodes) {
    for (std::uint32_t id = 0; id < kNodes; ++id) start(id);
  }

  void start(std::uint32_t id) {
    kill(id);
    MemoryRoom* const room =
        id < setup_.recorded ? &rooms_[id].emplace_back(room_bytes_, 4096) : nullptr;
    lives_[id] = std::make_unique<Life>(NodeId(id), disks_[id], time_, room, setup_.clocks[id]);
  }
  void reboot(std::uint32_t id, Clocks clocks) {
    setup_.clocks[id] = clocks;
    start(id);
  }
  void kill(std::uint32_t id) {
    lives_[id].reset();
    disks_[id] = disks_[id].after_crash([](std::size_t) { return true; });
  }
  // Each node takes one turn per millisecond. Every fourth millisecond there are requests.
  void run(int milliseconds) {
    for (int i = 0; i < milliseconds; ++i) {
      time_ = time_ + Duration::milliseconds(1);
      if (++steps_ % 4 == 0) ask();
      for (std::uint32_t id = 0; id < kNodes; ++id) take_turn(id);
      for (std::uint32_t id = 0; id < kNodes; ++id) deliver(id);
    }
  }
  std::uint32_t leader() const {
    std::uint32_t id = 0;
    while (id < kNodes && !(runs(id) && lives_[id]->view().role == node::Role::kLeader)) ++id;
    REQUIRE(id < kNodes);
    return id;
  }
  // Of node 0.
  Life& recorded() { return *lives_[0]; }
  MemoryRoom& room() { return rooms_[0].back(); }
  ByteView file() const { return rooms_[0].back().file(); }
  // All recordings, by node and then by life.
  std::vector<ByteView> files() const {
    std::vector<ByteView> all;
    for (const auto& of_node : rooms_) {
      for (const MemoryRoom& each : of_node) all.push_back(each.file());
    }
    return all;
  }

  // kNodes: no node.
  std::uint32_t paused = kNodes;
  std::uint32_t cut_off = kNodes;
  std::uint32_t clogged = kNodes;  // frames to this node wait

 private:
  bool runs(std::uint32_t id) const { return lives_[id] != nullptr && id != paused; }
  void take_turn(std::uint32_t id) {
    if (!runs(id)) return;
    lives_[id]->take_turn();
    for (Post& post : lives_[id]->take_posts()) {
      if (id != cut_off && post.to.value() != cut_off)
        inboxes_[post.to.value()].emplace_back(time_ + setup_.latency, std::move(post.frame));
    }
  }
  void deliver(std::uint32_t id) {
    if (id == paused || id == clogged) return;
    auto& inbox = inboxes_[id];
    for (; !inbox.empty() && inbox.front().first <= time_; inbox.pop_front()) {
      if (runs(id)) lives_[id]->on_frame(inbox.front().second);
    }
  }
  void ask() {
    if (!runs(0)) return;
    const std::string key = "k" + std::to_string(steps_ % 7);
    const std::string value = "\"v" + std::to_string(steps_) + "\"";
    switch (steps_ / 4 % 4) {
      case 0:
        return lives_[0]->ask(node::Get{.key = key, .at_follower = true});
      case 1:
        return lives_[0]->ask(node::ListMembers());
      default:
        for (std::uint32_t id = 0; id < kNodes; ++id) {
          if (runs(id)) lives_[id]->ask(node::Put{.key = key, .value = value, .once = {}});
        }
    }
  }

  std::size_t room_bytes_;
  Setup setup_;
  Instant time_;
  std::vector<MemoryDisk> disks_;
  std::array<std::deque<MemoryRoom>, kNodes> rooms_;
  std::array<std::unique_ptr<Life>, kNodes> lives_;
  std::array<std::deque<std::pair<Instant, SharedBytes>>, kNodes> inboxes_;
  std::uint64_t steps_ = 0;
};

}  // namespace vesper::sim::recorded_cluster
