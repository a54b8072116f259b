#include "core/storage/wal_recovery.h"

#include <fmt/format.h>

#include <algorithm>

namespace vesper::storage {

namespace {

Error damage(std::uint64_t segment, std::uint64_t offset, const std::string& what) {
  return {ErrorCode::kCorruption,
          fmt::format("{} at offset {}: {}", format::segment_name(segment), offset, what)};
}

}  // namespace

Result<RecoveredLog> Wal::recover(Disk& disk, const Identity& identity, const WalOptions& options,
                                  LogPosition snapshot, LogVisitor* visitor) {
  VESPER_CHECK(identity.formed());
  VESPER_CHECK(options.segment_bytes >= kSegmentBytesMin);
  VESPER_CHECK(options.segment_bytes % kSectorBytes == 0);
  WalRecovery recovery(disk, identity, options, snapshot, visitor);
  return recovery.run();
}

Status WalRecovery::read_intact() {
  VESPER_TRY(read_log());
  return join_snapshot();
}

Result<RecoveredLog> WalRecovery::finish(const Status& status) {
  VESPER_TRY(read_failure_);
  VESPER_TRY(status);
  log_.set_base(recovered_.base);
  const Index first = log_.evicted().next();
  for (Index index = first; index <= last_index(); index = index.next()) {
    recovered_.entries.push_back(log_.at(index));
  }
  if (!recovered_.entries.empty()) log_.truncate_from(first);
  recovered_.evicted = std::move(log_);
  return std::move(recovered_);
}

Status WalRecovery::read_log() {
  VESPER_TRY(find_segments());
  std::uint64_t expected = sizes_.begin()->first;
  for (const auto& [number, size] : sizes_) {
    if (number != expected) return hole({expected, 0}, 0, "the segment is missing");
    ++expected;
    if (is_to_be_cut(number, 0)) return hole({number, 0}, 0, "an earlier start found damage here");
    const auto segment = read_segment(number);
    if (ended_) {
      VESPER_TRY(pass_by(number, segment));
    } else {
      if (!segment.ok()) return segment.error();
      VESPER_TRY(read_groups(segment.value()));
    }
  }
  if (!ended_) {
    return hole({expected, 0}, 0, "the segment is missing, but later records need it");
  }
  recovered_.wal.appended_ = {recovered_.hard_state, last_index()};
  recovered_.wal.submitted_ = recovered_.wal.appended_;
  return {};
}

// --- Segments ---

Status WalRecovery::find_segments() {
  auto files = disk_.list();
  if (!files.ok()) return files.error();
  for (const FileInfo& file : files.value()) {
    if (const auto number = format::segment_of(file.name)) sizes_[*number] = file.size;
    if (format::is_temporary(file.name)) recovered_.wal.leftovers_.push_back(file.name);
  }
  if (sizes_.empty()) {
    return hole({format::kFirstSegment, 0}, 0, "the log's segments are missing");
  }
  if (sizes_.begin()->first == format::kFirstSegment) return {};
  begin_.reset();
  sequence_ = 0;  // the first group sets it
  return {};
}

Result<WalRecovery::Segment> WalRecovery::open_segment(std::uint64_t number) {
  auto bytes = FileWindow::open(disk_, {format::segment_name(number), sizes_.at(number)},
                                options_.read_bytes(), read_failure_);
  if (!bytes.ok()) return bytes.error();
  return Segment{number, std::move(bytes.value())};
}

Result<WalRecovery::Segment> WalRecovery::read_segment(std::uint64_t number) {
  auto opened = open_segment(number);
  // A segment that cannot be opened now may be intact, so the log must not be cut there.
  if (!opened.ok() && opened.error().code != ErrorCode::kCorruption) return opened.error();
  if (!opened.ok()) return hole({number, 0}, 0, opened.error().message);
  Segment segment = std::move(opened.value());
  if (segment.bytes.size() < kSegmentBytesMin || segment.bytes.size() % kSectorBytes != 0) {
    return hole({number, 0}, segment.bytes.size(),
                "the file ends here: a segment never has this size");
  }
  VESPER_TRY(check_header(segment));
  return segment;
}

Status WalRecovery::check_header(const Segment& segment) {
  auto header = format::decode_header(segment.bytes.sector(0).view());
  if (!header.ok() && header.error().code == ErrorCode::kInvalid) {
    header = format::decode_header(segment.bytes.sector(kSectorBytes).view());
    if (header.ok()) note(segment, 0, "the header has a wrong checksum, but its copy is intact");
  }
  const std::string name = format::segment_name(segment.number);
  if (!header.ok() && header.error().code == ErrorCode::kInvalid) {
    return hole({segment.number, 0}, 0, header.error().message);
  }
  if (!header.ok()) return Error{header.error().code, name + ": " + header.error().message};

  const format::SegmentHeader& found = header.value();
  if (found.node != identity_.node || found.cluster != identity_.cluster ||
      found.incarnation != identity_.incarnation) {
    return Error{
        ErrorCode::kMismatch,
        fmt::format("{} at offset 0: the segment is of n{} of cluster {:016x}, not of this "
                    "data directory's n{} of cluster {:016x}",
                    name, found.node.value(), found.cluster.value(), identity_.node.value(),
                    identity_.cluster.value())};
  }
  if (found.segment != segment.number) {
    return damage(segment.number, 0,
                  fmt::format("the header says that this is segment {}", found.segment));
  }
  if (found.segment_bytes != segment.bytes.size()) {
    return hole({segment.number, 0}, segment.bytes.size(),
                fmt::format("the file ends here, its header says {} bytes", found.segment_bytes));
  }
  return {};
}

// --- Groups ---

Status WalRecovery::read_groups(const Segment& segment) {
  offset_ = format::kGroupsBegin;
  unmarked_.reset();
  auto& spans = recovered_.wal.spans_;
  const std::uint64_t begin =
      spans.empty() ? 0 : spans.back().begin + sizes_.at(spans.back().segment);
  spans.push_back({.segment = segment.number, .begin = begin});
  while (!is_to_be_cut(segment.number, offset_)) {
    const auto group = group_at(segment, offset_);
    if (!group) break;
    if (sequence_ == 0) sequence_ = group->head.place.sequence;
    recovered_.wal.spans_.back().has_group = true;
    before_group_ = last_index();
    extent_ = {.segment = segment.number, .range = {offset_, group->framed.size()}};
    std::vector<std::byte> buffer;
    VESPER_TRY(apply_body(segment, format::unmask(group->head, group->body, buffer), offset_));
    VESPER_TRY(check_mark(segment, *group));
    recovered_.wal.index_.add(extent_, options_.read_bytes());
    offset_ = group->end;
    ++sequence_;
  }
  if (is_to_be_cut(segment.number, offset_)) {
    return hole({segment.number, offset_}, offset_, "an earlier start found damage here");
  }
  // Earlier segments are removed only after a whole group of this one is durable.
  if (sequence_ == 0) {
    return hole({segment.number, offset_}, offset_,
                "the WAL's first records have a wrong checksum");
  }
  recovered_.wal.at_ = {.segment = segment.number,
                        .segment_bytes = segment.bytes.size(),
                        .offset = offset_,
                        .sequence = sequence_};
  tail_end_ = segment.bytes.used_end(offset_, segment.groups_end());
  const bool is_rest_zero = tail_end_ == offset_;
  if (!is_rest_zero) VESPER_TRY(read_bad_group(segment));
  return read_closing(segment);
}

Status WalRecovery::read_closing(const Segment& segment) {
  const SharedBytes last = segment.bytes.sector(segment.groups_end());
  const ByteView sector = last.view();
  // If the disk was full, the closing may be incomplete. Then the next segment is unused.
  const format::Place next{.segment = segment.number, .sequence = sequence_};
  if (is_zero(sector) || format::is_begun_closing(sector, next, identity_.incarnation)) {
    ended_ = true;
    plan_repair(segment);
    return {};
  }
  const auto closing = format::decode_closing(sector, identity_.incarnation);
  if (!closing || closing->segment != segment.number) {
    return hole({segment.number, offset_}, segment.groups_end(),
                "the segment's trailer has a wrong checksum");
  }
  if (closing->sequence != sequence_) {
    return hole({segment.number, offset_}, offset_,
                "the records have a wrong checksum, and later ones were written");
  }
  return {};
}

// The next group, if a complete and valid one begins here.
std::optional<WalRecovery::GroupAt> WalRecovery::group_at(const Segment& segment,
                                                          std::uint64_t offset) const {
  const std::uint64_t room = segment.groups_end() - offset;
  if (room < format::framed_bytes(0)) return std::nullopt;
  const auto head = format::decode_head(segment.bytes.sector(offset).view(), identity_.incarnation);
  if (!head || head->place.segment != segment.number) return std::nullopt;
  if (sequence_ != 0 && head->place.sequence != sequence_) return std::nullopt;
  if (format::framed_bytes(head->body_bytes) > room) return std::nullopt;
  const SharedBytes framed = segment.bytes.at(offset, format::framed_bytes(head->body_bytes));
  auto group = format::decode_group(framed.view(), identity_.incarnation);
  if (!group) return std::nullopt;
  const std::uint64_t group_bytes = format::round_to_sectors(format::kHeadBytes + head->body_bytes);
  return GroupAt{std::move(*group), framed, offset, offset + group_bytes, offset + framed.size()};
}

// A group that verifies is valid, even if its mark does not verify.
Status WalRecovery::check_mark(const Segment& segment, const GroupAt& group) {
  unmarked_.reset();
  const auto mark = format::decode_mark(group.framed.view().last(group.end - group.mark_offset),
                                        identity_.incarnation);
  if (!mark) {
    note(segment, group.mark_offset,
         "a write's trailer has a wrong checksum, but its records are intact");
    unmarked_ = group;
    return {};
  }
  if (mark->place != format::Place{segment.number, sequence_} ||
      mark->group_offset != group.offset) {
    return damage(segment.number, group.mark_offset, "this trailer belongs to another write");
  }
  if (mark->hard_state != recovered_.hard_state) {
    return damage(segment.number, group.mark_offset,
                  "the term and vote of the trailer differ from those of the records");
  }
  if (!group.restored.empty()) {
    note(segment, group.offset, "a sector has a flipped bit, which its checksum restores");
    unmarked_ = group;
  }
  return {};
}

// The group at offset_ does not verify, and the rest is not zeros: a torn tail or damage?
Status WalRecovery::read_bad_group(const Segment& segment) {
  std::optional<std::pair<std::uint64_t, format::Mark>> own_mark;
  for (std::uint64_t at = offset_; at < tail_end_; at += kSectorBytes) {
    const SharedBytes frame = segment.frame_at(at, segment.groups_end());
    const ByteView rest = frame.view();
    const auto head = format::decode_head(rest, identity_.incarnation);
    auto mark = head ? std::nullopt : format::decode_mark(rest, identity_.incarnation);
    if (!head && !mark) continue;
    const format::Place place = head ? head->place : mark->place;
    const bool is_own = place == format::Place{segment.number, sequence_} &&
                        (head ? at == offset_ : mark->group_offset == offset_);
    if (!is_own) {
      return hole(
          {segment.number, offset_}, offset_,
          fmt::format(
              "the records have a wrong checksum, although a later write at offset {} is intact",
              at));
    }
    if (mark) own_mark.emplace(at, std::move(*mark));
  }
  return own_mark ? judge_by_mark(segment, own_mark->first, own_mark->second) : Status();
}

// The mark of the last group contains the checksum of each sector.
Status WalRecovery::judge_by_mark(const Segment& segment, std::uint64_t at,
                                  const format::Mark& mark) {
  if (offset_ + mark.group_bytes != at) {
    return damage(segment.number, at, "this trailer does not follow its records");
  }
  std::vector<std::size_t> wrong;
  for (std::size_t i = 0; i < mark.sector_sums.size(); ++i) {
    const std::uint64_t offset = offset_ + i * kSectorBytes;
    const SharedBytes found = segment.bytes.sector(offset);
    const ByteView sector = found.view();
    if (format::sector_sum(mark, sector) == mark.sector_sums[i]) continue;
    wrong.push_back(i);
    if (!is_zero(sector)) return changed_sector(segment, offset);
  }
  if (wrong.empty()) {
    return hole({segment.number, offset_}, offset_,
                "the records have a wrong checksum, although each of their sectors is intact");
  }
  // One flipped bit can turn one sector into zeros. Several such sectors were never written.
  const auto head =
      format::decode_head(segment.bytes.sector(offset_).view(), identity_.incarnation);
  if (wrong.size() == 1 && head &&
      format::may_hold_one_bit(mark, wrong.front(), head->body_bytes)) {
    return changed_sector(segment, offset_ + wrong.front() * kSectorBytes);
  }
  return {};
}

Error WalRecovery::changed_sector(const Segment& segment, std::uint64_t offset) {
  return hole({segment.number, offset_}, offset,
              "this sector has a wrong checksum: it has changed since it was written");
}

// Prepares the repair of the log's end. Only for the last segment: a closed one is not written any
// more, and its closing shows that no group is lost.
void WalRecovery::plan_repair(const Segment& segment) {
  std::uint64_t begin = offset_;
  std::vector<std::byte> bytes;
  if (unmarked_ && !unmarked_->restored.empty()) {
    begin = unmarked_->offset;
    const ByteView restored = unmarked_->restored.view();
    bytes.assign(restored.begin(), restored.end());
  } else if (unmarked_) {
    begin = unmarked_->mark_offset;
    const ByteView group = unmarked_->framed.view().first(begin - unmarked_->offset);
    bytes.assign(group.begin(), group.end());
    format::append_mark({.place = {segment.number, sequence_ - 1},
                         .group_offset = unmarked_->offset,
                         .hard_state = recovered_.hard_state,
                         .is_old = unmarked_->head.is_old},
                        identity_.incarnation, bytes);
    bytes.erase(bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(group.size()));
  }
  const bool is_closing_begun = !is_zero(segment.bytes.sector(segment.groups_end()).view());
  const std::uint64_t end = is_closing_begun ? segment.bytes.size() : tail_end_;
  if (end > offset_) {
    note(segment, offset_,
         fmt::format("a torn tail of {} bytes that was never acknowledged is cut", end - offset_));
    ++recovered_.torn_tails;
    bytes.resize(end - begin);
  }
  if (bytes.empty()) return;
  const WriteId last(unmarked_ ? 1 : 0);
  recovered_.wal.repair_ = Wal::Repair{.offset = begin, .bytes = std::move(bytes), .last = last};
  if (unmarked_) recovered_.unmarked_after = before_group_;
}

// --- Records ---

Status WalRecovery::apply_body(const Segment& segment, ByteView body, std::uint64_t offset) {
  const std::uint64_t end = offset + format::kHeadBytes + body.size();
  while (!body.empty()) {
    const std::uint64_t at = end - body.size();
    auto record = take_record(body);
    if (!record.ok()) return damage(segment.number, at, record.error().message);
    const Status applied =
        std::visit([this](const auto& each) { return apply(each); }, record.value());
    if (!applied.ok()) return damage(segment.number, at, applied.error().message);
    if (visitor_ != nullptr) {
      visitor_->on_record({segment.number, at, sequence_, std::move(record.value())});
    }
  }
  return {};
}

Status WalRecovery::apply(const raft::HardState& hard_state) {
  const raft::HardState& before = recovered_.hard_state;
  const bool is_later = hard_state.term > before.term;
  const bool keeps_vote =
      hard_state.term == before.term && (!before.vote || hard_state.vote == before.vote);
  if (!is_later && !keeps_vote) return Error{ErrorCode::kInvalid, "the term or vote goes back"};
  recovered_.hard_state = hard_state;
  return {};
}

Status WalRecovery::apply(const LogRecord::Truncation& truncation) {
  const Index from = truncation.from;
  before_group_ = std::min(before_group_, from.previous());
  // The truncated entries may have been in removed segments.
  const Index begin = begin_.value_or(from.previous());
  const Index last = last_index();
  const bool may_reach_below =
      recovered_.wal.spans_.front().segment != format::kFirstSegment && !was_restarted_;
  if (!begin_ || (from <= begin && may_reach_below)) {
    begin_after(from.previous());
    return {};
  }
  if (from <= begin || from > last) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("a truncation from entry {}, but the log has entries {} to {}",
                             from.value(), begin.next().value(), last.value())};
  }
  log_.truncate_from(from);
  return {};
}

