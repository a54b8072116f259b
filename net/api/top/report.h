// The load of one member or of all, as rows of text and rates, and its form in JSON.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/base/json_object.h"

namespace vesper::net::top {

// In each list of a reply.
inline constexpr std::size_t kReportRows = 100;

// Among clients without a port, requests with so much work have their own row.
inline constexpr std::uint64_t kHeavyWork = 100;

// Per second.
struct Rates {
  double requests = 0;
  double keys = 0;
  double bytes = 0;

  // A request, a key and a KiB count the same.
  double work() const;
  void add(const Rates& other);
};

struct ClientLoad {
  std::string user;
  std::string address;    // without a port if it has used several connections
  std::string operation;  // these two make most of its work
  std::string prefix;
  Rates rates;
  std::set<std::uint64_t> members;
  bool has_port = false;
};

struct PrefixLoad {
  std::string prefix;
  Rates rates;
};

struct Report {
  Rates total;
  std::vector<ClientLoad> clients;
  std::vector<PrefixLoad> prefixes;

  // Joins the rows with the same name, and keeps the busiest, in order.
  void rank();
  void write(JsonObject& json) const;
  // Adds what a member has written. False: it is something else, and nothing was added.
  bool add_written(std::string_view json);
};

// Any bytes as text that is safe in a terminal, escaped and cut as in the log.
inline constexpr std::size_t kShownBytes = 128;
std::string as_shown(std::string_view bytes);

}  // namespace vesper::net::top
