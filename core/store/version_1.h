// What the store needs to take over the data of cluster version 1 (core/FORMATS.md).
//
// Version 1 had no revisions, and each member upgrades from a snapshot at a different index. If
// every put of version 1 raised the revision, the members would reach different revisions. So until
// the entry that raises the cluster version, a put replaces its key without history
// (Table::overwrite). Loading a snapshot then gives the same state as applying its entries.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/base/types.h"
#include "core/store/store.h"

namespace vesper::kv {

// Version 1 gave clients their session's id as it is, so it can be guessed. With this bit, a put
// says that it names its session in that way: it reaches only a session without an owner. Its value
// is the client's JSON text, because the session knows earlier attempts by that text.
inline constexpr std::uint64_t kPlainSessionBit = std::uint64_t{1} << 63;

// The text of a JSON string; nullopt: it is another value. Version 1 stored strings with their
// quotes and escapes. This decides the result of entries, so it must never change.
std::optional<std::string> text_of_json_string(std::string_view json);

// Stores a pair of version 1, from an entry or a snapshot.
void put_of_version_1(std::string_view key, std::string_view json, Store& store);

// Loads the complete pairs at the start of a snapshot's bytes, and removes them from there. A pair
// is u32 key length, u32 value length, key, value. Returns their hash. Errors: kInvalid.
Result<std::uint64_t> load_pairs_of_version_1(ByteView& bytes, Store& store);

}  // namespace vesper::kv
