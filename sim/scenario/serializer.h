// Writes a scenario as the text of a file, for example one that the random search has drawn. Only
// values that differ from the defaults are written.
#pragma once

#include <string>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vesper::sim {

// One table of a scenario file.
struct TableText {
  struct Pair {
    std::string key;
    std::string value;        // as TOML
    bool is_implied = false;  // the file would mean the same without it
    bool operator==(const Pair&) const = default;
  };
  std::string header;      // such as "[[step]]"; empty: the top level
  std::uint32_t line = 0;  // in the scenario's own file, if the scenario knows it
  std::vector<Pair> pairs;

  // nullptr: the key has its default.
  const Pair* find(std::string_view key) const;
};
std::vector<TableText> tables_of(const Scenario& scenario);
std::string join_tables(const std::vector<TableText>& tables);
// The text as a TOML string.
std::string toml_string(std::string_view text);

// Ensures: parse_scenario of the text gives an equal scenario. Requires: the scenario has a name.
std::string serialize_scenario(const Scenario& scenario);
// As the value of `expect`, or "success" if it has no part.
std::string format_answer(const AnswerSpec& answer);

}  // namespace vesper::sim
