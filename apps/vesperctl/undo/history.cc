// vesperctl history: lists the changes of some keys, oldest first.
#include <fmt/format.h>

#include <algorithm>
#include <iostream>

#include "apps/vesperctl/client/api.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "apps/vesperctl/undo/output.h"
#include "apps/vesperctl/undo/past.h"

namespace vesper::ctl::undoing {

namespace {

const char* kind_of_change(const kv::Record& record) {
  if (record.is_tombstone()) return "delete";
  return record.fields().version == 1 ? "create" : "update";
}

std::string change_as_json(const kv::Record& record, bool has_value) {
  JsonObject json;
  json.add("revision", record.revision()).add("type", kind_of_change(record));
  json.add("key", base64_json(record.key()));
  if (has_value) json.add("value", base64_json(record.value()));
  if (const kv::LeaseId lease = record.fields().lease)
    json.add("lease", fmt::format("{:x}", lease));
  return json.finish();
}

std::string change_as_text(const kv::Record& record, bool has_value) {
  std::string line =
      fmt::format("{} {} {}", record.revision(), kind_of_change(record), printable(record.key()));
  if (has_value) line += " = " + excerpt(record.value());
  if (const kv::LeaseId lease = record.fields().lease) line += fmt::format(", lease {:x}", lease);
  return line;
}

// Returns the versions that survived the compaction at the revision `oldest` because they were
// still current then. The result has only versions within `wanted`, oldest first.
Result<std::vector<kv::Record>> survivors_of(Past& past, kv::KeyRange keys, kv::Revision oldest,
                                             Revisions wanted) {
  std::vector<kv::Record> all;
  VESPER_TRY(past.read_keys(keys, oldest, [&](const kv::Record& each) {
    if (each.revision() >= wanted.first && each.revision() <= std::min(wanted.last, oldest - 1))
      all.push_back(each);
  }));
  std::ranges::stable_sort(all, {}, &kv::Record::revision);
  return all;
}

Result<int> list_history(Past& past, const HistoryOptions& options) {
  const Selection keys(options);
  const auto newest = past.revision(keys.range());
  if (!newest.ok()) return newest.error();
  Revisions left{std::max<kv::Revision>(options.from, 1), newest.value()};
  if (options.until != 0) left.last = std::min(left.last, options.until);
  const auto print = [&](const kv::Record& record) {
    const bool has_value = !options.keys_only && !record.is_tombstone();
    std::cout << (options.json ? change_as_json : change_as_text)(record, has_value) << '\n';
    left.first = record.revision() + 1;
  };
  int status = kSuccess;
  while (left.first <= left.last) {
    const auto oldest = past.read_changes({keys.range()}, left,
                                          [&](const kv::Event& each) { print(each.record()); });
    if (!oldest.ok()) return oldest.error();
    if (oldest.value() == 0) break;
    const auto survivors = survivors_of(past, keys.range(), oldest.value(), left);
    if (!survivors.ok() && survivors.error().code == ErrorCode::kMismatch) continue;
    if (!survivors.ok()) return survivors.error();
    fail(fmt::format(
        "the history before revision {} is compacted, except the values that were current then",
        oldest.value()));
    if (options.from != 0 || left.first > 1) status = kIncomplete;
    std::ranges::for_each(survivors.value(), print);
    left.first = oldest.value();
  }
  VESPER_TRY(flush_output());
  return status;
}

}  // namespace

}  // namespace vesper::ctl::undoing

int vesper::ctl::run_history(const HistoryOptions& options) {
  return undoing::exit_status_of([&]() -> Result<int> {
    if (Api::is_address(options.source)) {
      undoing::LiveCluster cluster({options.source}, options.timeout);
      return undoing::list_history(cluster, options);
    }
    const auto backup = undoing::open_backup({options.source, options.skips_hash});
    if (!backup.ok()) return backup.error();
    return undoing::list_history(*backup.value(), options);
  });
}
