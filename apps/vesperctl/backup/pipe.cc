#include "apps/vesperctl/backup/pipe.h"

#include <cstdlib>
#include <string>
#include <vector>

#include "net/disk/file_io.h"

namespace vesper::ctl {

namespace {

Error with_tmpdir_advice(Error why) {
  why.message += ". Set TMPDIR to a directory with room for the backup";
  return why;
}

}  // namespace

Status check_standard_output() {
  if (::isatty(STDOUT_FILENO) != 0)
    return invalid("standard output is a terminal: redirect the output, or name a file");
  return sync_standard_output();
}

Status write_standard_output(std::string_view bytes) {
  return net::write_all(STDOUT_FILENO, "standard output", bytes);
}

Status sync_standard_output() {
  // EINVAL and EROFS mean that the output is a pipe, a socket or a device, which needs no sync.
  if (::fsync(STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS) return {};
  return net::io_error("sync", "standard output");
}

Result<net::FileDescriptor> save_standard_input() {
  if (::isatty(STDIN_FILENO) != 0)
    return Error{ErrorCode::kInvalid,
                 "standard input is a terminal: pipe a backup in, or name a file"};
  const char* const folder = std::getenv("TMPDIR");
  std::string path = folder != nullptr && *folder != '\0' ? folder : "/tmp";
  path += "/vesper-backup-" + std::string(6, 'X');  // mkostemp replaces the Xs
  net::FileDescriptor file(::mkostemp(path.data(), O_CLOEXEC));
  if (!file.is_open()) return with_tmpdir_advice(net::io_error("create", path));
  ::unlink(path.c_str());
  std::vector<char> piece(std::size_t{256} * 1024);
  while (const ssize_t count = ::read(STDIN_FILENO, piece.data(), piece.size())) {
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return net::io_error("read", "standard input");
    const Status written =
        net::write_all(file.get(), path, {piece.data(), static_cast<std::size_t>(count)});
    if (!written.ok()) return with_tmpdir_advice(written.error());
  }
  if (::lseek(file.get(), 0, SEEK_CUR) == 0)
    return Error{ErrorCode::kInvalid,
                 "standard input is empty: check the command that sends the backup"};
  return file;
}

}  // namespace vesper::ctl
