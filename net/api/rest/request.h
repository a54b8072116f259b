// GET and PUT /request: reads or writes one key. apps/manual/reference/request.md has a table of
// the replies.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "net/api/replies.h"
#include "net/api/rest/client_numbers.h"
#include "net/loop/event_loop.h"

namespace vesper::net::api {

// Errors: kLimit (413).
Status check_key_size(std::string_view key);

// The body is {"type": ..., "payload": {"key": K, "value": V}}. `type` is optional and ignored: the
// method decides. A second payload, key or value is an error, as is an unknown field of the
// payload.
struct KeyAndValue {
  std::string key;         // decoded
  std::string_view value;  // its JSON text, a view into the body
};
// Errors: kInvalid (400), kLimit (413), with the reason and the place.
Result<KeyAndValue> parse_body(std::string_view body, bool needs_value);

// "<client id>/<number>": two decimal numbers from 1 to 2^64 - 1, without leading zeros.
// Errors: kInvalid (400).
struct ClientKey {
  std::uint64_t client;
  RequestNumber number;
};
Result<ClientKey> parse_idempotency_key(std::string_view text);

// The last long texts that were read, as they appear between the quotes of a JSON string. So many
// readers of one value share the work and the bytes.
class EscapedTexts {
 public:
  explicit EscapedTexts(const Reactor& loop) : loop_(loop) {}
  // The result is valid until the next call, and holds nullopt if the text is not UTF-8. Null: this
  // round of the event loop has already spent too much time on other texts.
  const std::optional<SharedBytes>* of(const SharedBytes& text);

 private:
  const Reactor& loop_;
  LoopTime round_;
  std::size_t cost_ = 0;  // of the texts that were escaped in round_
  std::deque<std::pair<SharedBytes, std::optional<SharedBytes>>> known_;  // newest first
};

struct GetKey {
  std::string key;
  bool at_follower = false;
  EscapedTexts* texts = nullptr;  // optional
  bool is_by_url = false;

  // The key is in the body, or else in the query ?key=.
  // With the query ?read=follower, this node answers even if it is a follower.
  static Result<GetKey> parse(const HttpRequest& request);
  node::Request asked() const { return node::Get{.key = key, .at_follower = at_follower}; }
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;

 private:
  HttpReply content(const node::Answer& answer, const AddressBook& addresses) const;
};

struct PutKey {
  // `said` has views into it, valid after a move: a body is longer than the small-string buffer.
  std::string body;
  KeyAndValue said;
  std::optional<ClientKey> once;
  const ClientNumbers* clients = nullptr;
  std::string unescaped;  // the value, if it is a string with escapes
  Index last_index;       // of the node's log: no session has a higher id

  static Result<PutKey> parse(HttpRequest request, const ClientNumbers& clients);
  node::Request asked() const;
  HttpReply reply(const node::Answer& answer, const AddressBook& addresses) const;
};

}  // namespace vesper::net::api
