#include <filesystem>

#include "apps/vesperctl/backup/backup.h"
#include "apps/vesperctl/backup/backup_file.h"
#include "apps/vesperctl/backup/part_file.h"
#include "apps/vesperctl/backup/pipe.h"
#include "apps/vesperctl/backup/replacement.h"
#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/progress.h"
#include "core/base/text.h"
#include "net/api/etcd/saved_snapshot.h"
#include "net/api/router_options.h"
#include "net/auth/cryptography.h"
#include "net/disk/input_file.h"
#include "net/etcd_database/database_reader.h"
#include "net/etcd_database/database_writer.h"

namespace vesper::ctl {

namespace {

namespace database = net::etcd::database;

Result<std::string> hash_password_in(const std::string& path) {
  const auto bytes = net::read_input_file(path);
  if (!bytes.ok()) return bytes.error();
  const auto lines = decode_lines(path, bytes.value());
  if (!lines.ok()) return lines.error();
  if (lines.value().size() != 1)
    return Error{ErrorCode::kInvalid, path + " must have one line: the password"};
  net::auth::OpenSslCryptography crypto;
  const auto setting =
      service::PasswordScheme(crypto).new_bcrypt_setting(net::RouterOptions().bcrypt_cost);
  const auto digest = net::auth::slow_key(lines.value().front().text, setting);
  std::string hash = service::PasswordScheme::bcrypt_of(digest.value_or(service::Key()), setting);
  if (hash.empty()) return Error{ErrorCode::kInvalid, path + ": bcrypt cannot hash this password"};
  return hash;
}

// Sets root's password if `root_hash` is given, and checks which users could log in to etcd. If
// root could not, the export fails: disabling authentication instead would expose the store.
Status prepare_passwords(const std::string& root_hash, kv::Users& users) {
  if (!root_hash.empty()) {
    if (users.user(kv::kRoot) == nullptr)
      return Error{ErrorCode::kInvalid, "there is no user root: leave out --root-password-file"};
    users.apply({kv::SetUser{.user = kv::kRoot, .verifier = root_hash, .is_new = false}});
  }
  if (database::locks_root_out(users)) {
    return Error{ErrorCode::kMismatch,
                 "etcd could not check root's password, because it has no bcrypt hash. Give the "
                 "password that root shall have there: --root-password-file FILE"};
  }
  for (const std::string& name : database::locked_users(users)) {
    fmt::print(stderr,
               "vesperctl: warning: etcd cannot check the password of {}: set it there with "
               "etcdctl user passwd\n",
               database::quoted_name(name));
  }
  return {};
}

// The SHA-256 is written last. The partial output of a failed export therefore lacks the hash, and
// a restore refuses that output.
Status export_backup(const node::Backup& backup, const ExportOptions& options,
                     const std::string& root_hash, PartFile& file) {
  const std::string& path = options.file;
  const bool is_piped = path == kStandardStream;
  node::FlatState state = node::flatten(backup.machine, backup.header);
  VESPER_TRY(prepare_passwords(root_hash, state.head.users));
  net::etcd::SnapshotWrapper wrapper;
  std::optional<Progress> progress;
  const auto write = [&](const SharedBytes& piece, std::uint64_t left) -> Status {
    if (!progress) progress.emplace("writing", piece.size() + left);
    progress->add(piece.size());
    for (const auto& part : wrapper.wrap({.bytes = piece, .left = left, .is_converted = true}))
      VESPER_TRY(is_piped ? write_standard_output(part.bytes.text())
                          : file.append(part.bytes.text()));
    return {};
  };
  VESPER_TRY(database::write_all(state, write));
  if (is_piped) VESPER_TRY(sync_standard_output());
  const Result<std::string> kept =
      is_piped ? std::string() : finish_backup(file, ancestry_of(backup.header, state.head.terms));
  if (!kept.ok()) return kept.error();
  std::FILE* const summary = is_piped ? stderr : stdout;
  if (options.json) {
    net::JsonBody json;
    json.add("file", path)
        .add("kept", null_if_empty(kept.value()))
        .add("revision", state.head.revision);
    json.add("keys", backup.machine.store().size()).add("leases", state.leases.size());
    fmt::print(summary, "{}\n", json.add("users", state.head.users.users().size()).finish());
    return {};
  }
  fmt::print(summary, "{}: for etcd, at revision {}: {} keys, {} leases, {} users\n",
             is_piped ? "standard output" : path, state.head.revision,
             backup.machine.store().size(), state.leases.size(), state.head.users.users().size());
  return {};
}

}  // namespace

int run_export(const ExportOptions& options) {
  const auto failed = [](const Error& why) { return fail("the export failed: " + why.message); };
  const Result<std::string> root_hash = options.root_password_file.empty()
                                            ? std::string()
                                            : hash_password_in(options.root_password_file);
  if (!root_hash.ok()) return failed(root_hash.error());
  std::error_code ignored;
  PartFile file(options.file);
  if (options.file == kStandardStream) {
    if (const Status usable = check_standard_output(); !usable.ok()) return failed(usable.error());
  } else if (std::filesystem::equivalent(options.source, options.file, ignored)) {
    return failed({ErrorCode::kInvalid, options.file + " is the source: choose another name"});
  } else if (const Status begun = file.begin(); !begun.ok()) {
    return failed(begun.error());
  }
  std::optional<node::Backup> backup;
  if (Api::is_address(options.source)) {
    const int status = load_from_cluster(
        {.members = {options.source}, .timeout = options.timeout, .is_local = options.is_local},
        backup);
    if (status != kSuccess) return status;
  } else {
    auto read = read_backup({options.source, options.skips_hash});
    if (!read.ok()) return failed(read.error());
    backup = std::move(read.value());
  }
  const Status exported = export_backup(*backup, options, root_hash.value(), file);
  return exported.ok() ? kSuccess : failed(exported.error());
}

}  // namespace vesper::ctl
