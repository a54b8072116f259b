// What vesperctl doctor finds. It only looks, and changes nothing.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "apps/vesperctl/steps.h"
#include "core/base/result.h"

namespace vesper::ctl {

struct DoctorOptions {
  std::string place;  // an address, or a data directory
  std::string wal_directory;
  std::chrono::milliseconds timeout{2000};  // for each answer of a node
  bool json = false;
};
int run_doctor(const DoctorOptions& options);

struct Finding {
  std::string problem;  // what is wrong, and where
  Steps remedy;
};
struct Diagnosis {
  std::string subject;             // what was looked at
  std::vector<Finding> findings;   // the most urgent first
  std::vector<std::string> notes;  // worth knowing, but not problems
};

// Errors: kUnavailable, if the node at this address does not answer.
Result<Diagnosis> examine_cluster(const std::string& address, std::chrono::milliseconds timeout);
Diagnosis examine_directory(const std::string& path, const std::string& wal_directory);

// What to do about a disk that has no room for the next snapshot.
Steps how_to_make_room();

// The words that a remedy's commands get, already quoted for a shell. Each may be a placeholder.
struct ForkPlaces {
  std::string cluster;    // an address of the running cluster
  std::string directory;  // of the member that has stopped
  std::string nodes;      // how many
};
Steps how_to_settle_fork(const ForkPlaces& at);

std::string rounded_size(std::uint64_t bytes);
// A note on a folder `retired-*`. `name` is for the sentence, and `path` for the command.
std::string describe_retired_folder(const std::string& name, const std::string& path,
                                    std::uint64_t bytes);

// Nothing if there is room for another snapshot beside the old one. `whose`: for the sentence.
void check_room(const std::string& whose, std::uint64_t free_bytes, std::uint64_t snapshot_bytes,
                std::vector<Finding>& findings);

}  // namespace vesper::ctl
