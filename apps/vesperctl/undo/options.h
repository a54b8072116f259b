// The commands history and undo (apps/manual/UNDO.md).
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

// A revision of 0 was not given.
struct HistoryOptions : PastOptions {
  std::string source;  // an address, or a backup
  std::int64_t from = 0;
  std::int64_t until = 0;
};
int run_history(const HistoryOptions& options);

struct UndoOptions : PastOptions {
  std::vector<std::string> members;
  std::string backup;         // empty: the old values come from the cluster
  std::int64_t revision = 0;  // the only one to take back
  std::int64_t to = 0;
  std::int64_t until = 0;  // later changes are kept
  bool drops_ended_leases = false;
  bool includes_locks = false;
  bool is_confirmed = false;
  bool is_dry_run = false;
};
int run_undo(const UndoOptions& options);

}  // namespace vesper::ctl
