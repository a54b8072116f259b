// Sends requests to a cluster for an operator or a script, until a timeout. It finds the leader by
// redirects, and asks other members if there is no leader or no answer. It does not loop between
// two nodes that redirect to each other during a leader change.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "apps/vesperctl/client/api.h"

namespace vesper::ctl {

class ClusterClient {
 public:
  // `address`: any node.
  ClusterClient(std::string address, std::chrono::milliseconds timeout);

  // One attempt, at the presumed leader.
  Reply send(const char* method, const char* path, const std::string& body,
             const std::string& idempotency_key = {});
  // The address of the last attempt.
  const std::string& asked() const { return asked_; }
  // Call after an answer that was not the leader's. The next attempt goes to the node that the
  // answer names, or to another member. May pause. False: timeout.
  bool go_on_after(const Reply& reply);
  // Waits before a retry. False: timeout.
  bool pause();
  // Other nodes to ask.
  void set_members(std::vector<std::string> addresses) { members_ = std::move(addresses); }

  const std::string& address() const { return address_; }
  std::chrono::milliseconds timeout() const { return timeout_; }
  // Whether any node has answered.
  bool is_reached() const { return is_reached_; }

 private:
  const std::string address_;
  const std::chrono::milliseconds timeout_;
  const std::chrono::steady_clock::time_point end_;
  Api api_;
  std::string at_;  // the presumed leader
  std::string asked_;
  int hops_ = 0;  // redirects that were followed without a pause
  std::vector<std::string> members_;
  std::size_t next_member_ = 0;
  bool is_reached_ = false;
};

}  // namespace vesper::ctl
