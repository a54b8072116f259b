// Holds the report of GET /top: the load on one member or on the whole cluster, by client and by
// key prefix. Also converts the report to and from JSON.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "core/base/json_object.h"

namespace vesper::net::top {

// The maximum number of rows in each list of a report.
inline constexpr std::size_t kReportRows = 100;

// A request is heavy if its work (Rates::work) is at least this much. Where rows cover several
// connections, heavy and light requests get separate rows.
inline constexpr std::uint64_t kHeavyWork = 100;

// Each field is an amount per second.
struct Rates {
  double requests = 0;
  double keys = 0;
  double bytes = 0;

  // One figure for the load: each request, each key and each KiB counts as 1.
  double work() const;
  void add(const Rates& other);
};

struct ClientLoad {
  std::string user;
  std::string address;    // has no port if the row covers several connections
  std::string operation;  // `operation` on `prefix` causes most of this client's work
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

  // Merges the rows of the same client or prefix, and keeps the kReportRows busiest, busiest first.
  void rank();
  void write(JsonObject& json) const;
  // Adds a report that another member has made with write(). False: `json` is not such a report,
  // and nothing was added.
  bool add_written(std::string_view json);
};

// as_shown() makes arbitrary bytes safe for a terminal: it escapes them as the log does, and shows
// at most kShownBytes of them.
inline constexpr std::size_t kShownBytes = 128;
std::string as_shown(std::string_view bytes);

}  // namespace vesper::net::top
