// How operators see one value of an enumeration of reasons.
#pragma once

namespace vesper {

struct Reason {
  const char* label;  // of a metric
  const char* text;   // a clause for logs and probes
};

}  // namespace vesper
