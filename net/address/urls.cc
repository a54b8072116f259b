#include "net/address/urls.h"

#include <algorithm>
#include <thread>

#include "core/base/text.h"
#include "net/address/host_lookup.h"
#include "net/address/ip_list.h"

namespace vesper::net {

namespace {

Result<ListenUrl> parse_listen_url(const std::string& line) {
  if (line.starts_with("unix://") || line.starts_with("unixs://")) {
    const std::string path = line.substr(line.find('/') + 2);
    if (path.empty()) return Error{ErrorCode::kInvalid, line + " needs the path of a socket"};
    return ListenUrl{line, path};
  }
  if (line.ends_with(":0")) {
    const auto with_port = parse_address(line.substr(0, line.size() - 1) + '1');
    if (with_port.ok()) return ListenUrl{line, with_port.value().host};
  }
  const auto address = parse_address(line);
  if (!address.ok()) return address.error();
  return ListenUrl{line, address.value().host, address.value().port};
}

std::vector<std::string> numeric_hosts(const std::string& host,
                                       std::chrono::steady_clock::time_point until) {
  auto found = resolve_host(host, 0);
  while (!found.ok() && std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    found = resolve_host(host, 0);
  }
  std::vector<std::string> hosts;
  if (!found.ok()) return hosts;
  for (const HostAddress& each : found.value()) hosts.push_back(each.host());
  return hosts;
}

}  // namespace

bool ListenUrl::overlaps(const ListenUrl& other) const {
  return port == other.port && !takes_any_port() && !other.takes_any_port() &&
         (host == other.host || is_everywhere() || other.is_everywhere());
}

std::string ListenUrl::spelt() const {
  const std::string name = !host.contains(':') ? host : '[' + host + ']';
  return (is_tls() ? "https://" : "http://") + name + ':' + std::to_string(port);
}

Result<std::vector<ListenUrl>> parse_listen_urls(std::string_view text) {
  std::vector<ListenUrl> urls;
  for (const std::string& element : split(text)) {
    const auto url = parse_listen_url(tidy_address(element));
    if (!url.ok()) return url.error();
    if (std::ranges::count(urls, url.value().line, &ListenUrl::line) == 0)
      urls.push_back(url.value());
  }
  if (urls.empty()) return Error{ErrorCode::kInvalid, "no URL is given"};
  return urls;
}

Result<raft::Urls> parse_urls(std::string_view text) {
  raft::Urls urls;
  for (const std::string& element : split(text)) {
    std::string url = tidy_address(element);
    VESPER_TRY(parse_address(url));
    if (std::find(urls.begin(), urls.end(), url) == urls.end()) urls.push_back(std::move(url));
  }
  if (urls.empty()) return Error{ErrorCode::kInvalid, "no URL is given"};
  VESPER_TRY(raft::check_urls(urls));
  return urls;
}

bool is_origin(std::string_view text) {
  const std::size_t scheme = text.find("://");
  if (scheme == std::string_view::npos || scheme == 0) return false;
  const std::string_view host = text.substr(scheme + 3);
  return !host.empty() && host.find_first_of("/?#@* ") == std::string_view::npos;
}

std::string url_for_clients(const raft::Urls& urls) {
  std::string first;
  for (const std::string& url : urls) {
    if (!parse_address_leniently(url).ok()) continue;
    if (first.empty()) first = url;
    const auto has = [&url](const char* host) { return url.contains(host); };
    if (!has("//localhost:") && !has("//127.") && !has("//[::1]")) return url;
  }
  return first;
}

Result<node::InitialCluster> parse_initial_cluster(std::string_view text, std::string_view token) {
  std::vector<node::InitialMember> members;
  for (const std::string& element : split(text)) {
    const std::size_t equals = element.rfind('=');
    if (equals == std::string_view::npos || equals + 1 == element.size())
      return Error{ErrorCode::kInvalid, "\"" + element + "\" is not NAME=URL"};
    const auto urls = parse_urls(element.substr(equals + 1));
    if (!urls.ok()) return urls.error();
    // `etcdctl member add` prints an empty name for a member that has not started yet. The URL then
    // serves as the name.
    const std::string name(trim_blanks(element.substr(0, equals)));
    members.push_back({name.empty() ? urls.value().front() : name, urls.value()});
  }
  return node::InitialCluster::make(members, token);
}

raft::Urls urls_as_listed(const node::InitialCluster& cluster, const node::InitialMember& own,
                          std::chrono::seconds patience) {
  const auto listed = std::ranges::find(cluster.members(), own.name, &node::InitialMember::name);
  if (listed == cluster.members().end() || cluster.id_of(own).ok()) return own.peer_urls;
  const auto until = std::chrono::steady_clock::now() + patience;
  const auto is_same = [until](const std::string& one, const std::string& other) {
    if (one == other) return true;
    const NodeAddress a = parse_address_leniently(one).value();
    const NodeAddress b = parse_address_leniently(other).value();
    if (a.port != b.port || a.is_tls() != b.is_tls()) return false;
    const std::vector<std::string> hosts = numeric_hosts(a.host, until);
    return std::ranges::find_first_of(hosts, numeric_hosts(b.host, until)) != hosts.end();
  };
  return std::ranges::is_permutation(listed->peer_urls, own.peer_urls, is_same) ? listed->peer_urls
                                                                                : own.peer_urls;
}

}  // namespace vesper::net
