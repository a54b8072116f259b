#include "net/peers/handshake.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/rand.h>

#include <algorithm>
#include <bit>
#include <optional>

#include "core/base/check.h"
#include "core/base/limits.h"
#include "core/base/text.h"
#include "net/auth/cryptography.h"

namespace vesper::net {

namespace {

using Digest = FrameSeal::Key;
static_assert(std::tuple_size_v<Digest> * 2 == kProofBytes);

std::string hex_of(const Digest& bytes) {
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

Digest hmac(const std::string& key, const std::string& said) {
  return std::bit_cast<Digest>(auth::OpenSslCryptography().hmac(key, said));
}

Digest derive(const std::string& key, std::string_view purpose, const PeerCall& call,
              std::string_view nonce) {
  return hmac(key, fmt::format("vesper {}\n{}\n{}\n{}\n{}\n{}", purpose, call.from.value(),
                               call.to.value(), call.nonce, nonce, call.at));
}

std::string proof_with(const std::string& key, const PeerCall& call, std::string_view nonce) {
  return hex_of(derive(key, "answerer", call, nonce));
}

std::string proof_with(const std::string& key, std::string_view claim) {
  return hex_of(hmac(key, fmt::format("vesper request\n{}", claim)));
}

bool is_same_proof(std::string_view given, const std::string& right) {
  return auth::OpenSslCryptography().is_equal(given, right);
}

// Takes `name` and the text after it, up to the next '&', from the front of the query.
std::optional<std::string_view> take(std::string_view& query, std::string_view name) {
  if (!query.starts_with(name)) return std::nullopt;
  query.remove_prefix(name.size());
  const std::string_view value = query.substr(0, query.find('&'));
  query.remove_prefix(std::min(value.size() + 1, query.size()));
  return value;
}

std::optional<NodeId> take_id(std::string_view& query, std::string_view name) {
  const std::string_view text = take(query, name).value_or(std::string_view());
  const auto id = parse_integer<std::uint32_t>(text);
  return id && *id < limits::kNodeIds ? std::optional(NodeId(*id)) : std::nullopt;
}

}  // namespace

std::string new_nonce() {
  Digest bytes{};
  VESPER_CHECK(::RAND_bytes(bytes.data(), static_cast<int>(bytes.size())) == 1);
  return hex_of(bytes);
}

std::string new_nonce(node::ProcessId process) {
  return fmt::format("p{:016x}{}", process.value(), new_nonce()).substr(0, kProofBytes);
}

node::ProcessId process_in(std::string_view nonce) {
  if (!nonce.starts_with('p')) return {};
  return node::ProcessId(parse_integer<std::uint64_t>(nonce.substr(1, 16), 16).value_or(0));
}

std::string peer_target(const PeerCall& call) {
  return fmt::format("/peer?from={}&to={}&nonce={}&at={}", call.from.value(), call.to.value(),
                     call.nonce, call.at);
}

Result<PeerCall> parse_peer_target(std::string_view target) {
  target.remove_prefix(std::min(target.find('?'), target.size() - 1) + 1);
  const auto from = take_id(target, "from=");
  const auto to = take_id(target, "to=");
  const auto nonce = take(target, "nonce=");
  if (!from || !to || !nonce || nonce->size() != kProofBytes ||
      process_in(*nonce) == node::ProcessId() || !target.starts_with("at=")) {
    return Error{ErrorCode::kInvalid,
                 "the query must be from=<id>&to=<id>&nonce=p<63 digits>&at=<address>"};
  }
  return PeerCall{
      .from = *from, .to = *to, .nonce = std::string(*nonce), .at = std::string(target.substr(3))};
}

HandshakeTimeouts HandshakeTimeouts::for_election_timeout(Duration shortest) {
  const std::chrono::milliseconds round_trip(shortest.nanoseconds() / 1'000'000 / 2);
  const HandshakeTimeouts least;
  return {.connect = std::max(least.connect, round_trip),
          .reply = std::max(least.reply, 3 * round_trip)};
}

Result<Secret> Secret::parse(std::string_view text, std::string_view file) {
  const auto lines = decode_lines(file, text);
  if (!lines.ok()) {
    return Error{lines.error().code,
                 lines.error().message + ". That may change the secret, so do it at all nodes"};
  }
  Secret secret;
  secret.keys_.clear();
  for (const auto& [number, line] : lines.value()) {
    // Each line opens the cluster, and anybody could guess a comment, a heading or zeros.
    const auto is_blank = [](unsigned char letter) { return letter <= ' '; };
    if (line.starts_with('#') || std::any_of(line.begin(), line.end(), is_blank)) {
      return error_in_line(
          file, number,
          "each line must be a random secret: remove comments, spaces and control characters");
    }
    if (line.size() < kLeastBytes) {
      return error_in_line(file, number,
                           fmt::format("a secret needs at least {} characters, this one has {}",
                                       kLeastBytes, line.size()));
    }
    secret.keys_.push_back(line);
  }
  if (secret.keys_.empty()) return error_in_line(file, 1, "there is no secret in it");
  return secret;
}

std::string Secret::proof(const PeerCall& call, std::string_view nonce) const {
  return proof_with(keys_.front(), call, nonce);
}

bool Secret::is_proof(std::string_view proof, const PeerCall& call, std::string_view nonce) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const std::string& key) {
    return is_same_proof(proof, proof_with(key, call, nonce));
  });
}

std::string Secret::proof(std::string_view claim) const {
  return proof_with(keys_.front(), claim);
}

bool Secret::is_proof(std::string_view proof, std::string_view claim) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const std::string& key) {
    return is_same_proof(proof, proof_with(key, claim));
  });
}

std::vector<FrameSeal> Secret::seals(const PeerCall& call, std::string_view nonce) const {
  std::vector<FrameSeal> seals;
  for (const std::string& key : keys_) seals.emplace_back(derive(key, "frames", call, nonce));
  return seals;
}

std::vector<FrameSeal::Key> Secret::keys_for(std::string_view purpose) const {
  std::vector<FrameSeal::Key> keys;
  for (const std::string& key : keys_) keys.push_back(hmac(key, fmt::format("vesper {}", purpose)));
  return keys;
}

}  // namespace vesper::net
