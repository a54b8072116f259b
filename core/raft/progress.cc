#include "core/raft/progress.h"

#include <algorithm>

namespace vesper::raft {

void Progress::on_sent(Instant now, Index last, std::size_t bytes) {
  VESPER_CHECK(can_send() || last < next_);
  if (is_probing()) {
    probe_out_ = true;  // next_ changes only with the reply
    has_asked_ = last < next_;
    return;
  }
  if (last < next_) return;  // an empty request does not count in the window
  window_.on_sent(now, last.value(), bytes);
  next_ = last.next();
}

bool Progress::on_accepted(Instant now, Index match, Index base) {
  if (match < match_) return false;
  const bool is_news = match > match_;
  match_ = match;
  if (needs_snapshot() && match < base) return is_news;
  // An old message may repeat a known match, so keep probing. If the leader sent a whole window
  // now, a follower that lacks earlier entries would reject each request, and each rejection would
  // start this again.
  if (is_probing() && !is_news && match > Index(0)) {
    // Many questions may have waited in a slow link. Their replies cause one more probe, not many.
    probe_out_ = probe_out_ && !has_asked_;
    return false;
  }

  if (state_ != State::kReplicate) {
    state_ = State::kReplicate;
    sending.reset();
    probe_out_ = false;
    next_ = match.next();
  }
  next_ = std::max(next_, match.next());
  window_.on_acknowledged(now, match.value());
  return is_news;
}

bool Progress::on_rejected(Index rejected, Index agree) {
  if (needs_snapshot()) return false;
  // Probing: only a reply to the current probe counts. Replicating: a rejection at or below match_
  // is older than the reply that set match_.
  if (is_probing() ? rejected.next() != next_ : rejected >= next_) return false;
  if (rejected <= match_) return false;

  state_ = State::kProbe;
  probe_out_ = false;
  window_.clear();
  next_ = std::max(match_.next(), std::min(rejected, agree.next()));
  return true;
}

void Progress::release() {
  sending.reset();
  holds_log = false;
}

void Progress::count_no_more() {
  counts_ = false;
  match_ = Index(0);
  release();
}

void Progress::begin_snapshot() {
  state_ = State::kSnapshot;
  probe_out_ = false;
  window_.clear();
  sending.reset();
}

bool Progress::must_ask(Index last_index) const {
  if (needs_snapshot()) return false;
  return is_probing() ? probe_out_ : match_ < last_index && !window_.is_empty();
}

}  // namespace vesper::raft
