// Reads the keys and values of cluster version 1, which had no revisions, and kept each value as
// the client's JSON text.
//
// Each member migrates from a snapshot at a different index. If every put of version 1 raised the
// revision, the members would reach different revisions. So until the entry that raises the cluster
// version, a put replaces its key without history (Table::overwrite). Loading a snapshot then gives
// the same state as applying the log entries that the snapshot covers.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::migration {

// In a stored put, this bit of the session id says that the client has named its session by the raw
// id, as clients of version 1 did. A raw id can be guessed, so such a put may use only a session
// that has no owner. The put's value is the client's unchanged JSON text, because the session
// recognises a retry by that text.
inline constexpr std::uint64_t kPlainSessionBit = std::uint64_t{1} << 63;

// Removes the quotes and escapes with which version 1 stored a JSON string. Nullopt: `json` is not
// a string. The result of applying old log entries depends on this function, so its behaviour must
// never change.
std::optional<std::string> text_of_json_string(std::string_view json);

struct PlainPair {
  ByteView key;
  ByteView json;
};

// Takes the first pair from `bytes`, a part of a snapshot: u32 key length, u32 value length, key,
// value. Nullopt: `bytes` ends before the pair does, and is unchanged. Errors: kInvalid.
Result<std::optional<PlainPair>> take_plain_pair(ByteView& bytes);

}  // namespace vesper::migration
