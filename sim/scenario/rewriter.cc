#include "sim/scenario/rewriter.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "sim/scenario/bounds.h"
#include "sim/scenario/parser.h"
#include "sim/scenario/serializer.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

// A table's header, or a key with its value, which may take several lines.
struct Statement {
  std::string above;    // the comments and blank lines before the statement
  std::string code;     // the statement without its trailing comment and newline
  std::string comment;  // the trailing comment, with the blanks before it
  std::uint32_t line = 0;

  std::string text() const { return above + code + comment + '\n'; }
  // The header, or the first part of the key, without blanks and quotes.
  std::string name() const {
    std::string bare = code;
    std::erase_if(bare, [](char c) { return c == ' ' || c == '\t' || c == '"' || c == '\''; });
    return bare.starts_with('[') ? bare : bare.substr(0, bare.find_first_of(".="));
  }
};

// Splits valid TOML into statements. The last one has no code, only the comments at the end.
class StatementReader {
 public:
  explicit StatementReader(std::string_view text) : text_(text) {}

  std::vector<Statement> read_all() {
    std::vector<Statement> all(1);
    while (!text_.empty()) {
      const std::uint32_t line = line_;
      std::string code = take(code_size());
      const std::size_t end = code.find_last_not_of(" \t") + 1;
      const std::string comment = code.substr(end) + take(text_.find('\n'));
      code.resize(end);
      take(1);
      if (code.empty()) {
        all.back().above += comment + '\n';
      } else {
        all.back() = {all.back().above, code, comment, line};
        all.emplace_back();
      }
    }
    return all;
  }

 private:
  std::string take(std::size_t size) {
    std::string taken(text_.substr(0, size));
    text_.remove_prefix(taken.size());
    line_ += static_cast<std::uint32_t>(std::ranges::count(taken, '\n'));
    std::erase(taken, '\r');
    return taken;
  }

  // The length of the text up to the first comment or newline outside of strings and brackets.
  std::size_t code_size() const {
    int depth = 0;
    std::size_t at = 0;
    while (at < text_.size() && (depth > 0 || (text_[at] != '#' && text_[at] != '\n'))) {
      const char c = text_[at];
      if (c == '[' || c == '{') ++depth;
      if (c == ']' || c == '}') --depth;
      at = c == '#' ? text_.find('\n', at) : c == '"' || c == '\'' ? after_string(at) : at + 1;
    }
    return at;
  }

  std::size_t after_string(std::size_t at) const {
    const char mark = text_[at];
    const bool is_long = text_.substr(at).starts_with(std::string(3, mark));
    const std::string quotes(is_long ? 3 : 1, mark);
    at += quotes.size();
    while (at < text_.size() && !text_.substr(at).starts_with(quotes))
      at += mark == '"' && text_[at] == '\\' ? 2u : 1u;
    return is_long ? std::min(text_.find_first_not_of(mark, at), text_.size()) : at + 1;
  }

  std::string_view text_;
  std::uint32_t line_ = 1;
};

// One table as its author wrote it.
struct WrittenTable {
  Statement header;
  std::vector<Statement> keys;
  // The serializer's output for this table. A table with only default values yields none.
  std::optional<TableText> meaning;
  bool is_used = false;
};

class Rewriter {
 public:
  Rewriter(std::string_view text, const Scenario& original) {
    std::vector<Statement> statements = StatementReader(text).read_all();
    last_comments_ = statements.back().above;
    statements.pop_back();
    for (const Statement& each : statements) add(each);
    for (const TableText& table : tables_of(original)) {
      const auto is_its_text = [&](const WrittenTable& each) {
        return (table.line == 0 ? !each.meaning : table.line == each.header.line) &&
               each.header.name() == table.header;
      };
      const auto found = std::ranges::find_if(written_, is_its_text);
      if (found != written_.end()) found->meaning = table;
    }
  }

