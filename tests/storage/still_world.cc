#include "tests/storage/still_world.h"

#include <utility>
#include <vector>

namespace vesper::testing {

namespace {

class Still final : public node::Clock,
                    public node::Network,
                    public node::Clients,
                    public node::Observer {
 public:
  Instant now() const override { return Instant::from_nanoseconds(1'000'000'000); }
  void send(NodeId, ByteView) override {}
  void meet(const node::AddressRecord&) override {}
  void answer(RequestId, const node::Answer&) override {}
};

}  // namespace

Started start_on(storage::Disk& disk, node::NodeConfig config,
                 const std::optional<node::Frame>& frame) {
  Still still;
  node::Node node(std::move(config), {still, still, disk, still, still, Random(1)});
  Started started{node.open(), {}};
  if (frame) {
    std::vector<std::byte> bytes;
    node::encode_frame(*frame, bytes);
    node.on_message(SharedBytes::copy_of(bytes));
    node.run_turn();
  }
  started.view = node.view();
  return started;
}

}  // namespace vesper::testing
