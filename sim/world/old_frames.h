// Keeps old frames so that they can be replayed much later: after their sender or receiver
// restarted, in a later term, or with other members. For each link and type of frame it keeps only
// a few. A new frame replaces a random one, so that some are recent and some are as old as the run.
// World owns one; a link's configuration or a scenario step requests a replay.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/random.h"
#include "core/base/types.h"

namespace vesper::sim {

class OldFrames {
 public:
  explicit OldFrames(std::uint64_t seed) : random_(seed) {}

  struct Old {
    Instant sent_at;
    std::uint64_t number = 0;  // FrameStep::number
    SharedBytes bytes;
  };
  // Requires: the frame decodes.
  void remember(NodeId from, NodeId to, const Old& frame);

  struct Wanted {
    std::string_view type;  // a name from raft::message_name; empty: any
    Instant since;          // sent no earlier
  };
  // A random matching frame; nullptr: there is none. Valid until the next remember().
  const Old* choose(NodeId from, NodeId to, const Wanted& wanted, RandomStream& draws) const;

 private:
  struct Type {
    std::string_view name;  // static
    std::uint64_t seen = 0;
    std::vector<Old> kept;
  };

  Random random_;
  std::vector<std::vector<Type>> links_;  // by sender, then by receiver
};

}  // namespace vesper::sim
