#include "net/api/top/report.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "core/store/work.h"
#include "net/json/fields.h"
#include "net/json/json.h"
#include "net/log/quoted.h"

namespace vesper::net::top {

namespace {

// The key by which rows are merged. A row without a port covers several connections, so its key
// also includes the operation, the prefix, and whether the requests are heavy (kHeavyWork).
auto row_name(const ClientLoad& row) {
  const bool is_heavy = !row.has_port && row.rates.work() >= kHeavyWork * row.rates.requests;
  return std::tuple(row.user, row.address, is_heavy,
                    row.has_port ? "" : row.operation + row.prefix);
}

std::string row_name(const PrefixLoad& row) {
  return row.prefix;
}

template <class Row>
void rank_rows(std::vector<Row>& rows) {
  const auto work = [](const Row& row) { return row.rates.work(); };
  std::ranges::sort(rows, std::greater(), work);  // a merged row keeps its busiest row's texts
  std::map<decltype(row_name(rows[0])), std::size_t> places;
  std::vector<Row> joined;
  for (Row& row : rows) {
    const auto [place, is_new] = places.emplace(row_name(row), joined.size());
    if (is_new) {
      joined.push_back(std::move(row));
    } else {
      joined[place->second].rates.add(row.rates);
      if constexpr (requires { row.members; }) joined[place->second].members.merge(row.members);
    }
  }
  std::ranges::sort(joined, std::greater(), work);
  joined.resize(std::min(joined.size(), kReportRows));
  rows = std::move(joined);
}

void end_with_rates(JsonObject& json, const Rates& rates) {
  json.add("work", with_decimals(rates.work(), 3));
  json.add("requests", with_decimals(rates.requests, 3));
  json.add("keys", with_decimals(rates.keys, 3)).add("bytes", with_decimals(rates.bytes, 3)).end();
}

Rates rates_in(JsonFields row) {
  return {row.number("requests"), row.number("keys"), row.number("bytes")};
}

}  // namespace

double Rates::work() const {
  return requests + keys + bytes / kv::Work::kBytesOfKey;
}

void Rates::add(const Rates& other) {
  requests += other.requests;
  keys += other.keys;
  bytes += other.bytes;
}

void Report::rank() {
  rank_rows(clients);
  rank_rows(prefixes);
}

void Report::write(JsonObject& json) const {
  end_with_rates(json.object("total"), total);
  json.array("clients");
  for (const ClientLoad& row : clients) {
    json.object().add("user", null_if_empty(row.user)).add("address", row.address);
    json.add("one_connection", row.has_port).add("members", row.members);
    end_with_rates(json.add("operation", row.operation).add("prefix", row.prefix), row.rates);
  }
  json.end().array("prefixes");
  for (const PrefixLoad& row : prefixes)
    end_with_rates(json.object().add("prefix", row.prefix), row.rates);
  json.end();
}

bool Report::add_written(std::string_view json) {
  const rapidjson::Document parsed = parse_json(json);
  const JsonFields all(parsed);
  if (parsed.HasParseError() || !all["total"].IsObject()) return false;
  total.add(rates_in(JsonFields(all["total"])));
  for (const JsonFields row : all.list("clients")) {
    clients.push_back({row.text("user"), row.text("address"), row.text("operation"),
                       row.text("prefix"), rates_in(row)});
    clients.back().has_port = row["one_connection"].IsTrue();
    for (const rapidjson::Value& id : row.list("members")) {
      if (id.IsUint64()) clients.back().members.insert(id.GetUint64());
    }
  }
  for (const rapidjson::Value& each : all.list("prefixes"))
    prefixes.push_back({JsonFields(each).text("prefix"), rates_in(JsonFields(each))});
  return true;
}

std::string as_shown(std::string_view bytes) {
  std::string text;
  JsonReader(quoted_for_log(bytes, kShownBytes)).string(text);
  return text;
}

}  // namespace vesper::net::top
