// What an operator can demand of TLS connections, beyond a signature of the authority. The rules
// travel with an OpenSSL context (net/tls/certificates.h).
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
  kUsers,    // it names a user; with kNodeUnit it is a node's, and that is root
  kNames,    // it names a user, and nothing else
  kAccess,   // it only admits the connection
  kMembers,  // it needs the usages serverAuth and clientAuth, but no kNodeUnit
  kSides,    // a member's too, with only the usage of its side; a caller's need not name a host
  kNobody,   // none is asked for or verified: TLS only encrypts
};

struct TlsRules {
  Trust trust = Trust::kUsers;
  // The other side needs one of each list that is not empty.
  std::vector<std::string> common_names;
  std::vector<std::string> hosts;
  std::shared_ptr<CrlFile> crl;  // nullptr: nothing is revoked
  TlsVersion version_min = TlsVersion::k12;
  TlsVersion version_max = TlsVersion::k13;
  std::string ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20";  // of TLS 1.2, in OpenSSL's notation
};

}  // namespace vesper::net
