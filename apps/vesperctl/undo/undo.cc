// vesperctl undo: makes a plan, shows it, asks for confirmation, writes the changes, and reports
// the skipped keys.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <iterator>
#include <map>

#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/undo/output.h"
#include "apps/vesperctl/undo/plan_file.h"
#include "apps/vesperctl/undo/writer.h"
#include "core/base/json_object.h"
#include "core/base/text.h"

namespace vesper::ctl::undoing {

namespace {

std::string_view action_of(const Repair& repair) {
  if (!repair.is_pending()) return "skip";
  if (!repair.wanted) return "delete";
  return repair.found ? "update" : "create";
}

std::string why_skipped(const Repair& repair) {
  if (repair.fate == Fate::kTooLarge) return "too large for the cluster's --max-request-bytes";
  if (repair.fate == Fate::kLeaseEnded)
    return fmt::format("its lease {:x} has ended (see --drop-ended-leases)", repair.lease);
  if (repair.fate == Fate::kMayBeLock)
    return fmt::format("it may be a lock of the live lease {:x} (see --include-locks)",
                       repair.found ? repair.found.fields().lease : repair.lease);
  if (repair.fate == Fate::kLeaseDenied)
    return fmt::format("this user may not write all keys of its lease {:x}", repair.lease);
  const kv::Revision at = repair.found ? repair.found.revision() : repair.deleted_at;
  return fmt::format("{} meanwhile{}", repair.found ? "changed" : "deleted",
                     at == 0 ? "" : fmt::format(", at revision {}", at));
}

std::string line_of_repair(const Repair& repair, bool keys_only) {
  std::string line = fmt::format("{} {}", action_of(repair), printable(repair.key()));
  if (!repair.is_pending()) return line + ": " + why_skipped(repair);
  const std::string_view wanted = repair.wanted ? repair.wanted.value() : "";
  const std::string_view found = repair.found ? repair.found.value() : "";
  if (repair.wanted && !keys_only) line += " = " + excerpt(wanted, found);
  if (repair.lease != 0) {
    line += fmt::format(", lease {:x}", repair.lease);
  } else if (repair.wanted && (repair.wanted.fields().lease != 0 ||
                               (repair.found && repair.found.fields().lease != 0))) {
    line += ", without its lease";
  }
  if (repair.found && !keys_only) line += ", now " + excerpt(found, wanted);
  return line;
}

std::string json_of_repair(const Repair& repair, bool keys_only) {
  JsonObject json;
  json.add("type", action_of(repair)).add("key", base64_json(repair.key()));
  if (!repair.is_pending()) return json.add("reason", why_skipped(repair)).finish();
  if (repair.wanted && !keys_only) json.add("value", base64_json(repair.wanted.value()));
  if (repair.found && !keys_only) json.add("current_value", base64_json(repair.found.value()));
  if (repair.lease != 0) json.add("lease", fmt::format("{:x}", repair.lease));
  return json.finish();
}

void show_repair(const Repair& repair, const UndoOptions& options) {
  std::cout << (options.json ? json_of_repair : line_of_repair)(repair, options.keys_only) << '\n';
}

void show_summary(const UndoOptions& options, const std::string& text, JsonObject& json) {
  std::cout << (options.json ? json.finish() : text) << '\n';
}

Status show_difference(Repairs all, const UndoOptions& options) {
  std::map<std::string_view, std::size_t> counts;
  for (const Repair* each : all) {
    show_repair(*each, options);
    ++counts[action_of(*each)];
  }
  std::string text;
  JsonObject json;
  json.add("type", "plan");
  for (const char* const action : {"create", "update", "delete", "skip"}) {
    text += fmt::format("{}{} to {}", text.empty() ? "" : ", ", counts[action], action);
    json.add(action, counts[action]);
  }
  show_summary(options, text, json);
  return flush_output();
}

Status ask_for_consent() {
  std::cerr << "Make these changes? [y/N] ";
  std::string line;
  if (!std::getline(std::cin, line)) std::cerr << '\n';
  const std::string answer = ascii_lower_case(trim_blanks(line));
  if (answer == "y" || answer == "yes") return {};
  return Error{ErrorCode::kInvalid, "nothing was changed: answer y, or add --yes"};
}

// Saves the plan, because the undo's own writes may trigger a compaction of the old values. A
// failure to save is only a warning if a backup also holds the values, or if the plan has too few
// keys to trigger a compaction.
Status save_plan(const Plan& plan, PlanFile& file, const UndoOptions& options) {
  const Status saved = file.write(plan);
  if (saved.ok()) return {};
  const std::string why = "cannot save the plan: " + saved.error().message;
  if (options.backup.empty() && plan.repairs().size() > limits::kTransactionOperations)
    return Error{
        ErrorCode::kIo,
        why + ". Nothing was changed. Set XDG_STATE_HOME to a folder with room, or use --backup"};
  fail("warning: " + why);
  if (options.revision == 0)
    fail(fmt::format("if this run is interrupted, continue with --until-rev {}", plan.until()));
  return {};
}

Result<int> carry_out_plan(LiveCluster& cluster, Plan& plan, PlanFile& file,
                           const UndoOptions& options) {
  const Repairs all = plan.repairs();
  VESPER_TRY(show_difference(all, options));
  std::vector<const Repair*> planned;
  std::ranges::copy_if(all, std::back_inserter(planned), &Repair::is_pending);
  if (options.is_dry_run || planned.empty())
    return planned.size() == all.size() && plan.knows_all_deletions() ? int{kSuccess} : kIncomplete;
  if (!options.is_confirmed) VESPER_TRY(ask_for_consent());
  VESPER_TRY(save_plan(plan, file, options));
  const Status written = Writer(cluster.client(), plan).run();
  for (const Repair* each : planned) {
    if (!each->is_pending() && each->fate != Fate::kRestored) show_repair(*each, options);
  }
  const auto restored = std::ranges::count(all, Fate::kRestored, &Repair::fate);
  if (!written.ok()) {
    show_summary(
        options,
        fmt::format("stopped after at least {} of {} keys: run the command again to continue",
                    restored, planned.size()),
        JsonObject().add("type", "stopped").add("undone", restored).add("planned", planned.size()));
    return written.error();
  }
  const auto skipped = std::ssize(all) - restored;
  show_summary(options, fmt::format("{} undone, {} skipped", restored, skipped),
               JsonObject().add("type", "result").add("undone", restored).add("skipped", skipped));
  return restored == std::ssize(all) && plan.knows_all_deletions() ? int{kSuccess} : kIncomplete;
}

// Returns the newest revision of `past`, or an error if `needed` is later than that revision.
Result<kv::Revision> newest_of(Past& past, const std::string& name, const UndoOptions& options,
                               kv::Revision needed) {
  auto newest = past.revision(Selection(options).range());
  if (!newest.ok() || needed <= newest.value()) return newest;
  return Error{ErrorCode::kInvalid, fmt::format("{} has no revision {}: its newest is {}", name,
                                                needed, newest.value())};
}

// Whether the plan holds the only remaining copy of skipped values, which a run with other options
// or permissions could still restore.
bool has_last_copies(const Plan& plan, Past& source, kv::Revision at) {
  const auto skipped = std::ranges::find_if(plan.repairs(), [](const Repair* each) {
    using enum Fate;
    return each->fate == kLeaseEnded || each->fate == kMayBeLock || each->fate == kLeaseDenied ||
           each->fate == kTooLarge;
  });
  return skipped != plan.repairs().end() && !source.page({(*skipped)->key(), {}}, at).ok();
}

// `to` is the revision to return to, and is ignored with --rev. `now` is the cluster's revision.
Result<int> plan_and_write(LiveCluster& cluster, Past& source, const UndoOptions& options,
                           kv::Revision to, kv::Revision now) {
  const bool is_range = options.revision == 0;
  PlanFile file(cluster.id(), Selection(options).range(),
                is_range ? std::to_string(to) : fmt::format("rev{}", options.revision));
  auto read = file.read();
  if (!read.ok()) return read.error();
  std::optional<SavedPlan>& saved = read.value();
  const kv::Revision given = is_range ? options.until : options.revision;
  if (saved && (saved->until > now || (given != 0 && given != saved->until))) saved.reset();
  if (saved) fail("continuing an interrupted undo; to start anew, delete " + file.path());

  Plan plan(cluster, options, saved ? saved->until : given != 0 ? given : now);
  Status made = is_range ? plan.return_to(source, to) : plan.take_back(source);
  if (!made.ok() && made.error().code == ErrorCode::kMismatch && saved && !saved->keys.empty())
    made = plan.resume(*saved);
  if (!made.ok()) return made.error();
  if (is_range) {
    show_summary(
        options,
        fmt::format("back to revision {}, keeping changes after revision {}", to, plan.until()),
        JsonObject().add("type", "range").add("to_rev", to).add("until_rev", plan.until()));
  }
  auto status = carry_out_plan(cluster, plan, file, options);
  if (!status.ok()) return status;
  if (has_last_copies(plan, source, is_range ? to : options.revision - 1) && !file.path().empty()) {
    fail("the skipped values are compacted, so they stay in " + file.path() + " for another run");
  } else if (!options.is_dry_run) {
    file.remove();
  }
  if (!is_range && std::ranges::count(plan.repairs(), Fate::kChanged, &Repair::fate) > 0) {
    fail(
        fmt::format("to take back the later changes of a key too, an earlier undo included, use "
                    "--to-rev {} with --exact or --prefix",
                    options.revision - 1));
  }
  return status;
}

// With the backup of another cluster, an undo would overwrite and delete good keys.
Status check_origin(const Past& backup, LiveCluster& cluster, const UndoOptions& options) {
  if (const auto asked = cluster.revision(Selection(options).range()); !asked.ok())
    return asked.error();
  const auto id_text = [](const Past& past) {
    return past.id() == 0 ? "etcd" : fmt::format("{:016x}", static_cast<std::uint64_t>(past.id()));
  };
  const std::string origin = id_text(backup);
  const bool is_named = !options.from_cluster.empty();
  const std::string expected = is_named ? options.from_cluster : id_text(cluster);
  if (origin == expected) return {};
  const std::string found = options.backup +
                            (backup.id() == 0 ? " is a snapshot of " : " is a backup of cluster ") +
                            origin;
  if (is_named) {
    return invalid(fmt::format("{}, but --from-cluster names {}: check the file and that option",
                               found, escape_unprintable(expected)));
  }
  return invalid(fmt::format(
      "{}, but the address leads to cluster {}, so nothing was changed. Check the address and the "
      "file. If both are right, as after a restore or a migration, add --from-cluster {}",
      found, expected, origin));
}

Result<int> undo_from(LiveCluster& cluster, Past& source, const UndoOptions& options) {
  const auto newest = newest_of(source, options.backup.empty() ? "the cluster" : options.backup,
                                options, std::max(options.revision, options.to));
  if (!newest.ok()) return newest.error();
  const auto now =
      newest_of(cluster, "the cluster", options, std::max(options.revision, options.until));
  if (!now.ok()) return now.error();
  return plan_and_write(cluster, source, options, options.to != 0 ? options.to : newest.value(),
                        now.value());
}

}  // namespace

}  // namespace vesper::ctl::undoing

int vesper::ctl::run_undo(const UndoOptions& options) {
  return undoing::exit_status_of([&]() -> Result<int> {
    undoing::LiveCluster cluster(options.members, options.timeout);
    if (options.backup.empty()) return undoing::undo_from(cluster, cluster, options);
    const auto backup = undoing::open_backup({options.backup, options.skips_hash});
    if (!backup.ok()) return backup.error();
    VESPER_TRY(undoing::check_origin(*backup.value(), cluster, options));
    return undoing::undo_from(cluster, *backup.value(), options);
  });
}
