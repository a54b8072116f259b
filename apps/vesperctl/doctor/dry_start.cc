#include "apps/vesperctl/doctor/dry_start.h"

#include "apps/data_directory/directory_facts.h"
#include "apps/data_directory/etcd_restore.h"
#include "core/start/decide.h"
#include "core/start/directory.h"

namespace vesper::ctl {

namespace {

class NoLog final : public node::StartLog {
  void log(Level /*level*/, const std::string& /*text*/) override {}
};

}  // namespace

Result<FirstStep> dry_start(const std::string& path, const std::string& wal_directory,
                            net::PosixDisk& disk) {
  DirectoryLook look = look_at_directory({path, wal_directory});
  // The doctor has its own findings for mount markers, an outdated copy and a trace in --wal-dir.
  look.facts.has_covered_marker = look.facts.has_covering_marker = false;
  look.facts.last_writes = {};
  look.facts.wal_trace = std::optional<node::WalTrace>();
  // A node with etcd's flags has the most checks, and only that one converts etcd's directory.
  const node::Decision first =
      node::decide({.own_urls = {path}, .profile = {.name = "doctor"}}, look.facts, {});
  if (const auto* refusal = std::get_if<node::Decision::Refuse>(&first.what)) return refusal->why;
  NoLog log;
  std::optional<EtcdRestore> foreign;
  if (look.restored) foreign.emplace(path, *look.restored, disk, log);
  const node::Intent intent;
  const auto writes =
      node::DirectoryPreparer(intent, {disk, log, Random(0), foreign ? &*foreign : nullptr})
          .next_batch();
  if (!writes.ok()) return writes.error();
  if (foreign) return FirstStep::kConvert;
  std::error_code ignored;
  return std::filesystem::exists(path + '/' + node::kRestoringPlan, ignored)
             ? FirstStep::kCompleteRestore
             : FirstStep::kOpen;
}

}  // namespace vesper::ctl
