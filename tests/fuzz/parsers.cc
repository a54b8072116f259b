// The entry of libFuzzer, for the parsers of users and certificates and for those of targets.h.
// tests/fuzz/run builds it, and names the parser in the variable PARSER and a folder for examples
// in CORPUS. Each takes any bytes, and checks what it accepts.
#include <openssl/x509.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <map>

#include "core/store/state_machine.h"
#include "net/api/etcd/auth_requests.h"
#include "net/api/etcd/conversation.h"
#include "net/tls/certificates.h"
#include "tests/fuzz/targets.h"

namespace vesper::net {

namespace {

void fuzz_authorization(std::string_view header) {
  static const auth::Key kKey{"the key of the only password"};
  static const std::string kVerifier = auth::verifier_of(kKey, auth::salt_of({}));
  const auto said = auth::parse_authorization(header);
  if (const auto* given = std::get_if<auth::Password>(&said))
    VESPER_CHECK(given->user.find(':') == std::string::npos);
  const auto* token = std::get_if<auth::Token>(&said);
  if (token == nullptr) return;
  VESPER_CHECK(!token->is_proved_by(kVerifier) && !token->is_proved_by(token->user));
  const auto made = auth::Token::make(token->user, token->expires, kKey, kVerifier);
  const auto again = std::get<auth::Token>(auth::parse_authorization(made.text()));
  VESPER_CHECK(again.user == token->user && again.is_proved_by(kVerifier));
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
  if (const auto* operation = std::get_if<kv::Operation>(&read)) {
    std::vector<std::byte> bytes;
    kv::encode_operation(*operation, bytes);
    kv::Operation again;
    VESPER_CHECK(kv::decode_operation(bytes, again) == kv::validate(*operation));
  }
  try {
    etcd::read_account(protobuf, protobuf.size() % 2 == 0);
  } catch (const protozero::exception&) {
  }
}

// The first byte chooses the method. The rest is its request, as protobuf and as JSON.
void fuzz_requests(std::string_view bytes) {
  if (bytes.empty()) return;
  const auto all = etcd::rules_methods();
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
      {"http", fuzz::http_target},
      {"grpc", fuzz::grpc_target},
      {"messages", fuzz::messages_target},
      {"configuration", fuzz::configuration_target}};
  const fuzz::Target target = targets.at(name)();
  const char* const corpus = std::getenv("CORPUS");
  for (std::size_t i = 0; corpus != nullptr && i < target.examples.size(); ++i)
    std::ofstream(corpus + ("/example-" + std::to_string(i))) << target.examples[i];
  return target.check;
}

std::function<void(std::string_view)> chosen_parser;

}  // namespace

// The conversations need a whole node, and are not linked.
namespace etcd {
std::span<const Method> auth_methods() {
  return {};
}
std::span<const Method> watch_methods() {
  return {};
}
std::span<const Method> lease_methods() {
  return {};
}
std::span<const Method> election_methods() {
  return {};
}
std::span<const Method> cluster_methods() {
  return {};
}
std::span<const Method> maintenance_methods() {
  return {};
}
std::span<const Method> saved_snapshot_methods() {
  return {};
}
}  // namespace etcd

}  // namespace vesper::net

extern "C" int LLVMFuzzerInitialize(int* /*argc*/, char*** /*argv*/) {
  vesper::net::chosen_parser = vesper::net::prepare_parser(std::getenv("PARSER"));
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const char* data, std::size_t size) {
  vesper::net::chosen_parser({data, size});
  return 0;
}
