// The rules that an operator can set for TLS connections, in addition to a valid signature of the
// CA. The rules are attached to an OpenSSL context (net/tls/certificates.h).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace vesper::net {

class CrlFile;

enum class TlsVersion : std::uint8_t { k12, k13 };

// What the other side's certificate must be, and what it proves.
enum class Trust : std::uint8_t {
  // The certificate names a user. If its organizational unit is kNodeUnit, it belongs to a node,
  // which has the rights of root.
  kUsers,
  // The certificate only names a user: kNodeUnit does not make that user root.
  kNames,
  // The certificate admits the connection, but names no user.
  kAccess,
  // The certificate is a member's. It needs the usages serverAuth and clientAuth, but not
  // kNodeUnit.
  kMembers,
  // Like kMembers, but a server needs only serverAuth, and a client only clientAuth. A client's
  // certificate need not name a host.
  kSides,
  // No certificate is requested or verified: TLS only encrypts.
  kNobody,
};

struct TlsRules {
  Trust trust = Trust::kUsers;
  // The other side's certificate must match an item in each of these two lists. An empty list
  // allows any certificate.
  std::vector<std::string> common_names;
  std::vector<std::string> hosts;
  std::shared_ptr<CrlFile> crl;  // nullptr: nothing is revoked
  TlsVersion version_min = TlsVersion::k12;
  TlsVersion version_max = TlsVersion::k13;
  std::string ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";  // for TLS 1.2, in OpenSSL's notation
};

}  // namespace vesper::net
