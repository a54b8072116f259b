// Between the words of a step and the service: the request for a verb, and the parts of a reply.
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

// Every part that the response has.
AnswerSpec parts_of(const Response& response);
// The expected parts that the answer has otherwise, with the answer's values. Nothing: it fits.
// Requires: the expected revision is a number.
std::optional<AnswerSpec> difference(const AnswerSpec& expected, const AnswerSpec& answer);

}  // namespace vesper::sim
