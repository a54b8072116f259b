// The page of a picture: page.html, which the build turns into C++ (sim/picture/embed.py).
#pragma once

#include <string>
#include <string_view>

namespace vesper::sim {

// page.html, with the data in its place.
std::string page_with(std::string_view data);

}  // namespace vesper::sim
