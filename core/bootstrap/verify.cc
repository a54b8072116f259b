// The invariants of Bootstrap between two calls. Only the simulator and tests check them.
#include "core/bootstrap/bootstrap.h"

namespace vesper::node {

void Bootstrap::verify() const {
  // The queue of peers and the flags about the leader are set only during a round of asking.
  VESPER_CHECK(step_ == Step::kAsking ? !asked_.empty()
                                      : to_ask_.empty() && !asks_leader_ && !has_leaders_answer_);
  VESPER_CHECK(!has_leaders_answer_ || (answer_ && answer_->is_of_leader));
  VESPER_CHECK(!is_called_ || (options_.finds_id_by_url() && !peers_.empty()));
  // A node whose directory has data never asks for a new id.
  VESPER_CHECK(step_ != Step::kReplacing || (options_.auto_replaces && !has_data()));
  // A node asks its peers only while its path shows the directory that it has inspected.
  VESPER_CHECK(path_changes_ == 0 || step_ == Step::kPausing || step_ == Step::kDone);
  VESPER_CHECK(!is_final_ || step_ == Step::kKeeping || step_ == Step::kDone);
  if (step_ != Step::kPausing) return;
  // The node asks again only if a later answer can help, and only before its timeout.
  VESPER_CHECK(!result_.ok() && result_.error().code == ErrorCode::kUnavailable);
  VESPER_CHECK(asks_at_ < gives_up_at_);
}

}  // namespace vesper::node
