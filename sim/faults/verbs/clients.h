// Actions of clients.
#pragma once

#include "sim/faults/action.h"

namespace vesper::sim::actions {

// How long the client of a single request waits.
inline constexpr Duration kTimeout = Duration::seconds(2);

struct Put : OnNodes {
  static constexpr ActionWord kWord{"put", "sends one write to a node, as PUT /request",
                                    "node = \"leader\"\nkey = \"name\"\nvalue = \"\\\"Ada\\\"\""};
  static constexpr auto kTraits = ActionTraits::call();
  std::string key;
  std::string value;
  bool sparse = false;  // a few sectors follow the value, each with a single 1 bit

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"key", "the key"}, key);
    visitor.needs(KeyWord{"value", "JSON text, different in each put"}, value);
    visitor.may(KeyWord{"sparse", "appends sectors with a single 1 bit"}, sparse);
  }
  std::optional<RuleProblem> check() const;
  void strike(Stage& stage, NodeId node) const;
  bool operator==(const Put&) const = default;
};

struct Get : OnNodes {
  static constexpr ActionWord kWord{"get", "sends one read to a node, as GET /request",
                                    "node = \"leader\"\nkey = \"name\""};
  static constexpr auto kTraits = ActionTraits::call();
  std::string key;
  bool at_follower = false;  // the node may answer even as a follower

  void keys(auto& visitor) {
    OnNodes::keys(visitor);
    visitor.needs(KeyWord{"key", "the key"}, key);
    visitor.may(KeyWord{"at_follower", "a follower may answer"}, at_follower);
  }
  std::optional<RuleProblem> check() const { return check_key(key); }
  void strike(Stage& stage, NodeId node) const;
  bool operator==(const Get&) const = default;
};

struct Clients {
  static constexpr ActionWord kWord{"clients", "sets the rate of all [[clients]]; 0/s stops them",
                                    "rate = \"50/s\""};
  static constexpr auto kTraits = ActionTraits::call();
  Range<Rate> rate;

  void keys(auto& visitor) { visitor.needs(KeyWord{"rate", "the new rate"}, rate); }
  bool run(Stage& stage) const;
  bool operator==(const Clients&) const = default;
};

}  // namespace vesper::sim::actions
