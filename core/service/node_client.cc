#include "core/service/node_client.h"

namespace vesper::service {

node::Request read_barrier(Wait wait) {
  static const Execute kNothing({kv::Transaction()});
  if (wait == Wait::kBriefly) return node::Get{.key = "health", .at_follower = true};
  return node::Call{as_text(kNothing.operation)};
}

node::Request local_barrier() {
  static const Execute kNothing({kv::Range{.keys = {"health", {}}, .serializable = true}});
  return node::Call{as_text(kNothing.operation)};
}

void NodeClient::expect(RequestId id, Then then) {
  VESPER_CHECK(!has_stopped_);
  const std::size_t before = waiting_.size();
  waiting_.emplace_hint(waiting_.end(), id, std::move(then));
  VESPER_CHECK(waiting_.size() > before);  // the id is new
}

void NodeClient::on_answer(RequestId id, const node::Answer& answer) {
  if (auto found = waiting_.extract(id)) due_.emplace_back(std::move(found.mapped()), answer);
}

void NodeClient::run() {
  const std::size_t count = due_.size();
  for (const auto& [then, answer] : due_) {
    then(answer);
    VESPER_CHECK(due_.size() == count);  // the node answers only in its own turn
  }
  due_.clear();
}

void NodeClient::stop() {
  has_stopped_ = true;
  waiting_.clear();
  due_.clear();
}

}  // namespace vesper::service
