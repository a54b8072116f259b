// Chooses the file in which a failing scenario is saved, so that no failure overwrites another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vesper::app {

// "STEM_SEED", where STEM is the name of the scenario's file without its folder and extension.
std::string failure_stem(const std::string& scenario_file, std::uint64_t seed);

// Returns the first of BASE.toml, BASE-2.toml, BASE-3.toml... for which neither the file nor its
// picture (.html) exists. `base` may begin with a folder. If `text` is given, an existing file with
// exactly this text is reused, so that a repeated hunt creates no duplicates.
std::string failure_file(const std::string& base,
                         std::optional<std::string_view> text = std::nullopt);

}  // namespace vesper::app
