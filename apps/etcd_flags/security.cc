#include "apps/etcd_flags/security.h"

#include <openssl/ssl.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/store/verifier.h"
#include "net/address/urls.h"
#include "net/tls/crl_file.h"

namespace vesper::etcd_start {

namespace {

// The prefixes of the TLS flags for either clients or peers. Peer flags always begin with "peer-".
// Client flags have no prefix (--cert-file) or a long one (--client-crl-file).
struct Side {
  std::string prefix;
  std::string long_prefix;
  bool is_peer() const { return !prefix.empty(); }
};

Status read_version(const Values& values, const std::string& name, net::TlsVersion& version) {
  if (!values.has(name)) return {};
  if (values.text(name) != "TLS1.2" && values.text(name) != "TLS1.3")
    return values.error(name, "must be TLS1.2 or TLS1.3");
  version = values.text(name) == "TLS1.2" ? net::TlsVersion::k12 : net::TlsVersion::k13;
  return {};
}

// As in Go, --cipher-suites limits only TLS 1.2. Listing a suite that vesper never offers does not
// enable that suite.
Status read_ciphers(const Values& values, net::TlsRules& rules) {
  if (!values.has("cipher-suites")) return {};
  std::string chosen;
  bool has_tls13 = false;
  for (std::string suite : split(values.text("cipher-suites"))) {
    const auto has = [&](const char* part) { return suite.contains(part); };
    if (suite.ends_with("_POLY1305")) suite += "_SHA256";
    const std::string name = ::OPENSSL_cipher_name(suite.c_str());
    if (name == "(NONE)" && !has("_RC4_") && !has("_3DES_"))
      return values.error("cipher-suites", suite + " is not a cipher suite");
    has_tls13 |= !has("_WITH_");
    const bool is_offered = (has("_ECDHE_RSA_") || has("_ECDHE_ECDSA_")) &&
                            ((has("_AES_") && has("_GCM_")) || has("_CHACHA20_"));
    if (is_offered && name != "(NONE)") chosen += name + ':';
  }
  if (!chosen.empty()) {
    rules.ciphers = chosen;
  } else if (has_tls13) {
    rules.version_min = net::TlsVersion::k13;
  } else {
    return values.error("cipher-suites", "add a suite with ECDHE, and with AES-GCM or ChaCha20");
  }
  return {};
}

Result<net::TlsRules> rules_of(const Values& values, const Side& side) {
  net::TlsRules rules{.common_names = values.names(side.long_prefix + "cert-allowed-cn"),
                      .hosts = values.names(side.long_prefix + "cert-allowed-hostname")};
  if (const std::string crl = side.long_prefix + "crl-file"; values.has(crl))
    rules.crl = std::make_shared<net::CrlFile>(values.text(crl));
  VESPER_TRY(read_version(values, "tls-min-version", rules.version_min));
  VESPER_TRY(read_version(values, "tls-max-version", rules.version_max));
  VESPER_TRY(read_ciphers(values, rules));
  if (rules.version_min > rules.version_max)
    return values.error("tls-max-version",
                        "is below what --tls-min-version or --cipher-suites need");
  return rules;
}

// Returns the name of a flag that is set and asks to verify the certificates of `side`. Returns an
// empty string if no such flag is set.
std::string verifying_flag(const Values& values, const Side& side) {
  if (values.is_on(side.prefix + "client-cert-auth")) return side.prefix + "client-cert-auth";
  for (const char* const name : {"cert-allowed-cn", "cert-allowed-hostname", "crl-file"}) {
    if (values.has(side.long_prefix + name)) return side.long_prefix + name;
  }
  return values.has(side.prefix + "trusted-ca-file") ? side.prefix + "trusted-ca-file" : "";
}

// Sets the TLS files for outgoing peer connections, if these connections need other settings than
// incoming connections.
Status adapt_calling_side(const Values& values, net::NodeTls::Options& tls) {
  const std::string certificate = "peer-client-cert-file";
  const std::string key = "peer-client-key-file";
  net::TlsFiles files = tls.files;
  files.certificate = values.text(certificate, files.certificate);
  files.key = values.text(key, files.key);
  const bool has_second = files.certificate != tls.files.certificate || files.key != tls.files.key;
  if (has_second && !values.has(key)) return values.error(certificate, "requires --" + key);
  if (has_second && !values.has(certificate)) return values.error(key, "requires --" + certificate);
  if (tls.files.certificate.empty())
    return has_second ? values.error(certificate, "requires --peer-cert-file") : Status();
  if (has_second && tls.rules.trust == net::Trust::kMembers) tls.rules.trust = net::Trust::kSides;
  // A member that does not verify incoming connections still verifies the peers that it dials.
  if (tls.rules.trust != net::Trust::kMembers) tls.calling_files = files;
  return {};
}

// Requires: one of the side's listeners has https://.
Result<net::NodeTls::Options> tls_of(const Values& values, const Side& side) {
  const std::string authority = side.prefix + "trusted-ca-file";
  const std::string certificate = side.prefix + "cert-file";
  const std::string key = side.prefix + "key-file";
  const std::string verifying = verifying_flag(values, side);
  if (values.has(certificate) && !values.has(key))
    return values.error(certificate, "requires --" + key);
  if (!values.has(certificate)) {
    if (values.has(key)) return values.error(key, "requires --" + certificate);
    if (!values.is_on(side.prefix + "auto-tls"))
      return values.error(certificate, "is required for a URL with https://");
    if (side.is_peer() && !verifying.empty())
      return values.error(verifying, "cannot verify the certificates of --peer-auto-tls");
  }
  // Without a CA file, etcd would trust the system's CAs, which issue certificates to anybody. So
  // verifying clients requires a CA file. Peers may rely on the peer secret instead
  // (check_peer_protection).
  if (!values.has(authority) && !verifying.empty() && !side.is_peer())
    return values.error(verifying, "requires --" + authority);
  Result<net::TlsRules> rules = rules_of(values, side);
  if (!rules.ok()) return rules.error();
  net::Trust& trust = rules.value().trust;
  trust = values.is_on("client-cert-auth") ? net::Trust::kNames : net::Trust::kAccess;
  if (side.is_peer()) trust = net::Trust::kMembers;
  if (verifying.empty()) trust = net::Trust::kNobody;
  return net::NodeTls::Options{
      .files = {values.text(authority), values.text(certificate), values.text(key)},
      .rules = rules.value()};
}

Status adapt_side(const Values& values, const Side& side, VesperdOptions& options) {
  std::string wanted = verifying_flag(values, side);
  if (wanted.empty() && values.has(side.prefix + "cert-file")) wanted = side.prefix + "cert-file";
  if (wanted.empty() && values.is_on(side.prefix + "auto-tls")) wanted = side.prefix + "auto-tls";
  bool has_tls = false;
  for (const auto& [address, audience] : options.listeners) {
    if (net::has_peers(audience) != side.is_peer()) continue;
    has_tls |= address.is_tls();
    if (!address.is_tls() && !wanted.empty() && audience != net::Audience::kMonitors)
      options.warn(values.about(wanted, "does not protect " + address.line + ", which has no TLS"));
  }
  // Without TLS, the peer secret still authenticates peers (check_peer_protection), but nothing
  // would verify clients.
  if (!has_tls && !side.is_peer() && !verifying_flag(values, side).empty())
    return values.error(wanted, "has no effect without https:// in --listen-client-urls");
  if (!has_tls) return {};
  const auto tls = tls_of(values, side);
  if (!tls.ok()) return tls.error();
  (side.is_peer() ? options.tls : options.client_tls.emplace()) = tls.value();
  return side.is_peer() ? adapt_calling_side(values, options.tls) : Status();
}

void adapt_cors(const Values& values, VesperdOptions& options) {
  for (const std::string& origin : split(values.text("cors"))) {
    if (origin == "*") {
      options.warn(values.about("cors",
                                "* lets any web page use this node through its visitor's browser; "
                                "list the origins instead"));
    } else if (!net::is_origin(origin)) {
      options.warn(values.about(
          "cors",
          origin +
              " is ignored; write an origin without a path, such as https://example.com:8443"));
      continue;
    }
    options.service.cors_origins.push_back(origin);
  }
}

Status adapt_logins(const Values& values, VesperdOptions& options) {
  constexpr std::int64_t kUsualSeconds = 300;
  const std::int64_t cost = values.number("bcrypt-cost");
  if (cost > kv::kBcryptCostMax)
    return values.error("bcrypt-cost", "must be at most " + std::to_string(kv::kBcryptCostMax));
  if (cost > options.service.bcrypt_cost) options.service.bcrypt_cost = static_cast<int>(cost);
  const std::vector<std::string> token = split_exactly(values.text("auth-token", "simple"));
  std::int64_t seconds = values.number("auth-token-ttl");
  if (seconds < 0) return values.error("auth-token-ttl", "must not be negative");
  if (token[0].empty()) {
    options.service.accepts_passwords = false;
    options.warn(
        values.about("auth-token", "is empty, so this node refuses all passwords and tokens"));
  }
  if (token[0] == "jwt") {
    seconds = 0;
    for (const std::string& option : token) {
      if (!option.starts_with("ttl=") || option == "ttl=") continue;
      const std::optional<Duration> time = parse_duration(option.substr(4));
      if (!time || *time <= Duration())
        return values.error("auth-token", "its ttl must be a positive duration, such as 10m");
      seconds = (time->nanoseconds() - 1) / 1'000'000'000 + 1;
    }
    options.service.renews_tokens = false;
    options.warn(values.about("auth-token", "its keys are not used: vesper signs its own tokens"));
  }
  options.service.token_time = std::chrono::seconds(
      seconds == 0 ? kUsualSeconds : std::min<std::int64_t>(seconds, 1'000'000'000));
  return {};
}

}  // namespace

Status adapt_security(const Values& values, VesperdOptions& options) {
  VESPER_TRY(adapt_side(values, {"", "client-"}, options));
  VESPER_TRY(adapt_side(values, {"peer-", "peer-"}, options));
  net::RouterOptions& service = options.service;
  service.has_http_api = values.text("enable-grpc-gateway") != "false";
  service.takes_internal_names = !values.has("host-whitelist");
  service.names = split(values.text("host-whitelist"));
  for (const std::string& url : options.identity->profile.client_urls)
    service.names.push_back(net::parse_listen_urls(url).value().front().host);
  adapt_cors(values, options);
  return adapt_logins(values, options);
}

Status check_peer_protection(const Values& values, const VesperdOptions& options) {
  const std::string wanted = verifying_flag(values, {"peer-", "peer-"});
  if (wanted.empty()) return {};
  if (options.is_tls()) {
    const bool has_secret = options.secret.is_given() && !options.secret.is_insecure;
    if (has_secret || values.has("peer-trusted-ca-file")) return {};
    return values.error(wanted,
                        "requires --peer-trusted-ca-file or a peer secret, because the system's "
                        "authorities sign for anybody");
  }
  if (!options.secret.is_insecure) return {};
  return values.error(
      wanted, "has no effect without https:// in --listen-peer-urls, and the peers have no secret");
}

}  // namespace vesper::etcd_start
