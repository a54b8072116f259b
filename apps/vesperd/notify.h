// Tells systemd of the service's state, by the protocol of sd_notify(3). That is one datagram, so
// the program needs no libsystemd.
#pragma once

#include <string_view>

namespace vesper {

// Such as "READY=1". Without NOTIFY_SOCKET, or if that cannot be reached, it does nothing.
void notify_supervisor(std::string_view state);

}  // namespace vesper
