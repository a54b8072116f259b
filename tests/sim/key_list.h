// Describes each key of a scenario file in words: its type, its limits and its default. KeyList is
// a visitor of the parser's keys. A key without a KeyWord, or with a new type, does not compile.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "sim/scenario/bounds.h"
#include "sim/scenario/cluster_spec.h"
#include "sim/scenario/text.h"

namespace vesper::sim::key_list {

inline std::string words(std::span<const std::string_view> all) {
  return fmt::format("`{}`", fmt::join(all, "`, `"));
}

struct Value {
  std::string type;
  std::string usual;  // the default value in a scenario file's syntax; empty if there is none
  bool operator==(const Value&) const = default;
};

struct Key {
  std::string name;
  std::string meaning;
  Value value;
  bool is_required = false;
  bool operator==(const Key&) const = default;

  std::string head() const {
    // The page's introduction says what a key without a type takes.
    const bool is_plain =
        value.type == "text" || (value.type == "boolean" && !is_required && !value.usual.empty());
    const std::string type = is_plain ? "" : " (" + value.type + ")";
    if (is_required) return fmt::format("**`{}`**{}", name, type);
    return fmt::format("`{}{}{}`{}", name, value.usual.empty() ? "" : "=", value.usual, type);
  }
};

struct KeyList {
  using Name = std::string_view;

  Name table;  // the table's name as bounds.h spells it, such as "[[clients]]"
  std::vector<Key> keys;

  void add(KeyWord word, Value said, bool is_required = false) {
    keys.push_back({word.name, word.meaning ? word.meaning : "", std::move(said), is_required});
  }
  void needs(KeyWord word, const auto& member) { add(word, value(word, member), true); }
  void may(KeyWord word, const auto& member) { add(word, value(word, member)); }
  void field(KeyWord word, const auto& member) { may(word, member); }

  static std::string quote(std::string_view text) { return fmt::format("\"{}\"", text); }

  Value value(Name key, std::uint64_t usual) const {
    const auto bound = bounds_of(bounds::kNumbers, table, key);
    return {bound ? fmt::format("{}..{}", bound->low, bound->high) : "number",
            std::to_string(usual)};
  }
  Value value(Name key, Duration usual) const {
    const Durations bound = bounds_of(bounds::kDurations, table, key).value();
    const bool is_any = bound.low == Duration() && bound.high == bounds::kDay;
    return {is_any ? "duration" : format_duration(bound.low) + ".." + format_duration(bound.high),
            quote(format_duration(usual))};
  }
  Value value(Name, Rate usual) const {
    return {"0/s.." + format_rate(bounds::kRate), quote(format_rate(usual))};
  }
  Value value(Name, Size usual) const { return {"size", quote(format_size(usual))}; }
  Value value(Name, Bandwidth usual) const { return {"bandwidth", quote(format_bandwidth(usual))}; }
  Value value(Name, Drift usual) const {
    return {fmt::format("-{0}..{0}", bounds::kDriftPpm), std::to_string(usual.ppm)};
  }
  Value value(Name key, const DelaySpec& usual) const {
    const std::string min = value(key, usual.min).usual;
    if (usual.distribution == Distribution::kConstant) return {"delay", min};
    const bool has_max = usual.distribution == Distribution::kUniform;
    return {"delay",
            fmt::format("{{ distribution={}, min={}, {}={} }}",
                        value(key, usual.distribution).usual, min, has_max ? "max" : "mean",
                        value(key, has_max ? usual.max : usual.mean).usual)};
  }
  Value value(Name, bool usual) const { return {"boolean", usual ? "true" : "false"}; }
  Value value(Name, Parts usual) const { return {"probability", format_parts(usual)}; }
  Value value(Name, const std::string& usual) const {
    return {"text", usual.empty() ? "" : quote(usual)};
  }
  Value value(Name, const Span&) const { return {R"(duration, or `"3 election timeouts"`)"}; }
  Value value(Name, const BurstSpec&) const { return {"burst"}; }
  Value value(Name, const ClientTurns&) const { return {"turns"}; }
  Value value(Name, const Condition&) const { return {"condition"}; }
  Value value(Name, const Deadlines&) const { return {"list of " + words(kNames<Deadline>)}; }
  Value value(Name, const Selector&) const { return {"node"}; }
  Value value(Name, const std::vector<Selector>&) const { return {"nodes"}; }
  Value value(Name, const std::vector<std::vector<Selector>>&) const {
    return {R"(such as `[["n0", "n1"], ["rest"]]`)"};
  }
  Value value(Name, const std::vector<PartitionShape>&) const {
    return {words(kNames<PartitionShape>) + ", or a list"};
  }
  Value value(Name, const std::vector<FrameSpan>&) const {
    return {R"(such as `["3", "5..8", "12.."]`)"};
  }
  Value value(Name, const std::vector<std::uint64_t>&) const { return {"list of numbers"}; }
  Value value(Name, const std::vector<std::string>&) const { return {"list of texts"}; }
  Value value(Name, const std::map<std::string, std::string>&) const {
    return {R"(such as `{ x = "1" }`)"};
  }
  Value value(Name, const verbs::Name&) const { return {"text"}; }
  Value value(Name, const verbs::Revision&) const { return {"revision"}; }
  Value value(Name, const std::vector<verbs::Compare>&) const { return {"comparisons"}; }
  Value value(Name, const verbs::Branch&) const { return {"operations"}; }
  Value value(Name, const AnswerSpec&) const { return {"answer"}; }

  template <class Enum, class = std::enable_if_t<std::is_enum_v<Enum>>>
  Value value(Name, Enum usual) const {
    return {words(kNames<Enum>), quote(name_in_file(usual))};
  }
  template <class T>
  Value value(Name key, const std::optional<T>& usual) const {
    return usual ? value(key, *usual) : Value{value(key, T()).type};
  }
  template <class T>
  Value value(Name key, const Range<T>& usual) const {
    const Value low = value(key, usual.low);
    if (usual.is_drawn()) return {"~" + low.type, low.usual};
    return {"~" + low.type, fmt::format("[{}, {}]", low.usual, value(key, usual.high).usual)};
  }
};

}  // namespace vesper::sim::key_list
