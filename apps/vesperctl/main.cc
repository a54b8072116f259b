// vesperctl: the command line client. `vesperctl ADDRESS KEY [VALUE]` is the documented form;
// apps/vesperctl/words.h recognizes and parses it. Everything else is a subcommand.
#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <functional>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include "apps/command_line.h"
#include "apps/version.h"
#include "apps/vesperctl/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/credentials.h"
#include "apps/vesperctl/endpoints.h"
#include "apps/vesperctl/request.h"
#include "apps/vesperctl/status.h"
#include "apps/vesperctl/words.h"
#include "core/base/limits.h"
#include "net/address/ip_list.h"

namespace {

using namespace vesper::ctl;
using vesper::app::group;
namespace net = vesper::net;

std::string check_address(const std::string& text) {
  if (Api::is_address(text)) return {};
  return "'" + text + "' is not an address of the form http://host:port or https://host:port";
}

std::string tidied(const std::string& address) {
  return net::tidy_address(address);
}

// Executes the command and returns the exit status.
using Work = std::function<int()>;

// Adds a command whose options are a struct.
template <class Options>
CLI::App& add_command(CLI::App& app, Work& work, const char* name, const char* help,
                      int (*run)(const Options&), const std::shared_ptr<Options>& options) {
  return *app.add_subcommand(name, help)->callback([=, &work] {
    work = [=] { return run(*options); };
  });
}

void add_address(CLI::App& app, std::string& address, const char* name = "ADDRESS",
                 const char* what = "Any node, as http://host:port") {
  app.add_option(name, address, what)->required()->transform(tidied)->check(check_address);
}

void add_timeout(CLI::App& app, std::chrono::milliseconds& timeout, const char* what) {
  const auto set = [&timeout](std::int64_t ms) { timeout = std::chrono::milliseconds(ms); };
  app.add_option_function<std::int64_t>("--timeout", set, what)
      ->check(CLI::Range(0, 86'400'000))
      ->default_str(std::to_string(timeout.count()));
}

const CLI::Range kIds(std::uint32_t{0}, vesper::limits::kNodeIds - 1);

std::string sibling(const char* name) {
  std::error_code error;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
  return error ? name : (self.parent_path() / name).string();
}

template <class Options>
CLI::App& add_store_command(CLI::App& app, Work& work, const char* name, const char* help,
                            int (*run)(const Options&), const std::shared_ptr<Options>& options) {
  CLI::App& command = add_command(app, work, name, help, run, options);
  add_address(command, options->address);
  if constexpr (std::is_base_of_v<KeysOptions, Options>) {
    command.add_option("KEY", options->key, "The key, or the prefix")->required();
    command.add_flag("--prefix", options->is_prefix, "All keys that begin with KEY");
  }
  command.add_flag("--json", options->json, "Print the reply of etcd's API; bytes are in base64");
  add_timeout(command, options->timeout, "How long to wait for the reply, in ms");
  return command;
}

void add_keys(CLI::App& app, Work& work) {
  const auto range = std::make_shared<RangeOptions>();
  CLI::App& get = add_store_command(app, work, "get", "Get one key, or many", run_range, range);
  get.add_option("--rev", range->revision, "Read this revision instead of the current one");
  get.add_option("--limit", range->limit, "Print at most this many keys");
  get.add_flag("--keys-only", range->keys_only, "Print no values");
  get.add_flag("--count-only", range->count_only, "Print only the number of keys");
  group(get, "Range options",
        {"--prefix", "--json", "--rev", "--limit", "--keys-only", "--count-only"});
  app.add_subcommand("put", "Put one key");  // only for --help: run_get_or_put handles it
  add_store_command(app, work, "del", "Delete keys, and print how many", run_delete,
                    std::make_shared<KeysOptions>());

  const auto lines = std::make_shared<TransactionOptions>();
  CLI::App& txn = add_store_command(
      app, work, "txn", "Check conditions and change keys in one step", run_transaction, lines);
  txn.add_option("--if", lines->compares,
                 "A condition, such as 'value(\"KEY\") = \"VALUE\"'. Also version, create, mod, "
                 "lease; and !=, <, >")
      ->allow_extra_args(false);
  txn.add_option(
         "--then", lines->success,
         "If all conditions hold: 'put KEY VALUE', 'get KEY [--prefix]' or 'del KEY [--prefix]'")
      ->allow_extra_args(false);
  txn.add_option("--else", lines->failure, "Otherwise; then the exit status is 1")
      ->allow_extra_args(false);
  group(txn, "Transaction", {"--if", "--then", "--else"});
  txn.footer(
      "Each option can be repeated. Without them, the standard input has the three lists,\n"
      "one item per line, with an empty line after each list, as for etcdctl txn.");

  const auto compact = std::make_shared<CompactOptions>();
  add_store_command(app, work, "compact", "Remove the history before a revision", run_compact,
                    compact)
      .add_option("REVISION", compact->revision, "The oldest revision to keep")
      ->required();
}

void add_watch(CLI::App& app, Work& work) {
  const auto options = std::make_shared<WatchOptions>();
  CLI::App& watch =
      add_store_command(app, work, "watch", "Print each change of keys", run_watch, options);
  watch.add_option("--rev", options->revision, "Begin at this revision instead of the next one");
  watch.add_option("--count", options->count, "End after this many changes");
  watch.footer("If the node restarts within the timeout, the watch continues without a gap.");
}

void add_lease(CLI::App& app, Work& work) {
  using enum LeaseOptions::Action;
  CLI::App& lease = *app.add_subcommand("lease", "Keys that disappear unless they are kept alive");
  lease.require_subcommand(1);
  const auto add = [&](LeaseOptions::Action action, const char* name, const char* help) {
    const auto options = std::make_shared<LeaseOptions>();
    options->action = action;
    CLI::App& command = add_store_command(lease, work, name, help, run_lease, options);
    const auto set_id = [options](const std::string& text) {
      const auto [end, error] =
          std::from_chars(text.data(), text.data() + text.size(), options->id, 16);
      if (error == std::errc() && *end == 0 && options->id != 0) return;
      throw CLI::ValidationError("'" + text + "' is not the id of a lease; see lease list");
    };
    if (action == kList) return;
    command
        .add_option_function<std::string>(action == kGrant ? "--id" : "ID", set_id,
                                          "The lease, in hexadecimal")
        ->required(action != kGrant);
    if (action == kGrant) command.add_option("SECONDS", options->seconds, "The TTL")->required();
    if (action == kKeepAlive) command.add_flag("--once", options->once, "Renew it once, and end");
    if (action != kPut) return;
    command.add_option("KEY", options->key, "The key")->required();
    command.add_option("VALUE", options->value, "Its value")->required();
  };
  add(kGrant, "grant", "Make a lease, and print its id");
  add(kPut, "put", "Put a key that ends with the lease");
  add(kKeepAlive, "keep-alive", "Renew a lease until this command is stopped");
  add(kShow, "show", "Print the time that a lease has left, and its keys");
  add(kRevoke, "revoke", "End a lease, and delete its keys");
  add(kList, "list", "Print the ids of all leases");
}

void add_status(CLI::App& app, Work& work) {
  const auto options = std::make_shared<StatusOptions>();
  add_address(
      add_command(app, work, "status", "Show the role, term and log of every node, and the leader",
                  run_status, options),
      options->address);
}

void add_doctor(CLI::App& app, Work& work) {
  const auto options = std::make_shared<DoctorOptions>();
  add_command(app, work, "doctor",
              "Say what is wrong and what to do. Exit status 0: nothing is wrong", run_doctor,
              options)
      .add_option("PLACE", options->place,
                  "Any node, as http://host:port, or the data directory of a stopped node")
      ->transform(tidied)
      ->required();
}

void add_move_leader(CLI::App& app, Work& work) {
  const auto options = std::make_shared<MoveLeaderOptions>();
  CLI::App& move =
      add_command(app, work, "move-leader", "Make another node the leader, and print which one",
                  run_move_leader, options);
  add_address(move, options->address);
  move.add_option("NODE", options->to,
                  "Id of the new leader. Default: the node with the most complete log")
      ->check(kIds);
  add_timeout(move, options->timeout, "How long to look for a leader, in ms");
}

void add_raise_version(CLI::App& app, Work& work) {
  const auto options = std::make_shared<RaiseVersionOptions>();
  CLI::App& raise =
      add_command(app, work, "raise-version",
                  "Finish an upgrade: let the cluster use the newest formats. Earlier "
                  "releases cannot take part afterwards",
                  run_raise_version, options);
  add_address(raise, options->address);
  add_timeout(raise, options->timeout, "How long to look for a leader, in ms");
}

CLI::App& add_member_command(CLI::App& member, Work& work, const char* name, const char* help,
                             int (*run)(const MemberOptions&),
                             const std::shared_ptr<MemberOptions>& options) {
  CLI::App& command = add_command(member, work, name, help, run, options);
  add_address(command, options->address, "ADDRESS", "Any member, as http://host:port");
  add_timeout(command, options->timeout, "Time limit for the whole command, in ms");
  return command;
}

void add_member(CLI::App& app, Work& work) {
  CLI::App& member = *app.add_subcommand("member", "List and change the members of the cluster");
  member.require_subcommand(1);
  auto options = std::make_shared<MemberOptions>();
  add_member_command(member, work, "list",
                     "List the members, and how many log entries each of them lacks",
                     run_member_list, options)
      .add_flag("--json", options->json, "Print the JSON reply of GET /members");

  options = std::make_shared<MemberOptions>();
  add_address(
      add_member_command(member, work, "add",
                         "Add a learner. Prints its id, and the command that starts the new node",
                         run_member_add, options),
      options->new_address, "NEW_ADDRESS", "Address of the new node, as http://host:port");

  options = std::make_shared<MemberOptions>();
  options->timeout = std::chrono::minutes(1);
  add_member_command(member, work, "promote",
                     "Make learners voters. Waits until they have joined and caught up",
                     run_member_promote, options)
      .add_option("ID", options->ids, "Ids of the learners")
      ->required()
      ->check(kIds);

  options = std::make_shared<MemberOptions>();
  add_member_command(member, work, "remove", "Remove members. Their processes end",
                     run_member_remove, options)
      .add_option("ID", options->ids, "Ids of the members")
      ->required()
      ->check(kIds);

  options = std::make_shared<MemberOptions>();
  options->timeout = std::chrono::minutes(10);
  options->ids.resize(1);
  CLI::App& replace = add_member_command(
      member, work, "replace",
      "Replace a member by a new node. Adds the new node, waits until it was started and has "
      "caught up, then makes it a voter and removes the old member in one step. If interrupted, "
      "run it again",
      run_member_replace, options);
  replace.add_option("OLD_ID", options->ids.front(), "Id of the member to remove")
      ->required()
      ->check(kIds);
  add_address(replace, options->new_address, "NEW_ADDRESS",
              "Address of the new node, as http://host:port. It may be the address of the old "
              "member, which is then removed first");
}

void add_bench(CLI::App& app, Work& work) {
  const auto options = std::make_shared<BenchOptions>();
  CLI::App& bench =
      add_command(app, work, "bench", "Measure throughput and latency", run_bench, options);
  add_address(bench, options->address);
  bench
      .add_option("--clients", options->clients,
                  "Number of clients at the same time, each with its own connection")
      ->check(CLI::Range(1, 4096))
      ->capture_default_str();
  bench.add_option("--seconds", options->seconds, "How long to measure, in seconds")
      ->check(CLI::Range(0.1, 86400.0))
      ->capture_default_str();
  bench.add_option("--op", options->op, "What the clients do; mixed: half puts, half gets")
      ->check(CLI::IsMember({"put", "get", "mixed"}))
      ->capture_default_str();
  bench
      .add_option("--value-size", options->value_bytes,
                  "Minimum length of a value as JSON text, in bytes")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  bench
      .add_option("--keys", options->keys,
                  "Number of keys, used by all clients. With --op get, each key is put once before "
                  "the measurement")
      ->check(CLI::Range(1, 100'000'000))
      ->capture_default_str();
  bench
      .add_option("--fill-seconds", options->fill_seconds,
                  "With --op get: time limit for these puts, in seconds")
      ->check(CLI::Range(0.1, 86400.0))
      ->capture_default_str();
  bench.add_flag("--sessions", options->sessions,
                 "Each client registers a session and retries a put until its outcome is known");
  bench.add_flag("--json", options->json, "Print one JSON object instead of text");
  bench.add_option("--history", options->history_file,
                   "Write every operation to this file, for vesper-sim check");
  group(
      bench, "Workload",
      {"--clients", "--seconds", "--op", "--value-size", "--keys", "--fill-seconds", "--sessions"});
  group(bench, "Output", {"--json", "--history"});
}

void add_cluster(CLI::App& app, Work& work) {
  const auto options = std::make_shared<ClusterOptions>();
  options->program = sibling("vesperd");
  CLI::App& cluster =
      add_command(app, work, "cluster", "Run a local cluster until Ctrl-C", run_cluster, options);
  cluster.add_option("--nodes", options->nodes, "Number of nodes")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  cluster
      .add_option("--dir", options->directory,
                  "Folder for the data directories, the logs and the ip list")
      ->required();
  const auto set_port = [options](std::int64_t port) {
    options->base_port = static_cast<std::uint16_t>(port);
    options->requires_port = port != 0;
  };
  cluster
      .add_option_function<std::int64_t>(
          "--port", set_port,
          "Node i listens on port N+i. Without it, or with 0, a new cluster gets free ports and an "
          "existing one keeps its ports")
      ->check(CLI::Range(0, 65535));
  cluster
      .add_option("--base-port", options->base_port,
                  "Like --port, but ignored if --dir already holds a cluster")
      ->excludes("--port");
  cluster.add_option("--vesperd", options->program,
                     "Path of the program vesperd (default: beside vesperctl)");
  group(cluster, "Ports", {"--port", "--base-port"});
}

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
  dump.add_flag("--json", options->as_json, "Print one JSON object per line");
}

