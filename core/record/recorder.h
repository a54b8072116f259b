// Records one run of a node (format.h). The recorder sits between the node and its
// environment, and gets each input just before the node. The node's owner (net/runtime.h) creates
// it before the node and destroys it after, and uses it on the node's thread. It never disturbs the
// node: if there is no room, it stops recording and only passes the calls on.
#pragma once

#include "core/node/api/memory_use.h"
#include "core/record/values.h"
#include "core/record/writer.h"

namespace vesper::node {

class Recorder final : private Clock,
                       private Network,
                       private storage::Disk,
                       private Clients,
                       private Observer {
 public:
  // The room, and all that `environment` refers to, outlive the recorder. `program` is the version
  // of the core: only the same version can replay the recording. `sources` tells builds of one
  // version apart, to help explain a difference.
  struct Life {
    std::string_view program;
    std::string_view sources;
    const NodeConfig& config;
    Environment environment;
  };
  Recorder(RecordingRoom& room, const Life& life);

  // The environment to give to the node.
  Environment environment();

  // Call in this order: opened; if that was successful, seen; then inputs and turns (each begins
  // with begin_turn and ends with seen); finally end.
  void opened(const Status& status);
  void on_message(const SharedBytes& frame);
  void on_request(RequestId id, const Request& request);
  void on_disk_done(const storage::DiskDone& done);
  void on_pressure(MemoryPressure pressure);
  void begin_turn();
  // The turn is over. Pass the results of Node::view and Node::next_deadline.
  void seen(const NodeView& view, Instant deadline);
  void end();

  // Once false, it stays false: there was no room, or end() was called.
  bool is_recording() const { return writer_.is_open(); }

 private:
  Instant now() const override;
  void send(NodeId to, ByteView frame) override;
  void meet(const AddressRecord& record) override;
  Dials dials() override;
  Result<std::vector<storage::FileInfo>> list() override;
  Result<SharedBytes> read(const std::string& name) override;
  Result<SharedBytes> read_range(const std::string& name, storage::FileRange range) override;
  storage::Volume measure() override;
  void submit(storage::DiskBatch batch) override;
  void answer(RequestId request, const Answer& answer) override;
  // The other calls of Observer are not passed on: they are for the simulator.
  void on_event(const NodeEvent& event) override;
  bool wants_each_state_hash() const override { return false; }

  // Writes a record whose fields were put into out_.
  void write(RecordKind kind) const;
  Result<SharedBytes> was_read(Result<SharedBytes> bytes);
  void put_volume(const storage::Volume& volume);
  void output(RecordKind kind, std::uint64_t hash);

  Environment to_;
  // `now` is const for its caller, but each reading is an input and must be recorded.
  mutable RecordingWriter writer_;
  mutable std::vector<std::byte> fields_;
  mutable ByteWriter out_{fields_};
  mutable std::int64_t read_at_ = 0;
  Seen seen_{};
  std::vector<std::byte> scratch_;
};

}  // namespace vesper::node
