// Parses the comma-separated lists of URLs that a node gets with etcd's flags. Empty elements, and
// blanks around an element, are ignored.
#pragma once

#include <chrono>
#include <string_view>

#include "core/node/members/initial_cluster.h"

namespace vesper::net {

// Parses "URL,URL". Each URL is normalised by tidy_address(), and must be valid for
// parse_address(). Errors: kInvalid (also for an empty list), kLimit.
Result<raft::Urls> parse_urls(std::string_view text);

// A URL on which a node listens, or which it advertises to clients. Unlike a NodeAddress, to which
// other nodes connect, a ListenUrl may have port 0, or be unix://PATH or unixs://PATH.
struct ListenUrl {
  std::string line;
  std::string host;  // for a Unix socket, the path
  std::uint16_t port = 0;

  bool is_unix() const { return line.starts_with("unix"); }
  bool is_tls() const { return line.starts_with("https:") || line.starts_with("unixs:"); }
  bool is_everywhere() const { return !is_unix() && (host == "0.0.0.0" || host == "::"); }
  bool takes_any_port() const { return !is_unix() && port == 0; }
  // Whether binding a socket to this URL would conflict with binding another to `other`.
  bool overlaps(const ListenUrl& other) const;
  // Formats the URL from its scheme, `host` and `port`. Requires: !is_unix().
  std::string spelt() const;
};
// Like parse_urls(), but also accepts port 0 and Unix sockets.
Result<std::vector<ListenUrl>> parse_listen_urls(std::string_view text);

// Whether the text has the form of a web page's origin: a scheme, a host and perhaps a port.
bool is_origin(std::string_view text);

// Chooses the URL to give to a client, ignoring URLs that are not host:port. Prefers the
// first URL that is not on loopback, because the client may be on another machine. Otherwise
// returns the first URL, or an empty string if there is none.
std::string url_for_clients(const raft::Urls& urls);

// Parses "NAME=URL,NAME=URL". A member with several URLs appears once for each URL. Errors:
// kInvalid, kLimit.
Result<node::InitialCluster> parse_initial_cluster(std::string_view text, std::string_view token);

// Returns the peer URLs that `cluster` lists for the member `own`, if they resolve to the same
// addresses as own.peer_urls. Otherwise returns own.peer_urls. Blocks for up to `patience` while a
// host name does not resolve.
raft::Urls urls_as_listed(const node::InitialCluster& cluster, const node::InitialMember& own,
                          std::chrono::seconds patience = {});

}  // namespace vesper::net
