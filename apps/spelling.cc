#include "apps/spelling.h"

#include <algorithm>

#include "core/base/text.h"

namespace vesper::app {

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
  return "unknown option '" + escape_unprintable(name) + "'" + suggestion(name, known);
}

}  // namespace vesper::app