constexpr const char* kLocalHelp =
    "Copy what this node has applied, also without a quorum. It may lack acknowledged writes";

void add_backup(CLI::App& app, Work& work) {
  const auto options = std::make_shared<BackupOptions>();
  CLI::App& backup =
      add_command(app, work, "backup", "Write all data of a running cluster to one verified file",
                  run_backup, options);
  add_address(backup, options->address);
  backup
      .add_option("FILE", options->file,
                  "File to write. It gets this name only when it is complete and verified")
      ->required();
  backup.add_flag("--local", options->is_local, kLocalHelp);
  add_timeout(backup, options->timeout, "Give up after this time without progress, in ms");
}

void add_import(CLI::App& app, Work& work) {
  const auto options = std::make_shared<ImportOptions>();
  CLI::App& command = add_command(app, work, "import",
                                  "Copy the keys and leases of a running etcd, follow its "
                                  "changes, and say when to switch",
                                  run_import, options);
  const auto add_members = [&](const char* name, std::vector<std::string>& to, const char* help) {
    const auto set = [&to](const std::string& list) {
      std::istringstream in(list + ',');
      for (std::string each; std::getline(in, each, ',');) {
        each = tidied(each);
        to.push_back(each.find("://") == std::string::npos ? tidied("http://" + each) : each);
        if (!Api::is_address(to.back())) throw CLI::ValidationError(check_address(each));
      }
    };
    command.add_option_function<std::string>(name, set, help)->required();
  };
  add_members("ENDPOINT", options->source, "Members of etcd, as http://host:port, with commas");
  add_members("ADDRESS", options->target, "Members of an empty vesper cluster, in the same way");
  net::TlsFiles& tls = options->source_tls;
  command.add_option("--etcd-cacert", tls.authority, "As etcdctl's --cacert, for etcd with TLS");
  command.add_option("--etcd-cert", tls.certificate, "As etcdctl's --cert");
  command.add_option("--etcd-key", tls.key, "As etcdctl's --key");
  command.add_option("--etcd-user", options->source_user, "As etcdctl's --user");
  group(command, "Access to etcd", {"--etcd-cacert", "--etcd-cert", "--etcd-key", "--etcd-user"});
  command.add_flag("--users", options->copies_users,
                   "Also copy users, roles and permissions, but no passwords");
  const auto set_quiet = [options](int ms) { options->until_quiet.emplace(ms); };
  command
      .add_option_function<int>("--until-quiet", set_quiet,
                                "Finish without Ctrl-C, when etcd has not changed for this many ms")
      ->check(CLI::Range(0, 86'400'000));
  add_timeout(command, options->timeout, "Give up if a cluster does not serve for this many ms");
}

