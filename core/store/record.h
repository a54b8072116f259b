// One version of one key. It never changes, and copies share its bytes. So an answer keeps the
// records that it found, without a copy and whatever happens to the store. In a snapshot:
//   u64 revision, u32 key length, u32 value length, u8 Form, u8 length of the three numbers,
//   key, value, and as varints: revision - created, version, lease
// In memory, a hash of these bytes comes before them.
#pragma once

#include <cstdint>
#include <optional>

#include "core/base/bytes.h"
#include "core/base/result.h"

namespace vesper::kv {

// Counts the requests that changed keys. Signed, as in etcd's API.
using Revision = std::int64_t;
using LeaseId = std::int64_t;  // 0: none

enum class Form : std::uint8_t {
  kText,       // any bytes
  kJson,       // the text of a JSON value, from PUT /request
  kTombstone,  // the key was deleted
};

struct KeyValue {
  std::string_view key;
  std::string_view value;
  Form form = Form::kText;
  Revision created = 0;
  Revision revision = 0;     // that wrote this version
  std::int64_t version = 0;  // puts since the key was created
  LeaseId lease = 0;
  bool operator==(const KeyValue&) const = default;
};

// What a record counts against the limits of memory, in addition to its key and its value.
inline constexpr std::uint64_t kRecordOverhead = 96;
// And each further reference to it. Not sizeof: runs must be the same on every machine.
inline constexpr std::uint64_t kReferenceBytes = 8;

// What records add to a table's hash, to its snapshot and to its memory.
struct Weight {
  std::uint64_t hash = 0;
  std::uint64_t bytes = 0;
  std::uint64_t memory = 0;
  std::uint64_t tombstones = 0;  // their part of `memory`

  void add(const Weight& other) {
    hash += other.hash;
    bytes += other.bytes;
    memory += other.memory;
    tombstones += other.tombstones;
  }
};

class Record {
 public:
  // No record. Only the conversion to bool may be used.
  Record() = default;
  explicit Record(const KeyValue& fields);
  static Record tombstone(std::string_view key, Revision revision);
  // Its weight, without making it.
  static Weight weight_of_tombstone(std::string_view key, Revision revision);
  // The record at the start of `bytes`; none if it is not complete yet. Errors: kInvalid.
  static Result<Record> decode(ByteView bytes);

  explicit operator bool() const { return !bytes_.empty(); }
  Revision revision() const { return static_cast<Revision>(load_little<std::uint64_t>(head())); }
  std::string_view key() const { return as_text({head() + kHeadBytes, key_bytes()}); }
  std::string_view value() const {
    return as_text({head() + kHeadBytes + key_bytes(), value_bytes()});
  }
  SharedBytes shared_value() const {
    return bytes_.share(kHashBytes + kHeadBytes + key_bytes(), value_bytes());
  }
  Form form() const { return static_cast<Form>(head()[16]); }
  bool is_tombstone() const { return form() == Form::kTombstone; }
  KeyValue fields() const;

  ByteView encoded() const {
    return {head(), kHeadBytes + key_bytes() + value_bytes() + number_bytes()};
  }
  std::uint64_t memory() const { return kRecordOverhead + key_bytes() + value_bytes(); }
  // Computed when the record was made.
  std::uint64_t hash() const { return load_little<std::uint64_t>(bytes_.data()); }
  Weight weight() const;
  // It will be read soon.
  void prefetch() const { __builtin_prefetch(head()); }
  // Whether the bytes in memory still match the hash.
  bool is_sound() const;

 private:
  static constexpr std::size_t kHashBytes = 8;
  static constexpr std::size_t kHeadBytes = 18;

  const std::byte* head() const { return bytes_.data() + kHashBytes; }
  std::size_t key_bytes() const { return load_little<std::uint32_t>(head() + 8); }
  std::size_t value_bytes() const { return load_little<std::uint32_t>(head() + 12); }
  std::size_t number_bytes() const { return static_cast<std::size_t>(head()[17]); }

  SharedBuffer bytes_;
};

// A record, or its deletion. A deletion refers to the record instead of making a tombstone, so that
// deleting many keys allocates almost nothing.
struct Change {
  Record record;
  Revision deleted_at = 0;

  Revision revision() const { return deleted_at != 0 ? deleted_at : record.revision(); }
  bool is_deletion() const { return deleted_at != 0 || record.is_tombstone(); }
  Record as_record() const {
    return deleted_at != 0 ? Record::tombstone(record.key(), deleted_at) : record;
  }
};

}  // namespace vesper::kv
