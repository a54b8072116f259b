#include "sim/property/summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace vesper::property {

void Summary::add(const CaseReport& report) {
  ++cases_;
  const History& history = report.history;
  sum_.operations += history.operations;
  sum_.completed += history.completed;
  sum_.faults += history.faults;
  for (const auto& [function, errors] : history.uncaught) {
    for (const auto& [error, times] : errors) sum_.uncaught[function][error] += times;
  }
  if (!history.last_error.empty()) sum_.last_error = history.last_error;
  count(report, &Count::random);
}

void Summary::add_planned(const CaseReport& report) {
  count(report, &Count::planned);
}

void Summary::count(const CaseReport& report, std::uint64_t Count::*of_its_kind) {
  for (const auto& [name, has_held] : report.sometimes)
    sometimes_[name].*of_its_kind += has_held ? 1 : 0;
  for (const std::string& tag : report.tags) ++(tags_[tag].*of_its_kind);
  std::set<sim::CallRemark::Kind> kinds;
  for (const sim::CallRemark& each : report.remarks) {
    if (each.is_certain && kinds.insert(each.kind).second)
      ++(remarks_.try_emplace(each.kind, Remarked{each, {}}).first->second.cases.*of_its_kind);
  }
}

std::string Summary::words_of(const Count& cases) const {
  return fmt::format("{} of {} cases{}", cases.random, cases_,
                     cases.random == 0 && cases.planned > 0
                         ? fmt::format(", but in {} planned ones", cases.planned)
                         : "");
}

std::string Summary::details() const {
  std::string text;
  for (const auto& [function, errors] : sum_.uncaught) {
    std::uint64_t all = 0;
    for (const auto& [error, times] : errors) all += times;
    const auto most = std::ranges::max_element(errors, {}, &History::Errors::value_type::second);
    text += fmt::format("uncaught: {:>5} in {}, {} of them {}\n", all, function, most->second,
                        most->first);
  }
  if (!sum_.last_error.empty())
    text += fmt::format("uncaught even without a fault: {:.300}\n", sum_.last_error);
  for (const auto& [kind, remarked] : remarks_) {
    text +=
        fmt::format("remark: {} in {}. In the first ({}): {}\n",
                    sim::kCallRemarkWords[static_cast<std::size_t>(kind)], words_of(remarked.cases),
                    remarked.first.source.client, remarked.first.text);
  }
  for (const auto& [tag, cases] : tags_) {
    // rapidcheck has already quoted a string literal.
    const bool is_quoted = tag.size() >= 2 && tag.front() == '"' && tag.back() == '"';
    text += fmt::format("tag: {} in {}\n", quote(is_quoted ? tag.substr(1, tag.size() - 2) : tag),
                        words_of(cases));
  }
  for (const auto& [name, cases] : sometimes_)
    text += fmt::format("sometimes: {} held in {}\n", quote(name), words_of(cases));
  return text;
}

bool Summary::passes() const {
  return std::ranges::all_of(
      sometimes_, [](const auto& each) { return each.second.random + each.second.planned > 0; });
}

std::string Summary::verdict(const std::string& property) const {
  if (sum_.completed == 0 && !sum_.last_error.empty())
    throw std::runtime_error("no operation ran to its end; the last error: " + sum_.last_error);
  return fmt::format("{} property={}{} cases={} operations={} completed={} faults={}\n",
                     passes() ? "PASS" : "FAIL", quote(property),
                     passes() ? "" : " violation=sometimes", cases_, sum_.operations,
                     sum_.completed, sum_.faults);
}

}  // namespace vesper::property