  std::string write(const std::vector<TableText>& tables) {
    std::vector<std::string> parts(written_.size());  // the output for each table of `written_`
    std::size_t place = 0;
    for (auto table = tables.begin(); table != tables.end(); ++table) {
      WrittenTable* const own = text_of(*table);
      const std::size_t own_place = own ? static_cast<std::size_t>(own - written_.data()) : place;
      // Never move a table before its predecessor in the same array, because their order matters.
      const bool follows = table != tables.begin() && table[-1].header == table->header;
      place = follows ? std::max(place, own_place) : own_place;
      if (own == nullptr) {
        parts[place] += comments_of_origin(*table);
        parts[place] += join_tables({*table});
      } else {
        parts[place] += merged(*own, *table);
      }
    }
    std::string text;
    for (std::size_t i = 0; i < parts.size(); ++i) text += remainder_of(written_[i]) + parts[i];
    return text + last_comments_;
  }

 private:
  void add(const Statement& statement) {
    const std::string name = statement.name();
    if (name.starts_with('[') && !is_inner_table(name)) {
      written_.push_back({.header = statement});
      is_in_inner_table_ = false;
    } else if (!name.starts_with('[') && is_in_inner_table_) {
      written_.back().keys.back().comment +=
          '\n' + statement.above + statement.code + statement.comment;
    } else {
      written_.back().keys.push_back(statement);
      is_in_inner_table_ = name.starts_with('[');
    }
  }

  // Whether the header only introduces the value of one key of the enclosing table, as
  // [step.expect] does. [disk.n0] and [final.value] count as tables of their own.
  static bool is_inner_table(std::string_view header) {
    const std::size_t dot = header.rfind('.');
    return dot != std::string_view::npos && header != "[final.value]" &&
           header.substr(dot).find_first_not_of(".n0123456789]") != std::string_view::npos;
  }
  static std::string key_of(const Statement& statement) {
    const std::string name = statement.name();
    if (!name.starts_with('[')) return name;
    const std::size_t begin = name.rfind('.') + 1;
    return name.substr(begin, name.find(']') - begin);
  }

  // Returns the author's text for `table`, or nullptr if the table is new. A table without a line
  // number, such as [[clients]], is matched to the unused text with which it shares the most
  // key-value pairs.
  WrittenTable* text_of(const TableText& table) {
    WrittenTable* best = nullptr;
    std::ptrdiff_t most = -1;
    for (WrittenTable& each : written_) {
      if (table.line != 0 ? table.line != each.header.line : each.is_used) continue;
      if (each.header.name() != table.header) continue;
      const std::ptrdiff_t shared = std::ranges::count_if(table.pairs, [&](const auto& pair) {
        return each.meaning && std::ranges::count(each.meaning->pairs, pair) != 0;
      });
      if (shared <= most) continue;
      most = shared;
      best = &each;
    }
    return best;
  }

  // The first step that was generated from [nemesis] inherits the comments above [nemesis].
  std::string comments_of_origin(const TableText& table) {
    for (WrittenTable& each : written_) {
      if (table.line == 0 || each.header.line != table.line || std::exchange(each.is_used, true))
        continue;
      return !each.header.above.contains('#') ? "" : each.header.above;
    }
    return {};
  }

  static std::string as_written(const WrittenTable& own) {
    std::string text = own.header.code.empty() ? "" : own.header.text();
    for (const Statement& key : own.keys) text += key.text();
    return text;
  }

  // The text to keep for a table that the serializer has left out. If the table is absent only
  // because all its values are defaults, the author's lines stay.
  static std::string remainder_of(WrittenTable& own) {
    if (own.is_used) return {};
    if (!own.meaning) return as_written(own);
    constexpr std::string_view kAlwaysThere[] = {"[cluster]", "[network]", "[disk]", "[clock]",
                                                 "[cpu]"};
    const std::string header = own.header.name();
    const std::string text = find_word(kAlwaysThere, header) ? merged(own, {header}) : "";
    return text == own.header.text() ? "" : text;
  }

  // If the key `old` was a step's trigger, returns the step's trigger in `table`, which takes the
  // place of `old` in the text. Otherwise returns nullptr.
  static const TableText::Pair* new_trigger(const std::string& old, const TableText& table) {
    if (table.header != "[[step]]" || (old != "every" && !find_word(kNames<Trigger>, old)))
      return nullptr;
    const auto found = std::ranges::find_if(table.pairs, [](const TableText::Pair& pair) {
      return find_word(kNames<Trigger>, pair.key).has_value();
    });
    return found == table.pairs.end() ? nullptr : &*found;
  }

