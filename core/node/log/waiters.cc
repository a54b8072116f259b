#include "core/node/log/waiters.h"

#include <algorithm>

namespace vesper::node {

void Waiters::add(Pending what, RequestId request, Instant deadline) {
  VESPER_CHECK(pending_.try_emplace(what, request, deadline).second);
}

void Waiters::end(Pending what, Answer reply) {
  VESPER_CHECK(has(what));
  answers_.add(pending_.extract(what).mapped().first, std::move(reply));
}

void Waiters::expire(Instant now) {
  while (!parts_.empty() && parts_.front().second <= now) {
    end_part(parts_.front().first, Rejected());
  }
  for (const Pending what :
       {Pending::kTransfer, Pending::kChange, Pending::kRaise, Pending::kStop}) {
    if (has(what) && pending_.at(what).second <= now) end(what, Unknown());
  }
}

Instant Waiters::next_deadline() const {
  Instant deadline = Instant::never();
  if (!parts_.empty()) deadline = std::min(deadline, parts_.front().second);
  for (const auto& [what, waiting] : pending_) deadline = std::min(deadline, waiting.second);
  return deadline;
}

// The request may have expired already.
void Waiters::end_part(RequestId request, Answer reply) {
  const auto is_it = [&](const auto& part) { return part.first == request; };
  const auto part = std::find_if(parts_.begin(), parts_.end(), is_it);
  if (part == parts_.end()) return;
  parts_.erase(part);
  answers_.add(request, std::move(reply));
}

void Waiters::verify() const {
  VESPER_CHECK(std::ranges::is_sorted(parts_, {}, [](const auto& part) { return part.second; }));
}

}  // namespace vesper::node
