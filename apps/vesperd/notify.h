// Reports the service's state to systemd, by the protocol of sd_notify(3). A report is a single
// datagram, so the program does not need libsystemd.
#pragma once

#include <string_view>

namespace vesper {

// Sends `state`, such as "READY=1". Does nothing if NOTIFY_SOCKET is unset or unreachable.
void notify_supervisor(std::string_view state);

}  // namespace vesper
