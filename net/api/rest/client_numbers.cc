#include "net/api/rest/client_numbers.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace vesper::net::api {

namespace {

// A Feistel network turns AES, a cipher for 16 bytes, into a cipher for numbers of 52 bits.
constexpr int kHalfBits = 26;
constexpr std::uint64_t kHalfMask = (std::uint64_t{1} << kHalfBits) - 1;
static_assert(ClientNumbers::kMost == std::uint64_t{1} << (2 * kHalfBits));
constexpr std::uint64_t kRounds = 10;

std::uint64_t scramble(EVP_CIPHER_CTX* aes, std::uint64_t round, std::uint64_t half) {
  std::array<std::byte, 16> block{};
  store_little(block.data(), round);
  store_little(block.data() + sizeof(round), half);
  std::array<std::byte, 2 * block.size()> scrambled{};
  int written = 0;
  const int done =
      ::EVP_EncryptUpdate(aes, reinterpret_cast<unsigned char*>(scrambled.data()), &written,
                          reinterpret_cast<const unsigned char*>(block.data()), block.size());
  VESPER_CHECK(done == 1 && written == static_cast<int>(block.size()));
  return load_little<std::uint64_t>(scrambled.data()) & kHalfMask;
}

std::uint64_t encrypt(EVP_CIPHER_CTX* aes, std::uint64_t number) {
  std::uint64_t left = number >> kHalfBits;
  std::uint64_t right = number & kHalfMask;
  for (std::uint64_t round = 0; round < kRounds; ++round) {
    left = std::exchange(right, left ^ scramble(aes, round, right));
  }
  return left << kHalfBits | right;
}

std::uint64_t decrypt(EVP_CIPHER_CTX* aes, std::uint64_t number) {
  std::uint64_t left = number >> kHalfBits;
  std::uint64_t right = number & kHalfMask;
  for (std::uint64_t round = kRounds; round-- > 0;) {
    right = std::exchange(left, right ^ scramble(aes, round, left));
  }
  return left << kHalfBits | right;
}

}  // namespace

ClientNumbers::ClientNumbers(const Secret& secret) {
  for (const auto& key : secret.keys_for("client numbers")) {
    auto& aes = ciphers_.emplace_back(::EVP_CIPHER_CTX_new());
    VESPER_CHECK(aes != nullptr && ::EVP_EncryptInit_ex(aes.get(), ::EVP_aes_256_ecb(), nullptr,
                                                        key.data(), nullptr) == 1);
  }
}

std::uint64_t ClientNumbers::client_of(SessionId session) const {
  VESPER_CHECK(session.value() < kMost);
  return encrypt(ciphers_.front().get(), session.value()) + 1;
}

// With a wrong secret the result is a random number of 52 bits. The right one is the index of an
// entry in the log, so it is the smallest, except for one client in thousands. That one must
// register again.
SessionId ClientNumbers::session_of(std::uint64_t client) const {
  if (client > kMost) return SessionId(client);
  std::uint64_t session = kMost;
  for (const auto& aes : ciphers_) {
    const std::uint64_t id = decrypt(aes.get(), client - 1);
    if (id != 0) session = std::min(session, id);  // 0 is no session
  }
  return SessionId(session);
}

}  // namespace vesper::net::api
