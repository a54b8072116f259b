// Reads the fields of etcd's messages from protobuf, and writes them as protobuf or JSON.
#pragma once

#include <protozero/buffer_string.hpp>
#include <protozero/pbf_reader.hpp>

#include "core/store/record.h"
#include "net/etcd_messages/messages.h"
#include "net/json/base64.h"
#include "net/json/json.h"

namespace vesper::net::etcd {

enum class Encoding : std::uint8_t { kProtobuf, kJson };

// Who answers.
struct Responder {
  std::uint64_t cluster = 0;
  std::uint64_t member = 0;
  std::uint64_t term = 0;
};

// The fields of one message. Like protozero, it throws if the bytes are not protobuf.
class FieldReader {
 public:
  explicit FieldReader(std::string_view bytes) : in_(bytes.data(), bytes.size()) {}

  // Skips a field that was not read.
  bool next() {
    if (std::exchange(is_unread_, true)) in_.skip();
    while (next_wire_type() == kGroupStart) skip_group();
    return in_.next();
  }
  std::uint32_t number() const { return in_.tag(); }
  // These read the current field if it is this one.
  void read(const Field& field, std::int64_t& to) {
    if (takes(field, protozero::pbf_wire_type::varint)) to = in_.get_int64();
  }
  void read(const Field& field, bool& to) {
    if (takes(field, protozero::pbf_wire_type::varint)) to = in_.get_int64() != 0;
  }
  bool read(const Field& field, std::string_view& to) {
    if (!takes(field, protozero::pbf_wire_type::length_delimited)) return false;
    const protozero::data_view view = in_.get_view();
    to = {view.data(), view.size()};
    return true;
  }
  void read(const Field& field, std::string& to) {
    if (std::string_view view; read(field, view)) to = view;
  }
  // A message that comes in several parts is their concatenation.
  void merge(const Field& field, std::string& to) {
    if (std::string_view view; read(field, view)) to += view;
  }
  // A list of numbers, packed or not.
  void read_each(const Field& field, auto take) {
    if (in_.tag() != field.number) return;
    const bool is_one = in_.wire_type() == protozero::pbf_wire_type::varint;
    takes(field, is_one ? in_.wire_type() : protozero::pbf_wire_type::length_delimited);
    if (is_one) return take(in_.get_int64());
    for (const std::int64_t each : in_.get_packed_int64()) take(each);
  }

 private:
  // No message has a group, and protozero cannot skip one.
  static constexpr int kGroupStart = 3;
  static constexpr int kGroupEnd = 4;

  int next_wire_type() const { return in_.length() == 0 ? -1 : *in_.data().data() & 7; }
  void skip_group() {
    int depth = 0;
    do {
      const int type = next_wire_type();
      if (type != kGroupStart && type != kGroupEnd) {
        if (!in_.next()) throw protozero::end_of_buffer_exception();
        in_.skip();
        continue;
      }
      depth += type == kGroupStart ? 1 : -1;
      const char* rest = in_.data().data();
      const char* const end = rest + in_.length();
      protozero::skip_varint(&rest, end);
      in_ = protozero::pbf_reader(rest, static_cast<std::size_t>(end - rest));
    } while (depth > 0);
  }
  bool takes(const Field& field, protozero::pbf_wire_type type) {
    if (in_.tag() != field.number) return false;
    if (in_.wire_type() != type) throw protozero::unknown_pbf_wire_type_exception();
    is_unread_ = false;
    return true;
  }

  protozero::pbf_reader in_;
  bool is_unread_ = false;
};

// The key and the value are views into the message.
inline kv::KeyValue read_key_value(std::string_view message) {
  kv::KeyValue fields;
  for (FieldReader in(message); in.next();) {
    in.read(kKeyValue["key"], fields.key);
    in.read(kKeyValue["create_revision"], fields.created);
    in.read(kKeyValue["mod_revision"], fields.revision);
    in.read(kKeyValue["version"], fields.version);
    in.read(kKeyValue["value"], fields.value);
    in.read(kKeyValue["lease"], fields.lease);
  }
  return fields;
}

// One field of a message.
template <class Value = std::int64_t>
Value field_of(std::string_view protobuf, const Field& field) {
  Value value{};
  for (FieldReader in(protobuf); in.next();) in.read(field, value);
  return value;
}

constexpr std::uint32_t tag_of(const Field& field) {
  return field.number << 3 | (field.type >= Type::kBytes ? 2 : 0);
}

struct NumberField {
  NumberField(const Field& of, auto number)
      : field(of), value(static_cast<std::uint64_t>(number)) {}
  const Field& field;
  std::uint64_t value;
};
using FourNumbers = std::array<NumberField, 4>;

// The fields of a KeyValue between its key and its value. None is negative.
inline FourNumbers numbers_before_value(const kv::KeyValue& all, bool is_json) {
  return {{{kKeyValue["create_revision"], all.form == kv::Form::kTombstone ? 0 : all.created},
           {kKeyValue["mod_revision"], all.revision},
           {kKeyValue["version"], all.version},
           {kIsJsonField, all.form == kv::Form::kJson && !is_json}}};
}

// Encodes a few numbers on the stack, because one append is much faster than one for each byte.
class ProtobufNumbers {
 public:
  explicit ProtobufNumbers(const NumberField& one) : size_(add(one, 0)) {}
  // Leaves out the zeros.
  explicit ProtobufNumbers(const FourNumbers& all) {
    std::size_t size = 0;
    for (const NumberField& each : all) size = each.value == 0 ? size : add(each, size);
    size_ = size;
  }
  std::string_view text() const { return {bytes_.data(), size_}; }

