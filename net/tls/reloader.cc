#include "net/tls/reloader.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "net/tls/crl_file.h"
#include "net/tls/session.h"

namespace vesper::net {

namespace {

// A failed reload is retried after this pause even if no file has changed, because a new
// certificate's validity may begin a little later.
constexpr std::chrono::seconds kReloadPause{1};

// Limits the total size of the CA names in a handshake, because nodes and vesperctl refuse a
// handshake message of twice this size.
constexpr int kAuthorityNamesBytes = 4 * 1024;

// Announces the trusted CAs in the handshake, so that a client with several certificates can choose
// one. If the names are too long, none is announced: given a partial list, a client would withhold
// a certificate whose CA is missing from the list.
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
Status check_own_certificate(SSL_CTX& context, const std::string& host, TlsUsage usage,
                             TlsEnds& ends) {
  X509* const own = ::SSL_CTX_get0_certificate(&context);
  if (!host.empty()) VESPER_TRY(check_is_node(own, host, trust_of(context)));
  STACK_OF(X509)* chain = nullptr;
  SSL_CTX_get0_chain_certs(&context, &chain);
  const std::unique_ptr<X509_STORE_CTX, void (*)(X509_STORE_CTX*)> check(::X509_STORE_CTX_new(),
                                                                         ::X509_STORE_CTX_free);
  VESPER_CHECK(check != nullptr &&
               ::X509_STORE_CTX_init(check.get(), ::SSL_CTX_get_cert_store(&context), own, chain) ==
                   1);
  if (!host.empty() && usage == TlsUsage::kServer)
    expect_host(host, *::X509_STORE_CTX_get0_param(check.get()));
  const int verdict = verify_chain(*check, usage, trust_of(context));
  if (verdict == X509_V_OK) {
    STACK_OF(X509)* const path = ::X509_STORE_CTX_get0_chain(check.get());
    ends = {end_of(own), INT64_MAX};
    for (int i = std::min(1, sk_X509_num(path) - 1); i < sk_X509_num(path); ++i)
      ends.authority = std::min(ends.authority, end_of(sk_X509_value(path, i)));
    return {};
  }
  // The failure does not matter if no other node verifies this certificate. Nor does the failure
  // show that clients will refuse the certificate, because they may trust other CAs than this node.
  if (host.empty() || trust_of(context) == Trust::kNobody) {
    ends = {end_of(own), end_of(own)};
    return {};
  }
  if (verdict == X509_V_ERR_INVALID_PURPOSE) {
    return Error{ErrorCode::kInvalid,
                 std::string("or one of its authorities lacks the usage ") +
                     (usage == TlsUsage::kServer ? "serverAuth" : "clientAuth")};
  }
  const char* const why = ::X509_verify_cert_error_string(verdict);
  return Error{ErrorCode::kInvalid, std::string("is not valid, or of another authority: ") + why};
}

}  // namespace

TlsOptions TlsOptions::calling() const {
  TlsOptions side{.files = calling_files.value_or(files), .rules = rules};
  if (calling_files) side.rules.trust = Trust::kSides;
  return side;
}

Status TlsReloader::load() {
  VESPER_TRY(load_files());
  if (!options_.calling_files) return {};
  const bool is_verified = options_.rules.trust != Trust::kNobody;
  caller_ = std::make_unique<TlsReloader>(options_.calling(), is_verified ? host_ : "", logger_,
                                          TlsUsage::kClient);
  return caller_->load_files();
}

TlsReloader::Loaded TlsReloader::loaded() const {
  const TlsReloader& caller = caller_ ? *caller_ : *this;
  return {
      context_,
      caller.context_,
      {std::min(ends_.own, caller.ends_.own), std::min(ends_.authority, caller.ends_.authority)}};
}

Status TlsReloader::load_files() {
  versions_ = look_at_files();  // before reading, so that no change is missed
  return use_if_valid(make_context(options_.files, options_.rules));
}

Status TlsReloader::use_if_valid(Result<TlsContext> made) {
  if (!made.ok()) return made.error();
  SSL_CTX& context = *made.value();
  if (options_.files.certificate.empty()) use_self_signed_certificate(context);
  if (const Status own = check_own_certificate(context, host_, usage_, ends_); !own.ok()) {
    return Error{ErrorCode::kInvalid,
                 "the certificate " + options_.files.certificate + " " + own.error().message};
  }
  use(std::move(made.value()));
  return {};
}

void TlsReloader::use(TlsContext made) {
  SSL_CTX& context = *made;
  if (!options_.serves_anonymous && options_.rules.trust != Trust::kNobody)
    ::SSL_CTX_set_verify(&context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  name_authorities(context);
  TlsSession::offer_http(context);
  context_ = std::move(made);
}

TlsReloader::Versions TlsReloader::look_at_files() const {
  const TlsFiles& files = options_.files;
  return {FileVersion::of(files.authority), FileVersion::of(files.certificate),
          FileVersion::of(files.key)};
}

// A removed authority is no longer trusted, even if it has signed this node's certificate.
Status TlsReloader::reload_authorities() {
  auto made = with_authorities(*context_, options_.files);
  if (!made.ok()) return made.error();
  use(std::move(made.value()));
  return {};
}

// Reloads the authorities and the certificate separately. A part that is unusable keeps its old
// value, for example when the operator has copied a new key but not yet its certificate.
void TlsReloader::reload() {
  versions_ = look_at_files();
  const Status authorities = reload_authorities();
  const Status own = use_if_valid(with_certificate(*context_, options_.files));
  std::string failure;
  if (!authorities.ok()) failure = "keeps its old authorities: " + authorities.error().message;
  if (!authorities.ok() && !own.ok()) failure += "; ";
  if (!own.ok()) failure += "keeps its old certificates: " + own.error().message;
  if (failure.empty()) {
    logger_.line(LogLevel::kInfo, "has read its certificates again");
  } else if (failure != failure_) {
    logger_.line(LogLevel::kWarning, failure);
  }
  failure_ = std::move(failure);
}

void TlsReloader::report_crl() {
  const Status usable = options_.rules.crl->check();
  const std::string failure = usable.ok() ? "" : usable.error().message;
  if (std::exchange(crl_failure_, failure) == failure) return;
  if (usable.ok()) return logger_.line(LogLevel::kInfo, "can use its CRL again");
  logger_.line(LogLevel::kError, "refuses all certificates until the file is replaced: " + failure);
}

void TlsReloader::refresh() {
  if (caller_) caller_->refresh();
  if (options_.rules.crl) report_crl();
  const auto now = std::chrono::steady_clock::now();
  if (look_at_files() == versions_ && (failure_.empty() || now < retry_at_)) return;
  reload();
  retry_at_ = now + kReloadPause;
}

}  // namespace vesper::net
