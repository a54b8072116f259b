#include "net/api/rest/preconditions.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"

namespace vesper::net::api {

namespace {

// A write is copied into its transaction once for each tag of If-Match.
constexpr std::size_t kEntityTagsMax = 8;

Error no_revision(std::string_view header, std::string_view tag) {
  constexpr std::size_t kShownBytes = 64;
  return invalid(fmt::format(
      "the tag {:?} in the header {} names no revision: {}", tag.substr(0, kShownBytes), header,
      tag == "*" ? "send * without quotes"
                 : R"(send an ETag such as "12", and keep proxies from changing it)"));
}

}  // namespace

std::string entity_tag(kv::Revision revision) {
  return fmt::format("\"{}\"", revision);
}

bool Preconditions::Tags::has(kv::Revision revision) const {
  return is_any || std::ranges::contains(revisions, revision);
}

Result<Preconditions::Tags> Preconditions::parse_tags(std::string_view header,
                                                      std::string_view text, bool is_read) {
  Tags tags{.is_any = text == "*"};
  for (std::size_t count = 1; !tags.is_any; ++count) {
    if (text.starts_with("W/")) text.remove_prefix(2);
    const std::size_t end = text.find('"', 1);
    if (!text.starts_with('"') || end == std::string_view::npos) {
      return invalid(fmt::format(
          R"(the header {0} needs * or an ETag with its quotes, as in {0}: "12")", header));
    }
    if (count > kEntityTagsMax)
      return invalid(fmt::format("the header {} has more than {} ETags", header, kEntityTagsMax));
    const std::string_view digits = text.substr(1, end - 1);
    const kv::Revision revision = parse_integer<kv::Revision>(digits).value_or(0);
    if (revision > 0 && !digits.starts_with('0')) {
      tags.revisions.push_back(revision);
    } else if (!is_read) {
      return no_revision(header, digits);
    }
    const std::size_t next = text.find_first_not_of(", \t", end + 1);
    if (next == std::string_view::npos) break;
    text.remove_prefix(next);
  }
  return tags;
}

Result<Preconditions> Preconditions::parse(const HttpRequest& request) {
  const bool is_read = request.method == "GET" || request.method == "HEAD";
  Preconditions parsed;
  if (request.if_match) {
    Result<Tags> tags = parse_tags("If-Match", *request.if_match, is_read);
    if (!tags.ok()) return tags.error();
    parsed.match_ = std::move(tags.value());
  }
  if (request.if_none_match) {
    Result<Tags> tags = parse_tags("If-None-Match", *request.if_none_match, is_read);
    if (!tags.ok()) return tags.error();
    parsed.none_match_ = std::move(tags.value());
  }
  return parsed;
}

// A key that does not exist compares as if its revision were 0.
kv::Operation Preconditions::guard(std::string_view key, const kv::Operation& change) const {
  using enum kv::Compare::Relation;
  const auto revision_is = [&](kv::Compare::Relation relation, kv::Revision revision) {
    return kv::Compare{{key, {}}, kv::Target::kRevision, relation, revision, {}};
  };
  kv::Transaction common{.success = {change}};
  if (none_match_ && none_match_->is_any) common.compares.push_back(revision_is(kEqual, 0));
  if (none_match_) {
    for (const kv::Revision each : none_match_->revisions)
      common.compares.push_back(revision_is(kNotEqual, each));
  }
  if (match_ && match_->is_any) common.compares.push_back(revision_is(kGreater, 0));
  if (!match_ || match_->is_any) return {std::move(common)};
  // All compares of a transaction must hold, so each further tag is tried after a failure.
  std::vector<kv::Operation> otherwise;
  for (const kv::Revision each : match_->revisions) {
    kv::Transaction attempt = common;
    attempt.compares.push_back(revision_is(kEqual, each));
    attempt.failure = std::exchange(otherwise, {});
    otherwise.push_back({std::move(attempt)});
  }
  return std::move(otherwise.front());
}

}  // namespace vesper::net::api