 private:
  std::size_t add(const NumberField& number, std::size_t at) {
    char* end = bytes_.data() + at;
    end += protozero::add_varint_to_buffer(end, tag_of(number.field));
    end += protozero::add_varint_to_buffer(end, number.value);
    return static_cast<std::size_t>(end - bytes_.data());
  }

  std::array<char, std::tuple_size_v<FourNumbers> * 2 * kVarintBytes> bytes_;
  std::size_t size_;
};

// Appends fields in either encoding. Both leave out what is zero or empty.
struct FieldOutput {
  bool is_json;
  std::string& out;

  void varint(std::uint64_t number) const { protozero::add_varint_to_buffer(&out, number); }
  void tagged(const Field& field, std::uint64_t number) const {
    out += ProtobufNumbers(NumberField(field, number)).text();
  }
  void comma() const {
    if (!out.ends_with('{') && !out.ends_with('[')) out += ',';
  }
  void name(const Field& field) const {
    if (!is_json) return varint(tag_of(field));
    comma();
    out.append(1, '"').append(field.name).append("\":");
  }
  void number(const Field& field, auto value) const {
    if (!value) return;
    if (!is_json) return tagged(field, static_cast<std::uint64_t>(value));
    name(field);
    if (field.type == Type::kEnum)
      return append_json_string(field.values[static_cast<std::size_t>(value)], out);
    if (field.type == Type::kUnsigned32) return json(std::to_string(value));
    out += field.type == Type::kBool ? "true" : '"' + std::to_string(value) + '"';
  }
  // Bytes in three steps. All parts except the last must be a multiple of 3 long.
  void begin_bytes(const Field& field, std::size_t size) const {
    if (!is_json) return tagged(field, size);
    begin_value(field);
    out += '"';
  }
  void bytes(std::string_view part) const {
    is_json ? append_base64(part, out) : void(out += part);
  }
  void end_bytes() const { json("\""); }
  void json(std::string_view text) const {
    if (is_json) out += text;
  }

  // In JSON, a list has its name once, and ends with "]".
  void begin_list(const Field& field) const {
    if (is_json) name(field);
    json("[");
  }
  void begin_value(const Field& field) const {
    is_json&& field.type == Type::kList ? comma() : name(field);
  }
  void bytes(const Field& field, std::string_view all) const {
    if (all.empty()) return;
    begin_bytes(field, all.size());
    bytes(all);
    end_bytes();
  }
  void text(const Field& field, std::string_view all) const {
    if (!is_json) return bytes(field, all);
    begin_value(field);
    append_json_string(all, out);
  }
  void message(const Field& field, auto content) const {
    begin_value(field);
    json("{");
    const std::size_t start = out.size();
    content();
    if (is_json) return json("}");
    std::string length;
    protozero::add_varint_to_buffer(&length, out.size() - start);
    out.insert(start, length);
  }
  void header(const Responder& responder, kv::Revision revision) const {
    const FourNumbers all{{{kHeader["cluster_id"], responder.cluster},
                           {kHeader["member_id"], responder.member},
                           {kHeader["revision"], revision},
                           {kHeader["raft_term"], responder.term}}};
    if (is_json) return message(kHeaderField, [&] { numbers(all); });
    const ProtobufNumbers content(all);
    tagged(kHeaderField, content.text().size());
    out += content.text();
  }
  void numbers(const FourNumbers& all) const {
    if (!is_json) return bytes(ProtobufNumbers(all).text());
    for (const NumberField& each : all) number(each.field, each.value);
  }
  void record(const Field& field, const kv::Record& record) const {
    const kv::KeyValue all = record.fields();
    message(field, [&] {
      before_value(all);
      bytes(kKeyValue["value"], all.value);
      number(kKeyValue["lease"], all.lease);
    });
  }
  void before_value(const kv::KeyValue& all) const {
    bytes(kKeyValue["key"], all.key);
    numbers(numbers_before_value(all, is_json));
  }
};

}  // namespace vesper::net::etcd
