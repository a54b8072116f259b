// Lets each write that a node sends to the leader take effect at most once, although frames are
// lost, repeated and reordered, and nodes restart. Part of the replicated state: one row per node.
//
// A node numbers its writes, and only a number above the last one is accepted. So when the node
// sees a write take effect, it knows that its earlier ones never will, and can number them anew.
//
// Numbers begin again in each life of a node. Another life is accepted only if it had applied the
// node's last accepted write. A life that has ended cannot have applied a write of a later one.
#pragma once

#include <map>

#include "core/store/sessions.h"

namespace vesper::kv {

class Origins {
 public:
  // kApplied: the write at `index` takes effect. kRepeated: its number, or a higher one, has.
  // kExpired: its node had not applied the writes of another life; no copy of it is ever accepted.
  Verdict judge(Index index, const Origin& origin);
  // What judge would say.
  Verdict verdict_on(const Origin& origin) const;

  std::uint64_t state_hash() const { return sum_; }
  // u32 rows, and each by rising node: u32 node, u64 life, u64 number, u64 index.
  void encode(std::vector<std::byte>& out) const;
  // Removes an encoding from the start of `bytes`. False: it is not complete yet.
  bool load(ByteView& bytes);

  // `newest` is the last entry that was begun.
  void verify(Index newest) const;

 private:
  struct Row {
    std::uint64_t life = 0;
    std::uint64_t number = 0;
    Index index;
  };
  void set(NodeId node, Row row);

  std::map<NodeId, Row> rows_;
  std::uint64_t sum_ = 0;
};

}  // namespace vesper::kv
