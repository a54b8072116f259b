// The input is read as a configuration file, as etcd's YAML file and as an ip list.
#include <algorithm>
#include <cstdlib>
#include <set>

#include "apps/etcd_flags/adapter.h"
#include "apps/etcd_flags/yaml_file.h"
#include "apps/vesperd/config_file.h"
#include "core/base/limits.h"
#include "core/base/text.h"
#include "net/address/ip_list.h"
#include "tests/fuzz/targets.h"

namespace vesper::fuzz {

namespace {

void check_place(const Error& error, std::string_view bytes) {
  require(error.message.starts_with("file:"), "an error names the file");
  const auto ends =
      std::count_if(bytes.begin(), bytes.end(), [](char c) { return c == '\n' || c == '\r'; });
  require(std::strtol(error.message.c_str() + 5, nullptr, 10) <= ends + 1,
          "an error names no line beyond the file");
}

// Returns the file as another editor might save it: with a byte order mark, CRLF line ends and
// blanks around each line. Also adds a comment line at the top.
// Requires: decode_text() accepts `bytes`.
std::string saved_again(std::string_view bytes) {
  const std::string text = decode_text("file", bytes).value();
  std::string saved = "\ufeff# a comment\r\n";
  for (std::string_view rest = text; !rest.empty();)
    saved.append("\t").append(take_until(rest, "\n")).append(" \r\n");
  return saved;
}

void check_quoted(const std::string& value) {
  if (value.find('\'') != std::string::npos) return;
  const auto read = parse_config_file("file", "name = '" + value + "' # a comment");
  require(read.ok() && read.value().size() == 1 && read.value()[0].values == std::vector{value},
          "single quotes keep any value");
}

bool check_settings(std::string_view bytes) {
  const auto read = parse_config_file("file", bytes);
  if (!read.ok()) {
    check_place(read.error(), bytes);
    return false;
  }
  const auto again = parse_config_file("file", saved_again(bytes));
  require(again.ok() && again.value().size() == read.value().size(), "an editor loses no setting");
  for (std::size_t i = 0; i < read.value().size(); ++i) {
    const Setting& setting = read.value()[i];
    const Setting& other = again.value()[i];
    require(other.name == setting.name && other.values == setting.values &&
                other.line == setting.line + 1,
            "an editor changes no setting");
    require(!setting.name.empty() && setting.name.find_first_of(" \t\n=#") == std::string::npos,
            "a name is one word");
    for (const std::string& value : setting.values) check_quoted(value);
  }
  return !read.value().empty();
}

bool check_ip_list(std::string_view bytes) {
  const auto read = net::parse_ip_list("file", bytes);
  if (!read.ok()) {
    check_place(read.error(), bytes);
    return false;
  }
  const std::vector<net::NodeAddress>& nodes = read.value();
  require(!nodes.empty() && nodes.size() <= limits::kNodes, "the number of nodes has limits");
  std::set<std::pair<std::string, int>> places;
  for (const net::NodeAddress& node : nodes) {
    require(places.emplace(ascii_lower_case(node.host), node.port).second,
            "no node is there twice");
    require(node.is_tls() == nodes.front().is_tls(), "all nodes have TLS, or none");
    require(node.port != 0 && node.line.ends_with(std::to_string(node.port)),
            "an address ends with its port");
    const auto is_plain = [](char c) { return c > ' ' && c <= 'z' && c != '"' && c != '\\'; };
    require(std::all_of(node.line.begin(), node.line.end(), is_plain),
            "an address needs no escapes");
    const auto sent = net::parse_address(node.line);
    require(sent.ok() && sent.value() == node, "other nodes read the same address");
  }
  const auto again = net::parse_ip_list("file", saved_again(bytes));
  require(again.ok() && again.value() == nodes, "an editor changes no address");
  return true;
}

void check_protections(const etcd_start::Values& values, const VesperdOptions& options) {
  for (const auto& [address, audience] : options.listeners) {
    require(audience != net::Audience::kAll, "clients and peers have their own listeners");
    require(net::has_peers(audience) ? address.is_tls() == options.is_tls()
                                     : !address.is_tls() || options.client_tls,
            "a listener with https:// has its TLS");
  }
  const auto clients = options.client_tls.value_or(net::NodeTls::Options());
  if (values.is_on("client-cert-auth") || values.has("trusted-ca-file")) {
    require(clients.rules.trust != net::Trust::kNobody && !clients.files.authority.empty(),
            "clients are verified if the file asks for it");
  }
  const net::Trust peers = options.tls.rules.trust;
  require(options.tls.files.authority.empty() || peers == net::Trust::kMembers ||
              peers == net::Trust::kSides,
          "peers with an authority are verified");
  require(options.tls.files.certificate.empty() ||
              options.tls.calling().rules.trust != net::Trust::kNobody,
          "a member with a certificate verifies those that it calls");
  require(Duration() < options.node.raft.heartbeat_interval &&
              options.node.raft.heartbeat_interval < options.node.raft.election_timeout_min,
          "heartbeats prevent elections");
}

bool check_yaml(std::string_view bytes) {
  const auto read = etcd_start::parse_yaml_file("file", bytes);
  if (!read.ok()) {
    check_place(read.error(), bytes);
    return false;
  }
  const etcd_start::Values& values = read.value();
  const std::string text = decode_text("file", bytes).value();
  std::string saved = "\ufeff";
  for (const char letter : text) saved += letter == '\n' ? "\r\n" : std::string(1, letter);
  const auto again = etcd_start::parse_yaml_file("file", saved);
  require(again.ok(), "an editor does not break YAML");
  for (const auto& [name, value] : values.all())
    require(again.value().text(name) == value.text, "an editor changes no value of YAML");
  VesperdOptions options;
  if (!etcd_start::adapt(values, options).ok()) return false;
  check_protections(values, options);
  return !values.all().empty();
}

bool check_configuration(std::string_view bytes) {
  const bool has_settings = check_settings(bytes);
  const bool is_yaml = check_yaml(bytes);
  return check_ip_list(bytes) || is_yaml || has_settings;
}

}  // namespace

Target configuration_target() {
  return {check_configuration,
          {"[default]\nid = 0 # first\n--data-dir = \"/a \\\"é\"\r\n; more\ninsecure\n'key'=`k`\n",
           "join = [http://[::1]:1, # one\n  'http://b:2',\n]\nhost-name = a, b\xc2\xa0\n",
           ("name: 'a' # first\nlisten-client-urls: [https://0.0.0.0:1]\nelection-timeout: 5e3\n"
            "client-transport-security: &tls\n  cert-file: c\n  key-file: k\n  trusted-ca-file: a\n"
            "  client-cert-auth: yes\npeer-transport-security:\n  <<: *tls\n  allowed-cn:\n  - x\n"
            "listen-peer-urls: &url https://a:2\ninitial-advertise-peer-urls: *url\n"),
           ("---\ninitial-cluster: >\n  a=http://a:1,\n  b=http://b:1\nwal-dir: ~\n"
            "auto-compaction-retention: 1h30m\nauth-token: jwt,ttl=10m\nlog-outputs: [stderr]\n"),
           "# nodes\nhttp://a:5000\n\nHTTP://a:5001/ # second\r\nhttp://B.:65535",
           "\xef\xbb\xbfhttps://[::1]:1\nhttps://127.0.0.1:1\n"}};
}

}  // namespace vesper::fuzz
