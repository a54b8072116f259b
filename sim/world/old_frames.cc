#include "sim/world/old_frames.h"

#include <algorithm>
#include <variant>

#include "core/node/api/wire.h"

namespace vesper::sim {

namespace {

// Frames of each type on each link. Only a few, because 64 nodes have 4032 links.
constexpr std::size_t kKept = 8;
// Larger frames (long appends, parts of snapshots) would use most of the memory.
constexpr std::size_t kFrameBytes = 16 * 1024;

std::size_t link_number(NodeId from, NodeId to) {
  VESPER_CHECK(to.value() < limits::kNodes);
  return std::size_t{from.value()} * limits::kNodes + to.value();
}

std::string_view type_of(const node::Frame& frame) {
  if (std::holds_alternative<node::Forward>(frame.body)) return "Forward";
  if (std::holds_alternative<node::LeaseReply>(frame.body)) return "LeaseReply";
  const auto* message = std::get_if<raft::Message>(&frame.body);
  return message == nullptr ? std::string_view("other") : raft::message_name(message->body);
}

}  // namespace

void OldFrames::remember(NodeId from, NodeId to, const Old& frame) {
  if (frame.bytes.size() > kFrameBytes) return;
  node::Frame decoded;
  VESPER_CHECK(node::decode_frame(frame.bytes, decoded).ok());
  const std::string_view name = type_of(decoded);
  const std::size_t link = link_number(from, to);
  if (link >= links_.size()) links_.resize(link + 1);
  std::vector<Type>& types = links_[link];
  auto type =
      std::find_if(types.begin(), types.end(), [&](const Type& t) { return t.name == name; });
  if (type == types.end()) type = types.insert(types.end(), Type{.name = name, .seen = 0});
  const std::uint64_t number = type->seen++;
  if (type->kept.size() < kKept) {
    type->kept.push_back(frame);
    return;
  }
  // One frame in four replaces a kept one. So the kept frames are about thirty frames old on
  // average, and some are much older.
  const DrawKey key{.purpose = Purpose::kLinkReplay,
                    .a = std::uint64_t{from.value()} << 32 | to.value(),
                    .b = 1 + static_cast<std::uint64_t>(type - types.begin())};
  const std::uint64_t place = random_.draw(key, number) % (kKept * 4);
  if (place < kKept) type->kept[place] = frame;
}

const OldFrames::Old* OldFrames::choose(NodeId from, NodeId to, const Wanted& wanted,
                                        RandomStream& draws) const {
  const std::size_t link = link_number(from, to);
  if (link >= links_.size()) return nullptr;
  // Choose the type first, so that votes are as likely as heartbeats, which are far more frequent.
  std::vector<std::vector<const Old*>> found;
  for (const Type& type : links_[link]) {
    if (!wanted.type.empty() && wanted.type != type.name) continue;
    std::vector<const Old*> fitting;
    fitting.reserve(kKept);
    for (const Old& old : type.kept) {
      if (old.sent_at >= wanted.since) fitting.push_back(&old);
    }
    if (!fitting.empty()) found.push_back(std::move(fitting));
  }
  if (found.empty()) return nullptr;
  const std::vector<const Old*>& of_type = found[draws.below(found.size())];
  return of_type[draws.below(of_type.size())];
}

}  // namespace vesper::sim
