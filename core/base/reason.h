// The metric label and the log text for one reason, such as why a request was refused.
#pragma once

namespace vesper {

struct Reason {
  const char* label;  // of a metric
  const char* text;   // a clause for logs and probes
};

}  // namespace vesper
