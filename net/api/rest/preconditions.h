// The headers If-Match and If-None-Match of a request for one key (RFC 9110 section 13). A key's
// entity tag is the revision of its last change.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/store/operation.h"
#include "net/http/message.h"

namespace vesper::net::api {

std::string entity_tag(kv::Revision revision);

class Preconditions {
 public:
  // A weak tag counts like a strong one, because proxies weaken tags when they compress. A tag that
  // names no revision matches no key in a read, and is an error in any other request.
  // Errors: kInvalid.
  static Result<Preconditions> parse(const HttpRequest& request);

  bool empty() const { return !match_ && !none_match_; }
  // For a key that exists, and was last changed at `revision`.
  bool holds_if_match(kv::Revision revision) const { return !match_ || match_->has(revision); }
  bool holds_if_none_match(kv::Revision revision) const {
    return !none_match_ || !none_match_->has(revision);
  }
  // The revisions that the header If-Match names. Empty: any revision will do.
  // Requires: the request is not a read.
  std::vector<kv::Revision> revisions_to_match() const {
    return match_ ? match_->revisions : std::vector<kv::Revision>();
  }
  // A transaction that carries out `change` only if the conditions hold for `key`. The last part of
  // its outcome is then that of `change`, and otherwise a kv::Decided.
  kv::Operation guard(std::string_view key, const kv::Operation& change) const;

 private:
  struct Tags {
    bool is_any = false;                  // "*"
    std::vector<kv::Revision> revisions;  // without the tags that no key can have

    bool has(kv::Revision revision) const;
  };
  static Result<Tags> parse_tags(std::string_view header, std::string_view text, bool is_read);

  std::optional<Tags> match_;
  std::optional<Tags> none_match_;
};

}  // namespace vesper::net::api
