// Translates between the steps of named clients and the service. A step's verb becomes a request,
// and the response becomes an AnswerSpec, which is compared with what the step expects.
#pragma once

#include "sim/clients/client.h"
#include "sim/faults/verbs/by_client.h"

namespace vesper::sim {

// The results of earlier steps, which later steps refer to by name (see References).
struct Learned {
  struct Win {
    std::string key;
    kv::Revision created = 0;  // the key's create revision; for a lock, only an upper bound
  };
  std::map<std::string, kv::LeaseId> leases;
  // The locks and elections that were won, by client and by the name of the lock or election.
  std::map<std::pair<std::string, std::string>, Win> wins;
  std::map<std::string, kv::Revision> revisions;
  std::map<std::string, SharedBytes> backups;

  kv::Revision resolve(const std::optional<verbs::Revision>& revision) const;
};

// Requires: the verb is a Call or Observe, and `learned` has every name that the action refers to.
service::Request request_of(const actions::ByClient& action, const Learned& learned);

// The response in the form of a step's `expect`, with every part that the response has.
AnswerSpec parts_of(const Response& response);
// Compares an answer with what a step expects. Returns the parts that differ, each with the value
// that the answer has; nothing if the answer fits. Requires: the expected revision is a number.
std::optional<AnswerSpec> difference(const AnswerSpec& expected, const AnswerSpec& answer);

}  // namespace vesper::sim
