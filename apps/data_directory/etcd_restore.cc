#include "apps/data_directory/etcd_restore.h"

#include <fmt/format.h>
#include <sys/file.h>

#include "net/disk/file_io.h"
#include "net/etcd_database/database.h"
#include "net/etcd_database/database_loader.h"

namespace vesper {

namespace {

namespace database = net::etcd::database;

constexpr const char* kMemberFolder = "member";
constexpr const char* kConvertedFolder = "member.converted";
constexpr const char* kFirstWalFile = "0000000000000000-0000000000000000.wal";

// Without O_NONBLOCK, opening a named pipe would block until the pipe has a writer.
net::FileDescriptor open_to_read(const std::string& path) {
  return net::FileDescriptor(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
}

Error cannot_open(const std::string& path, int error) {
  Error why = net::io_error("open", path, error);
  why.message += error == EACCES ? ". Give the data directory to this user with chown -R"
                                 : ". Restore the snapshot again, into an empty directory";
  return why;
}

Error restore_again(const std::string& path, const Error& why) {
  Error named = database::about_file(path, why);
  if (why.code == ErrorCode::kCorruption || why.code == ErrorCode::kInvalid)
    named.message += ". Restore a snapshot again, into an empty directory";
  return named;
}

// The index of the last Raft entry that the database includes. As the final step of a restore,
// etcdutl sets this index to the last entry of the WAL that it wrote.
Result<std::uint64_t> consistent_index(const storage::FileSource& file) {
  auto reader = net::bolt::Reader::open(file);
  if (!reader.ok()) return reader.error();
  std::uint64_t index = 0;
  VESPER_TRY(reader.value().for_each(database::kMeta, [&](auto key, auto value) {
    if (key == "consistent_index") index = database::from_big_endian(value);
    return Status();
  }));
  return index;
}

}  // namespace

Result<std::optional<RestoredWal>> EtcdRestore::find(const std::filesystem::path& directory,
                                                     const std::filesystem::path& wal_directory) {
  const std::filesystem::path member = directory / kMemberFolder;
  std::error_code ignored;
  const bool is_apart = !wal_directory.empty() &&
                        std::filesystem::is_directory(member / "snap", ignored) &&
                        !std::filesystem::exists(member / "wal", ignored);
  const std::string path = (is_apart ? wal_directory : member / "wal") / kFirstWalFile;
  const net::FileDescriptor file = open_to_read(path);
  if (!file.is_open()) {
    const int error = errno;
    if (error == EACCES && std::filesystem::exists(member, ignored))
      return cannot_open(path, error);
    return std::optional<RestoredWal>();
  }
  const auto source = net::source_of(file, path);
  if (!source.ok()) return source.error();
  auto wal = read_restored_wal(source.value());
  if (!wal.ok()) return restore_again(path, wal.error());
  if (auto& found = wal.value()) found->path = path;
  return wal;
}

Result<node::ForeignRestore::Contents> EtcdRestore::read() {
  const std::string path = directory_ / kMemberFolder / "snap/db";
  database_ = open_to_read(path);
  if (!database_.is_open()) return cannot_open(path, errno);
  if (::flock(database_.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return Error{ErrorCode::kMismatch, path + " is in use. Stop etcd, or wait for etcdutl"};
  auto backup = read_database(path);
  if (!backup.ok()) return restore_again(path, backup.error());
  return Contents{std::move(backup.value()), wal_.cluster, wal_.id};
}

Result<node::Backup> EtcdRestore::read_database(const std::string& path) {
  const auto source = net::source_of(database_, path);
  if (!source.ok()) return source.error();
  const Result<std::uint64_t> index = consistent_index(source.value());
  if (!index.ok()) return index.error();
  if (index.value() != wal_.cluster.members().size()) {
    return Error{ErrorCode::kCorruption,
                 fmt::format("it ends at entry {}, and the WAL at entry {}: the restore was "
                             "interrupted, or the file has changed since",
                             index.value(), wal_.cluster.members().size())};
  }
  auto reader = net::bolt::Reader::open(source.value());
  if (!reader.ok()) return reader.error();
  const auto warn = [&](const std::string& what) { log_.warn(path + ": " + what); };
  auto backup = database::load(reader.value(), warn);
  if (backup.ok())
    VESPER_TRY(database::check_passwords(backup.value().machine.store().users(), warn));
  return backup;
}

Status EtcdRestore::remove() {
  const Status renamed =
      disk_.run({storage::RemoveFile{storage::kOuterMarker},
                 storage::RenameFile{kMemberFolder, kConvertedFolder}, storage::SyncDirectory{}});
  if (!renamed.ok()) {
    return Error{renamed.error().code,
                 fmt::format("{}. The data is converted: remove {}, and start again",
                             renamed.error().message, (directory_ / kMemberFolder).string())};
  }
  database_ = {};
  ::unlink(wal_.path.c_str());  // a WAL in --wal-dir is outside the renamed folder
  delete_converted(directory_, log_);
  return {};
}

void EtcdRestore::delete_converted(const std::filesystem::path& directory, node::StartLog& log) {
  const std::filesystem::path folder = directory / kConvertedFolder;
  std::error_code error;
  std::filesystem::remove_all(folder, error);
  if (!error) return;
  log.warn(fmt::format("cannot delete {}: {}. Delete it: it is not a current backup",
                       folder.string(), error.message()));
}

}  // namespace vesper
