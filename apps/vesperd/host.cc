#include "apps/vesperd/host.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <ctime>

#include "apps/data_directory/foreign_directory.h"
#include "apps/data_directory/mounts.h"
#include "apps/vesperd/notify.h"
#include "apps/vesperd/peer_answers.h"
#include "core/storage/small_file.h"
#include "net/api/members/replace_member.h"
#include "net/disk/file_io.h"
#include "net/disk/last_writes.h"

namespace vesper {

namespace {

using Phase = node::Process::Phase;

node::Intent intent_of(const VesperdOptions& options) {
  using node::Intent;
  Intent intent =
      options.identity ? Intent::of_name(*options.identity)
      : options.join.empty()
          ? Intent::of_ip_list(options.node.id, options.node.addresses, options.cluster_state)
          : Intent::of_join(options.node.id, options.join);
  intent.timeout = Duration::milliseconds(options.join_timeout.count());
  intent.listen_time = node::listen_time_of(intent, options.node);
  intent.forces_new_cluster = options.forces_new_cluster;
  intent.auto_replaces = options.node.auto_replaces;
  intent.wal = options.node.wal;
  intent.sessions = options.node.sessions;
  return intent;
}

// A mount point is often read-only until its volume is mounted. A substitute could not run there.
Status check_writable(const std::string& directory) {
  std::error_code ignored;
  std::filesystem::path existing = std::filesystem::absolute(directory, ignored);
  while (!std::filesystem::exists(existing, ignored) && existing.has_relative_path())
    existing = existing.parent_path();
  return ::access(existing.c_str(), W_OK) == 0 ? Status() : net::io_error("write to", existing);
}

// Sets the members' addresses, which the node uses until its Raft log provides addresses. Each
// address gets the scheme (http or https) that the node's options use, because a stored list of
// members may be from before the cluster switched to TLS.
Status set_addresses(const node::Place& place, VesperdOptions& options) {
  const std::string& like = options.identity       ? options.identity->peer_urls[0]
                            : options.join.empty() ? options.addresses.at(place.id).line
                                                   : options.join[0];
  const net::AddressBook scheme({}, like.starts_with("https:"));
  const auto add = [&](NodeId id, const std::string& line) -> Status {
    auto address = net::parse_address_leniently(scheme.spelt(line));
    if (address.ok()) options.addresses.emplace(id, std::move(address.value()));
    return address.ok() || options.addresses.contains(id) || id != place.id ? Status()
                                                                            : address.error();
  };
  if (options.identity) VESPER_TRY(add(place.id, std::ranges::min(options.identity->peer_urls)));
  for (std::uint32_t id = 0; id < options.node.addresses.size(); ++id)
    VESPER_TRY(add(NodeId(id), options.node.addresses[id]));
  for (const raft::Member& member : place.members) VESPER_TRY(add(member.id, member.address));
  return {};
}

}  // namespace

void resolve_own_urls(VesperdOptions& options) {
  if (!options.identity) return;
  node::MemberIdentity& own = *options.identity;
  // At a first start, wait for host names to resolve, because a new Kubernetes pod's name takes a
  // while to appear in DNS.
  const std::chrono::seconds patience(has_files_of_a_node(options.data_directory) ? 0 : 30);
  own.peer_urls =
      net::urls_as_listed(own.initial_cluster, {own.profile.name, own.peer_urls}, patience);
}

Status StartDisk::open(Access access) {
  if (access == access_) return {};
  disk_.reset();
  access_ = Access::kNone;
  if (access == Access::kNone) return {};
  net::PosixDisk::Options options = directory_;
  options.writes = access == Access::kWrite;
  auto disk = net::PosixDisk::open(std::move(options));
  if (!disk.ok()) return disk.error();
  disk_ = std::move(disk.value());
  access_ = access;
  return {};
}

RealHost::RealHost(const VesperdOptions& options, Random random, StopWatcher& stop,
                   net::Logger& logger)
    : options_(options),
      random_(random),
      stop_(stop),
      logger_(logger),
      process_(intent_of(options), *this),
      start_disk_({.directory = options.data_directory,
                   .syncs = !options.skips_syncs,
                   .bytes_max = options.files_max}),
      replied_(::eventfd(0, EFD_CLOEXEC)) {}

// --- Driving the process ---

bool RealHost::search() {
  bool goes_on = true;
  for (process_.start(); goes_on && process_.phase() == Phase::kSearching;) {
    if (std::vector<storage::DiskOp> ops = start_disk_.take_ops(); !ops.empty()) {
      run_ops(std::move(ops));
      continue;
    }
    if (!net::identity_in(options_.data_directory).formed())
      static_cast<void>(start_disk_.open(StartDisk::Access::kNone));
    if (!missing_mount_.empty() && missing_mount_of(options_.data_directory) != missing_mount_)
      break;
    goes_on = await_input(-1);
  }
  listener_.reset();
  static_cast<void>(start_disk_.open(StartDisk::Access::kNone));
  return goes_on;
}

// A mount may have come since the last look, and the write must not reach that volume.
void RealHost::run_ops(std::vector<storage::DiskOp> ops) {
  Status status;
  if (start_disk_.access() != StartDisk::Access::kWrite) {
    status = start_disk_.open(StartDisk::Access::kWrite);
    if (status.ok() && path_->changes() != 0)
      status = Error{ErrorCode::kCovered, "files have appeared in the data directory"};
  }
  if (status.ok()) status = start_disk_.opened().run(std::move(ops));
  process_.on_disk_done(status);
}

bool RealHost::watch(net::Runtime& runtime) {
  runtime_ = &runtime;
  process_.on_node_started();
  bool goes_on = true;
  while (goes_on && process_.phase() == Phase::kRunning)
    goes_on = await_input(runtime.ended_descriptor());
  runtime_ = nullptr;
  return goes_on;
}

void RealHost::end_by_signal(net::Runtime& runtime) {
  runtime_ = &runtime;
  has_node_ended_ = true;
  process_.on_node_terminated();
  runtime_ = nullptr;
}

// Gives the process one input. False: a signal has come instead.
bool RealHost::await_input(int node_ended) {
  constexpr std::int64_t kLongestWaitMs = 60'000;
  std::array<pollfd, 3> wait{
      {{stop_.requested(), POLLIN, 0}, {node_ended, POLLIN, 0}, {replied_.get(), POLLIN, 0}}};
  const Instant deadline = process_.next_deadline();
  const std::int64_t left = deadline == Instant::never()
                                ? kLongestWaitMs
                                : (deadline - clock_.now()).nanoseconds() / 1'000'000 + 1;
  ::poll(wait.data(), wait.size(), static_cast<int>(std::max<std::int64_t>(left, 0)));
  if (wait[0].revents != 0) return false;
  if (wait[1].revents != 0) {
    has_node_ended_ = true;
    process_.on_node_stopped(runtime_->wait_for_end().value());
  } else if (eventfd_t count = 0; wait[2].revents != 0) {
    ::eventfd_read(replied_.get(), &count);
    reply_.get()();
  } else {
    process_.on_time();
  }
  return true;
}

Result<VesperdOptions> RealHost::placed_options() const {
  const node::Place& place = process_.place();
  logger_.set_node(place.id);
  if (const auto& own = options_.identity) {
    const char* const peers = place.members.empty() ? "the initial cluster" : "the running cluster";
    logger_.line(net::LogLevel::kInfo,
                 fmt::format("{} is {}, according to {}", own->profile.name, name_of(place.id),
                             place.is_member ? "its data directory" : peers));
  }
  return options_at(place);
}

Result<VesperdOptions> RealHost::options_at(const node::Place& place) const {
  VesperdOptions options = options_;
  if (!options.addresses.empty())
    options.addresses.insert_or_assign(place.id, options_.addresses.at(options_.node.id));
  node::take_place(process_.intent(), place, options.node);
  VESPER_TRY(set_addresses(place, options));
  return options;
}

// The ports and certificates depend on the node's address, and not on its id.
Result<VesperdOptions> RealHost::options_before_node(const std::string& own_url) const {
  const Result<NodeId>& given = process_.intent().id;
  const NodeId id = given.ok() ? given.value() : NodeId();
  return options_at(
      {.id = id, .is_in_initial_cluster = given.ok(), .members = {{.id = id, .address = own_url}}});
}

void RealHost::log(Level level, const std::string& text) {
  constexpr std::array kLevels{net::LogLevel::kInfo, net::LogLevel::kWarning,
                               net::LogLevel::kError};
  // The node has just logged why it stops, and that reason may fill many lines.
  const bool is_repeated = has_node_ended_ && runtime_ != nullptr &&
                           process_.ending().why.code != ErrorCode::kRemoved &&
                           text == "ended: " + runtime_->logged_stop();
  if (listener_) listener_->set_reason(text);
  if (!is_repeated) logger_.line(kLevels.at(static_cast<std::size_t>(level)), text);
}

std::int64_t RealHost::wall_time() const {
  return std::time(nullptr);
}

// --- The data directory ---

node::DirectoryFacts RealHost::look() {
  foreign_.reset();
  listener_.reset();
  static_cast<void>(start_disk_.open(StartDisk::Access::kNone));
  path_.emplace(options_.data_directory);
  // This check comes first, so that the other facts are those of the mounted volume. Only search()
  // ends the wait, because the options were read without the volume.
  if (missing_mount_.empty()) missing_mount_ = missing_mount_of(options_.data_directory);
  if (!missing_mount_.empty()) {
    return {.path = options_.data_directory,
            .missing_mount = missing_mount_,
            .has_node_files = has_files_of_a_node(options_.data_directory)};
  }
  look_ = look_at_directory({options_.data_directory, options_.wal_directory}, options_.node.id);
  if (options_.identity && !look_.facts.has_node_files) {
    look_.facts.under_other_name =
        directory_under_other_name(options_.data_directory, *options_.identity);
  }
  // Other nodes leave the remaining siblings alone, because one of those may be a mount that hangs.
  if (options_.identity && options_.identity->initial_cluster.members().size() <= 1)
    look_.facts.neighbour = neighbour_with_data(options_.data_directory);
  return look_.facts;
}

Status RealHost::open_directory() {
  const std::string& path = options_.data_directory;
  // A first start that must fail leaves no directory behind, and forces no new cluster.
  if (const bool is_member = look_.facts.has_node_files;
      options_.identity && (!is_member || options_.forces_new_cluster)) {
    auto options = options_before_node(options_.identity->peer_urls.front());
    if (!options.ok()) return options.error();
    const auto endpoint = Endpoint::open(options.value(), is_member, logger_);
    if (!endpoint.ok()) return endpoint.error();
  }
  const bool converts = look_.restored && options_.identity;
  if (std::error_code error; !converts && !look_.facts.has_node_files) {
    const bool may_exist = std::filesystem::exists(path, error) || error;
    return may_exist ? start_disk_.open(StartDisk::Access::kRead) : Status();
  }
  VESPER_TRY(start_disk_.open(StartDisk::Access::kWrite));
  // A process that was still ending at the look may have left its note since.
  VESPER_TRY(net::check_last_writes_note(path));
  if (net::incarnation_in(path)) VESPER_TRY(net::remove_last_writes_note(path));
  EtcdRestore::delete_converted(path, *this);
  if (converts) foreign_.emplace(path, *look_.restored, start_disk_.opened(), *this);
  return {};
}

std::optional<ClusterId> RealHost::covering_cluster() {
  if (!runtime_->disk().is_covered()) return std::nullopt;
  return net::identity_in(options_.data_directory).cluster;
}

// The disk may hang, so the process gets a time limit first.
Status RealHost::mark_own_directory(const char* name) {
  if (process_.phase() == Phase::kEnded)
    stop_.end_with(process_.ending().status, process_.ending().why.code);
  runtime_->loop().stop();
  has_node_ended_ = true;
  runtime_->disk().stop();
  return runtime_->disk().run(storage::replace_file(name, as_bytes("1\n")));
}

Status RealHost::mark_path(const char* name) {
  stop_.end_with(process_.ending().status, process_.ending().why.code);
  return net::create_marker(options_.data_directory + '/' + name);
}

// --- The peers ---

void RealHost::send(std::function<std::function<void()>()> request) {
  auto task = std::make_shared<std::packaged_task<std::function<void()>()>>(std::move(request));
  reply_ = task->get_future();
  requests_.post([this, task] {
    (*task)();
    ::eventfd_write(replied_.get(), 1);
  });
}

// Each request loads the certificates anew, because an operator may correct them meanwhile.
void RealHost::ask(const std::string& url) {
  send([this, url]() -> std::function<void()> {
    const auto tls = calling_context(options_);
    const Result<node::PeerAnswer> answer =
        tls.ok() ? ask_for_members(url, tls.value())
                 : Error{ErrorCode::kUnavailable, "cannot be asked: " + tls.error().message};
    return [this, answer] { process_.on_answer(answer); };
  });
}

void RealHost::ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                              NodeId lost) {
  const auto request = [this, url, members, lost, secret = listener_->secret()]() -> Status {
    VESPER_TRY(check_writable(options_.data_directory));
    const auto tls = calling_context(options_);
    if (!tls.ok()) return tls.error();
    return net::api::ask_to_replace(url, members, lost, secret, tls.value().get());
  };
  send([this, request]() -> std::function<void()> {
    return [this, answer = request()] { process_.on_replacement_answer(answer); };
  });
}

