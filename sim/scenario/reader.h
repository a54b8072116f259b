// The strict part of the parser. It reads one table at a time and reports every unknown key. Only
// the first problem counts. Reading continues with defaults, so callers do not have to check for
// errors after each key.
#pragma once

#include <toml++/toml.h>

#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "sim/scenario/scenario.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

// Keeps the first problem with its position.
class Problems {
 public:
  explicit Problems(std::string_view file) : file_(file) {}
  void report(const toml::source_region& where, std::string_view what);
  std::string located(const toml::source_region& where, std::string_view what) const;
  bool any() const { return !first_.empty(); }
  const std::string& first() const { return first_; }

 private:
  std::string file_;
  std::string first_;
};

class TableReader {
 public:
  // `name` is the table's name in problems: "[cluster]".
  TableReader(const toml::table& table, std::string name, Problems& problems)
      : table_(table), name_(std::move(name)), problems_(problems) {}

  // The value of a key, or nullptr if there is none. The key now counts as known.
  const toml::node* take(std::string_view key);
  bool has(std::string_view key) const { return table_.contains(key); }
  void problem(std::string_view what) {
    problems_.report(table_.source(), name_ + ": " + std::string(what));
  }
  void problem_at(std::string_view key, std::string_view what);
  // Reports every unknown key and lists the known ones. `of` follows the key's name in the message.
  void finish(std::string_view of = {});

  // Reads the key into the member, if it is there.
  template <class T>
  void field(std::string_view key, T& member) {
    if (const toml::node* node = take(key)) read(*node, key, member);
  }

  // For the `keys` of an inner table.
  void needs(std::string_view key, auto& member) {
    if (!has(key)) problem("expected the key \"" + std::string(key) + '"');
    field(key, member);
  }
  void may(std::string_view key, auto& member) { field(key, member); }

  void read(const toml::node& node, std::string_view key, std::string& out);
  void read(const toml::node& node, std::string_view key, bool& out);
  void read(const toml::node& node, std::string_view key, std::uint64_t& out);
  void read(const toml::node& node, std::string_view key, Duration& out);
  void read(const toml::node& node, std::string_view key, Span& out);
  void read(const toml::node& node, std::string_view key, Parts& out);
  void read(const toml::node& node, std::string_view key, Rate& out);
  void read(const toml::node& node, std::string_view key, Size& out);
  void read(const toml::node& node, std::string_view key, Bandwidth& out);
  void read(const toml::node& node, std::string_view key, Drift& out);
  void read(const toml::node& node, std::string_view key, DelaySpec& out);
  void read(const toml::node& node, std::string_view key, BurstSpec& out);
  void read(const toml::node& node, std::string_view key, ClientTurns& out);
  void read(const toml::node& node, std::string_view key, Selector& out);
  void read(const toml::node& node, std::string_view key, std::vector<Selector>& out);
  void read(const toml::node& node, std::string_view key, std::vector<std::vector<Selector>>& out);
  void read(const toml::node& node, std::string_view key, std::vector<PartitionShape>& out);
  void read(const toml::node& node, std::string_view key, Condition& out);
  void read(const toml::node& node, std::string_view key, Deadlines& out);
  void read(const toml::node& node, std::string_view key, std::vector<std::uint64_t>& out);
  void read(const toml::node& node, std::string_view key, std::vector<FrameSpan>& out);
  void read(const toml::node& node, std::string_view key, std::vector<std::string>& out);
  void read(const toml::node& node, std::string_view key, std::map<std::string, std::string>& out);
  void read(const toml::node& node, std::string_view key, verbs::Name& out);
  void read(const toml::node& node, std::string_view key, verbs::Revision& out);
  void read(const toml::node& node, std::string_view key, std::vector<verbs::Compare>& out);
  void read(const toml::node& node, std::string_view key, verbs::Branch& out);
  void read(const toml::node& node, std::string_view key, AnswerSpec& out);
  // A node's own name, "n3".
  void read_node_id(const toml::node& node, std::string_view key, std::uint32_t& out);

  template <class Enum>
  requires std::is_enum_v<Enum>
  void read(const toml::node& node, std::string_view key, Enum& out) {
    out = static_cast<Enum>(read_word(node, key, kNames<Enum>));
  }
  template <class T>
  void read(const toml::node& node, std::string_view key, std::optional<T>& out) {
    read(node, key, out.emplace());
  }
  template <class T>
  void read(const toml::node& node, std::string_view key, Range<T>& out) {
    const toml::array* array = node.as_array();
    if (array == nullptr) {
      read(node, key, out.low);
      out.high = out.low;
      return;
    }
    if (array->size() != 2) return wanted(node, key, "a value or a range [low, high]");
    read((*array)[0], key, out.low);
    read((*array)[1], key, out.high);
    if (out.high < out.low) wanted(node, key, "a range [low, high] with low <= high");
    if constexpr (std::is_same_v<T, Size> || std::is_same_v<T, Bandwidth>) {
      if (out.low == T()) wanted(node, key, "a range that begins above 0, which sets no limit");
    }
  }

 private:
  // Reads and checks the whole table.
  template <class Spec>
  void read_all(Spec& out);
  // A reader for each table of a list.
  std::vector<TableReader> tables(const toml::node& node, std::string_view key,
                                  std::string_view example);
  // False: it is not a text that `parse` accepts.
  bool read_text(const toml::node& node, std::string_view key, const char* what, auto parse,
                 auto& out);
  // Returns the place of the word in the list.
  std::size_t read_word(const toml::node& node, std::string_view key,
                        std::span<const std::string_view> words);
  void wanted(const toml::node& node, std::string_view key, std::string_view what);
  void wrong(const toml::node& node, std::string_view key, const Error& error);

  bool has_asked(std::string_view key) const;

  const toml::table& table_;
  std::string name_;
  Problems& problems_;
  std::vector<std::string> asked_;  // known keys
};

}  // namespace vesper::sim
