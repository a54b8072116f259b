// Lets the store load and apply data that was written in cluster version 1 (core/FORMATS.md).
//
// Version 1 had no revisions, and each member upgrades from a snapshot at a different index. If
// every put of version 1 raised the revision, the members would reach different revisions. So until
// the entry that raises the cluster version, a put replaces its key without history
// (Table::overwrite). Loading a snapshot then gives the same state as applying the log entries that
// the snapshot covers.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/types.h"
#include "core/store/store.h"

namespace vesper::kv {

// This bit is set in a put's session id if the client has named its session by the raw id, as
// clients of version 1 do. A raw id can be guessed, so such a put may use only a session that has
// no owner. The put's value is the client's unchanged JSON text, because the session recognises a
// retry by that text.
inline constexpr std::uint64_t kPlainSessionBit = std::uint64_t{1} << 63;

// Removes the quotes and escapes with which version 1 stored a JSON string. Nullopt: `json` is not
// a string. The result of applying old log entries depends on this function, so its behaviour must
// never change.
std::optional<std::string> text_of_json_string(std::string_view json);

// Stores a key and its value from a log entry or a snapshot of version 1.
void put_of_version_1(std::string_view key, std::string_view json, Store& store);

// Loads all complete key-value pairs at the start of `bytes`, a part of a snapshot, and advances
// `bytes` past them. A pair is u32 key length, u32 value length, key, value. Returns the sum of the
// pairs' hashes. Errors: kInvalid.
Result<std::uint64_t> load_pairs_of_version_1(ByteView& bytes, Store& store);

}  // namespace vesper::kv
