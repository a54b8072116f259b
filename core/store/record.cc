#include "core/store/record.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/base/limits.h"

namespace vesper::kv {

namespace {

void read_numbers(ByteView bytes, KeyValue& fields) {
  ByteReader in(bytes);
  fields.created = static_cast<Revision>(static_cast<std::uint64_t>(fields.revision) - in.varint());
  fields.version = static_cast<std::int64_t>(in.varint());
  fields.lease = static_cast<LeaseId>(in.varint());
}

}  // namespace

Record::Record(const KeyValue& fields) {
  FieldWriter<3 * kVarintBytes> numbers;
  numbers.varint(static_cast<std::uint64_t>(fields.revision - fields.created));
  numbers.varint(static_cast<std::uint64_t>(fields.version));
  numbers.varint(static_cast<std::uint64_t>(fields.lease));
  FieldWriter<kHeadBytes> first;
  first.u64(static_cast<std::uint64_t>(fields.revision));
  first.u32(static_cast<std::uint32_t>(fields.key.size()));
  first.u32(static_cast<std::uint32_t>(fields.value.size()));
  first.u8(static_cast<std::uint8_t>(fields.form));
  first.u8(static_cast<std::uint8_t>(numbers.view().size()));

  const std::array parts{first.view(), as_bytes(fields.key), as_bytes(fields.value),
                         numbers.view()};
  std::size_t size = kHashBytes;
  for (const ByteView part : parts) size += part.size();
  bytes_ = SharedBuffer(SharedBytes::make(size, [&](std::span<std::byte> to) {
    std::byte* at = to.data() + kHashBytes;
    for (const ByteView part : parts) at = std::copy(part.begin(), part.end(), at);
    store_little(to.data(), hash64(to.subspan(kHashBytes)));
  }));
}

Record Record::tombstone(std::string_view key, Revision revision) {
  return Record({.key = key, .form = Form::kTombstone, .created = revision, .revision = revision});
}

// Its three numbers are 0, and take a byte each.
Weight Record::weight_of_tombstone(std::string_view key, Revision revision) {
  return {mix64(hash64(as_bytes(key)), static_cast<std::uint64_t>(revision)),
          kHeadBytes + key.size() + 3, kRecordOverhead + key.size(), kRecordOverhead + key.size()};
}

Weight Record::weight() const {
  return is_tombstone() ? weight_of_tombstone(key(), revision())
                        : Weight{hash(), encoded().size(), memory()};
}

Result<Record> Record::decode(ByteView bytes) {
  ByteReader in(bytes);
  KeyValue fields{.revision = static_cast<Revision>(in.u64())};
  const std::uint32_t key = in.u32();
  const std::uint32_t value = in.u32();
  fields.form = static_cast<Form>(in.u8());
  const std::uint8_t count = in.u8();
  if (!in.ok()) return Record();
  if (key == 0 || key > limits::kOperationBytesMax || value > limits::kOperationBytesMax) {
    return Error{ErrorCode::kInvalid, "a key or value with an invalid length"};
  }
  fields.key = as_text(in.bytes(key));
  fields.value = as_text(in.bytes(value));
  read_numbers(in.bytes(count), fields);
  if (!in.ok()) return Record();
  if (fields.form <= Form::kTombstone && fields.created >= 0 && fields.created <= fields.revision) {
    Record record =
        fields.form == Form::kTombstone ? tombstone(fields.key, fields.revision) : Record(fields);
    // Key and value are copies, so only the sizes and the numbers can differ from `bytes`.
    const ByteView made = record.encoded();
    if (made.size() == in.offset() && record.value().size() == value &&
        as_text(made.last(count)) == as_text(bytes.first(in.offset()).last(count)))
      return record;
  }
  return Error{ErrorCode::kInvalid, "a record with invalid numbers"};
}

KeyValue Record::fields() const {
  KeyValue all{.key = key(), .value = value(), .form = form(), .revision = revision()};
  read_numbers(encoded().last(number_bytes()), all);
  return all;
}

bool Record::is_sound() const {
  return hash64(encoded()) == hash();
}

}  // namespace vesper::kv
