#include "sim/scenario/serializer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "sim/scenario/fields.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

// TOML allows only UTF-8, so other bytes, as in the name of a file, become U+FFFD.
std::string quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : replace_invalid_utf8(text)) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      out += '\\';
      out += c;
    } else if (byte < 0x20 || byte == 0x7f) {
      out += fmt::format("\\u{:04X}", byte);
    } else {
      out += c;
    }
  }
  return out + "\"";
}

std::string text_of(bool value) {
  return value ? "true" : "false";
}
std::string text_of(std::uint64_t value) {
  return std::to_string(value);
}
std::string text_of(Duration value) {
  return sim::quoted(format_duration(value));
}
std::string text_of(Parts value) {
  return format_parts(value);
}
std::string text_of(Rate value) {
  return sim::quoted(format_rate(value));
}
std::string text_of(Size value) {
  return sim::quoted(format_size(value));
}
std::string text_of(Bandwidth value) {
  return sim::quoted(format_bandwidth(value));
}
std::string text_of(Drift value) {
  return std::to_string(value.ppm);
}

template <class Enum>
requires std::is_enum_v<Enum> std::string text_of(Enum value) {
  return sim::quoted(name_in_file(value));
}
std::string text_of(const std::string& value) {
  return sim::quoted(value);
}
std::string text_of(const Selector& value) {
  return sim::quoted(format_selector(value));
}

std::string text_of(const FrameSpan& span) {
  return sim::quoted(format_frame_span(span));
}

std::string text_of(const verbs::Name& name) {
  return sim::quoted(name.text);
}
std::string text_of(const verbs::Revision& revision) {
  if (revision.step.empty()) return text_of(revision.number);
  if (parse_revision(revision.step) == revision) return sim::quoted(revision.step);
  return sim::quoted(fmt::format("{} + {}", revision.step, revision.number));
}
std::string text_of(const verbs::Compare& compare);
std::string text_of(const verbs::Branch::value_type& operation);
std::string text_of(const AnswerSpec& answer);

// `pairs`: each "KEY = VALUE".
std::string inline_table(const std::vector<std::string>& pairs) {
  return pairs.empty() ? "{}" : fmt::format("{{ {} }}", fmt::join(pairs, ", "));
}

std::string text_of(const std::map<std::string, std::string>& values) {
  std::vector<std::string> pairs;
  for (const auto& [key, value] : values) pairs.push_back(text_of(key) + " = " + text_of(value));
  return inline_table(pairs);
}

template <class T>
std::string text_of(const Range<T>& range) {
  if (range.is_drawn()) return text_of(range.low);
  return fmt::format("[{}, {}]", text_of(range.low), text_of(range.high));
}

template <class T>
std::string list_of(const std::vector<T>& items) {
  std::string text = "[";
  for (const T& item : items) text += (text.size() > 1 ? ", " : "") + text_of(item);
  return text + "]";
}

template <class T>
std::string text_of(const std::vector<T>& items) {
  return list_of(items);
}
std::string text_of(const std::vector<Selector>& nodes) {
  return nodes.size() == 1 ? text_of(nodes[0]) : list_of(nodes);
}
std::string text_of(const std::vector<PartitionShape>& shapes) {
  return shapes.size() == 1 ? text_of(shapes[0]) : list_of(shapes);
}
std::string text_of(const std::vector<std::vector<Selector>>& groups) {
  std::string text = "[";
  for (const auto& group : groups) text += (text.size() > 1 ? ", " : "") + list_of(group);
  return text + "]";
}

std::string text_of(const DelaySpec& delay) {
  std::string text = fmt::format("{{ distribution = {}, min = {}", text_of(delay.distribution),
                                 text_of(delay.min));
  if (delay.distribution == Distribution::kExponential) text += ", mean = " + text_of(delay.mean);
  if (delay.distribution == Distribution::kUniform) text += ", max = " + text_of(delay.max);
  return text + " }";
}

