// The arguments of the commands for keys, watches and leases.
#include <charconv>

#include "apps/unset_variables.h"
#include "apps/vesperctl/arguments/arguments.h"

namespace vesper::ctl {

namespace {

template <class Options>
CLI::App& add_store_command(CLI::App& app, Work& work, const char* name, const char* help,
                            int (*run)(const Options&), const std::shared_ptr<Options>& options) {
  CLI::App& command = add_command(app, work, name, help, run, options);
  add_address(command, options->address);
  if constexpr (std::is_base_of_v<KeysOptions, Options>) {
    command.add_option("KEY", options->key, "The key, or the prefix")->required();
    command.add_flag("--prefix", options->is_prefix, "All keys that begin with KEY");
    command.parse_complete_callback([options] {
      if (options->key.empty() && !options->is_prefix)
        throw CLI::ValidationError("an empty KEY needs --prefix");
    });
  }
  command.add_flag("--json", options->json, "Print the reply of etcd's API; bytes are in base64");
  add_timeout(command, options->timeout, "How long to wait for the reply, in ms");
  return command;
}

void add_delete(CLI::App& app, Work& work) {
  const auto options = std::make_shared<KeysOptions>();
  CLI::App& del =
      add_store_command(app, work, "del", "Delete keys, and print how many", run_delete, options);
  CLI::Option* const key = del.get_option("KEY")->required(false);
  const auto select_all = [options] { options->is_prefix = true; };
  del.add_flag_callback("--all", select_all, "Instead of KEY: all keys of the cluster")
      ->excludes(key)
      ->excludes("--prefix");
  del.parse_complete_callback([options, key, &del] {
    if (key->count() == 0 && (del.count("--all") == 0 || !options->is_prefix))
      throw CLI::RequiredError("KEY");
    if (key->count() > 0 && options->key.empty()) {
      throw CLI::ValidationError(std::string("KEY is empty. ") + app::kUnsetVariableHint +
                                 ". To delete all keys, write del --all");
    }
  });
}

}  // namespace

void add_keys(CLI::App& app, Work& work) {
  const auto range = std::make_shared<RangeOptions>();
  CLI::App& get = add_store_command(app, work, "get", "Get one key, or many", run_range, range);
  get.add_option("--rev", range->revision, "Read this revision instead of the current one");
  get.add_option("--limit", range->limit, "Print at most this many keys");
  get.add_flag("--keys-only", range->keys_only, "Print no values");
  get.add_flag("--count-only", range->count_only, "Print only the number of keys");
  get.add_flag("--value-only", range->value_only,
               "Print only the value. The exit status is 1 only if the key does not exist, "
               "and 3 if the key could not be read")
      ->excludes("--json", "--keys-only", "--count-only");
  group(get, "Range options",
        {"--prefix", "--json", "--rev", "--limit", "--keys-only", "--count-only", "--value-only"});
  app.add_subcommand("put", "Put one key");  // only for --help: run_get_or_put handles it
  add_delete(app, work);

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
      "one item per line, with an empty line after each list, as for etcdctl txn.\n"
      "Input that ends before the third empty line is refused.\n"
      "Double quotes take the escapes of Go's strings, and single quotes take none.\n"
      "Write -- before a key or value that begins with -. A lease's id is hexadecimal.\n"
      "put takes --lease, --ignore-value, --ignore-lease and --prev-kv.\n"
      "get and del take RANGE_END after KEY, --prefix or --from-key.\n"
      "del needs --range with RANGE_END. It takes --prev-kv, and --all instead of KEY.\n"
      "get takes --rev, --limit, --keys-only, --sort-by and --order.");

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
    if (action == kGrant) {
      with_unit(command.add_option("SECONDS", options->seconds, "The TTL, such as 90 or 5m"),
                {app::kSeconds})
          ->required();
    }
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

}  // namespace vesper::ctl
