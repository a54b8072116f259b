// Reads from a certificate who its holder is, and verifies the certificate's chain. The rules are
// those of Go's crypto/x509, which etcd uses. With OpenSSL's own rules, vesper would admit some
// certificates that etcd refuses, and refuse some that etcd admits.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <string>

#include "net/tls/rules.h"

namespace vesper::net {

enum class TlsUsage : std::uint8_t { kServer, kClient };

// Whether the certificate may be used for `usage`, judged only by its extended key usages.
bool has_usage(X509& certificate, TlsUsage usage);
// `host`: a name or an IP address.
bool is_for_host(X509& certificate, const std::string& host, Trust trust);
bool names_a_host(const X509& certificate);
// A fully qualified host name may end with a dot, but a name in a certificate never does.
std::string without_final_dot(const std::string& host);
// Returns the subject's last common name. Returns an empty string if there is none, if the name is
// too long or contains a NUL, or if `trust` is kUsers and the subject has several common names.
std::string common_name_in(const X509& certificate, Trust trust);
// The callback for X509_STORE_set_get_issuer. As in Go, a trusted CA is the issuer if it has the
// right name and its key has made the signature. OpenSSL's own lookup compares key identifiers,
// which may change when a CA is renewed.
int find_trusted_issuer(X509** issuer, X509_STORE_CTX* check, X509* certificate);
// Builds the chain, and checks its signatures, dates, usages and the expected host. Returns an
// error code of OpenSSL, or X509_V_OK.
int verify_chain(X509_STORE_CTX& check, TlsUsage usage, Trust trust);

}  // namespace vesper::net
