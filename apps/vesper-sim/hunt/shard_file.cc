#include "apps/vesper-sim/hunt/shard_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "apps/source_id.h"
#include "apps/vesper-sim/commands.h"
#include "apps/vesper-sim/files.h"
#include "core/base/hash.h"
#include "core/base/text.h"
#include "core/base/version.h"

namespace vesper::app {

namespace {

constexpr std::uint64_t kFormat = 3;
// ,"crc":"00000000"}
constexpr std::size_t kCrcBytes = 18;

// Adds the checksum, which completes the line.
std::string sealed(JsonObject& line) {
  const std::uint32_t crc = crc32c(as_bytes(line.text_so_far()));
  return line.add("crc", fmt::format("{:08x}", crc)).finish() + '\n';
}

bool is_sealed(std::string_view line) {
  if (line.size() < kCrcBytes) return false;
  const std::string_view body = line.substr(0, line.size() - kCrcBytes);
  return line.substr(body.size()) == fmt::format(",\"crc\":\"{:08x}\"}}", crc32c(as_bytes(body)));
}

std::string seeds_text(const ShardHeader& header) {
  if (header.seeds.is_open())
    return fmt::format("for {} s", static_cast<double>(header.options.max_time_ms) / 1000);
  return fmt::format("{}..{}", header.seeds.first, header.seeds.last);
}

std::string scenarios_text(const std::vector<NamedScenario>& scenarios) {
  std::vector<std::string> texts;
  for (const NamedScenario& scenario : scenarios) {
    texts.push_back(fmt::format("{} (hash {:016x})", scenario.name, scenario.hash));
  }
  return texts.empty() ? "hunt's own" : fmt::format("{}", fmt::join(texts, ", "));
}

std::vector<NamedScenario> read_scenarios(JsonMembers& in) {
  std::vector<NamedScenario> read;
  for (const auto& scenario : in.list("scenarios", "a list of scenarios")) {
    read.push_back({.name = in.text_of(JsonMembers::find_in(scenario, "name"), "name"),
                    .hash = in.hash_of(JsonMembers::find_in(scenario, "hash"), "hash")});
  }
  return read;
}

Seeds read_seeds(JsonMembers& in) {
  if (in.has("max_time_ms")) return Seeds::open_from(in.number("first_seed"));
  const std::optional<Seeds> seeds = parse_seeds(in.text("seeds"));
  if (!seeds) in.fail("seeds", "A..B with A <= B");
  return seeds.value_or(Seeds());
}

double read_wall(JsonMembers& in) {
  const rapidjson::Value* const value = in.find("wall");
  const double wall = value != nullptr && value->IsNumber() ? value->GetDouble() : -1;
  if (wall < 0) in.fail("wall", "a number of seconds");
  return wall;
}

ShardHeader read_header(JsonMembers& in) {
  if (in.number("vesper-sim shard") != kFormat) {
    in.fail("vesper-sim shard", fmt::format("{}, the format that this program reads", kFormat));
  }
  ShardHeader header;
  header.program = in.text("program");
  header.source = in.text("source");
  header.scenarios = read_scenarios(in);
  header.seeds = read_seeds(in);
  const std::optional<Shard> shard =
      parse_shard(fmt::format("{}/{}", in.number("shard"), in.number("shards")));
  if (!shard) in.fail("shard", "less than \"shards\"");
  header.strict = in.has("strict") && in.truth("strict");
  if (header.seeds.is_open()) header.options.max_time_ms = in.number("max_time_ms");
  header.options.has_known_failures = in.has("known_failures") && in.truth("known_failures");
  header.shard = shard.value_or(Shard());
  return header;
}

}  // namespace

// --- The header ---

ShardHeader header_of(const HuntPlan& whole, Shard shard, ShardOptions options) {
  return {.program = kVesperVersion,
          .source = std::string(run_source_id()),
          .seeds = whole.seeds(),
          .scenarios = whole.scenarios(),
          .shard = shard,
          .strict = whole.is_strict(),
          .options = options};
}

std::optional<std::string> difference(const ShardHeader& found, const ShardHeader& wanted) {
  const auto differ = [](const char* what, const std::string& a, const std::string& b) {
    return fmt::format("{} {}, not {}", what, a, b);
  };
  if (found.program != wanted.program) return differ("version", found.program, wanted.program);
  if (found.source != wanted.source) return differ("source", found.source, wanted.source);
  const std::string seeds = seeds_text(found);
  if (seeds != seeds_text(wanted)) return differ("seeds", seeds, seeds_text(wanted));
  if (found.scenarios != wanted.scenarios) {
    return differ("scenarios", scenarios_text(found.scenarios), scenarios_text(wanted.scenarios));
  }
  const auto differ_in_flag = [](const char* flag, bool is_found) {
    return is_found ? fmt::format("with {}, not without", flag)
                    : fmt::format("without {}, not with it", flag);
  };
  if (found.strict != wanted.strict) return differ_in_flag("--strict", found.strict);
  if (found.options.has_known_failures != wanted.options.has_known_failures)
    return differ_in_flag("--known-failures", found.options.has_known_failures);
  if (found.shard.count == wanted.shard.count) return std::nullopt;
  return differ("shards", std::to_string(found.shard.count), std::to_string(wanted.shard.count));
}

std::string progress_text(const ShardHeader& header, std::uint64_t runs, double wall) {
  if (!header.seeds.is_open())
    return fmt::format("{} of {} runs", runs, header.whole().part(header.shard).size());
  return fmt::format("{} runs in {:.0f} of {} s", runs, wall,
                     static_cast<double>(header.options.max_time_ms) / 1000);
}

// --- Writing lines ---

std::string header_line(const ShardHeader& header) {
  JsonObject json;
  json.add("vesper-sim shard", kFormat).add("program", header.program).add("source", header.source);
  if (header.seeds.is_open()) {
    json.add("first_seed", header.seeds.first).add("max_time_ms", header.options.max_time_ms);
  } else {
    json.add("seeds", seeds_text(header));
  }
  json.array("scenarios");
  for (const NamedScenario& scenario : header.scenarios)
    json.object().add("name", scenario.name).add("hash", hash_digits(scenario.hash)).end();
  json.end().add("shard", header.shard.index).add("shards", header.shard.count);
  if (header.strict) json.add("strict", true);
  if (header.options.has_known_failures) json.add("known_failures", true);
  if (!header.seeds.is_open()) json.add("runs", header.whole().part(header.shard).size());
  json.array("marks");
  for (const sim::MarkRow& mark : sim::kMarkRows) json.element(mark.name);
  json.end();
  return sealed(json);
}

std::string known_line(const FinishedRun& run) {
  JsonObject json;
  add_result(run.result, json.add("known", run.file));
  return sealed(json.add("wall", with_decimals(run.wall, 3)));
}

std::string run_line(const HuntPlan& part, std::size_t run, const sim::RunResult& result,
                     double wall) {
  JsonObject json;
  add_result(result, json.add("run", run));
  if (!result.passed) json.add("replay", part.replay_of(run));
  if (part.is_poorly_served(result)) json.add("poorly_served", true);
  return sealed(json.add("wall", with_decimals(wall, 3)));
}

std::string end_line(const ShardEnd& end) {
  JsonObject json;
  json.add("end", true).add("runs", end.runs).add("failures", end.failures);
  if (end.known > 0) json.add("known", end.known);
  return sealed(json.add("hash", hash_digits(end.hash)));
}

// --- Reading lines ---

bool is_torn_header(std::string_view line) {
  constexpr std::string_view kStart = R"({"vesper-sim shard":)";
  return !line.ends_with('\n') && kStart.starts_with(line.substr(0, kStart.size()));
}

Error ShardReader::error(const std::string& what) const {
  return {ErrorCode::kInvalid, fmt::format("{}:{}: {}", path_, number_, what)};
}

Error ShardReader::error_behind(const std::string& what) const {
  return {ErrorCode::kInvalid, fmt::format("{}:{}: {}", path_, number_ + 1, what)};
}

Result<std::optional<std::string>> ShardReader::line() {
  std::string line = read_line(file_);
  for (; line.ends_with('\n') && trim_blanks(line).empty(); line = read_line(file_)) {
    ++number_;
    whole_bytes_ += line.size();
  }
  if (std::ferror(file_) != 0) return Error{ErrorCode::kIo, path_ + ": cannot be read"};
  if (!line.ends_with('\n')) {
    if (is_complete_ && !line.empty()) return error_behind("unexpected data after the end");
    return std::optional<std::string>();
  }
  ++number_;
  whole_bytes_ += line.size();
  line = std::string(trim_blanks(line));
  if (!is_sealed(line)) return error("damaged: the line does not match its checksum");
  return std::optional(std::move(line));
}

Result<ShardHeader> ShardReader::header() {
  const auto text = line();
  if (!text.ok()) return text.error();
  has_not_begun_ = !text.value();
  if (has_not_begun_) return error_behind("unfinished: the shard has not begun");
  JsonMembers in(*text.value());
  ShardHeader header = read_header(in);
  if (!in.error().empty()) return error(in.error());
  part_ = header.whole().part(header.shard);
  return header;
}

Status ShardReader::read_runs(const Takers& take) {
  VESPER_CHECK(part_.has_value());
  while (true) {
    const auto text = line();
    if (!text.ok()) return text.error();
    if (!text.value()) return {};
    if (is_complete_) return error("a line after the end");
    JsonMembers in(*text.value());
    if (in.has("end")) {
      VESPER_TRY(take_end(in));
    } else {
      VESPER_TRY(in.has("known") ? take_known(in, take) : take_run(in, take));
    }
  }
}

Status ShardReader::take_known(JsonMembers& in, const Takers& take) {
  FinishedRun run{.file = in.text("known"), .result = read_result(in), .wall = read_wall(in)};
  if (!in.error().empty()) return error(in.error());
  if (so_far_.runs > 0) return error("a known failure after the first seed");
  ++so_far_.known;
  take.known(std::move(run));
  return {};
}

Status ShardReader::take_run(JsonMembers& in, const Takers& take) {
  const std::uint64_t number = in.number("run");
  const sim::RunResult result = read_result(in);
  wall_ = read_wall(in);
  if (!in.error().empty()) return error(in.error());
  if (so_far_.runs == part_->size()) return error("more runs than the shard has");
  const std::uint64_t seed = part_->seed_of(so_far_.runs);
  if (number != so_far_.runs || result.seed != seed) {
    return error(fmt::format("run {} of seed {}, but expected run {} of seed {}", number,
                             result.seed, so_far_.runs, seed));
  }
  take.run(so_far_.runs++, result);
  if (part_->is_failure(result)) ++so_far_.failures;
  so_far_.hash = mix64(so_far_.hash, result.hash);
  return {};
}

Status ShardReader::take_end(JsonMembers& in) {
  const ShardEnd end{.runs = in.number("runs"),
                     .failures = in.number("failures"),
                     .hash = in.hash("hash"),
                     .known = in.has("known") ? in.number("known") : 0};
  if (!in.error().empty()) return error(in.error());
  if (!part_->seeds().is_open() && so_far_.runs != part_->size()) {
    return error(fmt::format("the shard ends after {} of {} runs", so_far_.runs, part_->size()));
  }
  if (end != so_far_) return error("the last line does not match the runs before it");
  is_complete_ = true;
  return {};
}

}  // namespace vesper::app