std::string text_of(const ClientTurns& turns) {
  std::string text;
  for (const ClientTurn& turn : turns) {
    text +=
        fmt::format("  {{ client = {}, at = {}, draw = {}{} }},\n", turn.client, text_of(turn.at),
                    turn.draw, turn.calls ? ", calls = " + list_of(*turn.calls) : "");
  }
  return turns.empty() ? "[]" : "[\n" + text + "]";
}

std::string text_of(const BurstSpec& burst) {
  return fmt::format("{{ drop = {}, mean_good = {}, mean_bad = {} }}", text_of(burst.drop),
                     text_of(burst.mean_good), text_of(burst.mean_bad));
}

template <class T>
std::string text_of(const std::optional<T>& value) {
  return value ? text_of(*value) : std::string();
}

// Every key of one table with its text, in order.
class FieldTexts {
 public:
  explicit FieldTexts(auto& table) {
    if constexpr (requires { visit_fields(*this, table); }) {
      visit_fields(*this, table);
    } else {
      table.keys(*this);
    }
  }
  template <class T>
  void field(std::string_view key, T& member) {
    texts.emplace_back(key, text_of(member));
  }
  void needs(std::string_view key, auto& member) {
    needed.insert(key);
    field(key, member);
  }
  void may(std::string_view key, auto& member) { field(key, member); }

  std::vector<std::pair<std::string_view, std::string>> texts;
  std::set<std::string_view> needed;
};

// Each "KEY = VALUE", except for optional keys that are as in `usual`.
std::vector<std::string> changed_pairs(const FieldTexts& said, const FieldTexts& usual) {
  std::vector<std::string> pairs;
  for (std::size_t i = 0; i < said.texts.size(); ++i) {
    const auto& [key, text] = said.texts[i];
    if (said.needed.contains(key) || text != usual.texts[i].second)
      pairs.push_back(std::string(key) + " = " + text);
  }
  return pairs;
}

template <class Each>
std::vector<std::string> pairs_of(Each each, Each blank = {}) {
  return changed_pairs(FieldTexts(each), FieldTexts(blank));
}

std::vector<std::string> pairs_of(const actions::ByClient& action) {
  return pairs_of(action, std::get<actions::ByClient>(*find_client_action(action.word().name)));
}

std::string text_of(const verbs::Compare& compare) {
  return inline_table(pairs_of(compare));
}
std::string text_of(const verbs::Branch::value_type& operation) {
  return std::visit(
      [](const auto& each) {
        std::vector<std::string> pairs = pairs_of(each);
        pairs.insert(pairs.begin(), "do = " + sim::quoted(each.kWord.name));
        return inline_table(pairs);
      },
      operation);
}
std::string text_of(const AnswerSpec& answer) {
  return inline_table(pairs_of(answer));
}

std::string text_of_match(const auto& match) {
  const std::vector<std::string> pairs = pairs_of(match);
  return pairs.empty() ? "{ }" : inline_table(pairs);
}

std::string text_of_trigger(const Step& step) {
  switch (step.trigger) {
    case Trigger::kAt:
    case Trigger::kAfter:
      return text_of(step.time);
    case Trigger::kWhen:
      return sim::quoted(step.when.text());
    case Trigger::kOnMessage:
      return text_of_match(step.message);
    case Trigger::kOnDisk:
      return text_of_match(step.disk);
  }
  VESPER_UNREACHABLE();
}

class Writer {
 public:
  std::vector<TableText> take() { return std::move(tables_); }

  void line(std::string_view key, std::string text, bool is_implied = false) {
    TableText& table = tables_.back();
    // Several actions of one step may share a key.
    if (!table.find(key)) table.pairs.push_back({std::string(key), std::move(text), is_implied});
  }
  void lines(const std::vector<std::string>& pairs) {
    for (const std::string& pair : pairs) {
      const std::size_t sign = pair.find(" = ");
      line(pair.substr(0, sign), pair.substr(sign + 3));
    }
  }
  void table(std::string_view name, Line from = {}) {
    tables_.push_back({.header = std::string(name), .line = from.value});
  }

