// The inputs of a live run: the actions of real clients, such as connecting or opening a call.
// Connections and calls are numbered from 1.
#pragma once

#include "core/service/requests.h"

namespace vesper::sim {

namespace inputs {

struct Connect {
  NodeId member;
};
struct Open {
  service::Request request = service::CheckHealth();
  service::CallOptions options;
};
struct HalfClose {};
// The client has read this many more bytes of replies, as size_of() counts them.
struct Read {
  std::uint64_t bytes = 0;
};
struct Cancel {};
struct Disconnect {};
// Ends the run.
struct Stop {};
// A request to the control URL (apps/manual/simulate/serve-control.md); `vesper-sim serve` also
// makes such requests. The result is reported in the same way as the end of a call.
struct Control {
  enum class Kind : std::uint8_t { kStep, kFault, kCalm, kTest, kFail, kClear, kModel };
  Kind kind = Kind::kCalm;
  std::string text;  // the keys of a TOML table, a test's name, or a test's failure message
};

}  // namespace inputs

struct Input {
  using What =
      std::variant<inputs::Stop, inputs::Connect, inputs::Open, service::Message, inputs::HalfClose,
                   inputs::Read, inputs::Cancel, inputs::Disconnect, inputs::Control>;
  std::uint64_t connection = 0;
  std::uint64_t call = 0;
  What what;
};

}  // namespace vesper::sim
