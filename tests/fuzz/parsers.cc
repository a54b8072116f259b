// The entry of libFuzzer, for the parsers of users and certificates and for those of targets.h.
// tests/fuzz/run builds it, and names the parser in the variable PARSER and a folder for examples
// in CORPUS. Each takes any bytes, and checks what it accepts.
#include <openssl/x509.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <map>

#include "core/store/state_machine.h"
#include "net/api/etcd/requests.h"
#include "net/auth/authorization.h"
#include "net/auth/cryptography.h"
#include "net/tls/certificates.h"
#include "tests/fuzz/targets.h"

namespace vesper::net {

namespace {

void fuzz_authorization(std::string_view header) {
  static auth::OpenSslCryptography crypto;
  static const service::PasswordScheme scheme(crypto);
  static const service::Key kKey{"the key of the only password"};
  static const std::string kVerifier = scheme.verifier_of(kKey, scheme.salt_of({}));
  const auto said = auth::parse_authorization(header);
  VESPER_CHECK(auth::parse_authorization(auth::format_authorization(said)).index() == said.index());
  if (const auto* given = std::get_if<service::Password>(&said))
    VESPER_CHECK(given->user.find(':') == std::string::npos);
  const auto* token = std::get_if<service::Token>(&said);
  if (token == nullptr) return;
  VESPER_CHECK(!scheme.is_genuine(*token, kVerifier) && !scheme.is_genuine(*token, token->user));
  const auto made = scheme.make_token(token->user, token->expires, kKey, kVerifier);
  const auto again = auth::parse_authorization(auth::format_authorization(made));
  VESPER_CHECK(std::get<service::Token>(again) == made && scheme.is_genuine(made, kVerifier));
}

void fuzz_certificate(std::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  X509* const certificate = ::d2i_X509(nullptr, &bytes, std::ssize(der));
  const std::string user = user_in(certificate);
  VESPER_CHECK(user.size() <= limits::kNameBytes && user.find('\0') == std::string::npos);
  VESPER_CHECK(!check_is_node(certificate, "127.0.0.1").ok() || user == kv::kRoot);
  ::X509_free(certificate);
  openssl_error();
}

void read_with(const etcd::Method& method, std::string_view protobuf) {
  const etcd::Parsed read = etcd::read_request(method, protobuf);
  const auto* execute = std::get_if<service::Execute>(std::get_if<service::Request>(&read));
  kv::Operation operation;
  if (execute != nullptr)
    VESPER_CHECK(kv::decode_operation(execute->operation, operation) != kv::Failure::kMalformed);
}

// The first byte chooses the method. The rest is its request, as protobuf and as JSON.
void fuzz_requests(std::string_view bytes) {
  if (bytes.empty()) return;
  const auto all = etcd::auth_methods();
  const etcd::Method& method = all[static_cast<unsigned char>(bytes[0]) % all.size()];
  read_with(method, bytes.substr(1));
  const auto protobuf = etcd::protobuf_of_json(*method.request, bytes.substr(1));
  if (protobuf.ok()) read_with(method, protobuf.value());
}

// The bytes are a snapshot's rules, and also commands, each after its length.
void fuzz_commands(std::string_view bytes) {
  ByteView rest = as_bytes(bytes);
  if (kv::Users read; read.load(rest).ok()) VESPER_CHECK(read.is_sound());
  kv::StateMachine machine;
  ByteReader in(as_bytes(bytes));
  for (Index index(1); in.ok() && in.remaining() > 0; index = index.next()) {
    const ByteView command = in.sized();
    if (const auto put = kv::decode_put(command); put.ok())
      VESPER_CHECK(put.value().caller.user.size() <= limits::kNameBytes);
    if (!command.empty()) static_cast<void>(machine.apply(index, SharedBytes::copy_of(command)));
  }
  kv::Users loaded;
  rest = machine.store().users().encoded();
  VESPER_CHECK(loaded.load(rest).ok() && rest.empty());
  VESPER_CHECK(loaded.state_hash() == machine.store().users().state_hash());
}

std::function<void(std::string_view)> prepare_parser(const std::string& name) {
  if (name == "authorization") return fuzz_authorization;
  if (name == "certificate") return fuzz_certificate;
  if (name == "requests") return fuzz_requests;
  if (name == "commands") return fuzz_commands;
  const std::map<std::string, fuzz::Target (*)()> targets{
      {"http", fuzz::http_target},           {"http2", fuzz::http2_target},
      {"websocket", fuzz::websocket_target}, {"database", fuzz::database_target},
      {"grpc", fuzz::grpc_target},           {"messages", fuzz::messages_target},
      {"rest", fuzz::rest_target},           {"configuration", fuzz::configuration_target}};
  const fuzz::Target target = targets.at(name)();
  const char* const corpus = std::getenv("CORPUS");
  for (std::size_t i = 0; corpus != nullptr && i < target.examples.size(); ++i)
    std::ofstream(corpus + ("/example-" + std::to_string(i))) << target.examples[i];
  return target.check;
}

std::function<void(std::string_view)> chosen_parser;

}  // namespace

}  // namespace vesper::net

extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  vesper::net::chosen_parser = vesper::net::prepare_parser(std::getenv("PARSER"));
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const char* data, std::size_t size) {
  vesper::net::chosen_parser({data, size});
  return 0;
}
