#include "core/raft/profile.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/limits.h"
#include "core/base/text.h"

namespace vesper::raft {

namespace {

void encode_short_text(const std::string& text, ByteWriter& out) {
  out.u16(static_cast<std::uint16_t>(text.size()));
  out.bytes(as_bytes(text));
}

std::string decode_short_text(ByteReader& in) {
  const std::uint16_t length = in.u16();
  return std::string(as_text(in.bytes(length)));
}

}  // namespace

std::string joined(const Urls& urls) {
  std::string text;
  for (const std::string& url : urls) text += (text.empty() ? "" : ",") + url;
  return text;
}

Urls split_urls(std::string_view text) {
  return text.empty() ? Urls() : split_exactly(text);
}

Status check_urls(const Urls& urls) {
  if (urls.size() > limits::kMemberUrls)
    return Error{ErrorCode::kLimit, fmt::format("more than {} URLs", limits::kMemberUrls)};
  for (const std::string& url : urls) {
    if (url.empty()) return Error{ErrorCode::kInvalid, "an empty URL"};
    if (url.size() > limits::kAddressBytes) {
      return Error{ErrorCode::kLimit,
                   fmt::format("a URL of more than {} bytes", limits::kAddressBytes)};
    }
    if (std::count(urls.begin(), urls.end(), url) > 1)
      return Error{ErrorCode::kInvalid, url + " is given twice"};
  }
  return {};
}

Status check_profile(const Profile& profile) {
  const std::string& name = profile.name;
  if (name.size() > limits::kNameBytes) {
    return Error{ErrorCode::kLimit,
                 fmt::format("a member's name of more than {} bytes", limits::kNameBytes)};
  }
  if (std::any_of(name.begin(), name.end(), [](unsigned char c) { return c < ' ' || c == 127; }))
    return Error{ErrorCode::kInvalid, "a member's name with a control character"};
  if (name.empty() && !profile.client_urls.empty())
    return Error{ErrorCode::kInvalid, "a member without a name"};
  return check_urls(profile.client_urls);
}

void encode_urls(const Urls& urls, ByteWriter& out) {
  VESPER_CHECK(urls.size() <= limits::kMemberUrls);
  out.u8(static_cast<std::uint8_t>(urls.size()));
  for (const std::string& url : urls) encode_short_text(url, out);
}

void encode_profile(const Profile& profile, ByteWriter& out) {
  encode_short_text(profile.name, out);
  encode_urls(profile.client_urls, out);
}

bool decode_urls(ByteReader& in, Urls& urls) {
  urls.resize(in.u8());
  for (std::string& url : urls) url = decode_short_text(in);
  return in.ok() && check_urls(urls).ok();
}

bool decode_profile(ByteReader& in, Profile& profile) {
  profile.name = decode_short_text(in);
  return decode_urls(in, profile.client_urls) && check_profile(profile).ok();
}

}  // namespace vesper::raft
