// Parses the requests of /kv and /watch (apps/manual/reference/rest.md).
// The errors of each `parse` are kInvalid (400) and kLimit (413). Each `call` takes the request
// that was parsed, and returns the one call of the service that serves it.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "core/service/requests.h"
#include "net/api/rest/preconditions.h"

namespace vesper::net::api {

inline constexpr std::string_view kKeyPath = "/kv/";

// read_number and read_ttl set `number` to the whole number in `text`. Errors: kInvalid.
Status read_number(std::string_view name, std::string_view text, std::int64_t least,
                   std::int64_t& number);
Status read_ttl(std::string_view text, std::int64_t& number);

// One key, or all keys with a prefix. Unlike a kv::KeyRange, it owns its bytes.
struct KeySpan {
  std::string key;
  std::string end;

  static KeySpan of_prefix(std::string_view prefix);
  kv::KeyRange range() const { return {key, end}; }
};

// GET or HEAD /kv/KEY.
struct KeyRead {
  std::string key;
  Preconditions conditions;

  static Result<KeyRead> parse(const HttpRequest& request);
  service::Execute call(const HttpRequest& request) const;
};

// PUT or DELETE /kv/KEY, or DELETE /kv?prefix=P.
struct KeyChange {
  KeySpan keys;
  Preconditions conditions;
  bool is_put = false;   // of the request's body
  std::int64_t ttl = 0;  // in seconds; 0: the key does not expire

  static Result<KeyChange> parse(const HttpRequest& request);
  service::Execute call(const HttpRequest& request) const;
};

// POST /kv/KEY?renew.
struct KeyRenewal {
  std::string key;
  Preconditions conditions;  // at most If-Match

  static Result<KeyRenewal> parse(const HttpRequest& request);
  service::RenewKey call(const HttpRequest& request) const;
};

// GET or HEAD /kv.
struct KeyListing {
  static constexpr std::int64_t kUsualLimit = 1000;
  static constexpr std::int64_t kLimitMax = 10'000;
  // Only keys of 4 KiB or more are skipped, so this many take 4 GiB.
  static constexpr std::int64_t kSkipMax = 1'000'000;

  std::string prefix;
  KeySpan keys;           // of this page and all later ones
  std::int64_t skip = 0;  // this many of the first keys belong to earlier pages
  std::int64_t limit = kUsualLimit;
  kv::Revision revision = 0;  // 0: the current one

  static Result<KeyListing> parse(const HttpRequest& request);
  // Reads the skipped keys, the page, and the first key of the next page.
  service::Execute call(const HttpRequest& request) const;
  // The target of the next page, at the revision `at`. `read` has what call() has read, up to and
  // including the first key of that page.
  std::string next_page(std::span<const kv::Record> read, kv::Revision at) const;
};

// GET /watch.
struct KeyWatch {
  KeySpan keys;
  std::optional<kv::Revision> after;  // unset: from now on

  static Result<KeyWatch> parse(const HttpRequest& request);
};

}  // namespace vesper::net::api
