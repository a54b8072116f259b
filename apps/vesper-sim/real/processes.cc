#include "apps/vesper-sim/real/processes.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <fstream>
#include <utility>

#include "apps/vesper-sim/real/messages.h"
#include "apps/vesper-sim/watch.h"
#include "core/base/text.h"

namespace vesper::app::real {

namespace {

constexpr const char* kIpList = "ip_list.txt";
constexpr unsigned long kUsualTimerSlack = 50'000;  // in nanoseconds

// The user's other variables could give a node another cluster's secret, or a supervisor's socket.
std::vector<std::string> variables_for_node(const std::filesystem::path& folder) {
  std::vector<std::string> variables{"XDG_STATE_HOME=" + folder.string()};
  for (const char* const name :
       {"VESPER_IO_THREADS", "LD_LIBRARY_PATH", "ASAN_OPTIONS", "UBSAN_OPTIONS", "TSAN_OPTIONS"}) {
    if (const char* const value = std::getenv(name))
      variables.push_back(fmt::format("{}={}", name, value));
  }
  return variables;
}

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> pointers(words.size() + 1);
  std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
  return pointers;
}

}  // namespace

Processes::Processes(ProcessSetup setup, const std::vector<std::uint16_t>& ports)
    : setup_(std::move(setup)), pids_(ports.size()), killed_(ports.size()) {
  std::ofstream list(setup_.folder / kIpList);
  for (const std::uint16_t port : ports) list << address_at(port) << '\n';
  if (!list.flush()) problem_ = fmt::format("cannot write to {}", setup_.folder.string());
}

Processes::~Processes() {
  for (NodeId node; node.value() < pids_.size(); node = node.next()) signal(node, SIGKILL);
  for (NodeId node; node.value() < pids_.size(); node = node.next()) wipe(node, false);
}

std::filesystem::path Processes::file_of(NodeId node, const char* extension) const {
  return setup_.folder / (name_of(node) + extension);
}

void Processes::become_node(NodeId node, pid_t parent) const {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent || ::chdir(setup_.folder.c_str()) != 0) ::_exit(EXIT_FAILURE);
  ::prctl(PR_SET_TIMERSLACK, kUsualTimerSlack);
  ::setpgid(0, 0);  // a node that Ctrl-C reached would look as if it had stopped by itself
  const int log = ::open(file_of(node, ".log").c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  ::dup2(setup_.standard_input, STDIN_FILENO);
  ::dup2(log, STDOUT_FILENO);
  ::dup2(log, STDERR_FILENO);
  ::closefrom(STDERR_FILENO + 1);
  // The child waits for the node's port and directory, because the parent must go on as the proxy.
  for (const pid_t earlier : killed_[node.value()]) {
    const net::FileDescriptor process(static_cast<int>(::syscall(SYS_pidfd_open, earlier, 0)));
    pollfd end{.fd = process.get(), .events = POLLIN};
    if (process.is_open()) ::poll(&end, 1, -1);
  }
  const std::string name = name_of(node);
  std::vector<std::string> words{"vesperd", std::to_string(node.value()), kIpList};
  words.append_range(std::vector<std::string>{"--bind", kNodeHost, "--data-dir", name + ".data",
                                              "--record", name + ".record"});
  words.append_range(setup_.options);
  std::vector<std::string> variables = variables_for_node(setup_.folder);
  ::execve(setup_.program.c_str(), pointers_to(words).data(), pointers_to(variables).data());
  fmt::print(stderr, "{}: {}\n", setup_.program, strerror(errno));
  ::_exit(EXIT_FAILURE);
}

void Processes::start(NodeId node) {
  if (pids_[node.value()] != 0) killed_[node.value()].push_back(pids_[node.value()]);
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid == 0) become_node(node, parent);
  if (pid < 0) problem_ = fmt::format("the system refused a process: {}", strerror(errno));
  pids_[node.value()] = std::max(pid, 0);
}

void Processes::signal(NodeId node, int number) {
  if (pids_[node.value()] != 0) ::kill(pids_[node.value()], number);
}

void Processes::await_end(NodeId node) {
  std::vector<pid_t> all = std::exchange(killed_[node.value()], {});
  all.push_back(std::exchange(pids_[node.value()], 0));
  for (const pid_t pid : all) {
    while (pid != 0 && ::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
}

void Processes::wipe(NodeId node, bool keeps_running) {
  if (!keeps_running) await_end(node);
  std::error_code ignored;  // a running node may add a file meanwhile
  std::filesystem::remove_all(file_of(node, ".data"), ignored);
}

std::optional<int> Processes::poll_end(NodeId node) {
  std::erase_if(killed_[node.value()],
                [](pid_t earlier) { return ::waitpid(earlier, nullptr, WNOHANG) == earlier; });
  pid_t& pid = pids_[node.value()];
  int status = 0;
  if (pid == 0 || ::waitpid(pid, &status, WNOHANG) != pid) return std::nullopt;
  pid = 0;
  return status;
}

std::string Processes::log_end(NodeId node) const {
  std::ifstream log(file_of(node, ".log"));
  std::string last = "nothing";
  for (std::string line; std::getline(log, line);) {
    if (!line.empty() && !line.starts_with("See vesperd --help")) last = line;
  }
  return "Its log ends with: " + escape_unprintable(last);
}

std::string Processes::describe_end(NodeId node, int status) const {
  return fmt::format("{} {}. {}", name_of(node),
                     WIFEXITED(status) ? fmt::format("exited with status {}", WEXITSTATUS(status))
                                       : "ended by " + signal_text(WTERMSIG(status)),
                     log_end(node));
}

std::vector<std::string> recordings_in(const std::filesystem::path& folder) {
  std::vector<std::string> files;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    if (entry.path().filename().string().contains(".record")) files.push_back(entry.path());
  }
  std::ranges::sort(files);
  return files;
}

}  // namespace vesper::app::real
