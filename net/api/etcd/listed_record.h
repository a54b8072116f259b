// Encodes a record as one KeyValue of a response, in protobuf or JSON. ListedRecord writes the
// bytes before the value (the head) and after it (the tail); the caller writes the value in pieces.
// size() calculates the length without encoding, so that each record is encoded only once.
#pragma once

#include <fmt/format.h>

#include <bit>

#include "net/etcd_messages/fields.h"
#include "net/io/output.h"

namespace vesper::net::etcd {

// Appends `part`, which is a view into the record's value. In JSON, each part except the last must
// be a multiple of 3 long.
inline void write_value(const kv::Record& record, std::string_view part, bool is_json,
                        io::Output out) {
  if (is_json || !out.takes_loan(part.size())) return FieldOutput{is_json, out.text()}.bytes(part);
  const auto offset = static_cast<std::size_t>(part.data() - record.value().data());
  out.lend(record.shared_value().slice(offset, part.size()));
}

class ListedRecord {
 public:
  // `field` is the response's field that holds the record. The record must outlive this object.
  ListedRecord(const Field& field, const kv::Record& record, bool keys_only, bool is_first)
      : field_(field), record_(record.fields()), is_first_(is_first) {
    if (keys_only) record_.value = {};
  }

  std::string_view value() const { return record_.value; }

  // The length of head, value and tail together.
  std::size_t size(Encoding encoding) const {
    if (encoding == Encoding::kJson) return content_size<JsonSize>() + (is_first_ ? 1 : 2);
    ProtobufSize size;
    size.bytes(field_, content_size<ProtobufSize>());
    return size.sum;
  }

  void write_head(const FieldOutput& to) const {
    to.is_json ? to.json(is_first_ ? "{" : ",{")
               : to.begin_bytes(field_, content_size<ProtobufSize>());
    to.before_value(record_);
    if (!value().empty()) to.begin_bytes(kValue, value().size());
  }

  void write_tail(const FieldOutput& to) const {
    if (!value().empty()) to.end_bytes();
    to.number(kLease, record_.lease);
    to.json("}");
  }

 private:
  static constexpr Field kKey = kKeyValue["key"];
  static constexpr Field kValue = kKeyValue["value"];
  static constexpr Field kLease = kKeyValue["lease"];

  // ProtobufSize and JsonSize add up the lengths of what FieldOutput writes.
  struct ProtobufSize {
    static constexpr bool kIsJson = false;
    static std::size_t of_varint(std::uint64_t number) {
      return static_cast<std::size_t>(std::bit_width(number | 1) + 6) / 7;
    }
    void number(const Field& field, auto value) {
      if (value) sum += of_varint(tag_of(field)) + of_varint(static_cast<std::uint64_t>(value));
    }
    void bytes(const Field& field, std::size_t length) {
      number(field, length);
      sum += length;
    }
    std::size_t sum = 0;
  };
  struct JsonSize {
    static constexpr bool kIsJson = true;
    // The punctuation of one field. For the first field, the comma stands for the opening brace.
    static constexpr std::string_view kPunctuation = R"(,"":"")";
    void number(const Field& field, auto value) {
      if (value != 0)
        sum += kPunctuation.size() + field.name.size() + fmt::format_int(value).size();
    }
    void bytes(const Field& field, std::size_t length) {
      if (length > 0) sum += kPunctuation.size() + field.name.size() + base64_size(length);
    }
    std::size_t sum = 0;
  };

  template <class Size>
  std::size_t content_size() const {
    Size size;
    size.bytes(kKey, record_.key.size());
    for (const NumberField& each : numbers_before_value(record_, Size::kIsJson))
      size.number(each.field, each.value);
    size.bytes(kValue, record_.value.size());
    size.number(kLease, record_.lease);
    return size.sum;
  }

  const Field& field_;
  kv::KeyValue record_;
  const bool is_first_;
};

}  // namespace vesper::net::etcd
