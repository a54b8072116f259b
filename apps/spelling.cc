#include "apps/spelling.h"

#include <algorithm>

#include "core/base/text.h"

namespace vesper::app {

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
