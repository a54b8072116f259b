// The page at /, from page.html.
#pragma once

namespace vesper::net {

extern const char* const kClusterPage;

}  // namespace vesper::net
