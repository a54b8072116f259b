#include "net/tls/certificates.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstring>

#include "core/base/limits.h"
#include "core/store/users.h"
#include "net/tls/pem_file.h"

namespace vesper::net {

namespace {

// A stranger chooses how long a handshake holds the loop: a chain of 32 KiB took 20 ms to read, and
// OpenSSL's largest default group 150 ms. Three certificates of RSA 4096 fit.
constexpr long kChainBytes = 8 * 1024;
constexpr const char* kKeyExchangeGroups = "X25519:P-256:P-384";

// Or OpenSSL would ask on the terminal for the password of a key.
int refuse_password(char*, int, int, void*) {
  return -1;
}

// Each of these takes one block of a file. False: OpenSSL has an error.
bool use_authority(BIO& pem, SSL_CTX& context) {
  X509* const read = ::PEM_read_bio_X509_AUX(&pem, nullptr, refuse_password, nullptr);
  const bool is_used =
      read != nullptr && ::X509_STORE_add_cert(::SSL_CTX_get_cert_store(&context), read) == 1;
  ::X509_free(read);
  return is_used;
}

bool use_key(BIO& pem, SSL_CTX& context) {
  if (::SSL_CTX_get0_privatekey(&context) != nullptr) return true;  // the first one counts
  EVP_PKEY* const read = ::PEM_read_bio_PrivateKey(&pem, nullptr, refuse_password, nullptr);
  const bool is_used = read != nullptr && ::SSL_CTX_use_PrivateKey(&context, read) == 1;
  ::EVP_PKEY_free(read);
  return is_used;
}

bool use_certificate(BIO& pem, SSL_CTX& context) {
  X509* const read = ::PEM_read_bio_X509_AUX(&pem, nullptr, refuse_password, nullptr);
  if (read == nullptr) return false;
  const bool is_used = ::SSL_CTX_get0_certificate(&context) == nullptr
                           ? ::SSL_CTX_use_certificate(&context, read) == 1
                           : SSL_CTX_add1_chain_cert(&context, read) == 1;
  ::X509_free(read);
  return is_used;
}

struct PemUse {
  const char* label;
  const char* as;  // for the error
  bool (*use)(BIO&, SSL_CTX&);
};

Status use_file(const std::string& file, const PemUse& how, SSL_CTX& context) {
  const std::string failure = fmt::format("cannot use {} as {}: ", file, how.as);
  const auto blocks = read_pem_file(file, how.label);
  if (!blocks.ok()) return Error{ErrorCode::kInvalid, failure + blocks.error().message};
  for (const PemBlock& block : blocks.value()) {
    const std::unique_ptr<BIO, void (*)(BIO*)> pem(::BIO_new_mem_buf(block.text.c_str(), -1),
                                                   ::BIO_free_all);
    VESPER_CHECK(pem != nullptr);
    if (how.use(*pem, context)) continue;
    return Error{ErrorCode::kInvalid,
                 fmt::format("{}{}:{}: {}", failure, file, block.line, openssl_error())};
  }
  return {};
}

// A full name may end with a dot, but never does in a certificate.
std::size_t size_without_dot(const std::string& host) {
  return host.size() - (host.size() > 1 && host.ends_with('.') ? 1 : 0);
}

bool has_node_unit(const X509& certificate) {
  const X509_NAME* const subject = ::X509_get_subject_name(&certificate);
  for (int at = -1;
       (at = ::X509_NAME_get_index_by_NID(subject, NID_organizationalUnitName, at)) >= 0;) {
    const ASN1_STRING* const unit = ::X509_NAME_ENTRY_get_data(::X509_NAME_get_entry(subject, at));
    const std::string_view text(reinterpret_cast<const char*>(::ASN1_STRING_get0_data(unit)),
                                static_cast<std::size_t>(::ASN1_STRING_length(unit)));
    if (text == kNodeUnit) return true;
  }
  return false;
}

bool is_of_a_node(X509& certificate) {
  constexpr std::uint32_t kBoth = XKU_SSL_SERVER | XKU_SSL_CLIENT;
  return has_node_unit(certificate) &&
         (::X509_get_extended_key_usage(&certificate) & kBoth) == kBoth;
}

int accept_only_nodes(int is_valid, X509_STORE_CTX* check) {
  if (is_valid != 1 || is_of_a_node(*::X509_STORE_CTX_get0_cert(check))) return is_valid;
  ::X509_STORE_CTX_set_error(check, X509_V_ERR_INVALID_PURPOSE);
  return 0;
}

void set_rules(SSL_CTX& context) {
  VESPER_CHECK(::SSL_CTX_ctrl(&context, SSL_CTRL_SET_GROUPS_LIST, 0,
                              const_cast<char*>(kKeyExchangeGroups)) == 1);
  SSL_CTX_set_min_proto_version(&context, TLS1_2_VERSION);
  ::SSL_CTX_set_cipher_list(&context, "ECDHE+AESGCM:ECDHE+CHACHA20");
  // No session is resumed, so every connection is judged by the files and the date of today.
  ::SSL_CTX_set_options(&context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  ::SSL_CTX_set_num_tickets(&context, 0);
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_mode(&context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SSL_CTX_set_max_cert_list(&context, kChainBytes);
  ::SSL_CTX_set_verify(&context, SSL_VERIFY_PEER, nullptr);
}

Status load_files(const TlsFiles& files, SSL_CTX& context) {
  ::ERR_clear_error();
  if (files.authority.empty()) {
    ::SSL_CTX_set_default_verify_paths(&context);
  } else {
    VESPER_TRY(use_file(files.authority,
                        {"CERTIFICATE", "the authority's certificate", use_authority}, context));
  }
  if (files.certificate.empty() != files.key.empty())
    return Error{ErrorCode::kInvalid, "a certificate and its key must be given together"};
  if (files.certificate.empty()) return {};
  // The key comes first: then one that does not fit is told from one that cannot be read.
  VESPER_TRY(
      use_file(files.key, {"PRIVATE KEY", "a key (PEM, without a password)", use_key}, context));
  VESPER_TRY(use_file(files.certificate, {"CERTIFICATE", "a certificate (PEM)", use_certificate},
                      context));
  if (::SSL_CTX_check_private_key(&context) == 1) return {};
  ::ERR_clear_error();
  return Error{ErrorCode::kInvalid, files.key + " is not the key of " + files.certificate};
}

}  // namespace

Result<TlsContext> make_context(const TlsFiles& files) {
  TlsContext context(::SSL_CTX_new(::TLS_method()), ::SSL_CTX_free);
  VESPER_CHECK(context != nullptr);
  set_rules(*context);
  VESPER_TRY(load_files(files, *context));
  return context;
}

void copy_context(SSL_CTX& from, SSL_CTX& to) {
  set_rules(to);
  ::SSL_CTX_set1_cert_store(&to, ::SSL_CTX_get_cert_store(&from));
  X509* const own = ::SSL_CTX_get0_certificate(&from);
  if (own == nullptr) return;
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(&from, &chain);
  VESPER_CHECK(::SSL_CTX_use_cert_and_key(&to, own, ::SSL_CTX_get0_privatekey(&from), chain, 1) ==
               1);
  if (is_of_a_node(*own)) ::SSL_CTX_set_verify(&to, SSL_VERIFY_PEER, accept_only_nodes);
}

void expect_host(const std::string& host, X509_VERIFY_PARAM& rules) {
  ::X509_VERIFY_PARAM_set_hostflags(&rules, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  VESPER_CHECK(::X509_VERIFY_PARAM_set1_ip_asc(&rules, host.c_str()) == 1 ||
               ::X509_VERIFY_PARAM_set1_host(&rules, host.data(), size_without_dot(host)) == 1);
}

Status check_is_node(X509* certificate, const std::string& host) {
  if (certificate == nullptr) return Error{ErrorCode::kInvalid, "is missing"};
  if (!is_of_a_node(*certificate))
    return Error{ErrorCode::kInvalid, "is not a node's: make one with vesperctl certs node"};
  int fits = ::X509_check_ip_asc(certificate, host.c_str(), 0);
  if (fits < 0) {  // not an IP address
    fits = ::X509_check_host(certificate, host.data(), size_without_dot(host),
                             X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr);
  }
  return fits == 1 ? Status() : Error{ErrorCode::kInvalid, "is not for the host " + host};
}

std::string user_in(X509* certificate) {
  if (certificate == nullptr) return {};
  if (is_of_a_node(*certificate)) return std::string(kv::kRoot);
  const X509_NAME* const subject = ::X509_get_subject_name(certificate);
  const int at = ::X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  if (at < 0 || ::X509_NAME_get_index_by_NID(subject, NID_commonName, at) >= 0) return {};
  unsigned char* bytes = nullptr;
  const int size =
      ::ASN1_STRING_to_UTF8(&bytes, ::X509_NAME_ENTRY_get_data(::X509_NAME_get_entry(subject, at)));
  const std::string name(bytes, bytes + std::max(size, 0));
  OPENSSL_free(bytes);
  ::ERR_clear_error();
  return name.size() <= limits::kNameBytes && name.find('\0') == std::string::npos ? name : "";
}

std::string openssl_error() {
  const unsigned long error = ::ERR_get_error();
  ::ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::strerror(ERR_GET_REASON(error));
  const char* const words = ::ERR_reason_error_string(error);
  return words == nullptr ? "an unknown error of OpenSSL" : words;
}

std::string problem_in(const SSL& connection, int where, int value) {
  if (where == SSL_CB_CONNECT_EXIT &&
      ERR_GET_REASON(::ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER)
    return "does not speak TLS";
  const int alert = value & 0xff;
  if ((where & SSL_CB_ALERT) == 0 || alert == SSL_AD_CLOSE_NOTIFY) return {};
  if (const long verdict = ::SSL_get_verify_result(&connection); verdict != X509_V_OK) {
    return fmt::format("has a certificate that is not accepted here: {}",
                       ::X509_verify_cert_error_string(verdict));
  }
  const char* const words = ::SSL_alert_desc_string_long(alert);
  if ((where & SSL_CB_READ) == 0) return fmt::format("does not speak TLS as expected: {}", words);
  if (alert == SSL_AD_CERTIFICATE_REQUIRED) return "needs a certificate from its clients";
  return fmt::format("refuses this side's certificate or TLS: {}", words);
}

}  // namespace vesper::net
