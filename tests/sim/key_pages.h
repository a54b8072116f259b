// Lays out the two pages that list the words of the scenario language: the manual's, and the one
// for contributors.
#pragma once

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <filesystem>
#include <set>
#include <string>

#include "sim/scenario/contributor_words.h"

namespace vesper::sim::key_pages {

inline constexpr const char* kManualFile = "apps/manual/reference/scenario-keys.md";
inline constexpr const char* kKnobsFile = "sim/KNOBS.md";

// Markdown text to which headings are added only once an item follows them.
class Page {
 public:
  Page(std::filesystem::path file, std::string introduction)
      : file_(std::move(file)), text_(std::move(introduction)) {}

  const std::filesystem::path& file() const { return file_; }
  const std::string& text() const { return text_; }

  void begin_section(const std::string& title) { title_ = title, paragraph_.clear(); }
  void begin_list(const std::string& paragraph) { paragraph_ = paragraph; }

  void item(const std::string& head, std::string_view meaning, const std::string& indent = "") {
    REQUIRE_MESSAGE(!meaning.empty(), (head + " has no meaning: add one to its declaration"));
    if (!title_.empty()) text_ += "\n## " + title_ + '\n';
    if (!paragraph_.empty()) text_ += '\n' + wrapped(with_own_links(paragraph_), "");
    if (!title_.empty() || !paragraph_.empty()) text_ += '\n';
    begin_section("");
    text_ +=
        wrapped(with_own_links(fmt::format("{}- {}: {}", indent, head, meaning)), indent + "  ");
  }

 private:
  static std::string wrapped(std::string line, const std::string& indent) {
    constexpr std::size_t kColumns = 120;
    std::string text;
    while (line.size() > kColumns) {
      const std::size_t space = line.rfind(' ', kColumns);
      text += line.substr(0, space) + '\n';
      line = indent + line.substr(space + 1);
    }
    return text + line + '\n';
  }

  // The links in `text` are relative to the manual's page.
  std::string with_own_links(std::string text) const {
    const std::filesystem::path manual = std::filesystem::path(kManualFile).parent_path();
    for (std::size_t at = 0; (at = text.find("](", at)) != std::string::npos;) {
      at += 2;
      const std::size_t length = text.find_first_of("#)", at) - at;
      if (length == 0) continue;
      const std::filesystem::path target = (manual / text.substr(at, length)).lexically_normal();
      text.replace(at, length, target.lexically_relative(file_.parent_path()).string());
    }
    return text;
  }

  std::filesystem::path file_;  // relative to the repository
  std::string text_;
  std::string title_;      // of the section, until it is written
  std::string paragraph_;  // before the next item
};

class Pages {
 public:
  Pages(std::string of_manual, std::string of_knobs)
      : manual(kManualFile, std::move(of_manual)), knobs(kKnobsFile, std::move(of_knobs)) {
    for (const auto& [section, words] : contributor_words()) {
      for (const std::string& word : words) unplaced.emplace(section, word);
    }
  }

  // The page of the manual and that for contributors have the same section titles.
  // `section` is the name that contributor_words() has for the section.
  void begin_section(const std::string& title, std::string_view section = {}) {
    section_ = section;
    manual.begin_section(title);
    knobs.begin_section(title);
  }
  void begin_list(const std::string& paragraph) {
    manual.begin_list(paragraph);
    knobs.begin_list(paragraph);
  }

  // The page for this word of the current section. Requires: one call for each word.
  Page& page_of(const std::string& word) {
    return unplaced.erase({section_, word}) > 0 ? knobs : manual;
  }

  Page manual;
  Page knobs;
  std::set<std::pair<std::string, std::string>> unplaced;  // what is left of contributor_words()

 private:
  std::string section_;
};

}  // namespace vesper::sim::key_pages
