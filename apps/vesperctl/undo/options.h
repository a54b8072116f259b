// The options and entry points of `vesperctl history` and `vesperctl undo`
// (apps/manual/operate/undo.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace vesper::ctl {

// The exit status if a command has done all that it can, but less than was asked.
inline constexpr int kIncomplete = 4;

struct PastOptions {
  std::string key;
  bool is_prefix = false;
  bool keys_only = false;
  bool json = false;
  bool skips_hash = false;
  std::chrono::milliseconds timeout{30'000};
};

// In the structs below, a revision of 0 means that the user has not given that option.
struct HistoryOptions : PastOptions {
  std::string source;  // an address, or a backup
  std::int64_t from = 0;
  std::int64_t until = 0;
};
int run_history(const HistoryOptions& options);

struct UndoOptions : PastOptions {
  std::vector<std::string> members;
  std::string backup;         // empty: the old values come from the cluster
  std::string from_cluster;   // whose backup the user expects; empty: the cluster's own
  std::int64_t revision = 0;  // --rev: the single revision to undo
  std::int64_t to = 0;
  std::int64_t until = 0;  // --until-rev: changes after this revision are kept
  bool drops_ended_leases = false;
  bool includes_locks = false;
  bool is_confirmed = false;
  bool is_dry_run = false;
};
int run_undo(const UndoOptions& options);

}  // namespace vesper::ctl