Status WalRecovery::apply(const LogRecord::Restart& restart) {
  const LogPosition after = restart.after;
  if (after.index == Index(0) || after.term > recovered_.hard_state.term) {
    return Error{ErrorCode::kInvalid, "a restart after an invalid position"};
  }
  before_group_ = after.index;
  recovered_.base = after;
  begin_after(after.index);
  was_restarted_ = true;
  return {};
}

Status WalRecovery::apply(const LogRecord::LogEnd& end) {
  if (!begin_) begin_after(end.last);
  if (end.last == last_index()) return {};
  return Error{ErrorCode::kInvalid,
               fmt::format("the segment begins after entry {}, and the log before it ends with {}",
                           end.last.value(), last_index().value())};
}

Status WalRecovery::apply(const LogRecord::Commit& commit) {
  if (commit.index > last_index()) {
    return Error{ErrorCode::kInvalid, fmt::format("entry {} is committed, but the log ends with {}",
                                                  commit.index.value(), last_index().value())};
  }
  recovered_.commit = commit;
  return {};
}

// Makes the log continue from the snapshot. The snapshot was durable before any entry that it
// covers was dropped.
Status WalRecovery::join_snapshot() {
  const Index begin = begin_.value_or(Index(0));
  const Index last = last_index();
  if (!begin_ && snapshot_.index == Index(0)) {
    return hole({sizes_.begin()->first, 0}, format::kGroupsBegin,
                "segments before this one were removed, and no snapshot stands for them");
  }
  if (begin_ && begin > snapshot_.index) {
    return hole({sizes_.begin()->first, 0}, format::kGroupsBegin,
                fmt::format("the log begins after entry {}, and the newest snapshot ends with {}",
                            begin.value(), snapshot_.index.value()));
  }
  if (snapshot_.index == Index(0)) return {};

  const auto follows = [&] {
    return snapshot_.index == begin || log_.term_at(snapshot_.index) == snapshot_.term;
  };
  if (!begin_ || snapshot_.index > last || !follows()) {
    // The node crashed before the log recorded that the snapshot replaced it.
    begin_after(snapshot_.index);
    recovered_.base = snapshot_;
    recovered_.wal.restart_after(snapshot_);
    return {};
  }
  if (begin == snapshot_.index) {
    recovered_.base = snapshot_;
  } else if (begin != Index(0) && recovered_.base.index != begin) {
    // The term before the first entry is unknown, so the first entry becomes the base.
    recovered_.base = log_.position_at(begin.next());
  }
  return {};
}

