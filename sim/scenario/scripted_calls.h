// Translates between the steps of named clients and the service. A step's verb becomes a request,
// and the response becomes an AnswerSpec, which is compared with what the step expects.
#pragma once

#include "sim/clients/client.h"
#include "sim/faults/by_client.h"

namespace vesper::sim {

// What the answers to earlier steps have told, by the names in References.
struct Learned {
  struct Win {
    std::string key;
    kv::Revision created = 0;  // of the key; for a lock an upper bound
  };
  std::map<std::string, kv::LeaseId> leases;
  std::map<std::pair<std::string, std::string>, Win> wins;  // by client and name
  std::map<std::string, kv::Revision> revisions;
  std::map<std::string, SharedBytes> backups;

  kv::Revision resolve(const std::optional<verbs::Revision>& revision) const;
};

// Requires: the verb is a Call or Observe, and its references are known.
service::Request request_of(const actions::ByClient& action, const Learned& learned);

// The response in the form of a step's `expect`, with every part that the response has.
AnswerSpec parts_of(const Response& response);
// Compares an answer with what a step expects. Returns the parts that differ, each with the value
// that the answer has; nothing if the answer fits. Requires: the expected revision is a number.
std::optional<AnswerSpec> difference(const AnswerSpec& expected, const AnswerSpec& answer);

}  // namespace vesper::sim
