#include "apps/vesperctl/steps.h"

#include <fmt/format.h>

#include <utility>

#include "apps/vesperctl/doctor/layout.h"
#include "core/node/api/advice.h"

namespace vesper::ctl {

Steps& Steps::run(std::string command, std::string detail) {
  return then({}, std::move(command), std::move(detail));
}

Steps& Steps::then(std::string text, std::string command, std::string detail) {
  Step step{.text = std::move(text), .detail = std::move(detail)};
  if (!command.empty()) step.lines.push_back(std::move(command));
  return add(std::move(step));
}

Steps& Steps::add(Step step) {
  steps_.push_back(std::move(step));
  return *this;
}

Steps& Steps::add(const Steps& more) {
  steps_.insert(steps_.end(), more.steps_.begin(), more.steps_.end());
  return *this;
}

std::string Steps::paragraph() const {
  std::string text;
  const char* separator = "";
  const auto append = [&](const std::string& part, const char* next) {
    if (!part.empty()) text.append(std::exchange(separator, next)).append(part);
  };
  for (const Step& step : steps_) {
    append(step.text, " ");
    for (const std::string& line : step.lines) append(line, ". ");
    append(step.detail, " ");
  }
  return text;
}

std::string Steps::lay_out(std::string_view label, std::size_t width) const {
  std::string text;
  for (std::size_t at = 0; at < steps_.size(); ++at) {
    const Step& step = steps_[at];
    std::string margin = at == 0 ? std::string(label) : std::string(label.size(), ' ');
    if (steps_.size() > 1) margin += fmt::format("{}. ", at + 1);
    // Only the step's first line has the label and the number.
    const auto take_margin = [&] { return std::exchange(margin, std::string(margin.size(), ' ')); };
    if (!step.text.empty()) text += lay_out_paragraph(take_margin(), step.text, width) + '\n';
    for (const std::string& line : step.lines)
      text += fmt::format("{}{}{}\n", take_margin(), step.text.empty() ? "" : "  ", line);
    if (!step.detail.empty()) text += lay_out_paragraph(take_margin(), step.detail, width) + '\n';
  }
  return text;
}

Step search_for_directories(std::string why) {
  return {std::move(why),
          {"vesperctl doctor DIR"},
          fmt::format("This says whose directory DIR is. {}.", node::kWhereDirectoriesHide)};
}

}  // namespace vesper::ctl
