#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "apps/vesper-sim/bad_input.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "apps/vesper-sim/report.h"
#include "apps/vesper-sim/shard_file.h"

namespace vesper::app {

namespace {

namespace fs = std::filesystem;

// Replaces folders by the shard files in them.
Result<std::vector<std::string>> files_of(const std::vector<std::string>& names) {
  std::vector<std::string> files;
  for (const std::string& name : names) {
    std::error_code error;
    if (!fs::is_directory(name, error)) {
      files.push_back(name);
      continue;
    }
    const std::size_t before = files.size();
    for (const auto& entry : fs::directory_iterator(name, error)) {
      if (entry.path().extension() == ".jsonl") files.push_back(entry.path().string());
    }
    if (error || files.size() == before) {
      return Error{ErrorCode::kIo, name + ": the folder has no *.jsonl file"};
    }
    std::sort(files.begin() + static_cast<std::ptrdiff_t>(before), files.end());
  }
  return files;
}

// "1, 3..7"
std::string ranges(const std::vector<std::uint64_t>& rising) {
  std::vector<std::string> texts;
  for (std::size_t i = 0; i < rising.size();) {
    std::size_t end = i + 1;
    while (end < rising.size() && rising[end] == rising[end - 1] + 1) ++end;
    texts.push_back(end == i + 1 ? std::to_string(rising[i])
                                 : fmt::format("{}..{}", rising[i], rising[end - 1]));
    i = end;
  }
  return fmt::format("{}", fmt::join(texts, ", "));
}

// Reads the files one after another. Totals can be added in any order. Failures and hashes need the
// order of runs, so they are kept until all files are read. So nothing is printed for an incomplete
// hunt, and only one file is open at a time.
class Merge {
 public:
  explicit Merge(const MergeCommand& command) : command_(command), progress_(0) {}

  int run() {
    const auto files = files_of(command_.files);
    if (!files.ok()) return refuse_input(files.error().message);
    std::vector<std::string> complaints;
    for (const std::string& file : files.value()) {
      const Status status = read(file);
      if (!status.ok()) complaints.push_back(status.error().message);
    }
    if (const std::string missing = missing_shards(); !missing.empty()) {
      complaints.push_back(missing);
    }
    if (complaints.empty()) {
      const Status status = load_scenarios();
      if (!status.ok()) complaints.push_back(status.error().message);
    }
    return complaints.empty() ? print() : refuse_input(fmt::to_string(fmt::join(complaints, "\n")));
  }

 private:
  Status read(const std::string& path) {
    const File file(std::fopen(path.c_str(), "r"));
    if (file == nullptr) return Error{ErrorCode::kIo, path + ": cannot be read"};
    ShardReader reader(file.get(), path);
    const Result<ShardHeader> header = reader.header();
    if (!header.ok()) return header.error();
    VESPER_TRY(fits(header.value(), reader));
    const std::uint64_t shard = header.value().shard.index;
    const auto [other, is_new] = file_of_shard_.emplace(shard, path);
    if (!is_new) return reader.error(fmt::format("shard {} is also in {}", shard, other->second));
    const HuntPlan part = plan_->part(header.value().shard);
    VESPER_TRY(reader.read_runs([&](std::size_t run, const sim::RunResult& result) {
      take(plan_->number_of(part, run), result);
    }));
    wall_ = std::max(wall_, reader.wall());
    if (reader.is_complete()) return {};
    return reader.error_behind(
        fmt::format("unfinished: {} of {} runs; run shard {}/{} again to continue", reader.runs(),
                    part.size(), shard, header.value().shard.count));
  }

  // The first file defines the hunt. Its program must have had the same sources as this one.
  Status fits(const ShardHeader& header, const ShardReader& reader) {
    if (!header_) {
      const ShardHeader own = header_of(header.whole(), header.shard);
      if (auto other = difference(header, own)) {
        return reader.error("results of another program: " + *other);
      }
      header_ = header;
      plan_ = header.whole();
      report_.emplace(*plan_, command_.report, progress_);
      hashes_.resize(plan_->size());
    }
    if (auto other = difference(header, *header_)) {
      return reader.error(fmt::format("results of another hunt or program: {} as in {}", *other,
                                      file_of_shard_.begin()->second));
    }
    return {};
  }

  void take(std::size_t run, sim::RunResult result) {
    report_->count(run, result);
    hashes_[run] = result.hash;
    if (!result.passed) failures_.emplace(run, std::move(result));
  }

  std::string missing_shards() const {
    if (!header_) return {};
    std::vector<std::uint64_t> missing;
    for (std::uint64_t shard = 0; shard < header_->shard.count; ++shard) {
      if (!file_of_shard_.contains(shard)) missing.push_back(shard);
    }
    if (missing.empty()) return {};
    return fmt::format("missing: shard {} of {}", ranges(missing), header_->shard.count);
  }

  // The scenarios for writing and shrinking failed seeds must be the same as in the hunt.
  Status load_scenarios() {
    if (command_.report.write_failures.empty() && !command_.report.shrink) return {};
    std::vector<std::string> names;
    for (const NamedScenario& scenario : header_->scenarios) names.push_back(scenario.name);
    Result<HuntPlan> loaded = HuntPlan::make(names, header_->seeds, header_->strict);
    if (!loaded.ok()) return loaded.error();
    if (auto other = difference(header_of(loaded.value(), header_->shard), *header_)) {
      return Error{ErrorCode::kMismatch,
                   "the scenarios have changed since they were run: " + *other};
    }
    *plan_ = std::move(loaded.value());
    return {};
  }

  int print() {
    for (const auto& [run, result] : failures_) report_->add_unpassed(run, result);
    for (const std::uint64_t hash : hashes_) report_->add_hash(hash);
    return report_->finish(wall_);
  }

  const MergeCommand& command_;
  Progress progress_;
  std::optional<ShardHeader> header_;
  std::optional<HuntPlan> plan_;
  std::optional<HuntReport> report_;
  std::map<std::uint64_t, std::string> file_of_shard_;
  std::map<std::size_t, sim::RunResult> failures_;
  std::vector<std::uint64_t> hashes_;  // by run
  double wall_ = 0;                    // of the shard that took longest
};

}  // namespace

int merge_command(const MergeCommand& command) {
  return Merge(command).run();
}

}  // namespace vesper::app
