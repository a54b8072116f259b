// Counts the recent load on one member by client and by key prefix, in constant memory.
//
// A client is one user on one connection. But the first few requests of each connection are grouped
// by user, host and method, with heavy requests apart from light ones. So a program that opens a
// new connection for each call also shows up with its total load.
#pragma once

#include "net/api/log/finished_call.h"
#include "net/api/top/heaviest.h"
#include "net/api/top/report.h"
#include "net/loop/event_loop.h"

namespace vesper::net::top {

struct Usage {
  std::uint64_t requests = 0;
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;

  // One figure for the load, in bytes: `bytes`, plus 1 KiB for each request and each key.
  std::uint64_t weight() const;
  void add(const Usage& other);
  Rates per(double seconds) const;
};

class LoadMeter {
 public:
  // A report covers the current period and the one before.
  static constexpr std::chrono::seconds kPeriod{15};

  explicit LoadMeter(LoopTime now) : started_(now), period_ends_(now + kPeriod) {}

  // `key` is empty if the call names no key.
  void count(const FinishedCall& call, std::string_view key, Usage usage, LoopTime now);
  Report report(NodeId member, LoopTime now);

 private:
  // The method and prefix that cause more than half of a client's work, if any pair does. Found
  // with the Boyer-Moore majority vote.
  struct Habit {
    std::uint64_t hash = 0;
    std::uint64_t lead = 0;
    std::string_view method;
    std::string prefix;
  };
  struct Client {
    std::string user;
    ClientAddress address;  // port 0: the row covers several connections
    Usage usage;
    Habit habit;
  };
  struct Prefix {
    std::string name;
    Usage usage;
  };
  struct Period {
    Usage total;
    Heaviest<Client> clients;
    Heaviest<Prefix> prefixes;
  };
  struct Connection {
    std::uint32_t tag = 0;
    std::uint32_t requests = 0;
  };
  using ConnectionSet = std::array<Connection, 4>;  // the newest first
  static constexpr std::size_t kConnectionSets = 1024;

  void advance(LoopTime now);
  Client& client_of(const FinishedCall& call, std::uint64_t method, std::uint64_t weight);
  bool is_lasting(std::uint64_t connection);

  const LoopTime started_;
  LoopTime period_ends_;
  Period current_;
  Period previous_;
  std::vector<ConnectionSet> connections_{kConnectionSets};
};

}  // namespace vesper::net::top
