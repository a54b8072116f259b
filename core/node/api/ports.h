// The interfaces (ports) through which one part of a node calls the others. Each part lists in its
// Inputs the ports and the state that it needs, and knows neither Node nor Running. All Inputs must
// outlive their part.
#pragma once

#include "core/node/api/environment.h"
#include "core/node/api/wire.h"

namespace vesper::node {

// Collects answers until the end of the turn. Each request gets exactly one.
struct Answers {
  std::vector<std::pair<RequestId, Answer>> list;
  std::uint64_t total = 0;  // since the start

  void add(RequestId request, Answer answer);
};

struct Proposal {
  ByteView command;
  bool has_put = false;    // so it needs memory
  bool is_urgent = false;  // its client waits only for the request timeout
};

// Requires: this node is the leader.
class Proposer {
 public:
  virtual ~Proposer() = default;
  // Appends the command to the log, or returns why not. Requires: the command is valid. Once
  // committed, an invalid one would stop every member.
  virtual std::optional<Answer> propose(Proposal proposal, Instant now) = 0;
  // True: the operation will be committed, or this node's term as the leader ends.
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
  // As Observer::on_configuration.
  virtual void emit_configuration(Index index, const raft::Configuration& configuration) = 0;
  // Counts and reports an input that does not belong here.
  virtual void ignore(std::string why) = 0;
  virtual void stop(Error error) = 0;
  // Also leaves a note on the disk that prevents a restart (divergence_note.h).
  virtual void stop_for_good(const std::string& why) = 0;
};

}  // namespace vesper::node
