#include "sim/world/fault.h"

#include <fmt/format.h>

#include "core/base/hash.h"

namespace vesper::sim {

namespace {

template <class Kind, class... Nodes>
std::string text_of(Kind kind, Nodes... nodes) {
  return fmt::format(fmt::runtime(row_of(kind).text), name_of(nodes)...);
}

struct Words {
  std::string operator()(const Partition& fault) const {
    if (fault.is_end) return "end the partition";
    std::string what = "partition";
    for (const std::vector<NodeId>& group : fault.groups) {
      if (&group != &fault.groups.front()) what += " |";
      for (const NodeId node : group) what += ' ' + name_of(node);
    }
    return what;
  }
  std::string operator()(const LinkFault& fault) const {
    return text_of(fault.kind, fault.from, fault.to);
  }
  std::string operator()(const NetworkFault& fault) const { return text_of(fault.kind); }
  std::string operator()(const ProcessFault& fault) const {
    return text_of(fault.kind, fault.node);
  }
  std::string operator()(const TransferAsked& fault) const {
    return "transfer from " + name_of(fault.node) + (fault.to ? " to " + name_of(*fault.to) : "");
  }
  std::string operator()(const MembersWanted& fault) const {
    std::string what = "members";
    for (const NodeId node : fault.voters) what += ' ' + name_of(node);
    return what;
  }
  std::string operator()(const DiskFault& fault) const { return text_of(fault.kind, fault.node); }
  std::string operator()(const DiskFilled& fault) const {
    return fmt::format("disk of {} is full except for {} bytes{}", name_of(fault.node), fault.bytes,
                       fault.is_in_place ? ", also for writes inside files" : "");
  }
  std::string operator()(const DiskRefuses& fault) const {
    return fmt::format("fail {} {} of {}", fault.lasts ? "every" : "the next",
                       name_of(fault.operation), name_of(fault.node));
  }
  std::string operator()(const WriteAimedAt& fault) const {
    return fmt::format("{} the next write of {}", fault.is_lost ? "lose" : "misdirect",
                       name_of(fault.node));
  }
  std::string operator()(const BytesDamaged& fault) const {
    return fmt::format("damage {} at {} of {}", fault.at.file, fault.at.offset,
                       name_of(fault.node));
  }
  std::string operator()(const WriteMisdirected& fault) const {
    return fmt::format("misdirect the write of {} at {} to {} at {}, on the disk of {}",
                       fault.from.file, fault.from.offset, fault.to.file, fault.to.offset,
                       name_of(fault.node));
  }
  std::string operator()(const WriteLost& fault) const {
    return fmt::format("lose a write of {} bytes at {} of a segment, on the disk of {}",
                       fault.bytes, fault.offset, name_of(fault.node));
  }
  std::string operator()(const NameChanged& fault) const {
    return fmt::format("{} {} of {}", fault.is_back ? "bring back" : "lose", fault.file,
                       name_of(fault.node));
  }
  std::string operator()(const ClockFault& fault) const {
    const ClockChange& change = fault.change;
    std::string what = "clock of " + name_of(fault.node);
    if (change.jump > Duration()) {
      what += fmt::format(" jumps ahead by {} us", change.jump.nanoseconds() / 1'000);
    }
    if (change.drift_ppm) what += fmt::format(" drifts by {} ppm", *change.drift_ppm);
    if (change.stands_still) what += *change.stands_still ? " stops" : " runs again";
    return what;
  }
};

// Hashes every field.
class Hasher {
 public:
  explicit Hasher(std::uint64_t seed) : hash_(seed) {}
  std::uint64_t hash() const { return hash_; }

  void operator()(const Partition& fault) {
    for (const std::vector<NodeId>& group : fault.groups) add(group);
  }
  void operator()(const LinkFault& fault) { add(fault.kind, fault.from, fault.to); }
  void operator()(const NetworkFault& fault) { add(fault.kind); }
  void operator()(const ProcessFault& fault) { add(fault.kind, fault.node); }
  void operator()(const TransferAsked& fault) { add(fault.node, fault.to); }
  void operator()(const MembersWanted& fault) { add(fault.voters); }
  void operator()(const DiskFault& fault) { add(fault.kind, fault.node); }
  void operator()(const DiskFilled& fault) { add(fault.node, fault.bytes, fault.is_in_place); }
  void operator()(const DiskRefuses& fault) { add(fault.node, fault.operation, fault.lasts); }
  void operator()(const WriteAimedAt& fault) { add(fault.node, fault.is_lost); }
  void operator()(const BytesDamaged& fault) { add(fault.node, fault.at); }
  void operator()(const WriteMisdirected& fault) { add(fault.node, fault.from, fault.to); }
  void operator()(const WriteLost& fault) { add(fault.node, fault.offset, fault.bytes); }
  void operator()(const NameChanged& fault) { add(fault.node, fault.file, fault.is_back); }
  void operator()(const ClockFault& fault) {
    add(fault.node, fault.change.jump, fault.change.drift_ppm, fault.change.stands_still);
  }

 private:
  template <class... Values>
  void add(const Values&... values) {
    (one(values), ...);
  }
  template <class Number>
  requires(std::is_integral_v<Number> || std::is_enum_v<Number>) void one(Number value) {
    hash_ = mix64(hash_, static_cast<std::uint64_t>(value));
  }
  void one(NodeId node) { one(node.value()); }
  void one(Duration duration) { one(duration.nanoseconds()); }
  void one(const std::string& text) { one(hash64(as_bytes(text))); }
  void one(const FilePlace& place) { add(place.file, place.offset); }
  void one(const std::vector<NodeId>& nodes) {
    one(nodes.size());
    for (const NodeId node : nodes) one(node);
  }
  template <class Value>
  void one(const std::optional<Value>& value) {
    one(value.has_value());
    if (value) one(*value);
  }

  std::uint64_t hash_;
};

}  // namespace

std::string describe(const Fault& fault) {
  return std::visit(Words{}, fault);
}

std::uint64_t hash_of(const Fault& fault) {
  Hasher hasher(fault.index());
  std::visit(hasher, fault);
  return hasher.hash();
}

VESPER_DEFINE_LARGE_VARIANT(Fault);

}  // namespace vesper::sim
