// vesperctl: the command line client. `vesperctl ADDRESS KEY [VALUE]` is the documented form;
// apps/vesperctl/keys/words.h recognizes and parses it. Everything else is a subcommand.
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "apps/command_line.h"
#include "apps/lack_of_memory.h"
#include "apps/secret_arguments.h"
#include "apps/standard_output.h"
#include "apps/typed_address.h"
#include "apps/unset_variables.h"
#include "apps/version.h"
#include "apps/vesperctl/arguments/arguments.h"
#include "apps/vesperctl/arguments/examples.h"
#include "apps/vesperctl/client/credentials.h"
#include "apps/vesperctl/client/endpoints.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/keys/words.h"
#include "core/base/text.h"

namespace {

using namespace vesper::ctl;
using vesper::app::is_host_and_port;

// These arguments name a node or a file. A file that exists wins over host:port.
void accept_host_and_port(CLI::App& command) {
  const auto complete = [](const std::string& word) {
    std::error_code ignored;
    const bool is_node = is_host_and_port(word) && !std::filesystem::exists(word, ignored);
    return is_node ? full_address(word) : word;
  };
  for (const char* const name : {"PLACE", "SOURCE"}) {
    if (CLI::Option* const found = command.get_option_no_throw(name)) found->transform(complete);
  }
}

// Whether the command uses a whole list of members, instead of one member of the list.
bool takes_all_members(const CLI::App& command) {
  const std::string& name = command.get_name();
  return name == "import" || name == "undo" || name == "backup";
}

// The argument that the environment can supply, or nullptr.
CLI::Option* address_argument(CLI::App& command) {
  for (const char* const name : {"ADDRESS", "PLACE", "SOURCE"}) {
    if (CLI::Option* const found = command.get_option_no_throw(name)) return found;
  }
  return nullptr;
}

// The time for the questions that come before a command's own work. The option's value may not be
// parsed yet, and a bad value is reported later.
std::chrono::milliseconds timeout_of(const CLI::App& command) {
  constexpr std::chrono::seconds kUsual{5};
  const CLI::Option* const option = command.get_option_no_throw("--timeout");
  if (option == nullptr || option->count() == 0) return kUsual;
  try {
    return std::chrono::milliseconds(option->as<std::int64_t>());
  } catch (const CLI::Error&) {
    return kUsual;
  }
}

// Lets the address be a list of members. A file that exists wins. A list without a scheme could be
// a KEY, which must not be taken for hosts to connect to.
void accept_list(CLI::App& command) {
  for (CLI::App* const inner : command.get_subcommands({})) accept_list(*inner);
  CLI::Option* const address = address_argument(command);
  if (address == nullptr || takes_all_members(command)) return;
  const bool has_key = command.get_option_no_throw("KEY") != nullptr;
  address->transform([has_key, &command](const std::string& word) {
    std::error_code ignored;
    const bool is_other =
        (has_key && !looks_like_address(word)) || std::filesystem::exists(word, ignored);
    return is_other ? word : one_of_list(word, timeout_of(command));
  });
}

void add_commands(CLI::App& app, Work& work) {
  app.name("vesperctl");
  app.description(
      "Reads and writes keys of a vesper cluster, and operates it.\n\n"
      "vesperctl ADDRESS KEY          gets a key\n"
      "vesperctl ADDRESS KEY VALUE    puts a key");
  app.set_version_flag("--version", vesper::app::version_text("vesperctl"));
  app.require_subcommand(1);
  for (const auto add :
       {add_keys,          add_watch,       add_lease,  add_init,    add_status,  add_doctor,
        add_top,           add_move_leader, add_member, add_bench,   add_cluster, add_wal,
        add_backup,        add_import,      add_certs,  add_restore, add_export,  add_recover,
        add_raise_version, add_history,     add_undo}) {
    add(app, work);
  }
  for (CLI::App* const command : app.get_subcommands({})) accept_host_and_port(*command);
  accept_list(app);
  group(app, "Key-value commands", {"get", "put", "del", "txn", "compact", "watch", "lease"});
  group(app, "Cluster commands",
        {"init", "status", "doctor", "top", "move-leader", "member", "bench", "cluster", "certs",
         "raise-version"});
  group(app, "Backup and recovery commands",
        {"wal", "backup", "import", "restore", "export", "recover-with-data-loss", "history",
         "undo"});
}

int refuse_usage(const std::string& why) {
  fail(why);
  return kBadUsage;
}

std::string common_help() {
  return fmt::format("{}\n\n{}\n\n{}", vesper::app::kUnitsUsage, kEndpointsUsage,
                     kCredentialsUsage);
}

int print_request_help(const std::string& command) {
  vesper::app::Help help{
      .description = kRequestRules,
      .usage = kRequestUsage,
      .example = kHelpExamples.at(command == "get" ? "vesperctl get" : "vesperctl put"),
      .footer = common_help()};
  help.items.push_back(
      {"Options",
       "--timeout",
       "How long to retry, for example during an election, in ms",
       "TIME",
       {range_text(kTimeouts),
        "default: " + amount_text(RequestOptions().timeout.count(), kTimeouts.unit)}});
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

// For a command without an address. If its first argument is host:port, the user may instead have
// forgotten the last argument.
vesper::Result<Endpoints> endpoints_before(const std::string& first) {
  auto endpoints = read_endpoints();
  if (endpoints.ok() || !is_host_and_port(first)) return endpoints;
  return vesper::invalid(
      fmt::format("{}. '{}' is not used as ADDRESS, because an argument would then be missing",
                  endpoints.error().message, first));
}

// For a command without an address. `put 10.0.0.1:2379 name` lacks its VALUE, and must not write
// the key 10.0.0.1:2379 in the cluster of the environment. A `--` shows that the user means a key,
// unless the key is the address of a member.
vesper::Status refuse_address_as_key(const std::string& key,
                                     const std::vector<std::string>& words) {
  const bool writes = words[0] == "put" || words[0] == "del";
  const std::string first = key.substr(0, key.find_first_of(", "));  // of a list of addresses
  const bool is_doubtful =
      writes && is_evident_address(first) && !std::ranges::contains(words, "--");
  if (!is_doubtful && !is_listed_address(first)) return {};
  return vesper::invalid(fmt::format(
      "'{}' is not used as ADDRESS, because an argument would then be missing. Add that argument. "
      "For a key of this name, write ADDRESS with its scheme before the key",
      key));
}

// In the short form, `ADDRESS backup FILE` would write the key backup, and report a success.
vesper::Status refuse_command_as_key(const std::string& key) {
  if (key == "delete" || key == "remove" || key == "rm" || key == "snapshot") {
    return vesper::invalid(fmt::format(
        "'{0}' is no command: use del or backup, before the address. For the key '{0}', write "
        "vesperctl get ADDRESS {0}, or vesperctl put ADDRESS {0} VALUE",
        key));
  }
  CLI::App app;
  Work unused;
  add_commands(app, unused);
  if (app.get_subcommands([&](CLI::App* each) { return each->get_name() == key; }).empty())
    return {};
  return vesper::invalid(
      fmt::format("the command {0} must come before the address. For the key '{0}', write "
                  "vesperctl get ADDRESS {0}, or vesperctl put ADDRESS {0} VALUE",
                  key));
}

int run_get_or_put(const std::vector<std::string>& words) {
  if (is_request_help(words)) return print_request_help(words[0]);
  auto options = parse_request(words);
  if (words[0] != "get" && words[0] != "put" && words.size() > 1) {
    std::string word = options.ok() ? options.value().key : words[1];
    // In `ADDRESS --json status`, the parser reads --json as the key, and status as the value.
    if (options.ok() && word.starts_with("--")) word = options.value().value.value_or(word);
    const vesper::Status clear = refuse_command_as_key(word);
    if (!clear.ok()) return refuse_usage(clear.error().message);
  }
  if (!options.ok()) return refuse_usage(options.error().message + "\n\nUsage: " + kRequestUsage);
  if (options.value().address.empty()) {
    const auto endpoints = endpoints_before(options.value().key);
    if (!endpoints.ok()) return refuse_usage(endpoints.error().message);
    const vesper::Status clear = refuse_address_as_key(options.value().key, words);
    if (!clear.ok()) return refuse_usage(clear.error().message);
    options.value().address = choose_endpoint(endpoints.value(), options.value().timeout);
  }
  options.value().address = one_of_list(options.value().address, options.value().timeout);
  return run_request(options.value());
}

// The word that was parsed as the address, if that word is host:port and could also be the next
// argument, such as the key user:1. Otherwise empty.
std::string ambiguous_address(CLI::App& command, const std::vector<std::string>& words) {
  const auto arguments =
      command.get_options([](CLI::Option* each) { return each->get_positional(); });
  if (arguments.size() != 2 || arguments[0] != address_argument(command) ||
      arguments[0]->count() == 0 || arguments[1]->get_type_name() != "TEXT")
    return {};
  const std::string parsed = full_address(arguments[0]->results()[0]);
  for (const std::string& word : words) {
    if (is_host_and_port(word) && full_address(word) == parsed) return word;
  }
  return {};
}

// Whether the arguments of a command that failed to parse leave room for an address, and have none.
bool omits_address(CLI::App& command, const std::vector<std::string>& words) {
  const CLI::Option* const address = address_argument(command);
  if (address == nullptr) return false;
  if (address->count() == 0) return true;
  bool has_room = false;
  for (const CLI::Option* const each : command.get_options()) {
    if (each->get_positional()) has_room = each->count() == 0 || each->get_expected_max() > 1;
  }
  // The only argument of member add is NEW_ADDRESS.
  return has_room &&
         (command.get_name() == "add" || !looks_like_address(completed(address->results()[0])) ||
          !ambiguous_address(command, words).empty());
}

int report(CLI::App& app, const CLI::ParseError& error) {
  app.footer(
      "Exit status: 0 success, 1 failed or the key does not exist, 2 wrong usage,\n"
      "3 no node could be reached, or none answered,\n"
      "4 the result of undo or history is incomplete\n\n" +
      common_help());
  if (CLI::Option* const address = address_argument(vesper::app::chosen_command(app)))
    address->required(false)->default_str("from VESPER_ENDPOINTS, or else ETCDCTL_ENDPOINTS");
  return vesper::app::report_parsing(app, error, kHelpExamples, misplaced_options());
}

// Throws CLI::ParseError.
void parse_strictly(CLI::App& app, const std::vector<std::string>& words) {
  vesper::app::refuse_unset_variables(app, words, {"KEY", "VALUE", "--prefix"});
  vesper::app::refuse_ambiguous_values(app, words);
  app.parse(std::vector(words.rbegin(), words.rend()));
}

// Runs a parsed command, unless one of its ids is ambiguous.
int run_parsed(CLI::App& command, const std::vector<std::string>& words, const Work& work) {
  const auto has_argument = [&](const char* name) {
    return command.get_option_no_throw(name) != nullptr;
  };
  const bool has_ids = has_argument("NODE") || has_argument("OLD_ID") ||
                       (has_argument("ID") && command.get_parent()->get_name() == "member");
  if (!has_ids) return work();
  const vesper::Status clear = refuse_ambiguous_ids(address_argument(command)->as<std::string>(),
                                                    words, timeout_of(command));
  if (clear.ok()) return work();
  const auto& error = clear.error();
  return error.code == vesper::ErrorCode::kInvalid ? refuse_usage(error.message)
                                                   : unreachable(error.message);
}

// Parses the words as if the command had no address argument, and fills it from the environment.
int run_with_endpoints(const std::vector<std::string>& words, CLI::App& failed) {
  const std::string first = ambiguous_address(failed, words);
  const auto endpoints = endpoints_before(first);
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
  const std::string& name = command.get_name();
  const bool takes_all = takes_all_members(command);
  const std::vector<std::string>& all = endpoints.value().addresses;
  std::string value = all.front();
  for (std::size_t i = 1; takes_all && i < all.size(); ++i) value += ',' + all[i];
  address.add_result(value);
  try {
    parse_strictly(app, words);
  } catch (const CLI::ParseError& error) {
    return report(app, error);
  }
  if (const CLI::Option* const key = command.get_option_no_throw("KEY"); key && key->count() > 0) {
    const vesper::Status clear = refuse_address_as_key(key->results()[0], words);
    if (!clear.ok()) return refuse_usage(clear.error().message);
  }
  if (name == "export") {
    // In `export BACKUP`, the user may have forgotten FILE. The backup must not be overwritten.
    const std::string& file = command.get_option("FILE")->results()[0];
    if (std::error_code ignored; std::filesystem::exists(file, ignored))
      return refuse_usage("'" + vesper::escape_unprintable(file) +
                          "' exists, so it could be SOURCE or FILE: give both");
  }
  if (!takes_all) {
    address.clear();
    address.add_result(choose_endpoint(endpoints.value(), timeout_of(command)))->run_callback();
  }
  return run_parsed(command, words, work);
}

int run_subcommand(const std::vector<std::string>& words) {
  CLI::App app;
  Work work = [] { return kBadUsage; };
  add_commands(app, work);
  try {
    parse_strictly(app, words);
  } catch (const CLI::ParseError& error) {
    // Only an incomplete command line uses the environment, so a valid one keeps its meaning.
    CLI::App& command = vesper::app::chosen_command(app);
    const bool is_incomplete = error.get_exit_code() != 0 && omits_address(command, words) &&
                               vesper::app::find_mistyped(app, {}).empty();
    return is_incomplete ? run_with_endpoints(words, command) : report(app, error);
  }
  if (CLI::App& command = vesper::app::chosen_command(app); command.get_option_no_throw("KEY")) {
    const vesper::Status clear = refuse_possible_key(ambiguous_address(command, words));
    // The word may also have named a file.
    if (!clear.ok() && looks_like_address(address_argument(command)->as<std::string>()))
      return refuse_usage(clear.error().message);
  }
  return run_parsed(vesper::app::chosen_command(app), words, work);
}

// A file or a socket must not get the number of a closed standard stream, or a warning would be
// written into a backup. A write to a closed standard output still fails.
void fill_closed_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) < 0)
      ::open("/dev/null", stream == STDERR_FILENO ? O_WRONLY : O_RDONLY);
  }
}

}  // namespace

