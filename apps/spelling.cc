#include "apps/spelling.h"

#include <algorithm>

#include "core/base/text.h"

namespace vesper::app {

namespace {

constexpr std::size_t kNameBytesMax = 100;

std::string bare_name(std::string_view word) {
  return ascii_lower_case(word.substr(std::min(word.find_first_not_of('-'), word.size())));
}

// Counts insertions, deletions, substitutions, and swaps of two neighbours.
std::size_t edit_distance(const std::string& a, const std::string& b) {
  std::vector cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      cost[i][j] = i + j;
      if (i == 0 || j == 0) continue;
      cost[i][j] = std::min({cost[i - 1][j] + 1, cost[i][j - 1] + 1,
                             cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0U : 1U)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost.back().back();
}

bool abbreviates(const std::string& part, const std::string& whole) {
  return part.size() >= 3 && whole.starts_with(part);
}

}  // namespace

std::string escape_typed(std::string_view typed) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string escaped;
  for (const char letter : typed) {
    const auto byte = static_cast<unsigned char>(letter);
    if (byte >= ' ' && byte <= '~') {
      escaped += letter;
    } else {
      escaped += {'\\', 'x', kDigits[byte / 16U], kDigits[byte % 16U]};
    }
  }
  return escaped;
}

std::string suggestion(std::string_view typed, const std::vector<std::string>& known) {
  const std::string word = bare_name(typed);
  if (word.size() < 2 || word.size() > kNameBytesMax) return {};
  const std::size_t edits_max = std::clamp<std::size_t>(word.size() / 3, 1, 3);
  std::size_t least = kNameBytesMax;
  std::string nearest;
  for (const std::string& each : known) {
    const std::string name = bare_name(each);
    const std::size_t edits = edit_distance(word, name);
    const bool is_near = edits <= edits_max || abbreviates(word, name) || abbreviates(name, word);
    if (!is_near || edits >= least) continue;
    least = edits;
    nearest = each;
  }
  return nearest.empty() ? "" : "; did you mean '" + nearest + "'?";
}

bool looks_like_option(std::string_view word) {
  return word.size() > 1 && word[0] == '-' && word != "--" && (word[1] < '0' || word[1] > '9');
}

std::string unknown_option(std::string_view word, std::vector<std::string> known,
                           const MisplacedOptions& misplaced) {
  const std::string name(word.substr(0, word.find('=')));
  if (misplaced.contains(name)) return name + ' ' + misplaced.at(name);
  if (std::find(known.begin(), known.end(), name) != known.end())
    return name + " is not allowed in this position";
  for (const auto& [other, advice] : misplaced) known.push_back(other);
  return "unknown option '" + escape_typed(name) + "'" + suggestion(name, known);
}

}  // namespace vesper::app
