// The secret that the nodes of a cluster share (net/peers/handshake.h). Nodes that only this
// machine can reach need no set-up: the first one writes a secret to the user's folder, and all use
// it.
#pragma once

#include <optional>
#include <string>

#include "core/base/result.h"
#include "net/peers/handshake.h"

namespace vesper {

struct SecretOptions {
  std::string file;          // empty: none was given
  bool is_insecure = false;  // no secret: whoever reaches the port can be a member
  // VESPER_PEER_SECRET, perhaps empty. Nullopt: this start does not read it.
  std::optional<std::string> variable;

  bool is_given() const { return !file.empty() || !variable.value_or("").empty(); }
};

// It has the secret itself, or the word "insecure". Errors: kInvalid.
Status read_secret_variable(SecretOptions& options);

// `is_local`: the node listens only on a loopback address. Errors: kInvalid, kIo; they say what to
// do.
Result<net::Secret> find_secret(const SecretOptions& options, bool is_local);

}  // namespace vesper
