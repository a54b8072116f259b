// Recovers a log that the disk has damaged. Finds out how much is intact, which term and vote the
// node had, and how much may be lost. Then prepares the writes that store the doubt and cut the
// log.
#include <fmt/format.h>

#include <algorithm>

#include "core/storage/wal_recovery.h"

namespace vesper::storage {

namespace {

std::string place(std::uint64_t segment, std::uint64_t offset, const std::string& what) {
  return fmt::format("{} at offset {}: {}", format::segment_name(segment), offset, what);
}

// The later of two hard states of one node. In one term, the node votes after it enters the term.
raft::HardState later(const raft::HardState& a, const raft::HardState& b) {
  if (a.term != b.term) return a.term > b.term ? a : b;
  return a.vote ? a : b;
}

}  // namespace

Result<RecoveredLog> Wal::salvage(Disk& disk, const Identity& identity, const WalOptions& options,
                                  LogPosition snapshot, const Suspicion& suspicion,
                                  LogVisitor* visitor) {
  VESPER_CHECK(identity.formed());
  WalRecovery recovery(disk, identity, options, snapshot, visitor);
  return recovery.salvage(suspicion);
}

Status WalRecovery::read_damaged(const Wal::Suspicion& suspicion) {
  if (suspicion.known) known_cut_ = suspicion.known->cut;
  const Status read = read_log();
  if (!read.ok() && !hole_) return read.error();
  auto found = doubt_about(suspicion, read);
  if (!found.ok()) return found.error();
  Doubt& doubt = found.value();

  const bool is_broken = hole_ || known_cut_ || !joins_snapshot();
  if (is_broken) {
    doubt.cut = last_whole_place();
    end_log_at(*doubt.cut);
  }
  resume_with(doubt.hard_state);
  VESPER_TRY(join_snapshot());
  doubt.first = last_index().next();
  if (suspicion.known) {
    doubt.first = std::min(doubt.first, suspicion.known->first);
    doubt.last = std::max(doubt.last, suspicion.known->last);
    doubt.may_lack_votes = suspicion.known->may_lack_votes;
  }
  doubt.last = std::max(doubt.last, doubt.first.previous());
  plan_cut(doubt, suspicion.snapshot_files);
  doubt.cut.reset();
  recovered_.doubt = std::move(doubt);
  return {};
}

// --- What is known ---

bool WalRecovery::joins_snapshot() const {
  return begin_ ? *begin_ <= snapshot_.index : snapshot_.index > Index(0);
}

Result<Doubt> WalRecovery::doubt_about(const Wal::Suspicion& suspicion, const Status& read) {
  Doubt doubt;
  doubt.hard_state = recovered_.hard_state;
  doubt.last = last_index();
  if (suspicion.snapshot) doubt.where = suspicion.snapshot->message;
  if (!read.ok()) doubt.where = read.error().message;
  if (doubt.where.empty() && !joins_snapshot()) {
    const std::uint64_t first = sizes_.begin()->first;
    const bool is_cut = first > format::kFirstSegment;
    doubt.where =
        is_cut ? place(first - 1, 0, "the segment is gone, and no snapshot stands for what it held")
               : place(first, format::kGroupsBegin,
                       "no snapshot stands for what comes before this log");
  }
  // Nothing is written before the cut is complete, so the known doubt is still correct.
  if (known_cut_) {
    doubt.hard_state = suspicion.known->hard_state;
    doubt.where = suspicion.known->where;
    return doubt;
  }
  recovered_.is_doubt_new = !suspicion.known || !doubt.where.empty();
  if (hole_) {
    bool reaches_end = false;
    const auto surveyed = survey(reaches_end);
    if (!surveyed.ok()) return surveyed.error();
    const Survey& seen = surveyed.value();
    const auto hard_state = reaches_end ? hard_state_beyond(seen) : std::nullopt;
    if (!hard_state) {
      return Error{ErrorCode::kCorruption,
                   read.error().message +
                       ", and the rest of the log does not show the term and vote of this node: it "
                       "may have forgotten a vote, so it must be replaced"};
    }
    doubt.hard_state = *hard_state;
    for (const auto& [sequence, group] : seen) {
      doubt.last = std::max(doubt.last, group.last_entry);
      if (group.members) recovered_.members = group.members;
    }
  }
  if (!suspicion.known) return doubt;
  doubt.hard_state = later(doubt.hard_state, suspicion.known->hard_state);
  if (doubt.where.empty()) {
    // No new damage: the doubt only concerns what was acknowledged before the old damage was found.
    doubt.hard_state = suspicion.known->hard_state;
    doubt.where = suspicion.known->where;
  }
  return doubt;
}

// Term and vote after the last group that was written. Marks and hard-state records contain them; a
// valid group without such a record changes nothing. If the disk has brought back an old segment,
// old values may be there too. Term and vote never go back, so the latest values are correct.
std::optional<raft::HardState> WalRecovery::hard_state_beyond(const Survey& survey) const {
  std::optional<raft::HardState> known = recovered_.hard_state;
  raft::HardState latest = recovered_.hard_state;
  std::uint64_t sequence = sequence_;
  if (sequence == 0) {
    if (survey.empty()) return std::nullopt;
    known.reset();
    sequence = survey.begin()->first;
  }
  // An unreadable segment contained at least one group: the segment before it was closed.
  std::uint64_t end = survey.empty() ? sequence : survey.rbegin()->first + 1;
  if (hole_->offset == 0 && !ended_) end = std::max(end, sequence + 1);
  for (; sequence < end; ++sequence) {
    const auto at = survey.find(sequence);
    if (at == survey.end()) {
      known.reset();
    } else if (at->second.hard_state) {
      known = at->second.hard_state;
      latest = later(latest, *known);
    } else if (!at->second.is_whole) {
      known.reset();
    }
  }
  return known ? std::optional(latest) : std::nullopt;
}

// `reaches_end`: whether the last group that was written can be seen. It cannot if the last used
// segment is too short or missing. (An empty one that was prepared after it does not matter.) The
// log never continues after an empty segment. So groups after one are from a segment that was cut
// long ago, and the disk has brought it back.
// Errors: the disk's, if a segment cannot be opened now: it may contain the missing information.
Result<WalRecovery::Survey> WalRecovery::survey(bool& reaches_end) {
  Survey seen;
  reaches_end = ended_;
  bool was_empty = false;
  if (sizes_.empty()) return seen;
  std::uint64_t expected = hole_->segment;
  for (const auto& [number, size] : sizes_) {
    if (number < hole_->segment) continue;
    // The missing segment may have been the last, unless the end was found before it.
    if (number != expected) reaches_end = reaches_end && ended_ && seen.empty();
    expected = number + 1;
    const auto opened = open_segment(number);
    if (!opened.ok() && opened.error().code != ErrorCode::kCorruption) return opened.error();
    if (!opened.ok()) {
      reaches_end = false;
      continue;
    }
    const Segment& segment = opened.value();
    const bool is_hole = number == hole_->segment && hole_->offset > 0;
    const bool is_used = look_into(segment, is_hole ? hole_->offset : 0, seen);
    const bool is_whole = has_its_size(segment, is_used);
    bool goes_on = false;
    if (is_whole) {
      const auto next_group = next_group_of(segment);
      goes_on = next_group.has_value();
      if (goes_on) seen.try_emplace(*next_group - 1);
    }
    // At a hole inside a segment something was written, even if nothing of it is left.
    const bool was_used = is_used || goes_on || (is_hole && sequence_ != 0);
    if (was_empty && was_used) {
      reaches_end = false;
      return seen;
    }
    was_empty = is_whole && !was_used;
    if (!is_whole || was_used) reaches_end = is_whole && !goes_on;
  }
  // The missing segment was the last one: nothing of it can be seen.
  if (hole_->segment > sizes_.rbegin()->first) reaches_end = false;
  return seen;
}

// According to either copy of its header. If both are lost, the configured size counts, but only if
// the segment still contains something of its own (`is_used`): otherwise all of it may be lost.
bool WalRecovery::has_its_size(const Segment& segment, bool is_used) const {
  if (segment.bytes.size() < kSegmentBytesMin || segment.bytes.size() % kSectorBytes != 0) {
    return false;
  }
  auto header = format::decode_header(segment.bytes.sector(0).view());
  if (!header.ok()) header = format::decode_header(segment.bytes.sector(kSectorBytes).view());
  if (header.ok()) return header.value().segment_bytes == segment.bytes.size();
  return is_used && header.error().code == ErrorCode::kInvalid &&
         options_.segment_bytes == segment.bytes.size();
}

// The sequence of the first group in the next segment, according to the closing.
std::optional<std::uint64_t> WalRecovery::next_group_of(const Segment& segment) const {
  const auto closing = format::decode_closing(segment.bytes.sector(segment.groups_end()).view(),
                                              identity_.incarnation);
  if (!closing || closing->segment != segment.number) return std::nullopt;
  return closing->sequence;
}

// After a cut, the log uses the same sequences again. If the disk put writes in wrong places, the
// old and the new group of one sequence may both be there.
void WalRecovery::Seen::note(const raft::HardState& found) {
  hard_state = hard_state ? later(*hard_state, found) : found;
}

// Looks for groups and marks in every sector after `from`, because the length of an earlier group
// may be lost. Those of other segments count too: the disk may have put them in the wrong place,
// and only they may contain the last term and vote. Returns whether one belongs to this segment.
bool WalRecovery::look_into(const Segment& segment, std::uint64_t from, Survey& survey) const {
  bool has_own = false;
  const std::uint64_t end = segment.bytes.size() / kSectorBytes * kSectorBytes;
  std::uint64_t at = from;
  while (at < end) {
    const std::uint64_t begin = at;
    const SharedBytes frame = segment.frame_at(begin, end);
    const ByteView rest = frame.view();
    at += kSectorBytes;
    const auto head = format::decode_head(rest, identity_.incarnation);
    if (head) {
      has_own |= head->place.segment == segment.number;
      Seen& seen = survey[head->place.sequence];
      if (end - begin < format::kHeadBytes + head->body_bytes) continue;
      const SharedBytes group = segment.bytes.at(begin, format::kHeadBytes + head->body_bytes);
      const ByteView body = group.view().subspan(format::kHeadBytes);
      if (!format::is_body_of(*head, body, identity_.incarnation)) continue;
      seen.is_whole = true;
      std::vector<std::byte> buffer;
      look_at_body(format::unmask(*head, body, buffer), seen);
      at += format::round_to_sectors(format::kHeadBytes + body.size()) - kSectorBytes;
      continue;
    }
    const auto mark = format::decode_mark(rest, identity_.incarnation);
    if (!mark) continue;
    has_own |= mark->place.segment == segment.number;
    survey[mark->place.sequence].note(mark->hard_state);
  }
  return has_own;
}

void WalRecovery::look_at_body(ByteView body, Seen& seen) {
  while (!body.empty()) {
    const auto record = take_record(body);
    if (!record.ok()) return;
    Index last;
    if (const auto* hard_state = std::get_if<raft::HardState>(&record.value())) {
      seen.note(*hard_state);
    } else if (const auto* restart = std::get_if<LogRecord::Restart>(&record.value())) {
      last = restart->after.index;
    } else if (const auto* end = std::get_if<LogRecord::LogEnd>(&record.value())) {
      last = end->last;
    } else if (const auto* entry = std::get_if<raft::Entry>(&record.value())) {
      last = entry->index();
      if (entry->kind() == raft::EntryKind::kConfiguration) seen.members = *entry;
    }
    seen.last_entry = std::max(seen.last_entry, last);
  }
}

// --- The cut ---

// Where the log continues: after the last group that was read, wherever the damage is. Segment 0:
// nothing of the log is left, or nothing that joins the snapshot.
LogCut WalRecovery::last_whole_place() const {
  const auto& spans = recovered_.wal.spans_;
  if (spans.empty() || sequence_ == 0 || !joins_snapshot()) return {};
  // The log does not contain the snapshot's last entry, so the terms cannot be compared. These may
  // be old entries that the snapshot replaced: the cut part may contain the record that dropped
  // them.
  const bool begins_at_snapshot = begin_ == snapshot_.index && snapshot_.index > Index(0);
  if (begins_at_snapshot && last_index() > snapshot_.index && recovered_.base != snapshot_)
    return {};
  return {.segment = spans.back().segment, .offset = offset_};
}

void WalRecovery::end_log_at(const LogCut& cut) {
  Wal& wal = recovered_.wal;
  wal.next_ = {};
  wal.repair_.reset();
  // The cut already removes all later segments.
  std::erase_if(wal.leftovers_, [](const std::string& name) { return format::segment_of(name); });
  recovered_.unmarked_after.reset();
  if (cut.segment != 0) {
    wal.at_ = {.segment = cut.segment,
               .segment_bytes = sizes_.at(cut.segment),
               .offset = cut.offset,
               .sequence = sequence_};
    return;
  }
  wal.at_ = {.segment = format::kFirstSegment,
             .segment_bytes = options_.segment_bytes,
             .offset = format::kGroupsBegin,
             .sequence = 1};
  wal.spans_ = {{.segment = format::kFirstSegment}};
  wal.index_ = {};
  recovered_.base = {};
  recovered_.hard_state = {};
  begin_after(Index(0));
}

// The cut may remove the records of term and vote, so the first new group contains them.
void WalRecovery::resume_with(const raft::HardState& hard_state) {
  Wal& wal = recovered_.wal;
  const raft::HardState in_log = recovered_.hard_state;
  recovered_.hard_state = later(in_log, hard_state);
  wal.appended_ = {recovered_.hard_state, last_index()};
  wal.submitted_ = wal.appended_;
  if (recovered_.hard_state != in_log) wal.put_hard_state();
}

// The doubt is durable before anything is removed. Segments are removed one at a time, the newest
// first, so that a crash leaves no gap. In the last one that stays, the cut part becomes zeros.
void WalRecovery::plan_cut(const Doubt& doubt, const std::vector<std::string>& snapshot_files) {
  if (!doubt.cut && snapshot_files.empty()) return;
  Wal& wal = recovered_.wal;
  Wal::CutSteps ops;
  const auto add = [&ops](std::vector<DiskOp> more) {
    for (DiskOp& op : more) ops.emplace_back(std::move(op));
  };
  add(write_doubt(doubt, identity_.incarnation));
  for (const std::string& name : snapshot_files) ops.emplace_back(RemoveFile{name});
  if (!snapshot_files.empty()) ops.emplace_back(SyncDirectory{});
  if (!doubt.cut) {
    wal.doubt_.cut = std::move(ops);
    return;
  }

  for (auto at = sizes_.rbegin(); at != sizes_.rend() && at->first > doubt.cut->segment; ++at) {
    empty_log_end(at->first, ops);
    ops.emplace_back(RemoveFile{format::segment_name(at->first)});
    ops.emplace_back(SyncDirectory{});
  }
  if (doubt.cut->segment == 0) {
    add(Wal::format(identity_, options_));
  } else {
    const Wal::Position& end = wal.at_;
    const std::string name = format::segment_name(end.segment);
    ops.emplace_back(Wal::Zeros{name, end.offset, end.segment_bytes});
    ops.emplace_back(SyncFile{name});
  }
  Doubt done = doubt;
  done.cut.reset();
  add(write_doubt(done, identity_.incarnation));
  wal.doubt_.cut = std::move(ops);
}

// Overwrites the last segment of a log before it is removed, because it contains term and vote. If
// the disk brought it back later and lost the newer segments, an old term would look like the
// latest. A closed segment is safe: its closing shows that the log continued.
void WalRecovery::empty_log_end(std::uint64_t number, Wal::CutSteps& ops) {
  const std::string name = format::segment_name(number);
  const auto opened = open_segment(number);
  if (!opened.ok()) return;
  const Segment& segment = opened.value();
  if (!has_its_size(segment, true) || next_group_of(segment)) return;
  const std::uint64_t end = segment.bytes.used_end(format::kGroupsBegin, segment.bytes.size());
  if (end == format::kGroupsBegin) return;
  ops.emplace_back(Wal::Zeros{name, format::kGroupsBegin, end});
  ops.emplace_back(SyncFile{name});
}

// --- Unused segments and holes ---

// A segment after the log's end was prepared for later use, so it must be empty. An unusable one is
// created again, after the segments that follow it are removed. But not if it contains a group: the
// log may lack that group.
Status WalRecovery::pass_by(std::uint64_t number, const Result<Segment>& segment) {
  if (!segment.ok() && !hole_) return segment.error();
  if (!segment.ok()) {
    const auto opened = open_segment(number);
    if (opened.ok() && holds_frames(opened.value())) return segment.error();
  }
  hole_.reset();
  Wal& wal = recovered_.wal;
  const auto first_used =
      segment.ok() ? segment.value().bytes.first_used(format::kGroupsBegin) : std::nullopt;
  if (segment.ok() && !first_used) {
    if (number == wal.at_.segment + 1) {
      wal.next_ = {.bytes = segment.value().bytes.size(), .is_there = true, .is_asked = false};
    } else {
      wal.leftovers_.push_back(format::segment_name(number));
    }
    return {};
  }
  if (segment.ok() && holds_frames(segment.value())) {
    return hole({number, 0}, *first_used,
                fmt::format("bytes that follow no log: the segment before does not say that group "
                            "{} is here",
                            sequence_));
  }
  wal.leftovers_.push_back(format::segment_name(number));
  recovered_.notes.push_back(fmt::format("{}: an empty segment is damaged and is created again",
                                         format::segment_name(number)));
  return {};
}

bool WalRecovery::holds_frames(const Segment& segment) const {
  for (std::uint64_t at = 0; at + kSectorBytes <= segment.bytes.size(); at += kSectorBytes) {
    const SharedBytes frame = segment.frame_at(at, segment.bytes.size());
    const ByteView rest = frame.view();
    if (format::decode_head(rest, identity_.incarnation)) return true;
    if (format::decode_mark(rest, identity_.incarnation)) return true;
  }
  return false;
}

// Records disk damage: the log cannot be read beyond `at`.
Error WalRecovery::hole(LogCut at, std::uint64_t offset, const std::string& what) {
  hole_ = at;
  return {ErrorCode::kCorruption, place(at.segment, offset, what)};
}

bool WalRecovery::is_to_be_cut(std::uint64_t segment, std::uint64_t offset) const {
  if (!known_cut_) return false;
  return segment > known_cut_->segment ||
         (segment == known_cut_->segment && offset >= known_cut_->offset);
}

}  // namespace vesper::storage
