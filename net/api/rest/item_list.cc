#include "net/api/rest/item_list.h"

#include <fmt/format.h>

#include <utility>

namespace vesper::net::api {

ItemList::ItemList(std::string frame, std::vector<Gap> gaps, std::shared_ptr<kv::Outcome> outcome)
    : frame_(std::move(frame)),
      gaps_(std::move(gaps)),
      outcome_(std::move(outcome)),
      memory_(frame_.size() + gaps_.size() * sizeof(Gap)) {
  for (const kv::Part& part : outcome_->parts) {
    memory_ += sizeof part;
    if (const auto* const ranged = std::get_if<kv::Ranged>(&part))
      memory_ += ranged->records.capacity() * sizeof(kv::Record);
  }
}

std::optional<std::string> ItemList::short_text() {
  VESPER_CHECK(left_ == 0);
  std::string text;
  if (append(kv::Work(2 * kStepWork), text)) return text;
  left_ = text.size();
  return std::nullopt;
}

bool ItemList::measure() {
  if (is_measured_) return true;
  std::string text;
  text.reserve(2 * kStepWork);
  is_measured_ = append(kv::Work(kStepWork), text);
  left_ += text.size();
  if (is_measured_) place_ = {};
  return is_measured_;
}

void ItemList::write(std::size_t bytes, io::Output out) {
  const std::size_t before = out.size();
  const bool is_complete = append(kv::Work(bytes), out.text());
  VESPER_CHECK(out.size() - before <= left_);
  left_ -= out.size() - before;
  VESPER_CHECK(!is_complete || left_ == 0);
}

bool ItemList::append(kv::Work work, std::string& out) {
  for (; place_.gap < gaps_.size(); ++place_.gap, place_.record = 0) {
    const Gap& gap = gaps_[place_.gap];
    if (!append_frame(gap.offset, work, out)) return false;
    for (; place_.record < gap.records.size(); ++place_.record) {
      if (!work.is_left() || !append_item(gap.records[place_.record], work, out)) return false;
    }
  }
  return append_frame(frame_.size(), work, out);
}

bool ItemList::append_item(kv::Record& record, kv::Work& work, std::string& out) {
  if (!place_.item) {
    out += place_.record == 0 ? "{" : ",{";
    place_.item.emplace();
  }
  if (!place_.item->append(record, /*is_deletion=*/false, work, out)) return false;
  place_.item.reset();
  const fmt::format_int revision(record.revision());
  out.append(R"(,"revision":)").append(revision.data(), revision.size()) += '}';
  if (is_measured_) {
    shared_ -= std::exchange(record, {}).memory();
  } else {
    shared_ += record.memory();
  }
  return true;
}

// Appends the frame up to the offset `end`.
bool ItemList::append_frame(std::size_t end, kv::Work& work, std::string& out) {
  const std::size_t bytes = std::min<std::size_t>(end - place_.frame, work.left());
  out.append(frame_, place_.frame, bytes);
  place_.frame += bytes;
  work.spend(bytes);
  return place_.frame == end;
}

}  // namespace vesper::net::api