Status WalRecovery::apply(const raft::Entry& entry) {
  if (!begin_) begin_after(entry.index().previous());
  const Index expected = last_index().next();
  const Term last_term = log_.last().term;
  if (entry.index() != expected || entry.term() < last_term) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("entry {} of term {}, expected entry {} of term {} or later",
                             entry.index().value(), entry.term().value(), expected.value(),
                             last_term.value())};
  }
  if (entry.term() > recovered_.hard_state.term) {
    return Error{ErrorCode::kInvalid,
                 fmt::format("entry {} of term {}, but the node's term is {}", expected.value(),
                             entry.term().value(), recovered_.hard_state.term.value())};
  }
  Index& last_entry = recovered_.wal.spans_.back().last_entry;
  last_entry = std::max(last_entry, entry.index());
  if (entry.kind() == raft::EntryKind::kConfiguration) recovered_.members = entry;
  extent_.note(entry.index(), entry.record().size());
  log_.append(entry);
  log_.evict(entry.index(), options_.cache_bytes);
  return {};
}

void WalRecovery::begin_after(Index begin) {
  begin_ = begin;
  log_.reset({Term(), begin});
}

void WalRecovery::note(const Segment& segment, std::uint64_t offset, const std::string& what) {
  recovered_.notes.push_back(damage(segment.number, offset, what).message);
}

}  // namespace vesper::storage