int main(int argc, char** argv) {
  vesper::app::SecretArguments arguments(argc, argv);
  fill_closed_streams();
  std::signal(SIGPIPE, SIG_IGN);  // writing to a node that has ended is an error to report
  // The usual buffer of 4 KiB would cost a long listing a system call for every few lines.
  static std::array<char, std::size_t{64} * 1024> output;
  if (::isatty(STDOUT_FILENO) == 0) std::setvbuf(stdout, output.data(), _IOFBF, output.size());
  std::vector<std::string> words(arguments.argv() + 1, arguments.argv() + argc);
  if (const vesper::Status used = take_credentials(words); !used.ok())
    return refuse_usage(used.error().message);
  if (!words.empty() && words[0] == "help") {
    CLI::App app;
    Work unused;
    add_commands(app, unused);
    vesper::app::turn_help_into_option(app, words);
  }
  // For these commands, the status 1 is an answer: the key does not exist, or a compare is false.
  const bool is_question = !words.empty() && (words[0] == "get" || words[0] == "txn");
  const int failure = is_question ? kUnreachable : kFail;
  vesper::app::exit_at_lack_of_memory("vesperctl", failure);
  return vesper::app::run_with_output("vesperctl", failure, [&] {
    try {
      return is_request(words) ? run_get_or_put(words) : run_subcommand(words);
    } catch (const std::bad_alloc&) {  // caught, so that destructors remove unfinished files
      fail(vesper::app::kLackOfMemory);
      return failure;
    }
  });
}
