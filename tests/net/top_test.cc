#include <doctest/doctest.h>
#include <fmt/format.h>

#include "net/api/top/load.h"
#include "net/api/top/prefix.h"
#include "net/api/top/room.h"

namespace vesper::net::top {

namespace {

const LoopTime kMeterStart = LoopTime() + std::chrono::hours(1);

FinishedCall range_from(int port, std::string_view user = {}) {
  return {
      .method = "Range",
      .address = {{10, 0, 0, 1}, static_cast<std::uint16_t>(port), ClientAddress::Family::kIpv4},
      .user = user};
}

void put_into(kv::Table& table, const std::string& key, std::size_t bytes) {
  const kv::Revision next = table.revision() + 1;
  const std::string value(bytes, 'v');
  table.add(table.tree().find(key), kv::Record({key, value, kv::Form::kText, next, next, 1}));
  table.commit();
}

}  // namespace

TEST_SUITE_BEGIN("top");

TEST_CASE("keys of one kind have one prefix") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"/registry/pods/default/web-1", "/registry/pods/"},
      {"/registry/pods/", "/registry/pods/"},
      {"/registry/health", "/registry/"},
      {"/registry/cert-manager.io/orders/shop/a", "/registry/cert-manager.io/orders/"},
      {"/service/main/members/first/state", "/service/main/members/"},
      {"/my-app/v1/k8s/x", "/my-app/v1/k8s/"},
      {"/users/4711/profile", "/users/"},
      {"/jobs/f81d4fae-7dec-11d0-a765-00a0c91e6bf6/state", "/jobs/"},
      {"/jobs/deadbeef/state", "/jobs/"},
      {"/{shop}/cart (old)/a", "/{shop}/cart (old)/"},
      {"/tenant42/a", "/tenant"},
      {"session:Zx81kQpw7:data", "session:"},
      {"lock-orders-east", "lock-"},
      {"key000123", "key"},
      {"k7", "k"},
      {"leader", "leader"},
      {"größe/a", "größe/"},
      {"f81d4fae7dec", ""},
      {"t/\xff\xfe/a", "t/"},
      {"row\x01\x02", "row"},
      {"", ""},
      {std::string(1000, 'x'), std::string(kPrefixBytes, 'x')}};
  for (const auto& each : cases) CHECK(std::string(prefix_of(each.first)) == each.second);
}

TEST_CASE("a scanner stays first in a flood of long names") {
  LoadMeter meter(kMeterStart);
  for (int i = 0; i < 20'000; ++i) {
    const std::string name = std::to_string(i) + std::string(1000, '\x1b');
    meter.count(range_from(2 + i, name), "/registry/" + std::to_string(i) + "/", {1, 1},
                kMeterStart);
    if (i % 1000 == 0) meter.count(range_from(1), "/big/", {1, 500}, kMeterStart);
  }
  const Report report = meter.report(NodeId(0), kMeterStart);
  REQUIRE(report.clients.size() == kReportRows);
  CHECK(report.clients[0].address == "10.0.0.1:1");
  CHECK(report.clients[1].user.size() < 5 * kShownBytes);
  CHECK(report.prefixes[0].prefix == "/big/");
  CHECK(report.prefixes[0].rates.keys == 10'000);
  CHECK(report.total.requests == 20'020);
}

TEST_CASE("load is a rate, and is forgotten after two periods") {
  for (const bool is_asked_between : {false, true}) {
    LoadMeter meter(kMeterStart);
    meter.count(range_from(1), "a", {1, 600}, kMeterStart);
    const auto after = [&](int seconds) {
      return meter.report(NodeId(0), kMeterStart + std::chrono::seconds(seconds));
    };
    if (is_asked_between) CHECK(after(20).clients.at(0).rates.keys == 30);
    CHECK(after(30).clients.empty());
  }
}

TEST_CASE("room is measured in slices, and only on demand") {
  kv::Table table;
  for (std::uint64_t i = 0; i < 3 * RoomMeter::kSliceRecords; ++i)
    put_into(table, fmt::format("/registry/{}/a", i), 1);
  for (int i = 0; i < 1000; ++i) put_into(table, "/hot/a", 100);
  RoomMeter meter;
  CHECK(meter.next_slice() == kNever);
  int slices = 0;
  LoopTime now = kMeterStart;
  for (; meter.ask(now) == nullptr; ++slices) {
    put_into(table, fmt::format("/written/{}", slices), 1);
    now = meter.next_slice();
    meter.take_slice(table, now);
  }
  CHECK(slices == 4);
  const Room& room = *meter.ask(now);
  CHECK(room.total.bytes == table.live_memory());
  CHECK(room.prefixes.size() <= 512);
  CHECK(room.prefixes.at(0).prefix == "/hot/");
  CHECK(room.prefixes.at(0).history_bytes == table.history_memory());
  CHECK(meter.next_slice() == kNever);
  CHECK(meter.ask(now + std::chrono::minutes(1)) == nullptr);
}

TEST_SUITE_END();

}  // namespace vesper::net::top
