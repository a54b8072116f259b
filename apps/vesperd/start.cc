#include "apps/vesperd/start.h"

#include <fmt/format.h>
#include <unistd.h>

#include <functional>
#include <thread>

#include "apps/vesperd/directory_check.h"
#include "apps/vesperd/etcd_restore.h"
#include "apps/vesperd/foreign_directory.h"
#include "apps/vesperd/peer_answers.h"
#include "apps/vesperd/wal_directory.h"
#include "apps/vesperd/watched_path.h"
#include "core/bootstrap/bootstrap.h"
#include "core/storage/disk_plan.h"
#include "net/api/replace_member.h"
#include "net/disk/file_io.h"
#include "net/disk/last_writes.h"
#include "net/runtime.h"

namespace vesper {

namespace {

// Bootstrap's disk, peers and log. Each operation blocks, because the process has nothing else to
// do yet. An empty directory is neither created nor locked before the first write, and is unlocked
// while the node waits. So a start that waits or fails does not hinder a restore.
class Machine final : public storage::Disk, public node::BootstrapPeers, public node::BootstrapLog {
 public:
  Machine(net::PosixDisk::Options directory, WatchedPath& path, net::TlsContext tls,
          const ClusterContact& contact, net::Logger& logger)
      : directory_(std::move(directory)),
        path_(path),
        tls_(std::move(tls)),
        contact_(contact),
        logger_(logger) {}

