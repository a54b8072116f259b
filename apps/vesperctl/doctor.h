// What vesperctl doctor finds. It only looks, and changes nothing.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"

namespace vesper::ctl {

struct Finding {
  std::string problem;  // what is wrong, and where
  std::string remedy;
};
struct Diagnosis {
  std::string subject;             // what was looked at
  std::vector<Finding> findings;   // the most urgent first
  std::vector<std::string> notes;  // worth knowing, but not problems
};

// Errors: kUnavailable, if the node at this address does not answer.
Result<Diagnosis> examine_cluster(const std::string& address);
Diagnosis examine_directory(const std::string& path);

// Nothing if there is room for the next snapshots beside the old one. `whose`: for the sentence.
void check_room(const std::string& whose, std::uint64_t free_bytes, std::uint64_t snapshot_bytes,
                std::vector<Finding>& findings);

}  // namespace vesper::ctl
