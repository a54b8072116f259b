#include "net/tls/node_tls.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

namespace vesper::net {

namespace {

// A new certificate may become valid a little later, without another change of its file.
constexpr std::chrono::seconds kReloadPause{1};

// Nodes and vesperctl refuse a handshake message of twice this size.
constexpr int kAuthorityNamesBytes = 4 * 1024;

// So that a client with several certificates can choose. All or none: it would not send a
// certificate whose authority is left out.
void name_authorities(SSL_CTX& context) {
  STACK_OF(X509)* const all = ::X509_STORE_get1_all_certs(::SSL_CTX_get_cert_store(&context));
  int bytes = 0;
  for (int i = 0; i < sk_X509_num(all); ++i)
    bytes += ::i2d_X509_NAME(::X509_get_subject_name(sk_X509_value(all, i)), nullptr);
  for (int i = 0; i < sk_X509_num(all) && bytes <= kAuthorityNamesBytes; ++i)
    ::SSL_CTX_add_client_CA(&context, sk_X509_value(all, i));
  sk_X509_pop_free(all, ::X509_free);
}

std::int64_t end_of(const X509* certificate) {
  tm parts{};
  ::ASN1_TIME_to_tm(::X509_get0_notAfter(certificate), &parts);
  return ::timegm(&parts);
}

// Judges the context's own certificate as another node would.
Status check_own_certificate(SSL_CTX& context, const std::string& host, NodeTls::Ends& ends) {
  X509* const own = ::SSL_CTX_get0_certificate(&context);
  if (!host.empty()) VESPER_TRY(check_is_node(own, host, trust_of(context)));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(&context, &chain);
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> check(::X509_STORE_CTX_new(),
                                                                         ::X509_STORE_CTX_free);
  VESPER_CHECK(check != nullptr &&
               ::X509_STORE_CTX_init(check.get(), ::SSL_CTX_get_cert_store(&context), own, chain) ==
                   1);
  ::X509_STORE_CTX_set_purpose(check.get(), X509_PURPOSE_SSL_SERVER);
  if (::X509_verify_cert(check.get()) == 1) {
    STACK_OF(X509)* const path = ::X509_STORE_CTX_get0_chain(check.get());
    ends = {end_of(own), INT64_MAX};
    for (int i = std::min(1, sk_X509_num(path) - 1); i < sk_X509_num(path); ++i)
      ends.authority = std::min(ends.authority, end_of(sk_X509_value(path, i)));
    return {};
  }
  // Clients may know another authority than the one that signs for them.
  if (host.empty() || trust_of(context) == Trust::kNobody) {
    ends = {end_of(own), end_of(own)};
    return {};
  }
  const char* const why = ::X509_verify_cert_error_string(::X509_STORE_CTX_get_error(check.get()));
  return Error{ErrorCode::kInvalid, std::string("is not valid, or of another authority: ") + why};
}

}  // namespace

Status NodeTls::load() {
  versions_ = look_at_files();  // first, so that no change is missed
  auto made = make_context(options_.files, options_.rules);
  if (!made.ok()) return made.error();
  SSL_CTX& context = *made.value();
  if (options_.files.certificate.empty()) use_self_signed_certificate(context);
  if (const Status own = check_own_certificate(context, host_, ends_); !own.ok()) {
    return Error{ErrorCode::kInvalid,
                 "the certificate " + options_.files.certificate + " " + own.error().message};
  }
  if (!options_.serves_anonymous && options_.rules.trust != Trust::kNobody)
    ::SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  name_authorities(context);
  TlsSession::offer_http(context);
  context_ = std::move(made.value());
  return {};
}

NodeTls::Versions NodeTls::look_at_files() const {
  const auto version_of = [](const std::string& file) -> Versions::value_type {
    struct stat info {};
    ::stat(file.c_str(), &info);
    return {static_cast<std::int64_t>(info.st_ino), info.st_ctim.tv_sec, info.st_ctim.tv_nsec};
  };
  const TlsFiles& files = options_.files;
  return {version_of(files.authority), version_of(files.certificate), version_of(files.key),
          version_of(options_.rules.revocation_list)};
}

// While the files cannot be used, as between the copies of a key and its certificate, the old stay.
const TlsContext& NodeTls::context() {
  const auto now = std::chrono::steady_clock::now();
  if (look_at_files() == versions_ && (failure_.empty() || now < retry_at_)) return context_;
  const Status loaded = load();
  if (loaded.ok()) {
    failure_.clear();
    logger_.line(LogLevel::kInfo, "has read its certificates again");
  } else if (std::exchange(failure_, loaded.error().message) != loaded.error().message) {
    logger_.line(LogLevel::kWarning, "keeps its old certificates: " + failure_);
  }
  retry_at_ = now + kReloadPause;
  return context_;
}

std::unique_ptr<TlsSession> NodeTls::answer() {
  return std::make_unique<TlsSession>(*context());
}

std::unique_ptr<TlsSession> NodeTls::call(const std::string& host) {
  return std::make_unique<TlsSession>(*context(), host, "http/1.1");
}

}  // namespace vesper::net
