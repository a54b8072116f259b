#include "net/log/line_file.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <cerrno>
#include <chrono>
#include <climits>
#include <thread>

namespace vesper::net {

// logrotate renames the file and then creates a new one, and complains if the new file already
// exists. So if the path is missing, this function gives logrotate 100 ms to create the file.
bool LineFile::is_rotated() const {
  struct stat named {};
  for (int attempt = 0; ::stat(path_.c_str(), &named) != 0; ++attempt) {
    if (attempt == 20) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  return named.st_dev != opened_.st_dev || named.st_ino != opened_.st_ino;
}

// Whether the file's last line is incomplete, as after a crash during a write.
bool LineFile::ends_within_line() const {
  if (!S_ISREG(opened_.st_mode) || opened_.st_size == 0) return false;
  const FileDescriptor reader(::open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  char last = 0;
  return ::pread(reader.get(), &last, 1, opened_.st_size - 1) == 1 && last != '\n';
}

// Duplicates stdout or stderr, if that stream is a socket and the path names it. Under systemd,
// /dev/stdout is a socket, and open() fails on sockets.
FileDescriptor LineFile::standard_stream() const {
  struct stat named {};
  struct stat own {};
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
    if (::stat(path_.c_str(), &named) == 0 && ::fstat(stream, &own) == 0 && S_ISSOCK(own.st_mode) &&
        named.st_dev == own.st_dev && named.st_ino == own.st_ino)
      return FileDescriptor(::fcntl(stream, F_DUPFD_CLOEXEC, 0));
  }
  return {};
}

int LineFile::open() {
  if (file_.is_open() && !is_rotated()) return 0;
  FileDescriptor next(::open(
      path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC, 0600));
  if (!next.is_open() && errno == ENXIO) next = standard_stream();
  if (next.is_open() && ::fstat(next.get(), &opened_) == 0) {
    file_ = std::move(next);
    needs_newline_ = ends_within_line();
    return 0;
  }
  const int error = errno;
  struct stat found {};
  if (error == ENXIO && ::stat(path_.c_str(), &found) == 0 && S_ISFIFO(found.st_mode))
    return EAGAIN;
  // Opening may fail because logrotate has not set the new file's owner yet. The old file then
  // stays in use, unless it has been deleted.
  return file_.is_open() && ::fstat(file_.get(), &found) == 0 && found.st_nlink > 0 ? 0 : error;
}

int LineFile::write(std::string_view& lines) {
  if (const int error = open(); error != 0) return error;
  return S_ISREG(opened_.st_mode) ? write_to_file(lines) : write_to_pipe(lines);
}

int LineFile::write_to_file(std::string_view& lines) {
  if (needs_newline_ && ::write(file_.get(), "\n", 1) < 0) return errno;
  needs_newline_ = false;
  const ssize_t written = ::write(file_.get(), lines.data(), lines.size());
  if (written < 0) return errno;
  const std::size_t whole = lines.substr(0, static_cast<std::size_t>(written)).rfind('\n') + 1;
  lines.remove_prefix(whole);
  // If a full disk has accepted only a part of a line, remove that part again.
  if (const off_t part = written - static_cast<off_t>(whole); part > 0) {
    const off_t end = ::lseek(file_.get(), 0, SEEK_CUR);
    if (end == ::lseek(file_.get(), 0, SEEK_END))
      needs_newline_ = ::ftruncate(file_.get(), end - part) != 0;
  }
  return lines.empty() ? 0 : ENOSPC;
}

// A write of up to PIPE_BUF bytes to a pipe is atomic. A longer line is written only when the pipe
// is empty, so that the whole line fits.
int LineFile::write_to_pipe(std::string_view& lines) {
  std::size_t size = lines.substr(0, PIPE_BUF).rfind('\n') + 1;
  if (size == 0) {
    int unread = 0;
    if (S_ISFIFO(opened_.st_mode) && ::ioctl(file_.get(), FIONREAD, &unread) == 0 && unread > 0)
      return EAGAIN;
    size = lines.find('\n') + 1;
  }
  constexpr int kWaitMs = 20;
  pollfd room{file_.get(), POLLOUT, 0};
  ::poll(&room, 1, kWaitMs);
  const ssize_t written = ::write(file_.get(), lines.data(), size);
  if (written < 0) return errno == EPIPE ? EAGAIN : errno;
  lines.remove_prefix(static_cast<std::size_t>(written));
  return 0;
}

}  // namespace vesper::net
