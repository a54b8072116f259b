#include "core/node/waiters.h"

#include "core/store/rights.h"

namespace vesper::node {

namespace {

Answer answer_of(Waiters::Proposed what, Index index, kv::Verdict verdict) {
  if (verdict == kv::Verdict::kDenied) return Failed{kv::Failure::kDenied, index};
  if (kv::is_refusal(verdict)) return PutRefused{verdict};
  if (what == Waiters::Proposed::kPut) return PutDone();
  return Registered{SessionId(index.value())};
}

std::optional<kv::Failure> refusal_to_get(std::string_view key, const kv::KeptCaller& caller,
                                          const kv::Store& store) {
  if (!store.users().is_enabled()) return std::nullopt;
  return kv::refusal_of({kv::Range{{key, {}}}}, caller.view(), store);
}

}  // namespace

void Waiters::add_proposal(RequestId request, Proposed what, LogPosition position,
                           Instant deadline) {
  // This node led before, lost the end of its log and leads again. An older proposal at this index
  // may still be in another node's log, so its result is unknown.
  while (!proposals_.empty() && proposals_.back().position.index >= position.index) {
    answer(proposals_.back().request, Unknown());
    proposals_.pop_back();
  }
  proposals_.push_back({request, what, position, deadline});
}

void Waiters::add_read(RequestId request, std::string_view key, Instant deadline,
                       kv::Caller caller) {
  reads_.push_back({request, std::string(key), deadline, kv::KeptCaller::of(caller)});
}

void Waiters::add(Pending what, RequestId request, Instant deadline) {
  VESPER_CHECK(pending_.try_emplace(what, request, deadline).second);
}

void Waiters::end(Pending what, Answer reply) {
  VESPER_CHECK(has(what));
  answer(pending_.extract(what).mapped().first, std::move(reply));
}

void Waiters::on_applied(LogPosition position, kv::Verdict verdict) {
  while (!proposals_.empty() && proposals_.front().position.index <= position.index) {
    const Proposal& proposal = proposals_.front();
    // If another leader's entry was committed at this index, the proposal can never take effect.
    answer(proposal.request, proposal.position == position
                                 ? answer_of(proposal.what, position.index, verdict)
                                 : Rejected());
    proposals_.pop_front();
  }
}

void Waiters::on_restored(Index last) {
  while (!proposals_.empty() && proposals_.front().position.index <= last) {
    answer(proposals_.front().request, Unknown());
    proposals_.pop_front();
  }
}

void Waiters::on_read_granted(raft::GrantedRead read) {
  VESPER_CHECK(granted_.empty() || granted_.back().index <= read.index);
  granted_.push_back(read);
}

void Waiters::on_read_lost(RequestId read) {
  if (Read* found = find(read)) answer_read(*found, Rejected());
}

void Waiters::serve_reads(Index applied, const kv::Store& store) {
  while (!granted_.empty() && granted_.front().index <= applied) {
    Read* const read = find(granted_.front().request);
    if (read != nullptr && read->key.empty()) {
      is_snapshot_wanted_ = true;
      answer_read(*read, SnapshotPromised{applied});
    } else if (const auto why =
                   read ? refusal_to_get(read->key, read->caller, store) : std::nullopt) {
      answer_read(*read, Failed{*why, applied});
    } else if (read != nullptr) {
      const kv::Record* found = store.get(read->key);
      answer_read(*read, found == nullptr
                             ? Got()
                             : Got{found->shared_value(), found->form() == kv::Form::kJson});
    }
    granted_.pop_front();
  }
}

void Waiters::expire(Instant now) {
  while (!proposals_.empty() && proposals_.front().deadline <= now) {
    answer(proposals_.front().request, Unknown());
    proposals_.pop_front();
  }
  while (!reads_.empty() && reads_.front().deadline <= now) {
    answer_read(reads_.front(), Rejected());
  }
  // Granted reads that expired before this node had applied enough entries.
  while (!granted_.empty() && find(granted_.front().request) == nullptr) granted_.pop_front();
  while (!parts_.empty() && parts_.front().second <= now) {
    end_part(parts_.front().first, Rejected());
  }
  for (const Pending what : {Pending::kTransfer, Pending::kChange, Pending::kRaise}) {
    if (has(what) && pending_.at(what).second <= now) end(what, Unknown());
  }
}

Instant Waiters::next_deadline() const {
  Instant deadline = Instant::never();
  if (!proposals_.empty()) deadline = proposals_.front().deadline;
  if (!reads_.empty()) deadline = std::min(deadline, reads_.front().deadline);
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
  answer(request, std::move(reply));
}

void Waiters::fail_all() {
  expire(Instant::never());
  granted_.clear();
}

Waiters::Read* Waiters::find(RequestId read) {
  if (read.value() < first_read_ || read.value() - first_read_ >= reads_.size()) return nullptr;
  Read& found = reads_[read.value() - first_read_];
  return found.answered ? nullptr : &found;
}

void Waiters::answer_read(Read& read, Answer reply) {
  VESPER_CHECK(!read.answered);
  read.answered = true;
  answer(read.request, std::move(reply));
  while (!reads_.empty() && reads_.front().answered) {
    reads_.pop_front();
    ++first_read_;
  }
}

}  // namespace vesper::node
