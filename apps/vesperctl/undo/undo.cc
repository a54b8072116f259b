// vesperctl undo: makes a plan, shows it, asks, has it written, and reports what is left.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <iterator>

#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/request.h"
#include "apps/vesperctl/undo/bookmark.h"
#include "apps/vesperctl/undo/output.h"
#include "apps/vesperctl/undo/writer.h"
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
  const kv::Revision at = repair.found ? repair.found.revision() : repair.deleted_at;
  return fmt::format("{} meanwhile{}", repair.found ? "changed" : "deleted",
                     at == 0 ? "" : fmt::format(", at revision {}", at));
}

std::string line_of_repair(const Repair& repair, bool keys_only) {
  std::string line = fmt::format("{} {}", action_of(repair), printable(repair.key));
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

Status show_difference(Repairs all, bool keys_only) {
  std::map<std::string_view, std::size_t> counts;
  for (const Repair* each : all) {
    std::cout << line_of_repair(*each, keys_only) << '\n';
    ++counts[action_of(*each)];
  }
  std::cout << fmt::format("{} to create, {} to update, {} to delete, {} to skip\n",
                           counts["create"], counts["update"], counts["delete"], counts["skip"]);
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

Result<int> carry_out_plan(LiveCluster& cluster, Plan& plan, const UndoOptions& options,
                           const std::function<void()>& before_writing) {
  const Repairs all = plan.repairs();
  VESPER_TRY(show_difference(all, options.keys_only));
  std::vector<const Repair*> planned;
  std::ranges::copy_if(all, std::back_inserter(planned), &Repair::is_pending);
  if (options.is_dry_run || planned.empty())
    return planned.size() == all.size() ? int{kSuccess} : kIncomplete;
  if (!options.is_confirmed) VESPER_TRY(ask_for_consent());
  before_writing();
  const Status written = Writer(cluster.client(), plan).run();
  for (const Repair* each : planned) {
    if (!each->is_pending() && each->fate != Fate::kRestored)
      std::cout << line_of_repair(*each, options.keys_only) << '\n';
  }
  const auto restored = std::ranges::count(all, Fate::kRestored, &Repair::fate);
  if (!written.ok()) {
    std::cout << fmt::format("stopped after {} of {} keys: run the command again to continue\n",
                             restored, planned.size());
    return written.error();
  }
  std::cout << fmt::format("{} undone, {} skipped\n", restored, std::ssize(all) - restored);
  return restored == std::ssize(all) ? int{kSuccess} : kIncomplete;
}

// Returns the newest revision, and refuses a later one.
Result<kv::Revision> newest_of(Past& past, const std::string& name, const UndoOptions& options,
                               kv::Revision needed) {
  auto newest = past.revision(Selection(options).range());
  if (!newest.ok() || needed <= newest.value()) return newest;
  return Error{ErrorCode::kInvalid, fmt::format("{} has no revision {}: its newest is {}", name,
                                                needed, newest.value())};
}

Result<int> undo_range(LiveCluster& cluster, Past& source, const UndoOptions& options,
                       kv::Revision to, kv::Revision now) {
  const Bookmark bookmark(cluster.id(), Selection(options).range(), to);
  kv::Revision until = options.until != 0 ? options.until : now;
  if (const auto began = bookmark.read(); began && *began <= now && options.until == 0) {
    until = *began;
    fail("continuing an interrupted undo; to start anew, delete " + bookmark.path());
  }
  Plan plan(cluster, options, until);
  VESPER_TRY(plan.return_to(source, to));
  std::cout << fmt::format("back to revision {}, keeping changes after revision {}\n", to, until);
  auto status = carry_out_plan(cluster, plan, options, [&] {
    if (const Status noted = bookmark.write(until); !noted.ok()) {
      fail(fmt::format("warning: {}. If this run is interrupted, continue with --until-rev {}",
                       noted.error().message, until));
    }
  });
  if (status.ok() && !options.is_dry_run) bookmark.remove();
  return status;
}

Result<int> undo_from(LiveCluster& cluster, Past& source, const UndoOptions& options) {
  const auto newest = newest_of(source, options.backup.empty() ? "the cluster" : options.backup,
                                options, std::max(options.revision, options.to));
  if (!newest.ok()) return newest.error();
  const auto now =
      newest_of(cluster, "the cluster", options, std::max(options.revision, options.until));
  if (!now.ok()) return now.error();
  if (options.revision == 0) {
    return undo_range(cluster, source, options, options.to != 0 ? options.to : newest.value(),
                      now.value());
  }
  Plan plan(cluster, options, options.revision);
  VESPER_TRY(plan.take_back(source));
  return carry_out_plan(cluster, plan, options, [] {});
}

}  // namespace

}  // namespace vesper::ctl::undoing

int vesper::ctl::run_undo(const UndoOptions& options) {
  return undoing::exit_status_of([&]() -> Result<int> {
    undoing::LiveCluster cluster(options.members, options.timeout);
    if (options.backup.empty()) return undoing::undo_from(cluster, cluster, options);
    const auto backup = undoing::open_backup({options.backup, options.skips_hash});
    if (!backup.ok()) return backup.error();
    return undoing::undo_from(cluster, *backup.value(), options);
  });
}