Status RealHost::listen(const std::string& own_url) {
  auto options = options_before_node(own_url);
  if (!options.ok()) return options.error();
  auto endpoint = Endpoint::open(options.value(), false, logger_);
  if (!endpoint.ok()) return endpoint.error();
  const auto secret = endpoint.value().secret(options.value());
  if (!secret.ok()) return secret.error();
  // The first machine of a cluster may wait for long, and `systemctl start` should not.
  if (!options_.identity) notify_supervisor("READY=1");
  listener_.emplace(std::move(endpoint.value()), secret.value().secret, options.value(), callers_);
  // A lone founder serves in a moment, and scripts take its open client port for that.
  return listener_->start(!process_.intent().is_lone_founder());
}

raft::Urls RealHost::take_callers() {
  return (runtime_ != nullptr ? runtime_->callers() : callers_).take();
}

Result<node::PeerAnswer> RealHost::read_record(std::string_view record) const {
  return read_answer(record);
}

// --- The node ---

node::NodeStatus RealHost::node_status() {
  // The loop may hang after the node's end, on the disk of a recording.
  if (has_node_ended_) return runtime_->last_status();
  const auto read = std::make_shared<std::packaged_task<node::NodeStatus()>>(
      [&runtime = *runtime_] { return runtime.status(); });
  std::future<node::NodeStatus> status = read->get_future();
  runtime_->loop().post([read] { (*read)(); });
  return status.get();
}

}  // namespace vesper
