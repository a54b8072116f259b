#include "sim/scenario/reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>

#include "sim/scenario/bounds.h"
#include "sim/scenario/contributor_words.h"
#include "sim/scenario/fields.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

// What follows "expected ..." if a number or a boolean is in quotes.
std::string hint_if_quoted(const toml::node& node, bool wants_number = true) {
  const std::string_view text = node.value_or(std::string_view());
  const bool is_number = text.find_first_not_of("0123456789+-._e") == std::string_view::npos &&
                         text.find_first_of("0123456789") != std::string_view::npos;
  const bool is_boolean = text == "true" || text == "false";
  if (wants_number ? is_number : is_boolean)
    return fmt::format(", but \"{0}\" is text: write {0} without quotes", text);
  return node.is_string() ? ", without quotes: this is text" : "";
}

}  // namespace

void Problems::report(const toml::source_region& where, std::string_view what) {
  if (!any()) first_ = located(where, what);
}

std::string Problems::located(const toml::source_region& where, std::string_view what) const {
  return fmt::format("{}:{}:{}: {}", file_, where.begin.line, where.begin.column, what);
}

const toml::node* TableReader::take(std::string_view key) {
  if (!has_asked(key)) asked_.emplace_back(key);
  return table_.get(key);
}

bool TableReader::has_asked(std::string_view key) const {
  return std::find(asked_.begin(), asked_.end(), key) != asked_.end();
}

void TableReader::problem_at(std::string_view key, std::string_view what) {
  const toml::node* node = table_.get(key);
  if (node == nullptr) return problem(what);
  problems_.report(node->source(), fmt::format("{}: {}: {}", name_, key, what));
}

void TableReader::finish(std::string_view of) {
  for (const auto& [key, node] : table_) {
    if (has_asked(key.str())) continue;
    problems_.report(key.source(),
                     fmt::format("{}: unknown key \"{}\"{}: expected one of {}", name_, key.str(),
                                 of, list_for_users(name_, asked_)));
  }
}

void TableReader::wanted(const toml::node& node, std::string_view key, std::string_view what) {
  problems_.report(node.source(), fmt::format("{}: {}: expected {}", name_, key, what));
}

void TableReader::wrong(const toml::node& node, std::string_view key, const Error& error) {
  problems_.report(node.source(), fmt::format("{}: {}: {}", name_, key, error.message));
}

bool TableReader::read_text(const toml::node& node, std::string_view key, const char* what,
                            auto parse, auto& out) {
  if (!node.is_string()) wanted(node, key, what);
  auto parsed = parse(node.value_or(std::string_view()));
  if (!parsed.ok()) wrong(node, key, parsed.error());
  if (parsed.ok()) out = std::move(parsed.value());
  return parsed.ok();
}

void TableReader::read(const toml::node& node, std::string_view key, std::string& out) {
  const auto value = node.value_exact<std::string>();
  if (!value) return wanted(node, key, "a string");
  out = *value;
}

void TableReader::read(const toml::node& node, std::string_view key, bool& out) {
  const auto value = node.value_exact<bool>();
  if (!value)
    return wanted(node, key, "true or false" + hint_if_quoted(node, /*wants_number=*/false));
  out = *value;
}

void TableReader::read(const toml::node& node, std::string_view key, std::uint64_t& out) {
  const auto value = node.value_exact<std::int64_t>();
  const bool is_there = value && *value >= 0;
  const auto bound = bounds_of(bounds::kNumbers, name_, key);
  if (!bound) {
    if (!is_there) return wanted(node, key, "a whole number, not negative" + hint_if_quoted(node));
  } else if (!is_there || static_cast<std::uint64_t>(*value) < bound->low ||
             static_cast<std::uint64_t>(*value) > bound->high) {
    return wanted(node, key,
                  fmt::format("a whole number from {} to {}", bound->low, bound->high) +
                      hint_if_quoted(node));
  }
  out = static_cast<std::uint64_t>(*value);
}

