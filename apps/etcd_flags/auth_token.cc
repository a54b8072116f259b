#include "apps/etcd_flags/auth_token.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <map>
#include <memory>

#include "core/base/text.h"
#include "net/disk/input_file.h"

namespace vesper::etcd_start {

namespace {

struct SignMethod {
  std::string_view name;
  const char* key_type = nullptr;  // nullptr for HMAC, which accepts any bytes as a key
  int key_bytes_min = 0;           // for RSA, the key must be as long as the padded hash
  std::string_view curve = {};
};
constexpr SignMethod kSignMethods[] = {
    {"HS256"},
    {"HS384"},
    {"HS512"},
    {"RS256", "RSA", 62},
    {"RS384", "RSA", 78},
    {"RS512", "RSA", 94},
    {"PS256", "RSA", 66},
    {"PS384", "RSA", 98},
    {"PS512", "RSA", 130},
    {"ES256", "EC", 0, "prime256v1"},
    {"ES384", "EC", 0, "secp384r1"},
    {"ES512", "EC", 0, "secp521r1"},
    {"EdDSA", "ED25519"},  // from etcd 3.6 on
};

using TokenKey = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;
using KeyDecoder = EVP_PKEY* (*)(EVP_PKEY**, const unsigned char**, long);

EVP_PKEY* decode_certified_key(EVP_PKEY**, const unsigned char** bytes, long size) {
  const std::unique_ptr<X509, void (*)(X509*)> certificate(::d2i_X509(nullptr, bytes, size),
                                                           ::X509_free);
  return certificate ? ::X509_get_pubkey(certificate.get()) : nullptr;
}

// Decodes the first PEM block, whatever its label is, as etcd does. Returns null if that block has
// no key of the type that `method` needs.
TokenKey first_key_in(const std::string& pem, KeyDecoder decode, const SignMethod& method) {
  const std::unique_ptr<BIO, void (*)(BIO*)> in(::BIO_new_mem_buf(pem.c_str(), -1), ::BIO_free_all);
  TokenKey key(nullptr, ::EVP_PKEY_free);
  char* label = nullptr;
  char* headers = nullptr;
  unsigned char* bytes = nullptr;
  if (long size = 0; ::PEM_read_bio(in.get(), &label, &headers, &bytes, &size) == 1) {
    const unsigned char* next = bytes;
    key.reset(decode(nullptr, &next, size));
    OPENSSL_free(label);
    OPENSSL_free(headers);
    OPENSSL_free(bytes);
  }
  if (key && ::EVP_PKEY_is_a(key.get(), method.key_type) != 1) key.reset();
  ::ERR_clear_error();
  return key;
}

bool can_sign(const std::string& pem, const SignMethod& method) {
  const TokenKey key = first_key_in(pem, ::d2i_AutoPrivateKey, method);
  // The decoder also accepts public keys and parameters. Only a private key can be encoded again by
  // i2d_PrivateKey().
  const bool is_private = key && ::i2d_PrivateKey(key.get(), nullptr) > 0;
  char curve[64] = {};
  if (is_private) ::EVP_PKEY_get_group_name(key.get(), curve, sizeof curve, nullptr);
  ::ERR_clear_error();
  return is_private && method.curve == curve &&
         ::EVP_PKEY_get_size(key.get()) >= method.key_bytes_min;
}

// Returns what is wrong with the options of --auth-token=jwt, or an empty string if they are valid.
std::string flaw_of_jwt(std::map<std::string, std::string> options) {
  const std::string& name = options["sign-method"];
  const auto* const method = std::ranges::find(kSignMethods, name, &SignMethod::name);
  if (method == std::end(kSignMethods))
    return "jwt needs a valid sign-method, such as RS256, ES256 or HS256";
  std::map<std::string, std::string> keys;  // etcd treats an empty file as a missing key
  for (const std::string option : {"priv-key", "pub-key"}) {
    if (options[option].empty()) continue;
    // An unreadable key is accepted: etcd's user may own the file, and vesper does not use the key.
    if (::access(options[option].c_str(), R_OK) != 0 && errno == EACCES) {
      if (option == "priv-key") return {};
      continue;
    }
    const auto bytes = net::read_input_file(options[option]);
    if (!bytes.ok()) return "cannot read its " + option + " " + bytes.error().message;
    keys[option] = bytes.value();
  }
  if (keys["priv-key"].empty()) {
    return "without a private key, etcd accepts no passwords, and at most tokens of an outside "
           "issuer. vesper cannot verify such tokens. To allow logins by password instead, add "
           "priv-key or remove the flag";
  }
  if (method->key_type == nullptr) return {};
  if (!can_sign(keys["priv-key"], *method))
    return "its priv-key must begin with a private key for " + name + " (PEM, without a password)";
  // The public key need not match the private key, because etcd 3.5 works with a mismatch too.
  const std::string& pem = keys["pub-key"];
  if (pem.empty() || first_key_in(pem, ::d2i_PUBKEY, *method) ||
      first_key_in(pem, decode_certified_key, *method))
    return {};
  return "its pub-key must begin with a PUBLIC KEY or CERTIFICATE for " + name +
         "; you can omit it";
}

}  // namespace

Status check_auth_token(const Values& values) {
  const std::vector<std::string> parts = split_exactly(values.text("auth-token", "simple"));
  if (parts.size() == 1 && parts[0].empty()) return {};  // switches passwords off
  if (parts[0] != "simple" && parts[0] != "jwt")
    return values.error("auth-token", "must begin with simple or jwt");
  std::map<std::string, std::string> options;
  for (std::size_t i = 1; i < parts.size(); ++i) {
    const std::vector<std::string> pair = split_exactly(parts[i], '=');
    if (pair.size() != 2 || !options.emplace(pair[0], pair[1]).second)
      return values.error("auth-token", "each of its options must be NAME=VALUE, and appear once");
  }
  const std::string flaw = parts[0] == "jwt" ? flaw_of_jwt(options) : "";
  return flaw.empty() ? Status() : values.error("auth-token", flaw);
}

}  // namespace vesper::etcd_start
