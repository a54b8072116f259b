// Reads and changes the members of a cluster through its leader, for vesperctl member. If the
// outcome of a change is unknown, it looks at the list of members. It expects that a removed node
// no longer answers.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "apps/vesperctl/client/cluster_client.h"
#include "core/base/result.h"
#include "net/peers/member_list.h"

namespace vesper::ctl {

class Operator {
 public:
  Operator(std::string address, std::chrono::milliseconds timeout)
      : client_(std::move(address), timeout) {}

  // The leader's list, with retries until the timeout. Errors: kUnavailable; kIo: no node was
  // reached.
  Result<net::MemberList> list();
  // The same, but waits until no change is in progress. Same errors.
  Result<net::MemberList> settled_list();
  // The leader's list or, without a leader, any node's. Same errors.
  Result<net::MemberList> list_of_anyone();

  // Whether a committed list shows that the change is made.
  using IsMade = std::function<bool(const net::MemberList&)>;
  // Sends POST /members with this body until the change is made or refused for good, or until the
  // timeout. Reports a temporary obstacle once. Errors: kInvalid, with the reason for the refusal;
  // kUnavailable; kIo.
  Status change(const std::string& body, const IsMade& is_made);

  // Prints what it waits for, if that is new, and waits. False: timeout.
  bool wait_for(const std::string& what);
  // The error after a timeout: what it waited for last, or that no node was reached.
  Error out_of_time() const;

 private:
  std::optional<net::MemberList> ask_list();
  bool is_made_now(const IsMade& is_made);

  ClusterClient client_;
  bool is_over_ = false;
  std::string waits_for_;
};

}  // namespace vesper::ctl
