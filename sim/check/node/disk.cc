// Checks how a node budgets a disk of limited size (apps/manual/operate/size.md).
//   disk-budget  the node's count of used bytes matches its files; its capacity matches the
//                available space; and the limit that it announces leaves room for two snapshots
#include "core/storage/snapshot_format.h"
#include "sim/check/node/facts.h"

namespace vesper::sim {

namespace {

class DiskInvariants final : public NodeInvariants {
  using NodeInvariants::NodeInvariants;

  void on_sent(const node::Frame& frame) override {
    const auto* limit = std::get_if<node::DiskLimit>(&frame.body);
    if (limit == nullptr) return;
    facts_.require(limit->bytes < facts_.disk.size().value_or(0) / 2, "disk-budget",
                   "announces {} bytes, which is too much", limit->bytes);
  }

  void on_sample(const node::NodeView& view) override {
    const node::DiskUse use = facts_.node.disk_use();
    if (use.capacity == 0 || !facts_.disk.size() || !facts_.disk.is_idle()) return;
    std::vector<storage::FileInfo> files = facts_.disk.files();
    const std::uint64_t capacity = *facts_.disk.size() - facts_.disk.used() + data_bytes(files);
    measuring_.check({!facts_.disk.has_limit() && use.capacity != capacity});
    std::erase_if(files, [](const auto& file) { return file.name == storage::kIncomingTemporary; });
    counting_.check({use.log + use.snapshots != data_bytes(files) && !facts_.directory.was_damaged,
                     !view.disk_full});
  }

  Overdue measuring_{facts_, "disk-budget", "measure its volume",
                     facts_.wait(WaitKind::kMeasure, Duration::seconds(2))};
  Overdue counting_{facts_, "disk-budget", "count its files"};
};

}  // namespace

std::unique_ptr<NodeInvariants> disk_invariants(const NodeFacts& facts) {
  return std::make_unique<DiskInvariants>(facts);
}

}  // namespace vesper::sim
