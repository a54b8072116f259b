#include "net/tls/crl_file.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>

#include "core/base/text.h"
#include "net/disk/input_file.h"
#include "net/tls/pem_file.h"

namespace vesper::net {

namespace {

using Crls = std::vector<CrlFile::Crl>;

constexpr std::size_t kCrlFileBytes = std::size_t{128} * 1024 * 1024;
constexpr char kDerSequenceTag = 0x30;

// Leaves out the serial number's sign, because etcd ignores the sign when it compares serials.
std::string bytes_of_serial(const ASN1_INTEGER* serial) {
  const unsigned char* const bytes = ::ASN1_STRING_get0_data(serial);
  return {bytes, bytes + ::ASN1_STRING_length(serial)};
}

// Adds `decoded` to `crls`, and frees `decoded`. Returns false if `decoded` is null, which means
// that OpenSSL could not decode the CRL.
bool add_crl(X509_CRL* decoded, Crls& crls) {
  const std::unique_ptr<X509_CRL, void (*)(X509_CRL*)> owned(decoded, ::X509_CRL_free);
  if (decoded == nullptr) {
    ::ERR_clear_error();
    return false;
  }
  CrlFile::Crl& crl = crls.emplace_back();
  crl.issuer.reset(::X509_NAME_dup(::X509_CRL_get_issuer(decoded)), ::X509_NAME_free);
  VESPER_CHECK(crl.issuer != nullptr);
  const STACK_OF(X509_REVOKED)* const entries = ::X509_CRL_get_REVOKED(decoded);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
    const X509_REVOKED* const entry = sk_X509_REVOKED_value(entries, i);
    crl.serials.push_back(bytes_of_serial(::X509_REVOKED_get0_serialNumber(entry)));
  }
  std::sort(crl.serials.begin(), crl.serials.end());
  return true;
}

Result<Crls> parse_der_crls(const std::string& path, std::string_view bytes) {
  Crls crls;
  while (!trim_blanks(bytes).empty()) {
    const auto* const start = reinterpret_cast<const unsigned char*>(bytes.data());
    const unsigned char* end = start;
    if (!add_crl(::d2i_X509_CRL(nullptr, &end, std::ssize(bytes)), crls))
      return Error{ErrorCode::kInvalid, path + ": it is cut short, damaged or not a CRL"};
    bytes.remove_prefix(static_cast<std::size_t>(end - start));
  }
  return crls;
}

// Fails unless the file's last line is an END line or a comment. Any other text at the end may be
// the beginning of a truncated CRL.
Status check_pem_ending(const std::string& path, std::string_view bytes) {
  const Result<std::string> decoded = decode_text(path, bytes);
  if (!decoded.ok()) return decoded.error();
  const std::string_view text = trim_blanks(decoded.value());
  const std::string_view last = trim_blanks(text.substr(text.rfind('\n') + 1));
  if (last.starts_with('#') || last.starts_with("-----END ")) return {};
  return Error{ErrorCode::kInvalid,
               path + ": it is cut short, or has text without # after its last END"};
}

Result<Crls> parse_pem_crls(const std::string& path, std::string_view bytes) {
  const auto blocks = parse_pem_file(path, bytes, "X509 CRL");
  if (!blocks.ok()) return blocks.error();
  VESPER_TRY(check_pem_ending(path, bytes));
  Crls crls;
  for (const PemBlock& block : blocks.value()) {
    const std::unique_ptr<BIO, void (*)(BIO*)> pem(::BIO_new_mem_buf(block.text.c_str(), -1),
                                                   ::BIO_free_all);
    VESPER_CHECK(pem != nullptr);
    if (!add_crl(::PEM_read_bio_X509_CRL(pem.get(), nullptr, refuse_password, nullptr), crls))
      return error_in_line(path, block.line, "this CRL is cut short or damaged");
  }
  return crls;
}

Result<Crls> read_crls(const std::string& path) {
  const auto bytes = read_input_file(path, kCrlFileBytes);
  if (!bytes.ok()) return bytes.error();
  if (trim_blanks(bytes.value()).empty()) {
    return Error{ErrorCode::kInvalid,
                 path + ": it is empty; to revoke nothing, make a CRL without entries"};
  }
  return bytes.value().front() == kDerSequenceTag ? parse_der_crls(path, bytes.value())
                                                  : parse_pem_crls(path, bytes.value());
}

// As in etcd, a certificate that the other side has sent is revoked if its serial number is listed,
// whoever issued the CRL. For a certificate that comes only from the CA file, the issuer must match
// too, because many unrelated roots have the serial number 1.
bool revokes(const CrlFile::Crl& crl, const X509_STORE_CTX& handshake) {
  const auto is_listed = [&](const X509* certificate) {
    return std::ranges::binary_search(crl.serials,
                                      bytes_of_serial(::X509_get0_serialNumber(certificate)));
  };
  const STACK_OF(X509)* const sent = ::X509_STORE_CTX_get0_untrusted(&handshake);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    if (is_listed(sk_X509_value(sent, i))) return true;
  }
  const STACK_OF(X509)* const chain = ::X509_STORE_CTX_get0_chain(&handshake);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const X509* const each = sk_X509_value(chain, i);
    if (is_listed(each) && ::X509_NAME_cmp(::X509_get_issuer_name(each), crl.issuer.get()) == 0)
      return true;
  }
  return false;
}

}  // namespace

void CrlFile::refresh() {
  const FileVersion now = FileVersion::of(path_);  // before reading, so no change is missed
  if (now == version_) return;
  version_ = now.may_hide_a_write() ? std::nullopt : std::optional(now);
  Result<Crls> other = read_crls(path_);
  const std::scoped_lock lock(crls_mutex_);
  std::swap(crls_, other);
  // Retry after an I/O error. Its cause, such as a lack of descriptors, can end while the file
  // stays unchanged.
  if (!crls_.ok() && crls_.error().code == ErrorCode::kIo) version_.reset();
}

Status CrlFile::check() {
  const std::scoped_lock lock(check_mutex_);
  refresh();
  if (crls_.ok()) return {};
  return Error{ErrorCode::kInvalid, "cannot use the CRL " + crls_.error().message};
}

int CrlFile::judge(const X509_STORE_CTX& handshake) {
  const std::scoped_lock lock(crls_mutex_);
  if (!crls_.ok()) return X509_V_ERR_UNABLE_TO_GET_CRL;
  const auto is_revoking = [&](const Crl& crl) { return revokes(crl, handshake); };
  return std::ranges::any_of(crls_.value(), is_revoking) ? X509_V_ERR_CERT_REVOKED : X509_V_OK;
}

}  // namespace vesper::net