  // The author's text, updated with the values of `table`. If a repeated step has become several
  // tables, only the first keeps the comments.
  static std::string merged(WrittenTable& own, const TableText& table) {
    const bool is_copy = std::exchange(own.is_used, true);
    const auto text_of_statement = [&](const Statement& each) {
      return is_copy && !each.name().starts_with('[') ? each.code + '\n' : each.text();
    };
    std::string text = is_copy ? '\n' + own.header.code + '\n' : own.header.text();
    if (table.header.empty()) text.clear();
    std::string inner_tables;  // TOML requires inner tables to follow all plain keys
    std::set<std::string> written_keys;
    for (Statement key : own.keys) {
      const std::string name = key_of(key);
      const TableText::Pair* const before = own.meaning ? own.meaning->find(name) : nullptr;
      const TableText::Pair* after = table.find(name);
      const bool is_same = before && after ? before->value == after->value : before == after;
      if (!is_same && after == nullptr) after = new_trigger(name, table);
      const bool is_new = written_keys.insert(after ? after->key : name).second;
      if (!is_same && (after == nullptr || !is_new)) continue;
      if (!is_new && find_word(kNames<Trigger>, name) && !name.starts_with("on_")) continue;
      if (!is_same && (key.name().starts_with('[') || after->key != name)) key.comment.clear();
      if (!is_same) key.code = after->key + " = " + after->value;
      (key.name().starts_with('[') ? inner_tables : text) += text_of_statement(key);
    }
    for (const TableText::Pair& pair : table.pairs) {
      std::string name = pair.key;
      std::erase(name, '"');
      if (!pair.is_implied && !written_keys.contains(name))
        text += pair.key + " = " + pair.value + '\n';
    }
    return text + inner_tables;
  }

  // The first element holds the top-level keys, which have no header.
  std::vector<WrittenTable> written_ = std::vector<WrittenTable>(1);
  bool is_in_inner_table_ = false;
  std::string last_comments_;
};

// Estimates the size from one step of each line of the file, because the rounds of a repeated step
// are about equal in size.
bool is_too_long_to_write(const Scenario& scenario) {
  const std::size_t frame = serialize_scenario(Scenario()).size();
  std::map<std::uint32_t, std::size_t> size_of_line;
  std::size_t bytes = 0;
  for (const Step& step : scenario.steps) {
    if (step.line.value == 0) continue;
    const auto [known, is_new] = size_of_line.try_emplace(step.line.value);
    if (is_new) {
      Scenario one;
      one.steps = {step};
      known->second = serialize_scenario(one).size() - frame;
    }
    bytes += known->second;
  }
  return bytes > bounds::kTextBytes;
}

}  // namespace

std::string rewrite_scenario(const Scenario& changed) {
  if (!changed.source.value) return serialize_scenario(changed);
  const Result<Scenario> original = parse_scenario(*changed.source.value, "source");
  VESPER_CHECK(original.ok());
  const std::string text =
      Rewriter(*changed.source.value, original.value()).write(tables_of(changed));
  const Result<Scenario> read = parse_scenario(text, "rewritten");
  return read.ok() && read.value() == changed ? text : serialize_scenario(changed);
}

std::string replayable_text(const Scenario& fixed) {
  if (!fixed.source.value) return rewrite_scenario(fixed);
  if (!is_too_long_to_write(fixed)) {
    std::string text = rewrite_scenario(fixed);
    if (parse_scenario(text, "rewritten").ok()) return text;
  }
  Scenario whole = parse_scenario(*fixed.source.value, "source").value();
  whole.seed = fixed.seed;
  whole.description = fixed.description;
  whole.written_by = fixed.written_by;
  whole.call_faults = fixed.call_faults;
  return rewrite_scenario(whole);
}

std::size_t count_content_lines(std::string_view text) {
  std::size_t count = 0;
  for (const Statement& each : StatementReader(text).read_all()) {
    if (!each.code.empty())
      count += 1 + static_cast<std::size_t>(std::ranges::count(each.code, '\n'));
  }
  return count;
}

}  // namespace vesper::sim
