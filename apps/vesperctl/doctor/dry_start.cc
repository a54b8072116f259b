#include "apps/vesperctl/doctor/dry_start.h"

#include "apps/vesperd/directory_check.h"
#include "apps/vesperd/etcd_restore.h"
#include "core/bootstrap/directory.h"

namespace vesper::ctl {

namespace {

// Stubs for the clock, peers, log and path. DirectoryPreparer needs neither the time nor a peer.
class Offline final : public node::Clock,
                      public node::BootstrapPeers,
                      public node::BootstrapLog,
                      public node::DataPath {
 public:
  Instant now() const override { return Instant(); }
  void ask(const std::string& /*url*/) override {}
  void ask_to_replace(const std::string& /*url*/, const node::PeerAnswer& /*members*/,
                      NodeId /*lost*/) override {}
  Result<node::PeerAnswer> read_record(std::string_view /*record*/) const override {
    return Error{ErrorCode::kUnavailable, "a dry start has no peers"};
  }
  std::uint64_t changes() override { return 0; }
  void inform(const std::string& /*text*/) override {}
  void warn(const std::string& /*text*/) override {}
};

}  // namespace

Result<FirstStep> dry_start(const std::string& path, const std::string& wal_directory,
                            net::PosixDisk& disk) {
  const auto restored =
      check_directory({.path = path, .has_etcd_flags = true, .wal_directory = wal_directory});
  if (!restored.ok()) return restored.error();
  Offline offline;
  std::optional<EtcdRestore> foreign;
  if (const auto& wal = restored.value()) foreign.emplace(path, *wal, disk, offline);
  const node::BootstrapOptions options{};
  node::BootstrapEnvironment environment{
      offline, disk, offline, offline, offline, Random(0), foreign ? &*foreign : nullptr};
  const auto writes = node::DirectoryPreparer(options, environment).next_batch();
  if (!writes.ok()) return writes.error();
  if (foreign) return FirstStep::kConvert;
  std::error_code ignored;
  return std::filesystem::exists(path + '/' + node::kRestoringPlan, ignored)
             ? FirstStep::kCompleteRestore
             : FirstStep::kOpen;
}

}  // namespace vesper::ctl