void TableReader::read(const toml::node& node, std::string_view key, Duration& out) {
  if (!read_text(node, key, "a duration such as \"150ms\"", parse_duration, out)) return;
  const Durations bound = bounds_of(bounds::kDurations, name_, key).value();
  if (out < bound.low || out > bound.high) {
    return wanted(node, key,
                  fmt::format("a duration from {} to {}", format_duration(bound.low),
                              format_duration(bound.high)));
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Span& out) {
  if (!read_text(node, key, "a span such as \"3s\" or \"10 election timeouts\"", parse_span, out))
    return;
  if (out.fixed > bounds::kDay || out.election_timeouts > bounds::kElectionTimeouts) {
    return wanted(node, key,
                  fmt::format("at most {} or {} election timeouts", format_duration(bounds::kDay),
                              bounds::kElectionTimeouts));
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Parts& out) {
  const auto value = node.value<double>();
  if (!value || !(*value >= 0.0 && *value <= 1.0)) {
    return wanted(node, key, "a probability from 0.0 to 1.0" + hint_if_quoted(node));
  }
  out.per_million = static_cast<std::uint64_t>(std::llround(*value * 1e6));
}

void TableReader::read(const toml::node& node, std::string_view key, Rate& out) {
  if (!read_text(node, key, "a rate such as \"200/s\"", parse_rate, out)) return;
  if (out > bounds::kRate) {
    return wanted(node, key, fmt::format("a rate of at most {}", format_rate(bounds::kRate)));
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Size& out) {
  auto text = node.value_exact<std::string>();
  if (const auto bytes = node.value_exact<std::int64_t>()) text = std::to_string(*bytes);
  if (!text) return wanted(node, key, "a size such as \"300MiB\"");
  const Result<Size> parsed = parse_size(*text);
  if (!parsed.ok()) return wrong(node, key, parsed.error());
  out = parsed.value();
  if (out > bounds::kSize) wanted(node, key, "a size of at most " + format_size(bounds::kSize));
}

void TableReader::read(const toml::node& node, std::string_view key, Bandwidth& out) {
  if (!read_text(node, key, "a bandwidth such as \"10Mbit/s\"", parse_bandwidth, out)) return;
  if (out.is_limited() && (out < bounds::kLeastBandwidth || out > bounds::kBandwidth)) {
    wanted(node, key,
           fmt::format("a bandwidth from {} to {}", format_bandwidth(bounds::kLeastBandwidth),
                       format_bandwidth(bounds::kBandwidth)));
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Drift& out) {
  const auto value = node.value_exact<std::int64_t>();
  if (!value || *value < -bounds::kDriftPpm || *value > bounds::kDriftPpm) {
    return wanted(node, key,
                  fmt::format("parts in a million from -{0} to {0}", bounds::kDriftPpm) +
                      hint_if_quoted(node));
  }
  out.ppm = *value;
}

std::size_t TableReader::read_word(const toml::node& node, std::string_view key,
                                   std::span<const std::string_view> words) {
  const auto place = find_word(words, node.value_or(std::string_view()));
  if (!place) wanted(node, key, one_of(words));
  return place.value_or(0);
}

void TableReader::read(const toml::node& node, std::string_view key, DelaySpec& out) {
  if (node.is_string()) {  // "5ms" is constant
    out = DelaySpec();
    Duration constant;
    read(node, key, constant);
    out.min = constant;
    return;
  }
  const toml::table* table = node.as_table();
  if (table == nullptr) {
    return wanted(node, key, "a duration or { distribution = ..., min = ..., ... }");
  }
  TableReader inner(*table, fmt::format("{}.{}", name_, key), problems_);
  out = DelaySpec();
  if (!inner.has("distribution")) inner.problem("expected the key \"distribution\"");
  visit_fields(inner, out);
  inner.finish();
  const auto only = [&](std::string_view given, Distribution distribution) {
    if (inner.has(given) && out.distribution != distribution) {
      inner.problem_at(given,
                       fmt::format("not allowed for a {} delay", name_in_file(out.distribution)));
    }
  };
  only("mean", Distribution::kExponential);
  only("max", Distribution::kUniform);
  if (out.distribution == Distribution::kUniform && out.max.low < out.min.high) {
    inner.problem("expected max to be at least min");
  }
  if (out.distribution == Distribution::kExponential && out.mean.low < out.min.high) {
    inner.problem("expected mean to be at least min");
  }
}

void TableReader::read(const toml::node& node, std::string_view key, BurstSpec& out) {
  const toml::table* table = node.as_table();
  if (table == nullptr) return wanted(node, key, "{ drop = ..., mean_good = ..., mean_bad = ... }");
  TableReader inner(*table, fmt::format("{}.{}", name_, key), problems_);
  for (const char* each : {"drop", "mean_good", "mean_bad"}) {
    if (!inner.has(each)) inner.problem(fmt::format("expected the key \"{}\"", each));
  }
  visit_fields(inner, out);
  inner.finish();
}

void TableReader::read(const toml::node& node, std::string_view key, ClientTurns& out) {
  const char* const form = "a list such as [{ client = 0, at = \"1.5s\", draw = 7 }]";
  if (!node.is_array()) return wanted(node, key, form);
  for (const toml::node& item : *node.as_array()) {
    if (!item.is_table()) return wanted(item, key, form);
    TableReader inner(*item.as_table(), fmt::format("{}.{}", name_, key), problems_);
    for (const char* each : {"client", "at", "draw"}) {
      if (!inner.has(each)) inner.problem(fmt::format("expected the key \"{}\"", each));
    }
    ClientTurn turn;
    inner.field("client", turn.client);
    inner.field("at", turn.at);
    inner.field("draw", turn.draw);
    if (const toml::node* calls = name_ == "[service]" ? inner.take("calls") : nullptr) {
      if (!calls->is_array()) return inner.wanted(*calls, "calls", "a list such as [1, 3]");
      turn.calls.emplace();
      for (const toml::node& call : *calls->as_array())
        inner.read(call, "calls", turn.calls->emplace_back());
    }
    inner.finish();
    if (!out.empty() && turn.at < out.back().at)
      inner.problem_at("at", "expected no earlier time than that of the item before");
    out.push_back(std::move(turn));
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Selector& out) {
  read_text(node, key, "a node such as \"n0\" or \"leader\"", parse_selector, out);
}

void TableReader::read(const toml::node& node, std::string_view key, std::vector<Selector>& out) {
  out.clear();
  const toml::array* array = node.as_array();
  if (array == nullptr) return read(node, key, out.emplace_back());
  if (array->empty()) return wanted(node, key, "at least one node");
  for (const toml::node& item : *array) read(item, key, out.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::vector<std::vector<Selector>>& out) {
  out.clear();
  const toml::array* array = node.as_array();
  if (array == nullptr || array->size() < 2) {
    return wanted(node, key, "two groups or more, such as [[\"leader\"], [\"rest\"]]");
  }
  for (const toml::node& group : *array) {
    if (!group.is_array()) return wanted(group, key, "a group, such as [\"leader\", \"n1\"]");
    read(group, key, out.emplace_back());
  }
}

void TableReader::read(const toml::node& node, std::string_view key, Deadlines& out) {
  const toml::array* array = node.as_array();
  if (array == nullptr)
    return wanted(node, key, R"(a list of invariants, such as ["progress"], or [])");
  out.listed.clear();
  for (const toml::node& item : *array) read(item, key, out.listed.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::vector<PartitionShape>& out) {
  const toml::array* array = node.as_array();
  if (array == nullptr) return read(node, key, out.emplace_back());
  if (array->empty()) return wanted(node, key, "at least one shape");
  for (const toml::node& item : *array) read(item, key, out.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key, Condition& out) {
  read_text(node, key, "a condition such as \"leader.commit >= 20\"", Condition::parse, out);
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::vector<std::uint64_t>& out) {
  const toml::array* array = node.as_array();
  if (array == nullptr || array->size() > bounds::kPresetEntries) {
    return wanted(node, key, fmt::format("a list of at most {} terms", bounds::kPresetEntries));
  }
  for (const toml::node& item : *array) read(item, key, out.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key, std::vector<FrameSpan>& out) {
  const toml::array* array = node.as_array();
  if (array == nullptr || array->empty()) {
    return wanted(node, key, "a list of message numbers, such as [\"3\", \"5..8\", \"12..\"]");
  }
  for (const toml::node& item : *array) {
    const Result<FrameSpan> parsed = parse_frame_span(item.value_or(std::string_view()));
    if (!parsed.ok()) return wrong(item, key, parsed.error());
    if (!out.empty() && parsed.value().first <= out.back().last) {
      return wanted(item, key, "message numbers in ascending order");
    }
    out.push_back(parsed.value());
  }
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::vector<std::string>& out) {
  if (!node.is_array()) return wanted(node, key, "a list of strings");
  for (const toml::node& item : *node.as_array()) read(item, key, out.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::map<std::string, std::string>& out) {
  if (!node.is_table()) return wanted(node, key, "{ key = \"text\" }");
  for (const auto& [name, value] : *node.as_table()) read(value, key, out[std::string(name.str())]);
}

void TableReader::read(const toml::node& node, std::string_view key, verbs::Name& out) {
  read(node, key, out.text);
}

void TableReader::read(const toml::node& node, std::string_view key, verbs::Revision& out) {
  if (node.is_integer()) return read(node, key, out.number);
  out = parse_revision(node.value_or(std::string_view()));
  if (out.step.empty()) wanted(node, key, "a revision: a number, \"STEP\" or \"STEP + 1\"");
}

template <class Spec>
void TableReader::read_all(Spec& out) {
  out.keys(*this);
  finish();
  if (const auto found = check_values(out)) problem_at(found->key, found->what);
}

std::vector<TableReader> TableReader::tables(const toml::node& node, std::string_view key,
                                             std::string_view example) {
  std::vector<TableReader> readers;
  if (node.is_array_of_tables()) {
    for (const toml::node& item : *node.as_array())
      readers.emplace_back(*item.as_table(), fmt::format("{}.{}", name_, key), problems_);
  } else if (!node.is_array() || !node.as_array()->empty()) {
    wanted(node, key, fmt::format("a list such as [{{ {} }}]", example));
  }
  return readers;
}

void TableReader::read(const toml::node& node, std::string_view key,
                       std::vector<verbs::Compare>& out) {
  for (TableReader& inner : tables(node, key, R"(key = "x", value = "1")"))
    inner.read_all(out.emplace_back());
}

void TableReader::read(const toml::node& node, std::string_view key, verbs::Branch& out) {
  for (TableReader& inner : tables(node, key, R"(do = "put", key = "x", value = "1")")) {
    std::string word;
    inner.needs("do", word);
    auto& operation = out.emplace_back();
    if (word == verbs::Get::kWord.name) {
      operation = verbs::Get();
    } else if (word == verbs::Delete::kWord.name) {
      operation = verbs::Delete();
    } else if (word != verbs::Put::kWord.name) {
      inner.problem_at("do", "expected one of put, get, delete");
    }
    std::visit([&](auto& each) { inner.read_all(each); }, operation);
  }
}

void TableReader::read(const toml::node& node, std::string_view key, AnswerSpec& out) {
  if (!node.is_table())
    return wanted(node, key, R"(a table such as { value = "1" } or { error = "compacted" })");
  TableReader(*node.as_table(), fmt::format("{}.{}", name_, key), problems_).read_all(out);
}

void TableReader::read_node_id(const toml::node& node, std::string_view key, std::uint32_t& out) {
  const auto id = parse_node(node.value_or(std::string_view()));
  if (!id) return wanted(node, key, "a node's own name, such as \"n0\"");
  out = *id;
}

}  // namespace vesper::sim
