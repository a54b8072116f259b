// The arguments of the commands for backup and recovery.
#include <fmt/format.h>

#include <functional>
#include <sstream>

#include "apps/vesperctl/arguments/arguments.h"
#include "apps/vesperctl/backup/backup.h"
#include "apps/vesperctl/backup/pipe.h"

namespace vesper::ctl {

namespace {

constexpr const char* kLocalHelp =
    "Copy what this node has applied, also without a quorum. It may lack acknowledged writes";

// For a path that the command creates. `restore FILE ADDRESS` must not make a folder of that name,
// and leave the user to think that the cluster was restored.
std::string check_new_path(const std::string& path) {
  if (!looks_like_address(path) && !is_evident_address(path.substr(0, path.find(',')))) return {};
  return fmt::format(
      "'{0}' is an address, but must be a path: check the arguments. For a path of this name, "
      "write ./{0}",
      path);
}

CLI::Option* add_next_within(CLI::App& command, std::optional<std::chrono::seconds>& interval) {
  const auto set = [&interval](std::int64_t seconds) { interval.emplace(seconds); };
  return with_unit(
      command.add_option_function<std::int64_t>(
          "--next-within", set,
          "Tell the members that the next backup follows within this time, in seconds. The doctor "
          "and an alert then report a late backup. 0 ends the schedule"),
      {app::kSeconds, 0, 366 * 86'400});
}

// Unlike an option with a delimiter, this one takes exactly one word, because FILE follows.
void add_member_list(CLI::App& command, std::vector<std::string>& members) {
  const auto set = [&members](const std::string& list) {
    std::istringstream in(list + ',');
    for (std::string each; std::getline(in, each, ',');) {
      members.push_back(completed(each));
      if (!Api::is_address(members.back()))
        throw CLI::ValidationError("ADDRESS", check_address(members.back()));
    }
  };
  command
      .add_option_function<std::string>("ADDRESS", set,
                                        "Nodes, as http://host:port, separated by commas")
      ->required();
}

void add_new_cluster(CLI::App& command, const char* directory, NewCluster& cluster) {
  command
      .add_option(directory, cluster.directory,
                  "Folder to create, with the data directories n0, n1 and so on: one for the "
                  "--data-dir of each node")
      ->type_name("DIR")
      ->check(check_new_path)
      ->required();
  command
      .add_option("--nodes", cluster.nodes,
                  "Number of nodes in the new cluster, and of lines in its ip list")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  with_unit(command.add_option("--segment-size", cluster.segment_mib,
                               "Size of the first WAL segment of each node, in MiB"),
            {app::kMebibytes, 1, 1024})
      ->capture_default_str();
  add_json(command, cluster.json);
}

constexpr const char* kSkipHashHelp =
    "Do not check the SHA-256 of a file of etcd. Needed for member/snap/db";

// Adds the options that restore a single member. They have the same names as in etcdutl.
void add_restored_member(CLI::App& restore, RestoreOptions::Member& member) {
  const auto add = [&](const char* name, std::string& to, const char* help) {
    restore.add_option(name, to, help)->capture_default_str()->excludes(restore.get_option("DIR"));
  };
  add("--name", member.name, "Instead of DIR: restore only the member with this name");
  add("--data-dir", member.directory, "Its data directory, missing or empty. Default: NAME.etcd");
  add("--initial-advertise-peer-urls", member.peer_urls, "Its peer URLs, with commas");
  add("--initial-cluster", member.initial_cluster,
      "All members, as NAME=URL with commas. Default: only this one");
  add("--initial-cluster-token", member.token,
      "The same for all members. Choose a new one for each new cluster");
  const auto ignore = [&](const std::string& name, const char* why) {
    const auto say = [=](const std::string&) {
      fmt::print(stderr, "vesperctl: {} is ignored: {}\n", name, why);
    };
    restore.add_option_function<std::string>(name, say, std::string("Ignored: ") + why);
  };
  ignore("--wal-dir", "the WAL is in the data directory");
  ignore("--initial-memory-map-size", "no file is mapped");
}

}  // namespace

void add_wal(CLI::App& app, Work& work) {
  CLI::App& wal = *app.add_subcommand("wal", "Inspect the data directory of a stopped node");
  wal.require_subcommand(1);
  const auto options = std::make_shared<WalCommand>();
  CLI::App& verify = add_command(
      wal, work, "verify",
      "Check all files. Exit status: 0 if all are intact, 1 if only the last write is torn (by a "
      "crash), 2 for corruption, or if the directory is empty or in use",
      run_wal_verify, options);
  CLI::App& dump = add_command(
      wal, work, "dump", "Print every record up to the first corruption. Exit status as for verify",
      run_wal_dump, options);
  for (CLI::App* command : {&verify, &dump}) {
    command->add_option("DIR", options->directory, "The data directory")->required();
  }
  add_json(verify, options->as_json);
  dump.add_flag("--json", options->as_json, "Print one JSON object per line");
}

void add_backup(CLI::App& app, Work& work) {
  const auto options = std::make_shared<BackupOptions>();
  CLI::App& backup = add_command(
      app, work, "backup",
      "Write all data of a running cluster to one verified file. To check the file again later, "
      "restore it into a spare folder",
      run_backup, options);
  add_member_list(backup, options->members);
  backup
      .add_option("FILE", options->file,
                  "File to write. It gets this name only when it is complete and verified. An "
                  "existing file with other writes is kept as FILE.kept-TIME. With "
                  "--keep, a directory. Use - for standard output")
      ->check(check_new_path)
      ->required();
  backup.add_flag("--local", options->is_local, kLocalHelp);
  backup
      .add_option("--keep", options->keep,
                  "Write a dated file into the directory FILE, then remove this cluster's oldest "
                  "backups there until N remain. A backup with writes that the store lacks stays")
      ->check(CLI::Range(1, 1'000'000))
      ->excludes("--local");
  add_next_within(backup, options->next_within)->excludes("--local");
  group(backup, "Scheduled backups", {"--keep", "--next-within"});
  add_json(backup, options->json);
  backup.parse_complete_callback([options] {
    if (options->keep > 0 && options->file == kStandardStream)
      throw CLI::ValidationError("--keep", "needs a directory, not standard output");
  });
  add_timeout(backup, options->timeout, "Give up after this time without progress, in ms");
}

void add_import(CLI::App& app, Work& work) {
  const auto options = std::make_shared<ImportOptions>();
  CLI::App& command = add_command(
      app, work, "import",
      "Copy the keys and leases of a running etcd. Follows its changes, and says when to switch",
      run_import, options);
  // `has_tls` is called when all options are parsed.
  const auto add_members = [&](const char* name, std::vector<std::string>& to,
                               const std::function<bool()>& has_tls, const char* help) {
    const auto set = [&to, has_tls](const std::string& list) {
      std::istringstream in(list + ',');
      for (std::string each; std::getline(in, each, ',');) {
        each = tidied(each);
        to.push_back(net::with_scheme(each, has_tls() ? "https" : "http"));
        if (!Api::is_address(to.back())) throw CLI::ValidationError(check_address(each));
      }
    };
    command.add_option_function<std::string>(name, set, help)->required();
  };
  add_members(
      "ENDPOINT", options->source,
      [&command] { return command.count("--etcd-cacert") + command.count("--etcd-cert") > 0; },
      "Members of etcd, with commas. host:port means https:// with --etcd-cacert or --etcd-cert");
  add_members("ADDRESS", options->target, Api::has_tls_files,
              "Members of an empty vesper cluster, with commas");
  net::TlsFiles& tls = options->source_tls;
  command.add_option("--etcd-cacert", tls.authority, "As etcdctl's --cacert, for etcd with TLS");
  command.add_option("--etcd-cert", tls.certificate, "As etcdctl's --cert");
  command.add_option("--etcd-key", tls.key, "As etcdctl's --key");
  command.add_option("--etcd-user", options->source_user, "As etcdctl's --user");
  group(command, "Access to etcd", {"--etcd-cacert", "--etcd-cert", "--etcd-key", "--etcd-user"});
  command.add_flag("--users", options->copies_users,
                   "Also copy users, roles and permissions, but no passwords");
  const auto set_quiet = [options](int ms) { options->until_quiet.emplace(ms); };
  with_unit(command.add_option_function<int>(
                "--until-quiet", set_quiet,
                "Finish without Ctrl-C, when etcd has not changed for this many ms"),
            kTimeouts);
  add_json(command, options->json);
  add_timeout(command, options->timeout, "Give up if a cluster does not serve for this many ms");
}

void add_restore(CLI::App& app, Work& work) {
  const auto options = std::make_shared<RestoreOptions>();
  NewCluster& cluster = options->cluster;
  CLI::App& restore = add_command(
      app, work, "restore",
      "Make the data directories of a new cluster from a backup. A corrupt file is refused, so "
      "a restore into a spare folder also checks a backup. To try the result on this machine, "
      "give the folder to vesperctl cluster --dir",
      run_restore, options);
  restore
      .add_option("FILE", options->file,
                  "File from vesperctl backup, or from etcdctl snapshot save at vesper or etcd. "
                  "Use - for standard input")
      ->required();
  add_new_cluster(restore, "DIR", cluster);
  CLI::Option* const directory = restore.get_option("DIR")->required(false);
  restore.get_option("--nodes")->needs(directory);
  restore.option_defaults()->group("One member, as with etcdutl");
  add_restored_member(restore, options->member);
  restore.option_defaults()->group("Options");
  restore.add_flag("--skip-hash-check", options->skips_hash, kSkipHashHelp);
  CLI::Option* const bump =
      restore
          .add_option(
              "--bump-revision", cluster.revision_gap,
              "Raise the revision by this much and compact all before it, so that clients drop "
              "their caches. 0 keeps the revision and the history. Default: the first leader "
              "raises the revision by its clock")
          ->check(CLI::Range(std::int64_t{0}, std::int64_t{1} << 52));
  restore.add_flag("--mark-compacted")
      ->description("Optional: --bump-revision always compacts")
      ->needs(bump);
  group(restore, "Revisions", {"--bump-revision", "--mark-compacted"});
}

void add_export(CLI::App& app, Work& work) {
  const auto options = std::make_shared<ExportOptions>();
  CLI::App& command =
      add_command(app, work, "export", "Write all data to a file for etcdutl snapshot restore",
                  run_export, options);
  command.add_option("SOURCE", options->source, "Any node, as http://host:port, or a backup")
      ->transform(tidied)
      ->check(check_place)
      ->required();
  command
      .add_option("FILE", options->file,
                  "File to write. It gets this name only when it is complete. An existing file "
                  "with other writes is kept as FILE.kept-TIME. Use - for standard output")
      ->check(check_new_path)
      ->required();
  command.add_option("--root-password-file", options->root_password_file,
                     "File with the password that root gets in etcd");
  command.add_flag("--skip-hash-check", options->skips_hash, kSkipHashHelp);
  command.add_flag("--local", options->is_local, kLocalHelp);
  add_json(command, options->json);
  add_timeout(command, options->timeout,
              "Give up on a node after this time without progress, in ms");
}

void add_recover(CLI::App& app, Work& work) {
  const auto options = std::make_shared<RecoverOptions>();
  CLI::App& recover = add_command(
      app, work, "recover-with-data-loss",
      "Make a new cluster from the nodes that remain of a lost quorum. Use it only if the quorum "
      "is lost forever. Writes that only the lost nodes had are gone, even if they were "
      "acknowledged. "
      "Stop all old nodes first, and never start one again, not even a lost node that is found "
      "later: with a quorum, the old cluster would serve beside the new one. The command ends "
      "with the steps that start the new cluster",
      run_recover, options);
  recover
      .add_option("DIR", options->survivors,
                  "The data directories of all remaining nodes. They are not changed")
      ->required();
  add_new_cluster(recover, "--into", options->cluster);
  recover.add_flag(
      "--accept-damaged", options->accepts_damaged,
      "Use a corrupt directory up to the corruption, instead of refusing it. That never "
      "loses more writes than leaving the directory out");
}

}  // namespace vesper::ctl
