// The environment of a replayed node. It returns what was recorded, and compares what the node does
// with the recording. After a difference, or at the end of the recording, it does nothing until the
// node's call returns. sim/replay/replay.cc owns one.
#pragma once

#include <array>
#include <deque>
#include <string>

#include "core/record/reader.h"
#include "core/record/values.h"
#include "sim/replay/narrator.h"
#include "sim/replay/replay.h"

namespace vesper::sim {

class ReplayWorld final : public node::Network,
                          public node::Clients,
                          public node::Observer,
                          public storage::Disk {
 public:
  // The arguments must outlive this object.
  ReplayWorld(node::RecordingReader& reader, const ReplayOptions& options, Narrator& narrator,
              Replayed& result);

  node::Environment environment(Random random) {
    return {clock_, *this, *this, *this, *this, random};
  }

  // Reads the next record; kNone: the replay is over.
  node::RecordKind next();
  // Errors in the recording itself are reported by the reader.
  bool is_over() const { return is_over_; }
  void differ(std::string what);
  // The recorded inputs.
  void opened(const Status& status);
  void take_frame(node::Node& node);
  void take_request(node::Node& node);
  void take_pressure(node::Node& node);
  void take_done(node::Node& node);
  void turn_begins();
  void turn_ended(const node::Node& node);
  void ended();

  void send(NodeId to, ByteView frame) override;
  void meet(const node::AddressRecord& record) override;
  node::Dials dials() override;
  Result<std::vector<storage::FileInfo>> list() override;
  Result<SharedBytes> read(const std::string& name) override;
  // A range is recorded like a file.
  Result<SharedBytes> read_range(const std::string& name, storage::FileRange /*range*/) override {
    return read(name);
  }
  storage::Volume measure() override;
  void submit(storage::DiskBatch batch) override;
  void answer(RequestId request, const node::Answer& answer) override;
  void on_event(const node::NodeEvent& event) override;
  void on_ready(const node::NodeView& view, const raft::Ready& ready) override {
    narrator_.tell<&WorldObserver::on_ready>(view, ready);
  }
  void on_log_submitted(const node::NodeView& view, std::uint64_t ticket, WriteId last) override {
    narrator_.tell<&WorldObserver::on_log_submitted>(view, ticket, last);
  }
  void on_restored(const node::NodeView& view, LogPosition last, std::uint64_t hash) override {
    narrator_.tell<&WorldObserver::on_restored>(view, last, hash);
  }

 private:
  class ReplayClock final : public node::Clock {
   public:
    explicit ReplayClock(ReplayWorld& world) : world_(world) {}
    Instant now() const override { return world_.read_clock(); }

   private:
    ReplayWorld& world_;
  };

  Instant read_clock();
  bool expect(node::RecordKind kind, const char* does);
  template <class Words>
  void output(node::RecordKind kind, std::uint64_t hash, Words words);
  void refuse();
  void line(const char* direction, std::string_view what);
  void compare_seen(const node::Seen& recorded, const node::Seen& replayed, std::uint64_t changed);

  node::RecordingReader& reader_;
  const ReplayOptions& options_;
  Narrator& narrator_;
  Replayed& result_;
  ReplayClock clock_{*this};
  Instant read_at_;
  bool is_over_ = false;
  bool stops_ = false;      // after this record
  std::uint64_t turn_ = 0;  // includes the inputs before it; 0: the start
  node::Seen seen_{};       // as recorded
  std::array<std::deque<storage::DiskBatch>, 2> submitted_;  // by lane
  std::string buffer_;
};

}  // namespace vesper::sim
