// How two nodes prove to each other that both know the secret of their cluster, before the first
// frame counts:
//
//   caller    GET /peer?from=7&to=3&nonce=A&at=http://host:port, with Upgrade: vesper-frames/2
//   answerer  101, with Vesper-Nonce: B and its proof in Vesper-Proof
//   caller    an empty piece with its seal, then pieces with frames (net/peers/seal.h)
//
// The answerer's proof and the key of the caller's seals are HMAC-SHA256 of both nonces, both ids
// and the caller's address. So they are worth nothing on another connection, for another node, or
// sent back to the node that made them. Somebody may stand between the two and pass on what they
// say, but does not learn the key. Pure, except that new_nonce() asks the system for random bytes.
//
// With TLS, all this happens inside it, and each side must have shown a node's certificate for its
// host (net/tls/certificates.h). Then the secret may be the one that everybody knows.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/base/types.h"
#include "core/node/members/roster.h"
#include "net/peers/seal.h"

namespace vesper::net {

// The protocol that GET /peer upgrades to.
inline constexpr const char* kPeerProtocol = "vesper-frames/2";
inline constexpr const char* kNonceHeader = "Vesper-Nonce";
inline constexpr const char* kProofHeader = "Vesper-Proof";
// The length of a nonce and of a proof: hexadecimal digits of 32 bytes.
inline constexpr std::size_t kProofBytes = 64;

// 32 random bytes, in hexadecimal.
std::string new_nonce();
// That of a handshake names its process, which the proofs then cover: "p", 16 digits, and 47 random
// ones.
std::string new_nonce(node::ProcessId process);
node::ProcessId process_in(std::string_view nonce);

// What a node says about itself and the node that it calls.
struct PeerCall {
  NodeId from;
  NodeId to;
  std::string nonce;
  std::string at;  // the address at which the caller can be reached

  node::PeerClaim claim() const { return {from, process_in(nonce), at}; }
};
// The target of GET /peer.
std::string peer_target(const PeerCall& call);
// Errors: kInvalid.
Result<PeerCall> parse_peer_target(std::string_view target);

class Secret {
 public:
  static constexpr std::size_t kLeastBytes = 32;

  // The secret of a cluster without one: everybody knows it.
  Secret() = default;
  // The text of a secret's file. Each line is a secret: a node proves itself with the first, and
  // accepts all, so that a cluster can get another one without a stop. Errors: kInvalid,
  // naming `file` and the line.
  static Result<Secret> parse(std::string_view text, std::string_view file = "secret");

  // The answerer's proof. `nonce`: the answerer's, also below.
  std::string proof(const PeerCall& call, std::string_view nonce) const;
  bool is_proof(std::string_view proof, const PeerCall& call, std::string_view nonce) const;
  // For a request outside a link (net/api/members/peer_access.h).
  std::string proof(std::string_view claim) const;
  bool is_proof(std::string_view proof, std::string_view claim) const;
  // The seal of the caller's frames, for each secret. A caller uses the first.
  std::vector<FrameSeal> seals(const PeerCall& call, std::string_view nonce) const;
  // A key for another purpose, for each secret.
  std::vector<FrameSeal::Key> keys_for(std::string_view purpose) const;

 private:
  std::vector<std::string> keys_{""};
};

struct HandshakeTimeouts {
  std::chrono::milliseconds connect{300};
  // For the reply to the upgrade, and for TCP acknowledgements. A peer that takes longer counts as
  // dead, and the link reconnects.
  std::chrono::milliseconds reply{1000};

  // Nodes that are far apart have a long election timeout, and need longer here too.
  static HandshakeTimeouts for_election_timeout(Duration shortest);
};

class NodeTls;

// This node, as it shows itself to others.
struct OwnIdentity {
  NodeId id;
  std::string address;  // http://host:port
  Secret secret;
  NodeTls* tls = nullptr;  // none: plain text
  HandshakeTimeouts timeouts;
  node::ProcessId process = process_in("p" + new_nonce());
};

}  // namespace vesper::net
