#include "net/disk/corruption_count.h"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <sstream>
#include <system_error>

#include "net/disk/input_file.h"
#include "net/disk/text_file.h"

namespace vesper::net {

namespace {

constexpr std::string_view kCorruptionsHead = "corruptions, format version 1";

}  // namespace

CorruptionCount::CorruptionCount(const std::string& directory, Logger& logger)
    : file_(directory + "/corruptions"), logger_(logger) {
  if (::access(file_.c_str(), F_OK) != 0) return;
  const auto text = read_input_file(file_);
  std::istringstream in(text.ok() ? text.value() : "");
  std::string head;
  std::getline(std::getline(in, head) >> count_ >> time_ >> std::ws, where_);
  if (in && head == kCorruptionsHead) return;
  // Only a corruption creates the file.
  count_ = 1;
  time_ = 0;
  where_ = "the file `corruptions` is unreadable too";
  logger_.line(LogLevel::kWarning, file_ + " is unreadable, and counts as one corruption");
}

// A loss that an earlier process has found counts only if that process could not save the count.
void CorruptionCount::on_event(const node::NodeEvent& event) {
  if (std::holds_alternative<node::DoubtOver>(event.body)) is_being_repaired_ = false;
  const auto* const found = std::get_if<node::InDoubt>(&event.body);
  if (found == nullptr || std::exchange(is_being_repaired_, true)) return;
  std::string where = found->doubt.where;
  std::ranges::replace(where, '\n', ' ');
  if (!found->is_new && where == where_) return;
  ++count_;
  time_ = std::time(nullptr);
  where_ = std::move(where);
  save();
}

void CorruptionCount::save() {
  const auto warn = [this](const std::string& why) {
    logger_.line(LogLevel::kWarning, "cannot save the count of corruptions: " + why);
  };
  try {
    if (!writer_) writer_.emplace(std::size_t{1});
  } catch (const std::system_error& error) {
    return warn(error.what());
  }
  writer_->post(
      [this, warn, text = fmt::format("{}\n{} {}\n{}\n", kCorruptionsHead, count_, time_, where_)] {
        if (const Status saved = replace_text_file(file_, text); !saved.ok())
          warn(saved.error().message);
      });
}

}  // namespace vesper::net
