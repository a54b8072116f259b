#include "apps/vesperd/secret.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "apps/state_folder.h"
#include "core/base/text.h"
#include "net/disk/input_file.h"
#include "net/disk/posix_disk.h"

namespace vesper {

namespace {

constexpr std::size_t kFileBytes = 4096;
constexpr const char* kHowTo =
    "Make a secret with `(umask 077; head -c 32 /dev/urandom | base64 >cluster.secret)`, copy the "
    "file to the machine of each node, and start all nodes with --secret-file cluster.secret";
constexpr const char* kVariable = "VESPER_PEER_SECRET";
constexpr const char* kHowToWithVariable =
    "Make a secret with `head -c 32 /dev/urandom | base64`, and give it to all members in the "
    "environment variable VESPER_PEER_SECRET. If only members can reach the peer port, "
    "VESPER_PEER_SECRET=insecure starts without one";

Error failed(const std::string& path) {
  return {ErrorCode::kIo, fmt::format("{}: {}", path, std::strerror(errno))};
}

Result<net::Secret> parsed(const Result<std::string>& text, const std::string& path) {
  if (!text.ok()) return text.error();
  return net::Secret::parse(text.value(), path);
}

Result<net::Secret> read_secret(const std::string& path) {
  return parsed(net::read_input_file(path, kFileBytes), path);
}

// Creates the file if it does not exist. Of several nodes that start together, one writes it and
// the others wait for that.
Result<net::Secret> secret_of_this_machine(const std::string& folder) {
  std::error_code ignored;
  std::filesystem::create_directories(folder, ignored);  // opening the file reports a failure
  const std::string path = folder + "/secret";
  const net::FileDescriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file.is_open() || ::flock(file.get(), LOCK_EX) != 0) return failed(path);
  const Result<std::string> text = net::read_input_file(path, kFileBytes);
  if (!text.ok() || text.value().find_first_not_of('\0') != std::string::npos) {
    return parsed(text, path);
  }
  // The file is new, or a crash has left only zeros in it.
  const std::string secret = net::new_nonce() + '\n';
  const ssize_t written = ::pwrite(file.get(), secret.data(), secret.size(), 0);
  if (written != static_cast<ssize_t>(secret.size()) || ::fsync(file.get()) != 0) {
    return failed(path);
  }
  VESPER_TRY(net::sync_parent(path));
  return parsed(secret, path);
}

}  // namespace

Status read_secret_variable(SecretOptions& options) {
  const char* const found = std::getenv(kVariable);
  const std::string text(trim_blanks(found == nullptr ? "" : found));
  options.variable = text == "insecure" ? "" : text;
  if (text.empty()) return {};
  if (options.is_insecure || !options.file.empty()) {
    return Error{
        ErrorCode::kInvalid,
        fmt::format("{} excludes --insecure, --secret-file and VESPER_SECRET_FILE; remove one",
                    kVariable)};
  }
  options.is_insecure = text == "insecure";
  if (!options.is_insecure) VESPER_TRY(net::Secret::parse(text, kVariable));
  return {};
}

Result<net::Secret> find_secret(const SecretOptions& options, bool is_local) {
  if (options.is_insecure) return net::Secret();
  if (!options.file.empty()) return read_secret(options.file);
  if (options.is_given()) return net::Secret::parse(options.variable.value_or(""), kVariable);
  const char* const how_to = options.variable ? kHowToWithVariable : kHowTo;
  if (!is_local && options.variable) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("other machines can reach the peer port, so it needs a secret, or "
                             "https:// with --peer-trusted-ca-file. {}",
                             how_to)};
  }
  if (!is_local) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("other machines can reach this node, so it needs a secret that only "
                             "the nodes know, or a certificate (--cert). {}. If nobody else can "
                             "reach the port, --insecure "
                             "starts the node without a secret",
                             kHowTo)};
  }
  const auto folder = app::state_folder();
  if (!folder) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("this user has no home folder, where the nodes of this machine could "
                             "share a secret. {}",
                             how_to)};
  }
  auto secret = secret_of_this_machine(*folder);
  if (secret.ok()) return secret;
  return Error{secret.error().code,
               fmt::format("the nodes of this machine cannot share a secret: {}. {}",
                           secret.error().message, how_to)};
}

}  // namespace vesper
