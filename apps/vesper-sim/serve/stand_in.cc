#include "apps/vesper-sim/serve/stand_in.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <filesystem>
#include <fstream>

#include "apps/etcd_flags/adapter.h"
#include "apps/etcd_flags/invocation.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/serve/messages.h"
#include "apps/vesper-sim/serve/program.h"
#include "core/base/shell_word.h"
#include "core/storage/identity.h"

namespace vesper::app {

struct EtcdOutcome {
  std::optional<int> status;  // the stand-in's exit status, or nullopt if it keeps running
  std::string text;
};

Status StandIns::open(const std::string& folder, std::size_t members) {
  members_ = members;
  entrance_.url = {"unix://" + folder + "/socket", folder + "/socket"};
  const std::string script =
      fmt::format("#!/bin/sh\nexec {} {} {} \"$@\"\n",
                  shell_word(std::filesystem::read_symlink("/proc/self/exe").string()),
                  kStandInWord, shell_word(entrance_.url.host));
  const std::string path = folder + "/etcd";
  if (!write_file(path, script) || ::chmod(path.c_str(), 0700) != 0 ||
      ::access(path.c_str(), X_OK) != 0)
    return Error{ErrorCode::kIo, "cannot create the executable " + path + ": set TMPDIR"};
  const Status listens = entrance_.listen();
  return listens.ok() ? listens : Error{ErrorCode::kIo, listens.error().message + ". Set TMPDIR"};
}

void StandIns::add_files(std::vector<pollfd>& polled) const {
  polled.push_back({entrance_.listener.get(), POLLIN});
  for (const Process& each : processes_) polled.push_back({each.link.get(), POLLIN});
}

bool StandIns::update(ServedPorts& ports) {
  if (const int link = ::accept(entrance_.listener.get(), nullptr, nullptr); link >= 0)
    processes_.push_back({net::FileDescriptor(link)});
  // Handle exited stand-ins first, because a new stand-in may need their ports.
  processes_.remove_if([&](Process& each) {
    if (read_some(each.link.get(), each.arrived)) return false;
    for (const auto& port : each.ports) {
      port->is_gone = true;
      port->listener.close();
      std::erase(ports, port);
    }
    return true;
  });
  for (Process& each : processes_) {
    const auto asked = take_message<EtcdStart>(each.arrived);
    if (!asked) continue;
    const Result<std::string> text = start(*asked, each);
    if (!text.ok()) each.ports.clear();
    ports.insert(ports.end(), each.ports.begin(), each.ports.end());
    send_message(
        each.link.get(),
        text.ok() ? EtcdOutcome{each.ports.empty() ? std::optional(0) : std::nullopt, text.value()}
                  : EtcdOutcome{kExitBadInput, "etcd: " + text.error().message + '\n'});
  }
  return std::exchange(must_clear_, false);
}

Result<std::string> StandIns::start(const EtcdStart& asked, Process& process) {
  using enum etcd_start::Input::Action;
  std::error_code ignored;
  std::filesystem::current_path(asked.directory, ignored);
  const auto input = etcd_start::read_input({"etcd", asked.words, asked.environment});
  if (!input.ok()) return input.error();
  if (input.value().action == kVersion) return etcd_start::version_line() + '\n';
  if (input.value().action == kHelp) return etcd_start::help_text();
  VesperdOptions options;
  VESPER_TRY(etcd_start::adapt(input.value().values, options));
  process.cluster = input.value().values.text("initial-cluster");
  std::set<NodeId> taken;
  for (const Process& other : processes_) {
    if (other.ports.empty()) continue;
    if (other.cluster != process.cluster || !other.cluster.contains(','))
      return Error{ErrorCode::kInvalid,
                   "vesper-sim serve has one cluster, and another etcd uses it: run the tests one "
                   "after another, as with go test -p 1"};
    taken.insert(*other.ports[0]->member);
  }
  NodeId member;
  while (taken.contains(member) && member.next().value() < members_) member = member.next();

  static net::Logger logger(std::nullopt, net::LogLevel::kWarning);
  const auto tls = options.client_tls
                       ? std::make_shared<net::NodeTls>(*options.client_tls, "", logger)
                       : nullptr;
  if (tls) VESPER_TRY(tls->load());
  std::string text = "ready to serve client requests\n";
  for (const auto& [url, audience] : options.listeners) {
    if (net::has_peers(audience)) continue;
    ServedPort& port = *process.ports.emplace_back(
        std::make_shared<ServedPort>(ServedPort{url, member, url.is_tls() ? tls : nullptr}));
    if (url.is_unix()) port.url.host = std::filesystem::absolute(url.host, ignored);
    VESPER_TRY(port.listen());
    text += fmt::format("the simulated member {} listens at {}\n", name_of(member), port.url.line);
  }
  VESPER_TRY(take_directory(options.data_directory, taken.empty()));
  return text;
}

// Each start writes a new, unique mark into the data directory. An outdated copy of the directory
// therefore has an old mark, and is refused.
Status StandIns::take_directory(const std::string& directory, bool is_alone) {
  const auto refuse = [&](const char* why) {
    return Error{ErrorCode::kMismatch,
                 fmt::format("the stand-in of vesper-sim serve cannot serve the data directory {}: "
                             "{}. Start it with an empty directory",
                             directory, why)};
  };
  std::error_code ignored;
  for (const char* name : {"member/snap/db", "member/wal", storage::kIdentityFile}) {
    if (std::filesystem::exists(directory + '/' + name, ignored))
      return refuse("it cannot load the data of a real server or of a restored snapshot");
  }
  const std::string path = directory + "/member/vesper-sim";
  const std::string of_this_run = entrance_.url.host + ' ';
  std::string old_mark;
  std::getline(std::ifstream(path), old_mark, '\0');
  const bool is_known = old_mark.starts_with(of_this_run);
  if (is_known && !marks_.contains(old_mark))
    return refuse("its keys are gone, because the one cluster has served another directory since");
  const std::string mark = of_this_run + std::to_string(++starts_);
  std::filesystem::create_directories(directory + "/member", ignored);
  if (!(std::ofstream(path) << mark << std::flush))
    return Error{ErrorCode::kIo, fmt::format("cannot write {}: check --data-dir", path)};
  if (!is_known && is_alone && !marks_.empty()) {
    must_clear_ = true;
    marks_.clear();
  }
  marks_.erase(old_mark);
  marks_.insert(mark);
  return {};
}

int stand_in_command(const std::string& socket, const std::vector<std::string>& words) {
  const net::FileDescriptor link(::socket(AF_UNIX, SOCK_STREAM, 0));
  sockaddr_un address{AF_UNIX};
  socket.copy(address.sun_path, sizeof address.sun_path - 1);
  std::error_code ignored;
  EtcdStart start{std::filesystem::current_path(ignored), words};
  for (char** each = environ; *each != nullptr; ++each) start.environment.emplace_back(*each);
  if (::connect(link.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0)
    send_message(link.get(), start);
  pollfd polled{link.get(), POLLIN};
  for (std::string arrived; ::poll(&polled, 1, -1) > 0 && read_some(link.get(), arrived);) {
    const auto outcome = take_message<EtcdOutcome>(arrived);
    if (!outcome) continue;
    write_all(outcome->status == 0 ? STDOUT_FILENO : STDERR_FILENO, outcome->text);
    if (outcome->status) return *outcome->status;
  }
  fmt::print(stderr, "etcd: the run of vesper-sim serve is over\n");
  return kExitViolation;
}

}  // namespace vesper::app
