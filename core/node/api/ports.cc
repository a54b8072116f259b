#include "core/node/api/ports.h"

namespace vesper::node {

void Answers::add(RequestId request, Answer answer) {
  ++total;
  list.emplace_back(request, std::move(answer));
}

bool Proposer::propose_own(const kv::Operation& operation, Instant now) {
  std::vector<std::byte> bytes, command;
  kv::encode_operation(operation, bytes);
  kv::encode_call({.operation = bytes}, command);
  return !propose({command}, now);
}

}  // namespace vesper::node
