#include "apps/vesper-sim/report/client_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "apps/vesper-sim/report/verdict_lines.h"
#include "core/base/text.h"
#include "sim/run/share_text.h"
#include "sim/scenario/text.h"

namespace vesper::app {

namespace {

using OptionalTime = std::optional<Duration>;

// A seed without a time counts as the slowest: none of its operations has ended.
OptionalTime median_time(const std::map<Duration, std::uint64_t>& times, std::uint64_t all) {
  std::uint64_t passed = 0;
  for (const auto& [time, seeds] : times) {
    passed += seeds;
    if (2 * passed >= all) return time;
  }
  return std::nullopt;
}

OptionalTime longest_time(const std::map<Duration, std::uint64_t>& times) {
  return times.empty() ? OptionalTime() : times.rbegin()->first;
}

std::string time_cell(OptionalTime time) {
  return time ? sim::rounded_time(*time) : "-";
}

RawJson seconds_json(OptionalTime time) {
  return {time ? seconds_text(Instant() + *time) : "null"};
}

std::string mean_of(std::uint64_t sum, std::uint64_t count) {
  return fmt::format("{:.1f}", static_cast<double>(sum) / static_cast<double>(count));
}

}  // namespace

std::string clients_line(const sim::RunResult& result) {
  if (!result.clients) return {};
  const auto& [successes, p50, p99, max, outage, failures, measured] = *result.clients;
  if (measured == 0) return "clients: no operation succeeded\n";
  return fmt::format(
      "clients: {} succeeded, latency p50={} p99={} max={}, longest outage {} from {}s\n",
      successes == 0 ? "no operation" : sim::share_text(successes, successes + failures),
      time_cell(p50), time_cell(p99), time_cell(max), time_cell(outage.length()),
      seconds_text(outage.from));
}

void add_clients(const sim::RunResult& result, JsonObject& json) {
  const sim::ClientFigures figures = result.clients.value_or(sim::ClientFigures());
  if (figures.measured == 0) {
    json.add("latency", seconds_json({}));
  } else {
    json.object("latency").add("successes", figures.successes).add("failures", figures.failures);
    json.add("p50", seconds_json(figures.p50)).add("p99", seconds_json(figures.p99));
    json.add("max", seconds_json(figures.max)).end();
  }
  if (!result.clients) return void(json.add("outage", seconds_json({})));
  json.object("outage").add("longest", seconds_json(figures.longest_outage.length()));
  json.add("from", seconds_json(figures.longest_outage.from - Instant())).end();
}

void ClientReport::add(std::size_t run, const sim::RunResult& result) {
  if (plan_.is_random()) return;
  Row& row = rows_[plan_.group_of(run)];
  ++row.seeds;
  if (plan_.is_failure(result)) ++row.failures;
  row.elections += result.marks["checked: election"];
  if (!result.clients) return;
  ++row.seeds_with_clients;
  const Duration outage = result.clients->longest_outage.length();
  const OptionalTime longest = longest_time(row.outages);
  if (outage > longest || (outage == longest && run < row.worst_run)) row.worst_run = run;
  ++row.outages[outage];
  row.served += result.clients->successes;
  row.ended += result.clients->successes + result.clients->failures;
  if (result.clients->measured == 0) return;
  ++row.p50[result.clients->p50];
  ++row.p99[result.clients->p99];
}

// Names only what differs between the rows.
std::string ClientReport::label_of(std::size_t group) const {
  const std::size_t run = group * plan_.seeds().count();
  std::vector<std::string> words;
  if (plan_.scenarios().front().name != plan_.scenarios().back().name)
    words.push_back(plan_.stem_of(run));
  for (const std::string& setting : plan_.variation_of(run).settings) {
    const auto has_it = [&](const auto& row) {
      return std::ranges::contains(plan_.variation_of(row.first * plan_.seeds().count()).settings,
                                   setting);
    };
    if (!std::ranges::all_of(rows_, has_it)) words.push_back(setting.substr(setting.find('=') + 1));
  }
  return escape_unprintable(fmt::to_string(fmt::join(words, " ")));
}

std::string ClientReport::text() const {
  if (rows_.size() == 1) {
    const Row& row = rows_.begin()->second;
    if (row.outages.empty()) return {};
    return fmt::format(
        "clients: {} succeeded, latency p50={} p99={} in the median seed, longest outage {} in "
        "seed {}\n",
        sim::share_text(row.served, row.ended),
        time_cell(median_time(row.p50, row.seeds_with_clients)),
        time_cell(median_time(row.p99, row.seeds_with_clients)),
        time_cell(longest_time(row.outages)), plan_.seed_of(row.worst_run));
  }
  std::size_t width = 5;
  for (const auto& [group, row] : rows_) width = std::max(width, label_of(group).size());
  constexpr const char* kRow = "{:<{}}{:>7}{:>10}{:>11}{:>11}{:>11}{:>11}{:>11}{:>16}\n";
  std::string table;
  for (const auto& [group, row] : rows_) {
    if (table.empty()) {
      table = fmt::format(kRow, "with", width, "seeds", "failures", "elections", "succeeded", "p50",
                          "p99", "outage", "longest outage");
    }
    table += fmt::format(kRow, label_of(group), width, row.seeds, row.failures,
                         mean_of(row.elections, row.seeds), sim::share_text(row.served, row.ended),
                         time_cell(median_time(row.p50, row.seeds_with_clients)),
                         time_cell(median_time(row.p99, row.seeds_with_clients)),
                         time_cell(median_time(row.outages, row.seeds_with_clients)),
                         time_cell(longest_time(row.outages)));
  }
  return table;
}

void ClientReport::add_to(JsonObject& json) const {
  json.array("clients");
  for (const auto& [group, row] : rows_) {
    const std::size_t run = group * plan_.seeds().count();
    json.object().add("scenario", plan_.name_of(run)).add("set", plan_.variation_of(run).settings);
    json.add("seeds", row.seeds).add("failures", row.failures);
    json.add("elections", RawJson{mean_of(row.elections, row.seeds)});
    json.add("operations", row.ended).add("successes", row.served);
    json.add("p50", seconds_json(median_time(row.p50, row.seeds_with_clients)));
    json.add("p99", seconds_json(median_time(row.p99, row.seeds_with_clients)));
    json.add("outage", seconds_json(median_time(row.outages, row.seeds_with_clients)));
    json.add("longest_outage", seconds_json(longest_time(row.outages))).end();
  }
  json.end();
}

}  // namespace vesper::app
