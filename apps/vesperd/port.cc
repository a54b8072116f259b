#include "apps/vesperd/port.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "apps/vesperd/notify.h"
#include "core/base/text.h"
#include "net/address/host_lookup.h"
#include "net/server/listener.h"

namespace vesper {

namespace {

constexpr std::chrono::milliseconds kBindPause{250};
// How long to wait for this machine to get the address to bind. An address that is still missing
// after this time probably belongs to another node. The wait also spaces out restarts, so that the
// systemd unit never reaches its start limit.
constexpr std::chrono::seconds kAddressPatience{30};
constexpr const char* kDebianOwnAddress = "127.0.1.1";

struct Binding {
  std::string host;
  std::string warning;
  bool is_confined = false;  // accept connections only through the loopback interface
};

struct OtherMembers {
  std::vector<net::HostAddress> beyond_loopback;
  bool has_one_on_loopback = false;
};

OtherMembers resolve_other_members(const VesperdOptions& options) {
  OtherMembers others;
  for (const auto& [id, member] : options.addresses) {
    // Skip this node by address instead of by id, because a substitute's address is also listed
    // under the id of the member that it has replaced.
    if (member.line == options.addresses.at(options.node.id).line) continue;
    const auto found = net::resolve_host(member.host, member.port);
    if (!found.ok()) continue;
    if (found.value().front().is_loopback()) {
      others.has_one_on_loopback = true;
    } else {
      others.beyond_loopback.push_back(found.value().front());
    }
  }
  return others;
}

std::string all_addresses() {
  return net::bind_socket("::", 0).ok() ? "::" : "0.0.0.0";
}

// Chooses the local address from which this machine reaches `members`. Nullopt if there is no
// route.
std::optional<Binding> binding_towards(const std::vector<net::HostAddress>& members) {
  std::size_t local = 0;
  for (const net::HostAddress& member : members) {
    // Connecting a UDP socket only chooses the route; it sends nothing.
    const net::FileDescriptor probe(
        ::socket(member.storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
    if (::connect(probe.get(), member.get(), member.size) != 0) continue;
    const std::string source = net::bound_address(probe).host();
    if (source != member.host()) return Binding{.host = source};
    ++local;
  }
  if (local == 0 || local < members.size()) return std::nullopt;
  // All members run on this machine, so the routes do not show at which address the members dial
  // this node. Listen on all addresses, but accept only local connections.
  return Binding{.host = all_addresses(), .is_confined = true};
}

bool is_meant_as_loopback(const std::string& host) {
  std::string name = '.' + ascii_lower_case(host);
  if (name.ends_with('.')) name.pop_back();
  return net::is_numeric_host(host) || name.ends_with(".localhost") ||
         name == ".localhost.localdomain" || name == ".ip6-localhost" || name == ".ip6-loopback";
}

// Requires: the first address of the node's own name is a loopback address.
// Errors: kUnavailable, which says what is missing; the caller waits and retries.
Result<Binding> binding_for_loopback_name(const VesperdOptions& options, const std::string& name,
                                          const std::vector<net::HostAddress>& own) {
  const std::string loopback = own.front().host();
  const OtherMembers others = resolve_other_members(options);
  const bool is_alone = options.addresses.size() == 1;
  if (is_alone ? loopback != kDebianOwnAddress
               : others.has_one_on_loopback && others.beyond_loopback.empty())
    return Binding{.host = loopback};
  const auto explain = [&](const std::string& effect) {
    return fmt::format(
        "{} is the loopback address {} on this machine (see /etc/hosts), so {}. --bind "
        "chooses another address",
        name, loopback, effect);
  };
  if (options.is_tls() && !options.tls.serves_anonymous)
    return Binding{all_addresses(), explain("this node listens on all addresses")};
  if (is_alone || (!options.is_tls() && options.secret.file.empty()))
    return Binding{loopback, explain("other machines cannot reach this node")};
  const auto second =
      std::find_if(own.begin(), own.end(), [](const auto& each) { return !each.is_loopback(); });
  std::optional<Binding> binding = binding_towards(others.beyond_loopback);
  if (!binding) {
    return Error{ErrorCode::kUnavailable,
                 explain("it needs the address of another member and a route to it")};
  }
  if (second != own.end()) binding = Binding{.host = second->host()};
  binding->warning = explain("this node listens on " +
                             (binding->is_confined ? "the interface lo" : binding->host));
  return *binding;
}

// Errors: kUnavailable, which says what is missing; the caller waits and retries.
Result<Binding> choose_binding(const VesperdOptions& options, const ListenerOptions& listener) {
  const net::ListenUrl& own = listener.address;
  if (!options.listeners.empty())
    return Binding{.host = own.is_everywhere() ? all_addresses() : own.host};
  const std::string& host = options.bind_host.empty() ? own.host : options.bind_host;
  const auto found = net::resolve_host(host, own.port);
  if (!found.ok()) {
    return Error{
        ErrorCode::kUnavailable,
        fmt::format("the name {} does not resolve: {}. Check its spelling, or give an address "
                    "with --bind",
                    host, found.error().message)};
  }
  if (!options.bind_host.empty() || is_meant_as_loopback(host) ||
      !found.value().front().is_loopback())
    return Binding{.host = host};
  return binding_for_loopback_name(options, host, found.value());
}

Result<net::FileDescriptor> bind_to(const Binding& binding, std::uint16_t port) {
  auto socket = net::bind_socket(binding.host, port);
  if (socket.ok() && binding.is_confined &&
      ::setsockopt(socket.value().get(), SOL_SOCKET, SO_BINDTODEVICE, "lo", sizeof "lo") != 0)
    return Error{ErrorCode::kIo, "cannot listen on the interface lo; give an address with --bind"};
  return socket;
}

Result<net::FileDescriptor> bind_patiently(const VesperdOptions& options,
                                           const ListenerOptions& listener, net::Logger& logger) {
  if (listener.address.is_unix()) return net::bind_unix_socket(listener.address.host);
  std::string said;
  std::chrono::milliseconds without_address{0};
  while (true) {
    const Result<Binding> binding = choose_binding(options, listener);
    auto socket = binding.ok() ? bind_to(binding.value(), listener.address.port) : binding.error();
    if (socket.ok() && !binding.value().warning.empty())
      logger.line(net::LogLevel::kWarning, binding.value().warning);
    if (socket.ok() && !said.empty()) notify_supervisor("STATUS=");
    if (socket.ok() || socket.error().code != ErrorCode::kUnavailable) return socket;
    Error problem = socket.error();
    if (binding.ok()) {
      if (options.listeners.empty())
        problem.message += ". Check this node's id; behind NAT, give a local address with --bind";
      without_address += kBindPause;
      if (without_address > kAddressPatience) return problem;
    }
    if (std::exchange(said, problem.message) != problem.message) {
      logger.line(net::LogLevel::kWarning, "waiting to listen: " + said);
      notify_supervisor("STATUS=" + said);
    }
    std::this_thread::sleep_for(kBindPause);
  }
}

void take_chosen_port(std::uint16_t port, ListenerOptions& listener, raft::Urls& advertised) {
  net::ListenUrl& own = listener.address;
  for (std::string& line : advertised) {
    net::ListenUrl url = net::parse_listen_urls(line).value().front();
    if (!has_grpc(listener.audience) || !url.takes_any_port() || url.is_tls() != own.is_tls())
      continue;
    url.port = port;
    if (std::ranges::count(advertised, url.spelt()) == 0) line = url.spelt();
    break;
  }
  own.port = port;
  own.line = own.spelt();
}

}  // namespace

Result<std::vector<Port>> bind_ports(VesperdOptions& options, net::Logger& logger) {
  std::vector<ListenerOptions> listeners = options.listeners;
  if (listeners.empty()) {
    const net::NodeAddress& own = options.addresses.at(options.node.id);
    listeners.push_back({{own.line, own.host, own.port}});
  }
  std::vector<Port> ports;
  for (std::size_t i = 0; i < listeners.size(); ++i) {
    const net::ListenUrl& url = listeners[i].address;
    const bool has_both_schemes = std::ranges::any_of(listeners, [&](const ListenerOptions& other) {
      return other.address.overlaps(url) && other.address.is_tls() != url.is_tls();
    });
    if (has_both_schemes && !url.is_tls()) continue;
    auto socket = bind_patiently(options, listeners[i], logger);
    if (!socket.ok()) return socket.error();
    if (url.takes_any_port())
      take_chosen_port(net::port_of(socket.value()), options.listeners[i],
                       options.node.profile.client_urls);
    ports.push_back({std::move(socket.value()), listeners[i].audience, url.is_tls(),
                     has_both_schemes || !url.is_tls()});
  }
  return ports;
}

void remove_socket_files(const VesperdOptions& options) {
  for (const ListenerOptions& each : options.listeners) {
    if (each.address.is_unix()) net::remove_stale_socket(each.address.host);
  }
}

}  // namespace vesper