  // Writes only the keys whose texts differ from those of `base`.
  template <class Spec>
  void differences(const Spec& spec, const Spec& base) {
    lines(pairs_of(spec, base));
  }
  template <class Spec>
  void changed_table(std::string_view name, const Spec& spec, const Spec& base) {
    if (spec == base) return;
    table(name);
    differences(spec, base);
  }

  void step(const Step& step, bool is_first) {
    table("[[step]]", step.line);
    if (!step.name.empty()) line("name", sim::quoted(step.name));
    const std::string trigger = text_of_trigger(step);
    const bool follows_client_rule = is_first
                                         ? trigger == R"("leader exists")"
                                         : step.trigger == Trigger::kAfter && trigger == R"("0s")";
    line(name_in_file(step.trigger), trigger,
         std::holds_alternative<actions::ByClient>(step.action) && !step.repeats &&
             follows_client_rule);
    if (step.repeats) lines(pairs_of(*step.repeats));
    std::vector<Action> actions{step.action};
    actions.insert(actions.end(), step.alternatives.begin(), step.alternatives.end());
    std::vector<std::string> words;
    for (const Action& action : actions) words.emplace_back(word_of(action).name);
    line("do", words.size() == 1 ? text_of(words[0]) : list_of(words));
    if (!step.node_choices.empty()) line("node", text_of(step.node_choices));
    for (const Action& action : actions)
      lines(std::visit([](const auto& each) { return pairs_of(each); }, action));
    if (!step.order.empty()) line("order", list_of(step.order));
    if (step.lasts) line("for", text_of(step.lasts));
    if (step.optional) line("optional", "true");
    if (step.keep_quorum) line("keep_quorum", "true");
    if (step.round != 0) line("round", text_of(step.round));
  }

  void call_fault(const CallFault& fault) {
    table("[[fault]]", {fault.line});
    line("on_call", inline_table(pairs_of(fault.aim)));
    line("do", text_of(fault.kind));
    if (fault.error) line("error", text_of(fault.error));
    if (fault.length) line("for", text_of(fault.length));
    if (fault.whose != CallFault().whose) line("whose", text_of(fault.whose));
    if (fault.ends_with_test) line("ends_with_test", text_of(fault.ends_with_test));
    if (fault.optional) line("optional", "true");
  }

  void expectation(const Expectation& expect) {
    table("[[expect]]", expect.line);
    if (expect.kind == Expectation::Kind::kWithin) {
      line("within", sim::quoted(format_span(expect.within)));
      line("that", sim::quoted(expect.that.text()));
    } else {
      line(name_in_file(expect.kind), sim::quoted(expect.that.text()));
    }
    if (!expect.after.empty()) line("after", sim::quoted(expect.after));
    if (!expect.until.empty()) line("until", sim::quoted(expect.until));
    if (expect.optional) line("optional", "true");
  }

  void at_end(const FinalSpec& at_end) {
    if (at_end == FinalSpec()) return;
    table("[final]");
    if (at_end.that) line("that", sim::quoted(at_end.that->text()));
    if (!at_end.linearizable) line("linearizable", "false");
    if (!at_end.causes) line("causes", "false");
    if (!at_end.progress) line("progress", "false");
    if (at_end.recovery) line("recovery", "true");
    if (at_end.deadlines != Deadlines()) line("deadlines", list_of(at_end.deadlines.listed));
    if (at_end.compare_with_dead) line("compare_with_dead", "true");
    if (!at_end.skip.empty()) line("skip", list_of(at_end.skip));
    if (at_end.values.empty()) return;
    table("[final.value]");
    for (const auto& [key, value] : at_end.values) line(sim::quoted(key), sim::quoted(value));
  }

  void preset(const PresetSpec& preset) {
    table("[[preset]]");
    line("node", fmt::format("\"n{}\"", preset.node));
    if (preset.term != 0) line("term", text_of(preset.term));
    if (preset.vote) line("vote", fmt::format("\"n{}\"", *preset.vote));
    if (!preset.entries_terms.empty()) line("entries_terms", list_of(preset.entries_terms));
  }

