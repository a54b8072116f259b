#include "apps/vesper-sim/serve/program.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "apps/vesper-sim/clocks.h"
#include "apps/vesper-sim/commands.h"
#include "core/base/check.h"

namespace vesper::app {

namespace {

constexpr double kSecondsToClean = 2;  // from SIGTERM to SIGKILL
// Give up after this time, because a descendant that runs as another user cannot be killed.
constexpr double kSecondsToDie = 10;
constexpr int kKeeperChannel = 3;

std::vector<pid_t> own_descendants() {
  std::map<pid_t, std::vector<pid_t>> children;
  if (DIR* const all = opendir("/proc")) {
    while (const dirent* const entry = readdir(all)) {
      const pid_t pid = std::atoi(entry->d_name);
      std::string stat;  // "PID (NAME) S PARENT ...", where the name may hold any character
      if (pid > 0)
        std::getline(std::ifstream("/proc/" + std::to_string(pid) + "/stat"), stat, '\0');
      const std::size_t end = stat.rfind(") ");
      if (end != std::string::npos) children[std::atoi(&stat[end + 3])].push_back(pid);
    }
    closedir(all);
  }
  std::vector<pid_t> found = std::exchange(children[getpid()], {});
  for (std::size_t i = 0; i < found.size(); ++i) {
    for (const pid_t child : std::exchange(children[found[i]], {})) found.push_back(child);
  }
  return found;
}

void end_descendants() {
  const double start = wall_seconds();
  for (bool is_first = true; wall_seconds() < start + kSecondsToDie; is_first = false) {
    pid_t ended = 1;
    while (ended > 0) ended = waitpid(-1, nullptr, WNOHANG);
    if (ended < 0) return;
    if (is_first || wall_seconds() > start + kSecondsToClean) {
      for (const pid_t pid : own_descendants()) kill(pid, is_first ? SIGTERM : SIGKILL);
    }
    usleep(5000);
  }
}

// Returns an errno, or 0.
int spawn_command(std::vector<std::string> words, pid_t& pid) {
  std::vector<char*> arguments(words.size() + 1);
  for (std::size_t i = 0; i < words.size(); ++i) arguments[i] = words[i].data();
  posix_spawnattr_t attributes;  // gives the command an empty signal mask
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK);
  return posix_spawnp(&pid, arguments[0], nullptr, &attributes, arguments.data(), environ);
}

Program::End keep_command(const std::vector<std::string>& words) {
  // The keeper gets its own session and name, so that it survives a signal that is sent to
  // vesper-sim by process group or by name.
  setsid();
  prctl(PR_SET_NAME, "vesper-keeper");
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  pid_t command = -1;
  if (const int error = spawn_command(words, command)) return {.start_error = error};
  pollfd polled[] = {{kKeeperChannel, POLLIN, 0}, {signalfd(-1, &all, SFD_CLOEXEC), POLLIN, 0}};
  while (poll(polled, 2, -1) < 0 || polled[0].revents == 0) {
    std::string signals;
    read_some(polled[1].fd, signals);
    int status = 0;
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (ended == command) return {.wait_status = status};
    }
  }
  return {.wait_status = SIGTERM};
}

bool is_readable_now(int file) {
  pollfd polled{file, POLLIN, 0};
  return poll(&polled, 1, 0) > 0;
}

}  // namespace

Channel::Channel() {
  int ends[2];
  VESPER_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
  parent = net::FileDescriptor(ends[0]);
  child = net::FileDescriptor(ends[1]);
}

bool read_some(int file, std::string& text) {
  if (!is_readable_now(file)) return true;
  char bytes[64 * 1024];
  const ssize_t count = read(file, bytes, sizeof bytes);
  if (count > 0) text.append(bytes, static_cast<std::size_t>(count));
  return count > 0;
}

Program::Program(const std::vector<std::string>& words, const Variables& variables) {
  int ends[2];  // a pipe, because a script could not open a socket as /dev/stderr
  VESPER_CHECK(pipe2(ends, O_CLOEXEC) == 0);
  output_ = net::FileDescriptor(ends[0]);
  const net::FileDescriptor written(ends[1]);
  keeper_ = fork();
  if (keeper_ < 0) end_.start_error = errno;
  if (keeper_ == 0) {
    dup2(open("/dev/null", O_RDONLY), STDIN_FILENO);
    dup2(written.get(), STDOUT_FILENO);
    dup2(written.get(), STDERR_FILENO);
    dup3(channel_.child.get(), kKeeperChannel, O_CLOEXEC);
    closefrom(kKeeperChannel + 1);
    for (const auto& [name, value] : variables)
      value ? setenv(name.c_str(), value->c_str(), 1) : unsetenv(name.c_str());
    const End end = keep_command(words);
    send(kKeeperChannel, &end, sizeof end, MSG_NOSIGNAL);
    end_descendants();
    _exit(EXIT_SUCCESS);
  }
  channel_.child.close();
}

void Program::add_files(std::vector<pollfd>& polled) const {
  polled.push_back({channel_.parent.get(), POLLIN, 0});
  polled.push_back({output_.get(), POLLIN, 0});
}

std::string Program::read() {
  std::string part;
  read_some(output_.get(), part);
  return part;
}

bool Program::has_ended() const {
  return is_readable_now(channel_.parent.get());
}

Program::End Program::stop() {
  if (keeper_ < 0) return end_;
  shutdown(channel_.parent.get(), SHUT_WR);
  // If the keeper has not sent the command's result, the keeper's own wait status is returned.
  while (waitpid(keeper_, &end_.wait_status, 0) < 0 && errno == EINTR) continue;
  recv(channel_.parent.get(), &end_, sizeof end_, MSG_DONTWAIT);
  keeper_ = -1;
  return end_;
}

}  // namespace vesper::app