  enum class Access : std::uint8_t { kNone, kRead, kWrite };
  Status open(Access access) {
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
  net::PosixDisk& disk() { return *disk_; }

  Result<node::Place> run(node::Bootstrap& bootstrap, const node::Clock& clock) {
    const bool is_empty = !net::identity_in(directory_.directory).formed();
    for (bootstrap.start(); bootstrap.result() == nullptr;) {
      if (!ops_.empty()) {
        VESPER_TRY(open_for_writing());
        bootstrap.on_disk_done(disk_->run(std::exchange(ops_, {})));
        continue;
      }
      if (is_empty) VESPER_TRY(open(Access::kNone));
      if (!url_.empty()) {
        bootstrap.on_answer(ask_for_members(std::exchange(url_, {}), tls_));
      } else if (const auto request = std::exchange(replacement_, nullptr)) {
        bootstrap.on_replacement_answer(request());
      } else {
        const Duration left = bootstrap.next_deadline() - clock.now();
        std::this_thread::sleep_for(std::chrono::nanoseconds(left.nanoseconds()));
        bootstrap.on_time();
      }
    }
    return *bootstrap.result();
  }

  Result<std::vector<storage::FileInfo>> list() override {
    return disk_ ? disk_->list() : std::vector<storage::FileInfo>();
  }
  storage::Volume measure() override { return disk_ ? disk_->measure() : storage::Volume(); }
  Result<SharedBytes> read(const std::string& name) override { return disk_->read(name); }
  Result<SharedBytes> read_range(const std::string& name, storage::FileRange range) override {
    return disk_->read_range(name, range);
  }
  void submit(storage::DiskBatch batch) override { ops_ = std::move(batch.ops); }
  void ask(const std::string& url) override { url_ = url; }
  void ask_to_replace(const std::string& url, const node::PeerAnswer& members,
                      NodeId lost) override {
    replacement_ = [this, url, members, lost]() -> Status {
      VESPER_TRY(check_writable(directory_.directory));
      const auto secret = contact_.secret_at(members.find(lost)->address);
      if (!secret.ok()) return secret.error();
      return net::api::ask_to_replace(url, members, lost, secret.value(), tls_.get());
    };
  }
  Result<node::PeerAnswer> read_record(std::string_view record) const override {
    return read_answer(record);
  }
  void inform(const std::string& text) override { logger_.line(net::LogLevel::kInfo, text); }
  void warn(const std::string& text) override { logger_.line(net::LogLevel::kWarning, text); }

 private:
  // A mount may have come since Bootstrap's last look, and the write must not reach that volume.
  Status open_for_writing() {
    if (access_ == Access::kWrite) return {};
    VESPER_TRY(open(Access::kWrite));
    if (path_.changes() == 0) return {};
    return Error{ErrorCode::kCovered, "files have appeared in the data directory"};
  }

  // A mount point is often read-only until its volume is mounted. A substitute could not run there.
  static Status check_writable(const std::string& directory) {
    std::error_code ignored;
    std::filesystem::path existing = std::filesystem::absolute(directory, ignored);
    while (!std::filesystem::exists(existing, ignored) && existing.has_relative_path())
      existing = existing.parent_path();
    return ::access(existing.c_str(), W_OK) == 0 ? Status() : net::io_error("write to", existing);
  }

  const net::PosixDisk::Options directory_;
  WatchedPath& path_;
  std::unique_ptr<net::PosixDisk> disk_;
  Access access_ = Access::kNone;
  const net::TlsContext tls_;
  const ClusterContact& contact_;
  net::Logger& logger_;
  std::vector<storage::DiskOp> ops_;
  std::string url_;
  std::function<Status()> replacement_;
};

// Warns if the data directory has no data, but a sibling directory has a node's data. Only the sole
// member of an initial cluster needs this warning: it has no peer to learn from that its cluster
// already exists.
void warn_of_neighbour(const VesperdOptions& options, net::Logger& logger) {
  if (!options.identity || options.identity->initial_cluster.members().size() > 1) return;
  const std::string other = neighbour_with_data(options.data_directory);
  if (other.empty()) return;
  logger.line(net::LogLevel::kWarning,
              fmt::format("{0} has no data, so this node starts without keys. If {1} is its data "
                          "from before a change of name, stop it and start it with --data-dir {1}",
                          options.data_directory, other));
}

Result<std::optional<RestoredWal>> inspect_directory(const VesperdOptions& options,
                                                     net::Logger& logger) {
  auto restored = check_directory({.path = options.data_directory,
                                   .node = options.node.id,
                                   .has_etcd_flags = options.identity.has_value(),
                                   .wal_directory = options.wal_directory});
  if (!restored.ok() || restored.value()) return restored;
  VESPER_TRY(check_wal_directory(options, logger));
  warn_of_neighbour(options, logger);
  return std::optional<RestoredWal>();
}

Result<node::Place> find_place(const VesperdOptions& options, const ClusterContact& contact,
                               net::Logger& logger) {
  WatchedPath path(options.data_directory);
  const auto restored = inspect_directory(options, logger);
  if (!restored.ok()) return restored.error();
  const bool asks_peers = options.addresses.empty() || options.node.auto_replaces;
  const Result<net::TlsContext> tls = asks_peers ? calling_context(options) : net::TlsContext();
  if (!tls.ok()) return tls.error();
  const Result<Random> random = net::seeded_by_the_system();
  if (!random.ok()) return random.error();

  net::RealClock clock;
  Machine machine({.directory = options.data_directory,
                   .syncs = !options.skips_syncs,
                   .bytes_max = options.files_max},
                  path, tls.value(), contact, logger);
  std::error_code error;
  if (restored.value() || has_files_of_a_node(options.data_directory)) {
    VESPER_TRY(machine.open(Machine::Access::kWrite));
    VESPER_TRY(net::check_last_writes_note(options.data_directory));
    if (net::incarnation_in(options.data_directory))
      VESPER_TRY(net::remove_last_writes_note(options.data_directory));
    EtcdRestore::delete_converted(options.data_directory, machine);
  } else if (std::filesystem::exists(options.data_directory, error) || error) {
    VESPER_TRY(machine.open(Machine::Access::kRead));
    VESPER_TRY(net::check_last_writes_note(options.data_directory));
  }
  std::optional<EtcdRestore> foreign;
  if (const auto& wal = restored.value())
    foreign.emplace(options.data_directory, *wal, machine.disk(), machine);
  node::Bootstrap bootstrap(
      {.named = options.identity,
       .id = options.node.id,
       .join = options.join,
       .timeout = Duration::milliseconds(options.join_timeout.count()),
       .forces_new_cluster = options.forces_new_cluster,
       .caller = contact.caller,
       .wal = storage::DiskPlan(machine.measure()).fitted(options.node.wal),
       .sessions = options.node.sessions,
       .ip_list = options.node.addresses,
       .auto_replaces = options.node.auto_replaces,
       .had_data = has_wal_marker(options)},
      {clock, machine, machine, machine, path, random.value(), foreign ? &*foreign : nullptr});
  return machine.run(bootstrap, clock);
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
    auto address = net::parse_address(scheme.spelt(line));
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

Result<node::Place> bootstrap(VesperdOptions& options, const ClusterContact& contact,
                              net::Logger& logger) {
  auto found = find_place(options, contact, logger);
  if (!found.ok()) return found;
  const node::Place& place = found.value();
  if (!options.join.empty() && place.id != options.node.id) {
    logger.line(net::LogLevel::kWarning,
                fmt::format("runs as {}, not as {}. Put the id {} into this node's command, or the "
                            "node cannot find its address if it loses its data",
                            name_of(place.id), name_of(options.node.id), place.id.value()));
  }
  if (!options.addresses.empty()) {
    options.addresses.insert_or_assign(place.id,
                                       net::NodeAddress(options.addresses.at(options.node.id)));
    node::take_place_at_line(place, options.node);
  }
  options.node.id = place.id;
  logger.set_node(place.id);
  options.node.join_by = place.join_by;
  if (const auto& own = options.identity) {
    node::take_place(*own, place, options.node);
    const char* const peers = place.members.empty() ? "the initial cluster" : "the running cluster";
    logger.line(net::LogLevel::kInfo,
                fmt::format("{} is {}, according to {}", own->profile.name, name_of(place.id),
                            place.is_member ? "its data directory" : peers));
  }
  VESPER_TRY(set_addresses(place, options));
  return found;
}

}  // namespace vesper
