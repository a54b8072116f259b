// Lists of URLs, as people give them to a node that is started by name. Blanks around an element
// and empty elements are skipped.
#pragma once

#include <chrono>
#include <string_view>

#include "core/node/members/initial_cluster.h"

namespace vesper::net {

// "URL,URL", each tidied and as parse_address wants it. Errors: kInvalid (also: none), kLimit.
Result<raft::Urls> parse_urls(std::string_view text);

// Where a node listens, or what it tells clients. Unlike a NodeAddress, which nodes dial, it may
// have port 0, or be unix://PATH or unixs://PATH.
struct ListenUrl {
  std::string line;
  std::string host;  // of a Unix socket: its path
  std::uint16_t port = 0;

  bool is_unix() const { return line.starts_with("unix"); }
  bool is_tls() const { return line.starts_with("https:") || line.starts_with("unixs:"); }
  bool is_everywhere() const { return !is_unix() && (host == "0.0.0.0" || host == "::"); }
  bool takes_any_port() const { return !is_unix() && port == 0; }
  // Whether they cannot each have a socket.
  bool overlaps(const ListenUrl& other) const;
  // From the host and the port. Requires: it is not a Unix socket.
  std::string spelt() const;
};
// As parse_urls.
Result<std::vector<ListenUrl>> parse_listen_urls(std::string_view text);

// Of those that parse_address takes, the first that is not on loopback, because a client may be on
// another machine; or else the first. Empty: there is none.
std::string url_for_clients(const raft::Urls& urls);

// "NAME=URL,NAME=URL". A name is repeated for each of its URLs. Errors: kInvalid, kLimit.
Result<node::InitialCluster> parse_initial_cluster(std::string_view text, std::string_view token);

// The member's URLs in the cluster, if they resolve to the same addresses as its own; or else its
// own. Blocking: it waits up to `patience` for names that do not resolve yet.
raft::Urls urls_as_listed(const node::InitialCluster& cluster, const node::InitialMember& own,
                          std::chrono::seconds patience = {});

}  // namespace vesper::net
