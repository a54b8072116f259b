// Why a node that runs does not do its share of the work.
#pragma once

#include <cstdint>

namespace vesper::node {

enum class Ailment : std::uint8_t {
  kDiskFull,
  kDiskHangs,
  kSlow,        // a leader's commits take long, whatever the cause
  kCutOff,      // a leader does not reach several voters that another one reaches
  kBehind,      // a follower does not get or apply what the others have committed
  kSlowUplink,  // a follower's writes do not reach its leader
};

// A clause for logs and probes.
constexpr const char* describe(Ailment ailment) {
  switch (ailment) {
    case Ailment::kDiskFull:
      return "this node's disk is full";
    case Ailment::kDiskHangs:
      return "this node's disk hangs";
    case Ailment::kSlow:
      return "this node commits far more slowly than others could: check its link, CPU and disk";
    case Ailment::kCutOff:
      return "this node is cut off from several members that others reach";
    case Ailment::kBehind:
      return "this node is behind the others";
    case Ailment::kSlowUplink:
      return "this node's writes do not reach the leader in time";
  }
  return "";
}

}  // namespace vesper::node
