// The interfaces (ports) through which one part of a node calls the other parts. Each part has a
// struct Inputs with the ports and the state that it needs, so it does not depend on the classes
// Node and Running. Whatever Inputs refers to must outlive the part.
#pragma once

#include "core/node/api/environment.h"
#include "core/node/api/wire.h"

namespace vesper::node {

// Collects answers until the end of the turn. Each request gets exactly one.
struct Answers {
  std::vector<std::pair<RequestId, Answer>> list;
  std::uint64_t total = 0;  // the number of answers since the node started

  void add(RequestId request, Answer answer);
};

struct Proposal {
  ByteView command;
  bool has_put = false;    // the command contains a put, and so needs memory
  bool is_urgent = false;  // the client waits for request_timeout, not for call_timeout
};

// Requires: this node is the leader.
class Proposer {
 public:
  virtual ~Proposer() = default;
  // Appends the command to the log, or returns why not. Requires: the command is valid. An invalid
  // command would stop every member once it was committed.
  virtual std::optional<Answer> propose(Proposal proposal, Instant now) = 0;
  // Proposes an operation of the leader itself, not of a client. If the result is true, the
  // operation will be committed unless this node loses leadership first.
  bool propose_own(const kv::Operation& operation, Instant now);
};

class FrameSink {
 public:
  virtual ~FrameSink() = default;
  virtual void send_frame(NodeId to, FrameBody body) = 0;
};

class Reporter {
 public:
  virtual ~Reporter() = default;
  virtual void emit(EventBody body) = 0;
  // Reports a configuration of members to Observer::on_configuration.
  virtual void emit_configuration(Index index, const raft::Configuration& configuration) = 0;
  // Counts and reports an invalid or unexpected input that the node drops.
  virtual void ignore(std::string why) = 0;
  virtual void stop(Error error) = 0;
  // Stops the node, and leaves a file on the disk that prevents a restart (divergence_note.h).
  virtual void stop_for_good(const std::string& why) = 0;
};

}  // namespace vesper::node
