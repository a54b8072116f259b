#include "apps/vesperd/start.h"

#include <fmt/format.h>

#include <cstdlib>
#include <thread>

#include "apps/vesperd/directory_check.h"
#include "apps/vesperd/etcd_restore.h"
#include "apps/vesperd/foreign_directory.h"
#include "apps/vesperd/wal_directory.h"
#include "core/bootstrap/bootstrap.h"
#include "core/storage/disk_plan.h"
#include "net/api/replace_member.h"
#include "net/disk/last_writes.h"
#include "net/peers/client.h"
#include "net/peers/member_list.h"
#include "net/runtime.h"

namespace vesper {

namespace {

std::uint64_t from_hex(const std::string& digits) {
  return std::strtoull(digits.c_str(), nullptr, 16);
}

Result<node::PeerAnswer> answer_in(const Result<net::MemberList>& read) {
  if (!read.ok()) return read.error();
  const net::MemberList& list = read.value();
  const net::MemberLine* const leader = list.leader ? list.find(*list.leader) : nullptr;
  node::PeerAnswer answer{.is_committed = list.is_committed,
                          .is_of_leader = list.is_of_leader(),
                          .cluster = ClusterId(from_hex(list.cluster)),
                          .next_id = NodeId(static_cast<std::uint32_t>(list.next_id)),
                          .leader_url = leader != nullptr ? leader->address : list.leader_address,
                          .token = from_hex(list.token_hash),
                          .record = net::to_file(net::to_json(list))};
  for (const net::MemberLine& line : list.members) {
    answer.members.push_back(
        {.id = line.id,
         .standing = line.standing == "learner" ? raft::Standing::kLearner : raft::Standing::kVoter,
         .incarnation = Incarnation(from_hex(line.incarnation)),
         .address = line.address,
         .more_addresses = line.more_addresses});
  }
  return answer;
}

// Bootstrap's disk, peers and log. Each operation blocks, because the process has nothing else to
// do yet.
class Machine final : public storage::Disk, public node::BootstrapPeers, public node::BootstrapLog {
 public:
  Machine(net::PosixDisk::Options directory, net::TlsContext tls, net::Secret secret,
          net::Logger& logger)
      : directory_(std::move(directory)),
        tls_(std::move(tls)),
        secret_(std::move(secret)),
        logger_(logger) {}

  // Creates and locks the data directory. A missing directory is opened only for the first write,
  // so a start that fails earlier leaves no empty directory behind.
  Status open() {
    if (disk_) return {};
    auto disk = net::PosixDisk::open(directory_);
    if (!disk.ok()) return disk.error();
    disk_ = std::move(disk.value());
    return {};
  }
  net::PosixDisk& disk() { return *disk_; }

  Result<node::Place> run(node::Bootstrap& bootstrap, const node::Clock& clock) {
    for (bootstrap.start(); bootstrap.result() == nullptr;) {
      if (!ops_.empty()) {
        VESPER_TRY(open());
        bootstrap.on_disk_done(disk_->run(std::exchange(ops_, {})));
      } else if (!url_.empty()) {
        bootstrap.on_answer(members_at(std::exchange(url_, {})));
      } else if (const auto answer = std::exchange(replacement_answer_, std::nullopt)) {
        bootstrap.on_replacement_answer(*answer);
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
    replacement_answer_ = net::api::ask_to_replace(url, members, lost, secret_, tls_.get());
  }
  Result<node::PeerAnswer> read_record(std::string_view record) const override {
    return answer_in(net::parse_member_file(record));
  }
  void inform(const std::string& text) override { logger_.line(net::LogLevel::kInfo, text); }
  void warn(const std::string& text) override { logger_.line(net::LogLevel::kWarning, text); }

 private:
  // Asks the peer at `url` for its list of members. An error's message has no subject, because
  // Bootstrap puts the URL in front of it.
  Result<node::PeerAnswer> members_at(const std::string& url) const {
    const auto failure = [](std::string why) {
      return Error{ErrorCode::kUnavailable, std::move(why)};
    };
    const net::PeerReply reply = net::ask_peer({.url = url, .target = "/members"}, tls_.get());
    if (reply.status == 0) return failure(reply.problem);
    if (reply.status != 200 || reply.body.starts_with(R"({"code":"fail")"))
      return failure("is not in a cluster at the moment");
    auto answer = answer_in(net::parse_member_list(reply.body));
    return answer.ok() ? answer : failure("gives an " + answer.error().message);
  }

  const net::PosixDisk::Options directory_;
  std::unique_ptr<net::PosixDisk> disk_;
  const net::TlsContext tls_;
  const net::Secret secret_;
  net::Logger& logger_;
  std::vector<storage::DiskOp> ops_;
  std::string url_;
  std::optional<Status> replacement_answer_;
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
  const auto restored = inspect_directory(options, logger);
  if (!restored.ok()) return restored.error();
  Result<net::TlsContext> tls = net::TlsContext();
  const bool asks_peers = options.addresses.empty() || options.node.auto_replaces;
  if (asks_peers && options.is_tls())
    tls = net::make_context(options.tls.calling().files, options.tls.calling().rules);
  if (asks_peers && !options.is_tls()) tls = net::make_context({});
  if (!tls.ok()) return tls.error();
  const Result<Random> random = net::seeded_by_the_system();
  if (!random.ok()) return random.error();

  net::RealClock clock;
  Machine machine({.directory = options.data_directory,
                   .syncs = !options.skips_syncs,
                   .bytes_max = options.files_max},
                  tls.value(), contact.secret, logger);
  std::error_code error;
  if (std::filesystem::exists(options.data_directory, error) || error) {
    VESPER_TRY(machine.open());
    VESPER_TRY(net::check_last_writes_note(options.data_directory));
    if (net::incarnation_in(options.data_directory))
      VESPER_TRY(net::remove_last_writes_note(options.data_directory));
    EtcdRestore::delete_converted(options.data_directory, machine);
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
      {clock, machine, machine, machine, random.value(), foreign ? &*foreign : nullptr});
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
  if (!options.addresses.empty()) {
    options.addresses.insert_or_assign(place.id,
                                       net::NodeAddress(options.addresses.at(options.node.id)));
    node::take_place_at_line(place, options.node);
    logger.set_node(place.id);
  }
  options.node.join_by = place.join_by;
  if (const auto& own = options.identity) {
    node::take_place(*own, place, options.node);
    logger.set_node(place.id);
    const char* const peers = place.members.empty() ? "the initial cluster" : "the running cluster";
    logger.line(net::LogLevel::kInfo,
                fmt::format("{} is {}, according to {}", own->profile.name, name_of(place.id),
                            place.is_member ? "its data directory" : peers));
  }
  VESPER_TRY(set_addresses(place, options));
  return found;
}

}  // namespace vesper