void add_certs(CLI::App& app, Work& work) {
  using enum CertsOptions::Kind;
  CLI::App& certs = *app.add_subcommand("certs", "Make the certificates for TLS");
  certs.require_subcommand(1);
  const auto add = [&](CertsOptions::Kind kind, const char* name, int days, const char* help) {
    const auto options = std::make_shared<CertsOptions>(CertsOptions{.kind = kind, .days = days});
    CLI::App& command = add_command(certs, work, name, help, run_certs, options);
    command.add_option("DIR", options->directory, "The CA's folder")->required();
    command.add_option("--days", options->days, "How long the certificate is valid")
        ->check(CLI::Range(1, 36'500))
        ->capture_default_str();
    if (kind == kAuthority) return;
    command.add_option("NAME", options->name, "Writes DIR/NAME.crt and DIR/NAME.key")->required();
    command.add_flag("--renew", options->renews, "Replace NAME.crt by a new one for the same key");
    if (kind == kClient) return;
    command
        .add_option("HOST", options->hosts, "Each name and IP address by which the node is reached")
        ->required();
  };
  add(kAuthority, "authority", 3650,
      "Make the CA that signs for one cluster: DIR/ca.crt and DIR/ca.key");
  add(kNode, "node", 730, "Make the certificate and the key of a node");
  add(kClient, "client", 730, "Make the certificate and the key of a client");
}

void add_new_cluster(CLI::App& command, const char* directory, NewCluster& cluster) {
  command
      .add_option(directory, cluster.directory,
                  "Folder to create, with the data directories n0, n1 and so on: one for the "
                  "--data-dir of each node")
      ->required();
  command
      .add_option("--nodes", cluster.nodes,
                  "Number of nodes in the new cluster, and of lines in its ip list")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  command
      .add_option("--segment-size", cluster.segment_mib,
                  "Size of the first WAL segment of each node, in MiB")
      ->check(CLI::Range(1, 1024))
      ->capture_default_str();
}

constexpr const char* kSkipHashHelp =
    "Do not check the SHA-256 of a file of etcd. Needed for member/snap/db";

// etcdutl's flags.
void add_restored_member(CLI::App& restore, RestoreOptions::Member& member) {
  const auto add = [&](const char* name, std::string& to, const char* help) {
    restore.add_option(name, to, help)
        ->capture_default_str()
        ->check([](const std::string& text) { return text.empty() ? "needs a value" : ""; })
        ->excludes(restore.get_option("DIR"));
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

void add_restore(CLI::App& app, Work& work) {
  const auto options = std::make_shared<RestoreOptions>();
  NewCluster& cluster = options->cluster;
  CLI::App& restore =
      add_command(app, work, "restore", "Make the data directories of a new cluster from a backup",
                  run_restore, options);
  restore
      .add_option("FILE", options->file,
                  "File from vesperctl backup, or from etcdctl snapshot save at vesper or etcd")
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
              "their caches. Default: 2^40 for a backup of vesper into DIR, otherwise 0")
          ->check(CLI::Range(std::int64_t{0}, std::int64_t{1} << 52));
  restore.add_flag("--mark-compacted")
      ->description("Optional: --bump-revision always compacts")
      ->needs(bump);
  group(restore, "Revisions", {"--bump-revision", "--mark-compacted"});
  restore.parse_complete_callback([&cluster, directory] {
    if (directory->count() > 0 && cluster.directory.empty())
      throw CLI::ValidationError("DIR", "is empty");
  });
}

void add_export(CLI::App& app, Work& work) {
  const auto options = std::make_shared<ExportOptions>();
  CLI::App& command =
      add_command(app, work, "export", "Write all data to a file for etcdutl snapshot restore",
                  run_export, options);
  command.add_option("SOURCE", options->source, "Any node, as http://host:port, or a backup")
      ->transform(tidied)
      ->required();
  command
      .add_option("FILE", options->file,
                  "File to write. It gets this name only when it is complete")
      ->required();
  command.add_option("--root-password-file", options->root_password_file,
                     "File with the password that root gets in etcd");
  command.add_flag("--skip-hash-check", options->skips_hash, kSkipHashHelp);
  command.add_flag("--local", options->is_local, kLocalHelp);
  add_timeout(command, options->timeout,
              "Give up on a node after this time without progress, in ms");
}

void add_recover(CLI::App& app, Work& work) {
  const auto options = std::make_shared<RecoverOptions>();
  CLI::App& recover = add_command(
      app, work, "recover-with-data-loss",
      "Make a new cluster from the remaining nodes of a cluster that has lost its quorum "
      "forever. Writes that only the lost nodes had are gone, even if they were acknowledged. "
      "Stop all old nodes first, and never start one again, not even a lost node that is found "
      "later: with a quorum, the old cluster would serve beside the new one",
      run_recover, options);
  recover
      .add_option("DIR", options->survivors,
                  "The data directories of all remaining nodes. They are not changed")
      ->required();
  add_new_cluster(recover, "--into", options->cluster);
  recover.add_flag(
      "--accept-damaged", options->accepts_damaged,
      "Use a corrupt directory up to the corruption, instead of refusing it. More writes "
      "may be lost");
}

void add_commands(CLI::App& app, Work& work) {
  app.name("vesperctl");
  app.description(
      "Reads and writes keys of a vesper cluster, and operates it.\n\n"
      "vesperctl ADDRESS KEY          gets a key\n"
      "vesperctl ADDRESS KEY VALUE    puts a key\n\n"
      "Exit status: 0 success, 1 failed or the key does not exist, 2 wrong usage,\n"
      "3 no node could be reached, or none answered");
  app.set_version_flag("--version", vesper::app::version_text("vesperctl"));
  app.require_subcommand(1);
  for (const auto add : {add_keys, add_watch, add_lease, add_status, add_doctor, add_move_leader,
                         add_member, add_bench, add_cluster, add_wal, add_backup, add_import,
                         add_certs, add_restore, add_export, add_recover, add_raise_version}) {
    add(app, work);
  }
  group(app, "Key-value commands", {"get", "put", "del", "txn", "compact", "watch", "lease"});
  group(
      app, "Cluster commands",
      {"status", "doctor", "move-leader", "member", "bench", "cluster", "certs", "raise-version"});
  group(app, "Backup and recovery commands",
        {"wal", "backup", "import", "restore", "export", "recover-with-data-loss"});
}

int refuse_usage(const std::string& why) {
  fail(why);
  return kBadUsage;
}

std::string connection_help() {
  return std::string(kEndpointsUsage) + "\n\n" + kCredentialsUsage;
}

int print_request_help(const std::string& command) {
  vesper::app::Help help{
      .description = kRequestRules, .usage = kRequestUsage, .footer = connection_help()};
  help.items.push_back({"Options",
                        "--timeout",
                        "How long to retry, for example during an election, in ms",
                        "N",
                        {"default: " + std::to_string(RequestOptions().timeout.count())}});
  if (command == "get") {
    CLI::App app;
    Work unused;
    add_keys(app, unused);
    for (const auto& item : vesper::app::help_of(*app.get_subcommand("get")).items) {
      if (item.group == "Range options") help.items.push_back(item);
    }
    help.items.push_back({"Options", "--follower",
                          "Allow the node to answer even if it is a follower. It first asks the "
                          "leader for the read index, so the read is still linearizable"});
  }
  fmt::print("{}", lay_out(help));
  return kSuccess;
}

int run_get_or_put(const std::vector<std::string>& words) {
  if (is_request_help(words)) return print_request_help(words[0]);
  auto options = parse_request(words);
  if (!options.ok()) return refuse_usage(options.error().message + "\n\nUsage: " + kRequestUsage);
  if (options.value().address.empty()) {
    const auto endpoints = read_endpoints();
    if (!endpoints.ok()) return refuse_usage(endpoints.error().message);
    options.value().address = choose_endpoint(endpoints.value());
  }
  return run_request(options.value());
}

// The argument that the environment can supply, or nullptr.
CLI::Option* address_argument(CLI::App& command) {
  for (const char* const name : {"ADDRESS", "PLACE", "SOURCE"}) {
    if (CLI::Option* const found = command.get_option_no_throw(name)) return found;
  }
  return nullptr;
}

// Whether the arguments of a command that failed to parse leave room for an address, and have none.
bool omits_address(CLI::App& command) {
  const CLI::Option* const address = address_argument(command);
  if (address == nullptr) return false;
  if (address->count() == 0) return true;
  bool has_room = false;
  for (const CLI::Option* const each : command.get_options()) {
    if (each->get_positional()) has_room = each->count() == 0 || each->get_expected_max() > 1;
  }
  // The only argument of member add is NEW_ADDRESS.
  return has_room && (command.get_name() == "add" || !looks_like_address(address->results()[0]));
}

int report(CLI::App& app, const CLI::ParseError& error) {
  app.footer(connection_help());
  if (CLI::Option* const address = address_argument(vesper::app::chosen_command(app)))
    address->required(false)->default_str("from VESPER_ENDPOINTS, or else ETCDCTL_ENDPOINTS");
  return vesper::app::report_parsing(app, error, misplaced_options());
}

// Parses the words as if the command had no address argument, and fills it from the environment.
int run_with_endpoints(const std::vector<std::string>& words, CLI::App& failed) {
  const auto endpoints = read_endpoints();
  if (!endpoints.ok())
    return refuse_usage(endpoints.error().message +
                        "\nUsage: " + vesper::app::help_of(failed).usage);
  CLI::App app;
  Work work;
  add_commands(app, work);
  const CLI::App& parent = *failed.get_parent();
  CLI::App& outer = parent.get_parent() == nullptr ? app : *app.get_subcommand(parent.get_name());
  CLI::App& command = *outer.get_subcommand(failed.get_name());
  // An argument that already has its value takes none of the words.
  CLI::Option& address = *address_argument(command);
  const bool takes_all = command.get_name() == "import";
  const std::vector<std::string>& all = endpoints.value().addresses;
  std::string value = all.front();
  for (std::size_t i = 1; takes_all && i < all.size(); ++i) value += ',' + all[i];
  address.add_result(value);
  try {
    vesper::app::refuse_ambiguous_values(app, words);
    app.parse(std::vector(words.rbegin(), words.rend()));
  } catch (const CLI::ParseError& error) {
    return report(app, error);
  }
  if (command.get_name() == "export") {
    // In `export BACKUP`, the user may have forgotten FILE. The backup must not be overwritten.
    const std::string& file = command.get_option("FILE")->results()[0];
    if (std::error_code ignored; std::filesystem::exists(file, ignored))
      return refuse_usage("'" + vesper::app::escape_typed(file) +
                          "' exists, so it could be SOURCE or FILE: give both");
  }
  if (!takes_all) {
    address.clear();
    address.add_result(choose_endpoint(endpoints.value()))->run_callback();
  }
  return work();
}

int run_subcommand(const std::vector<std::string>& words) {
  CLI::App app;
  Work work = [] { return kBadUsage; };
  add_commands(app, work);
  try {
    vesper::app::refuse_ambiguous_values(app, words);
    app.parse(std::vector(words.rbegin(), words.rend()));
  } catch (const CLI::ParseError& error) {
    // Only an incomplete command line uses the environment, so a valid one keeps its meaning.
    CLI::App& command = vesper::app::chosen_command(app);
    const bool is_incomplete = error.get_exit_code() != 0 && omits_address(command) &&
                               vesper::app::find_mistyped(app, {}).empty();
    return is_incomplete ? run_with_endpoints(words, command) : report(app, error);
  }
  return work();
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);  // writing to a node that has ended is an error to report
  std::vector<std::string> words(argv + 1, argv + argc);
  if (const vesper::Status used = take_credentials(words); !used.ok())
    return refuse_usage(used.error().message);
  return is_request(words) ? run_get_or_put(words) : run_subcommand(words);
}
