// vesperctl top: the busiest clients and prefixes, and the prefixes that take the most room.
#pragma once

#include <chrono>
#include <string>

namespace vesper::ctl {

struct TopOptions {
  std::string address;
  std::size_t rows = 10;
  bool json = false;
  std::chrono::milliseconds timeout{30'000};
};
int run_top(const TopOptions& options);

}  // namespace vesper::ctl
