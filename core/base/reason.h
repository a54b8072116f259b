// The metric label and the log text for one reason, such as why a request was refused.
#pragma once

namespace vesper {

struct Reason {
  const char* label;  // the value of a metric's label
  const char* text;   // a clause that states the reason in a message
};

}  // namespace vesper
