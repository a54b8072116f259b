// The timeouts for clients that read slowly. A client that keeps reading is **steady**. A node
// keeps the data that a steady client still needs, and makes writes wait if that data uses up the
// memory (apps/manual/operate/size.md).
#pragma once

#include "core/base/waits.h"

namespace vesper::node {

// After this time without progress, a client has stalled. That is longer than the gaps which socket
// buffers cause, and shorter than the usual timeout of the writes that wait for the client.
inline constexpr FixedWait kStallTime{WaitKind::kStall, Duration::seconds(3)};
// Steady clients may slow others down, but not stop them for longer than this.
inline constexpr FixedWait kBlockingTime{WaitKind::kBlocking, Duration::seconds(60)};

}  // namespace vesper::node
