// Binds a TCP socket to a port of this machine without listening yet. So a program can reserve its
// port first, and clients that connect meanwhile are refused at once. The HTTP server uses it, and
// vesperctl checks with it that ports are free.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/result.h"
#include "net/address/host_lookup.h"
#include "net/loop/file_descriptor.h"

namespace vesper::net {

// Port 0: the system chooses one. Blocks while the host's name is resolved. Fails if another socket
// listens on the port. (Two sockets may both be bound; then the second listen fails.) Errors:
// kUnavailable (this machine does not have the address), kIo; both name the host and the port.
Result<FileDescriptor> bind_socket(const std::string& host, std::uint16_t port);
// A Unix socket. It replaces a stale one, but no other file. Errors: kIo, naming the path.
Result<FileDescriptor> bind_unix_socket(const std::string& path);
// Deletes the file if it is a socket that no process has open.
void remove_stale_socket(const std::string& path);
// Requires: bound, as for the next ones.
HostAddress bound_address(const FileDescriptor& socket);
// 0 for a Unix socket.
std::uint16_t port_of(const FileDescriptor& socket);
// Whether only programs on this machine can connect.
bool is_loopback(const FileDescriptor& socket);

}  // namespace vesper::net
