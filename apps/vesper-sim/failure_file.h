// Chooses the file in which a failing scenario is saved, so that no failure overwrites another.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace vesper::app {

// "STEM_SEED", where STEM is the name of the scenario's file without its folder and extension.
std::string failure_stem(const std::string& scenario_file, std::uint64_t seed);

// The first of BASE.toml, BASE-2.toml, BASE-3.toml... that does not exist, and has no picture
// beside it. `base` may begin with a folder. If the file's `text` is known, a file that already has
// exactly this text is used again, so that a repeated hunt leaves no copies.
std::string failure_file(const std::string& base,
                         std::optional<std::string_view> text = std::nullopt);

}  // namespace vesper::app
