// What a member tells the cluster about itself, from cluster version 3 on. Raft only carries it.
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
  // Empty in a profile with a name: the member has not started yet.
  Urls client_urls;

  bool is_named() const { return !name.empty(); }
  bool operator==(const Profile&) const = default;
};

// Joins the URLs with commas.
std::string joined(const Urls& urls);
// The reverse. An empty text has none.
Urls split_urls(std::string_view text);
// The core checks only the number and size of the URLs. Errors: kInvalid, kLimit.
Status check_urls(const Urls& urls);
Status check_profile(const Profile& profile);

// A u8 count, then each URL after its u16 length. Requires: the URLs pass check_urls.
void encode_urls(const Urls& urls, ByteWriter& out);
// The name after its u16 length, then the URLs.
void encode_profile(const Profile& profile, ByteWriter& out);
// False: the bytes are cut short, or the result does not pass the check.
bool decode_urls(ByteReader& in, Urls& urls);
bool decode_profile(ByteReader& in, Profile& profile);

}  // namespace vesper::raft
