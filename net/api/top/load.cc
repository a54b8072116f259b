#include "net/api/top/load.h"

#include "core/base/hash.h"
#include "core/store/work.h"
#include "net/api/top/prefix.h"

namespace vesper::net::top {

namespace {

// A connection that is opened for a single call makes up to this many requests: a login, the call,
// and perhaps a retry.
constexpr std::uint32_t kRequestsOfOneCall = 3;
constexpr std::uint64_t kHeavyRequest = kHeavyWork * kv::Work::kBytesOfKey;

}  // namespace

std::uint64_t Usage::weight() const {
  return (requests + keys) * kv::Work::kBytesOfKey + bytes;
}

void Usage::add(const Usage& other) {
  requests += other.requests;
  keys += other.keys;
  bytes += other.bytes;
}

Rates Usage::per(double seconds) const {
  const auto rate = [=](std::uint64_t sum) { return static_cast<double>(sum) / seconds; };
  return {rate(requests), rate(keys), rate(bytes)};
}

void LoadMeter::advance(LoopTime now) {
  if (now < period_ends_) return;
  const auto idle_periods = (now - period_ends_) / kPeriod;
  previous_ = std::exchange(current_, {});
  if (idle_periods > 0) previous_ = {};
  period_ends_ += (idle_periods + 1) * kPeriod;
}

// Counts one request of the connection, and returns whether the connection has now made more
// requests than a single call needs.
bool LoadMeter::is_lasting(std::uint64_t connection) {
  ConnectionSet& set = connections_[connection % kConnectionSets];
  const auto tag = static_cast<std::uint32_t>(connection >> 32);
  for (Connection& each : set) {
    if (each.tag == tag) return ++each.requests > kRequestsOfOneCall;
  }
  std::shift_right(set.begin(), set.end(), 1);
  set.front() = {tag, 1};
  return false;
}

LoadMeter::Client& LoadMeter::client_of(const FinishedCall& call, std::uint64_t method,
                                        std::uint64_t weight) {
  const std::uint64_t user = call.user.empty() ? 0 : hash64(as_bytes(call.user));
  const std::uint64_t host = hash64(std::as_bytes(std::span(call.address.ip)), user);
  std::uint64_t name = mix64(host, call.address.port);
  if (call.address.port == 0 || !is_lasting(name))
    name = mix64(host ^ method, weight >= kHeavyRequest ? 1 : 0);
  Client& client = current_.clients.add(name, weight, [&] {
    return Client{std::string(call.user.substr(0, kShownBytes + 1)), call.address};
  });
  if (client.address.port != call.address.port) client.address.port = 0;
  return client;
}

void LoadMeter::count(const FinishedCall& call, std::string_view key, Usage usage, LoopTime now) {
  advance(now);
  current_.total.add(usage);
  const std::uint64_t weight = usage.weight();
  const std::string_view prefix = prefix_of(key);
  const std::uint64_t place = hash64(as_bytes(prefix));
  const auto make = [&] { return Prefix{std::string(prefix)}; };
  if (!key.empty()) current_.prefixes.add(place, weight, make).usage.add(usage);

  const std::uint64_t method = hash64(as_bytes(call.method));
  Client& client = client_of(call, method, weight);
  client.usage.add(usage);
  if (Habit& habit = client.habit; habit.hash == method + place) {
    habit.lead += weight;
  } else if (habit.lead >= weight) {
    habit.lead -= weight;
  } else {
    habit.hash = method + place;
    habit.lead = weight - habit.lead;
    habit.method = call.method;
    habit.prefix = prefix;
  }
}

Report LoadMeter::report(NodeId member, LoopTime now) {
  advance(now);
  const std::chrono::duration<double> time = now - std::max(started_, period_ends_ - 2 * kPeriod);
  const double seconds = std::max(1.0, time.count());
  Report all;
  for (const Period* const period : {&previous_, &current_}) {
    all.total.add(period->total.per(seconds));
    for (const auto& [user, address, usage, habit] : period->clients.rows()) {
      all.clients.push_back({.user = as_shown(user),
                             .address = address.port != 0 ? address.text() : address.host(),
                             .operation = std::string(habit.method),
                             .prefix = as_shown(habit.prefix),
                             .rates = usage.per(seconds),
                             .members = {member.value()},
                             .has_port = address.port != 0});
    }
    for (const Prefix& each : period->prefixes.rows())
      all.prefixes.push_back({as_shown(each.name), each.usage.per(seconds)});
  }
  all.rank();
  return all;
}

}  // namespace vesper::net::top
