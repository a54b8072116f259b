// What `--version` prints. The build writes the commit into version.cc.in, so that a new commit
// compiles only that file again.
#pragma once

#include <string>

namespace vesper::app {

// Three lines: the program and its release, the commit, and the formats. No last newline.
std::string version_text(const std::string& program);

}  // namespace vesper::app
