// The arguments of history and undo.
#include "apps/unset_variables.h"
#include "apps/vesperctl/arguments/arguments.h"
#include "apps/vesperctl/keys/words.h"
#include "apps/vesperctl/undo/options.h"
#include "core/base/text.h"

namespace vesper::ctl {

namespace {

// Adds an option for a revision, which is always parsed as decimal. CLI11 would read 010 as octal.
CLI::Option* add_revision(CLI::App& command, const char* name, std::int64_t& revision,
                          const char* help) {
  const auto set = [name, &revision](const std::string& text) {
    revision = parse_integer<std::int64_t>(text).value_or(0);
    if (revision < 1) throw CLI::ValidationError(name, "a revision is a number from 1 on");
  };
  return command.add_option_function<std::string>(name, set, help)->type_name("N");
}

void add_past_options(CLI::App& command, PastOptions& options) {
  command.add_flag("--json", options.json, "Print a JSON object a line; bytes are in base64");
  command.add_flag("--keys-only", options.keys_only, "Print no values");
  command.add_flag("--skip-hash-check", options.skips_hash,
                   "Accept a file of etcd without a valid SHA-256, such as member/snap/db");
  add_timeout(command, options.timeout, "Give up after this time without a reply, in ms");
}

void require_usage(bool holds, const char* otherwise) {
  if (!holds) throw CLI::ValidationError(otherwise);
}

}  // namespace

void add_history(CLI::App& app, Work& work) {
  const auto options = std::make_shared<HistoryOptions>();
  CLI::App& history = *app.add_subcommand("history", "List the past changes of keys");
  history.add_option("SOURCE", options->source, "Any node, as http://host:port, or a backup")
      ->required()
      ->transform(
          [](const std::string& text) { return looks_like_address(text) ? tidied(text) : text; })
      ->check([](const std::string& text) {
        return looks_like_address(text) ? check_address(text) : "";
      });
  history.add_option("KEY", options->key, "The key, or the prefix")->required();
  history.add_flag("--prefix", options->is_prefix, "All keys that begin with KEY");
  add_revision(history, "--from-rev", options->from, "Begin at this revision");
  add_revision(history, "--until-rev", options->until, "End with this revision");
  add_past_options(history, *options);
  history.footer("The exit status is 4 if changes since --from-rev are compacted.");
  history.callback([options, &work] {
    require_usage(options->is_prefix || !options->key.empty(), "an empty KEY needs --prefix");
    require_usage(options->until == 0 || options->from <= options->until,
                  "--until-rev is before --from-rev");
    work = [options] { return run_history(*options); };
  });
}

void add_undo(CLI::App& app, Work& work) {
  const auto options = std::make_shared<UndoOptions>();
  CLI::App& undo =
      *app.add_subcommand("undo", "Take back a revision, or put keys back as they were");
  undo.add_option("ADDRESS", options->members, "Nodes, as http://host:port, separated by commas")
      ->required()
      ->delimiter(',')
      ->transform(completed)
      ->check(check_address);
  CLI::Option* const one =
      add_revision(undo, "--rev", options->revision, "Take back the changes of this revision");
  add_revision(undo, "--to-rev", options->to, "Put the keys back as they were at this revision")
      ->excludes(one);
  add_revision(undo, "--until-rev", options->until, "Skip keys that changed after this revision")
      ->excludes(one);
  CLI::Option* const prefix =
      undo.add_option("--prefix", options->key, "Only keys that begin with this");
  CLI::Option* const key =
      undo.add_option("--exact", options->key, "Only this key")->excludes(prefix);
  const auto all_keys = std::make_shared<bool>();
  undo.add_flag("--all", *all_keys, "All keys")->excludes(prefix)->excludes(key);
  undo.add_option("--backup", options->backup, "Take the old values from this backup or snapshot")
      ->type_name("FILE");
  undo.add_option("--from-cluster", options->from_cluster,
                  "Accept a backup of this other cluster: its id, or etcd for a snapshot of etcd")
      ->type_name("ID")
      ->needs("--backup");
  group(undo, "What to undo",
        {"--rev", "--to-rev", "--until-rev", "--prefix", "--exact", "--all", "--backup",
         "--from-cluster"});
  undo.add_flag("--drop-ended-leases", options->drops_ended_leases,
                "Also restore keys whose lease has ended. They never expire");
  undo.add_flag(
      "--include-locks", options->includes_locks,
      "Also take keys from live leases, and restore lock keys. Two clients may then hold one lock");
  undo.add_flag("--yes", options->is_confirmed, "Do not ask");
  undo.add_flag("--dry-run", options->is_dry_run, "Only show the difference");
  add_past_options(undo, *options);
  undo.footer(
      "It shows the difference and asks. A key that changed meanwhile is skipped, and the exit\n"
      "status is then 4. After an interruption, run the same command again.");
  undo.callback([options, prefix, key, all_keys, &work] {
    if (prefix->count() > 0 && options->key.empty()) {
      throw CLI::ValidationError(std::string("--prefix is empty. ") + app::kUnsetVariableHint +
                                 ". To put back all keys, write --all");
    }
    options->is_prefix = key->count() == 0;
    require_usage(options->revision != 0 || options->to != 0 || !options->backup.empty(),
                  "say what to undo: --rev, --to-rev or --backup");
    require_usage(options->revision != 0 || !options->key.empty() || *all_keys,
                  "say which keys to put back: --prefix, --exact or --all");
    require_usage(options->until == 0 || options->to <= options->until || !options->backup.empty(),
                  "--until-rev is before --to-rev");
    work = [options] { return run_undo(*options); };
  });
}

}  // namespace vesper::ctl