 private:
  std::vector<TableText> tables_ = std::vector<TableText>(1);
};

// Writes a table for all nodes, and a sub-table for each node with values of its own.
template <class Spec>
void per_node(Writer& writer, std::string_view key, const Spec& all,
              const std::map<std::uint32_t, Spec>& own) {
  writer.changed_table(fmt::format("[{}]", key), all, Spec());
  for (const auto& [node, spec] : own) {
    writer.table(fmt::format("[{}.n{}]", key, node));
    writer.differences(spec, all);
  }
}

}  // namespace

std::string format_answer(const AnswerSpec& answer) {
  return answer == AnswerSpec() ? "success" : text_of(answer);
}

const TableText::Pair* TableText::find(std::string_view key) const {
  const auto found = std::ranges::find(pairs, key, &Pair::key);
  return found == pairs.end() ? nullptr : &*found;
}

std::string toml_string(std::string_view text) {
  return sim::quoted(text);
}

std::string join_tables(const std::vector<TableText>& tables) {
  std::string text;
  for (const TableText& table : tables) {
    if (!table.header.empty()) text += '\n' + table.header + '\n';
    for (const TableText::Pair& pair : table.pairs) text += pair.key + " = " + pair.value + '\n';
  }
  return text;
}

std::string serialize_scenario(const Scenario& scenario) {
  return join_tables(tables_of(scenario));
}

std::vector<TableText> tables_of(const Scenario& scenario) {
  Writer writer;
  writer.line("version", "1");
  writer.line("name", sim::quoted(scenario.name));
  if (!scenario.description.empty()) writer.line("description", sim::quoted(scenario.description));
  writer.line("seed", text_of(scenario.seed));
  if (scenario.seed_dependent) writer.line("seed_dependent", "true");
  if (!scenario.written_by.empty()) writer.line("written_by", text_of(scenario.written_by));
  writer.line("duration", text_of(scenario.duration), scenario.duration == Scenario().duration);
  writer.changed_table("[cluster]", scenario.cluster, ClusterSpec());
  writer.changed_table("[network]", scenario.network, LinkSpec());
  for (const LinkOverride& link : scenario.links) {
    writer.table("[[link]]", link.line);
    if (link.ends.both) {
      writer.line("between",
                  fmt::format("[{}, {}]", text_of(link.ends.from), text_of(link.ends.to)));
    } else {
      writer.line("from", text_of(link.ends.from));
      writer.line("to", text_of(link.ends.to));
    }
    writer.differences(link.link, scenario.network);
    if (!link.lose.empty()) writer.line("lose", text_of(link.lose));
  }
  per_node(writer, "disk", scenario.disk, scenario.disks);
  per_node(writer, "clock", scenario.clock, scenario.clocks);
  per_node(writer, "cpu", scenario.cpu, scenario.cpus);
  for (const ClientsSpec& clients : scenario.clients) {
    writer.table("[[clients]]");
    writer.differences(clients, ClientsSpec());
  }
  if (scenario.service) {
    writer.table("[service]");
    writer.differences(*scenario.service, ServiceSpec());
  }
  for (const PresetSpec& preset : scenario.presets) writer.preset(preset);
  for (const Step& step : scenario.steps) writer.step(step, &step == &scenario.steps.front());
  if (scenario.nemesis) {
    writer.table("[nemesis]", scenario.nemesis->line);
    writer.differences(*scenario.nemesis, NemesisSpec());
  }
  for (const CallFault& fault : scenario.call_faults) writer.call_fault(fault);
  writer.changed_table("[fault_model]", scenario.fault_model, FaultModel());
  for (const Expectation& expect : scenario.expectations) writer.expectation(expect);
  writer.at_end(scenario.at_end);
  return writer.take();
}

}  // namespace vesper::sim
