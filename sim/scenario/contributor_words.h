// Says which words of the scenario language serve only vesper's own tests. They work in any
// scenario, but the manual, the lists in error messages and `vesper-sim words` leave them out.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

namespace vesper::sim {

// The sections that are no table of a scenario.
inline constexpr const char* kActionWords = "actions";
inline constexpr const char* kQuantityWords = "quantities";

// By section, such as "[cluster]".
const std::map<std::string, std::set<std::string>>& contributor_words();
bool is_for_contributors(std::string_view section, std::string_view word);
// "a, b, c": those of `words` that are not for contributors.
std::string list_for_users(std::string_view section, std::span<const std::string> words);

}  // namespace vesper::sim
