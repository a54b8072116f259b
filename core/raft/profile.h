// A member's profile: the name and the client URLs that it publishes to the cluster. Raft
// replicates profiles, but does not use them.
#pragma once

#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::raft {

using Urls = std::vector<std::string>;

struct Profile {
  // Empty: the member is started with its id, and serves clients at its peer address.
  std::string name;
  // If this list is empty although `name` is set, the member has not started yet.
  Urls client_urls;

  bool is_named() const { return !name.empty(); }
  bool operator==(const Profile&) const = default;
};

// Joins the URLs with commas.
std::string joined(const Urls& urls);
// Splits the text at commas. An empty text gives no URLs.
Urls split_urls(std::string_view text);
// Checks the number and the size of the URLs, and that none is repeated. Does not check their
// syntax. Errors: kInvalid, kLimit.
Status check_urls(const Urls& urls);
Status check_profile(const Profile& profile);

// Writes the number of URLs as a u8, and then each URL as a u16 length and its bytes.
// Requires: the URLs pass check_urls.
void encode_urls(const Urls& urls, ByteWriter& out);
// Writes the name as a u16 length and its bytes, and then the URLs with encode_urls.
void encode_profile(const Profile& profile, ByteWriter& out);
// Both return false if the input is truncated, or the result fails check_urls or check_profile.
bool decode_urls(ByteReader& in, Urls& urls);
bool decode_profile(ByteReader& in, Profile& profile);

}  // namespace vesper::raft
