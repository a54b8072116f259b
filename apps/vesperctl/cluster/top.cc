#include "apps/vesperctl/cluster/top.h"

#include <fmt/format.h>

#include <algorithm>

#include "apps/vesperctl/client/cluster_client.h"
#include "apps/vesperctl/commands.h"
#include "apps/vesperctl/keys/request.h"
#include "net/json/fields.h"

namespace vesper::ctl {

namespace {

using net::JsonFields;

// Prints the reply of GET /top as tables. The node has already made all names safe to print.
class TopTables {
 public:
  TopTables(JsonFields top, std::size_t rows) : top_(top), rows_(rows) {}

  void print() const {
    for (const JsonFields member : top_.list("missing")) {
      const std::string name = member.text("name");
      fmt::print("n{:.0f}{} {}: its clients are not counted\n\n", member.number("id"),
                 name.empty() ? "" : " (" + name + ")", member.text("why"));
    }
    print_clients();
    fmt::print("\nBusiest prefixes\n{}  prefix\n", kRateHeads);
    for (const JsonFields row : first_of(top_, "prefixes"))
      fmt::print("{}  {}\n", rates(row), prefix(row));
    print_room();
  }

 private:
  static constexpr std::string_view kRateHeads = " work requests/s     keys/s    bytes/s";

  void print_clients() const {
    const auto rows = first_of(top_, "clients");
    std::size_t width = 0;
    for (const JsonFields row : rows) width = std::max(width, client(row).size());
    fmt::print("Busiest clients\n{}  {:<{}}  mostly\n", kRateHeads, "client", width);
    for (const JsonFields row : rows) {
      fmt::print("{}  {:<{}}  {} {}\n", rates(row), client(row), width, row.text("operation"),
                 row.text("prefix"));
    }
    if (rows.empty()) fmt::print("no recent requests\n");
  }

  void print_room() const {
    fmt::print("\nLargest prefixes\n room       keys       size    history  prefix\n");
    if (top_["room"].IsNull()) return fmt::print("not measured yet: give a longer --timeout\n");
    const JsonFields room(top_["room"]);
    const auto all = [](JsonFields of) { return of.number("bytes") + of.number("history_bytes"); };
    for (const JsonFields row : first_of(room, "prefixes")) {
      fmt::print("{} {:>10.0f} {:>10} {:>10}  {}\n",
                 share(all(row), all(JsonFields(room["total"]))), row.number("keys"),
                 size(row.number("bytes")), size(row.number("history_bytes")), prefix(row));
    }
  }

  std::span<const rapidjson::Value> first_of(JsonFields parent, const char* list) const {
    const auto all = parent.list(list);
    return all.first(std::min(all.size(), rows_));
  }
  std::string rates(JsonFields row) const {
    return fmt::format("{} {:>10.1f} {:>10.1f} {:>10}",
                       share(row.number("work"), JsonFields(top_["total"]).number("work")),
                       row.number("requests"), row.number("keys"), size(row.number("bytes")));
  }
  static std::string client(JsonFields row) {
    const std::string user = row.text("user");
    return (user.empty() ? "" : user + " at ") + row.text("address") +
           (row["one_connection"].IsTrue() ? "" : " (several connections)");
  }
  static std::string prefix(JsonFields row) {
    return row.text("prefix").empty() ? "(no prefix)" : row.text("prefix");
  }
  static std::string share(double part, double whole) {
    return fmt::format("{:>4.0f}%", whole > 0 ? 100 * part / whole : 0);
  }
  static std::string size(double bytes) {
    if (bytes < 1024) return fmt::format("{:.0f} B", bytes);
    for (const char* const unit : {"KiB", "MiB"}) {
      bytes /= 1024;
      if (bytes < 1024) return fmt::format("{:.1f} {}", bytes, unit);
    }
    return fmt::format("{:.1f} GiB", bytes / 1024);
  }

  const JsonFields top_;
  const std::size_t rows_;
};

int fail_without_top(const std::string& address, const Reply& reply) {
  if (reply.delivery != Delivery::kAnswered) {
    return unreachable("no node answers at " + address + ": ask another member");
  }
  std::string why = text_of(reply.body, "error");
  if (why.empty()) why = "it cannot answer now: check with vesperctl doctor";
  if (reply.is_denied()) why += "; top needs the role root: give --user or --cert";
  if (reply.status == 404) why += "; top needs the HTTP API of a member";
  return fail(address + ": " + why);
}

}  // namespace

int run_top(const TopOptions& options) {
  ClusterClient client(options.address, options.timeout);
  while (true) {
    const Reply reply = client.send("GET", "/top", "");
    if (!reply.is_success) return fail_without_top(options.address, reply);
    const rapidjson::Document parsed = net::parse_json(reply.body);
    const JsonFields top(parsed);
    if (top["room"].IsNull() && client.pause()) continue;
    options.json ? fmt::print("{}\n", reply.body) : TopTables(top, options.rows).print();
    return kSuccess;
  }
}

}  // namespace vesper::ctl
