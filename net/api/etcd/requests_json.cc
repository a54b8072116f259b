// Turns a request in JSON into protobuf, by the table of messages.
#include <bitset>
#include <cctype>
#include <charconv>
#include <cmath>
#include <protozero/pbf_writer.hpp>

#include "core/base/limits.h"
#include "net/api/etcd/requests.h"
#include "net/json/base64.h"
#include "net/json/json.h"

namespace vesper::net::etcd {

namespace {

// A nested transaction takes two levels.
constexpr std::size_t kMessageDepth = 2 * limits::kTransactionOperations + 2;

constexpr std::size_t kFieldsMax = 32;  // of one message

// As in the table (range_end), or in camel case (rangeEnd).
bool is_named(const Field& field, std::string_view name) {
  if (field.name == name) return true;
  for (std::size_t i = 0; i < field.name.size(); ++i, name.remove_prefix(1)) {
    const char wanted =
        field.name[i] == '_' ? static_cast<char>(std::toupper(field.name[++i])) : field.name[i];
    if (!name.starts_with(wanted)) return false;
  }
  return name.empty();
}

Error is_not(const Field& field, const std::string& what) {
  return {ErrorCode::kInvalid, "the field " + std::string(field.name) + " is not " + what};
}

// Refuses an object that sets a field twice, or two fields of one choice. Protobuf would keep only
// the last, and so carry out half of the request.
class SeenFields {
 public:
  explicit SeenFields(const Message& message) : message_(message) {}

  Status add(const Field& field) {
    const auto place = static_cast<std::size_t>(&field - message_.fields.data());
    if (seen_.test(place)) return is_not(field, "allowed twice");
    seen_.set(place);
    return {};
  }

  // `protobuf`: the field's tag and value. A zero or an empty string makes no choice, because some
  // clients send all operands of a compare.
  Status choose(const Field& field, std::string_view protobuf) {
    const bool is_zero = field.message == nullptr && protobuf.size() == 2 && protobuf[1] == '\0';
    if (is_zero || !message_.choice.has(field)) return {};
    const Field* const earlier = std::exchange(chosen_, &field);
    if (earlier == nullptr) return {};
    return is_not(field, "allowed in the same object as " + std::string(earlier->name));
  }

 private:
  const Message& message_;
  std::bitset<kFieldsMax> seen_;
  const Field* chosen_ = nullptr;
};

// After an error in the JSON itself, all loops end; the caller asks the reader.
class Transcoder {
 public:
  Transcoder(JsonReader& in, std::size_t parts) : in_(in), parts_(parts) {}

  Status message(const Message& message, std::size_t depth, std::string& out) {
    if (depth > kMessageDepth)
      return Error{ErrorCode::kInvalid, "the request is nested too deeply"};
    in_.begin_object();
    SeenFields seen(message);
    for (std::string name; in_.next_member(name);) {
      const auto field = std::find_if(message.fields.begin(), message.fields.end(),
                                      [&](const Field& each) { return is_named(each, name); });
      const bool is_known = field != message.fields.end();
      if (is_known) VESPER_TRY(seen.add(*field));
      if (!is_known || in_.peek() == JsonReader::Kind::kNull) {
        raw_value();
      } else if (field->type == Type::kList) {
        for (in_.begin_array(); in_.next_element();) VESPER_TRY(value(*field, depth, out));
      } else {
        const std::size_t start = out.size();
        VESPER_TRY(value(*field, depth, out));
        VESPER_TRY(seen.choose(*field, std::string_view(out).substr(start)));
      }
    }
    return {};
  }

 private:
  std::string_view raw_value() {
    std::string_view raw;
    in_.value(raw);
    return raw;
  }

  Status value(const Field& field, std::size_t depth, std::string& out) {
    protozero::pbf_writer writer(out);
    std::string text;
    if (field.message != nullptr) {
      if (++messages_ > 2 * parts_) {
        return Error{ErrorCode::kInvalid,
                     service::error_of(kv::Failure::kTooManyOperations).message};
      }
      VESPER_TRY(message(*field.message, depth + 1, text));
      writer.add_message(field.number, text);
    } else if (field.type == Type::kBytes) {
      const bool is_text = in_.peek() == JsonReader::Kind::kString && in_.string(text);
      const auto bytes = is_text ? from_base64(std::move(text)) : std::nullopt;
      if (!bytes) return is_not(field, "a string in base64");
      writer.add_bytes(field.number, *bytes);
    } else if (field.type == Type::kText || (field.type == Type::kList && field.values.empty())) {
      if (in_.peek() != JsonReader::Kind::kString)
        return is_not(field, field.type == Type::kText ? "a string" : "a list of strings");
      if (in_.string(text)) writer.add_bytes(field.number, text);
    } else {
      const Result<std::int64_t> found = number(field, raw_value());
      if (!found.ok()) return found.error();
      writer.add_int64(field.number, found.value());
    }
    return {};
  }

  static Result<std::int64_t> number(const Field& field, std::string_view raw) {
    if (field.type == Type::kBool) {
      if (raw != "true" && raw != "false") return is_not(field, "true or false");
      return raw == "true" ? 1 : 0;
    }
    if (raw.starts_with('"')) raw = raw.substr(1, raw.size() - 2);
    const auto named = std::find(field.values.begin(), field.values.end(), raw);
    if (named != field.values.end()) return named - field.values.begin();
    std::int64_t number = 0;
    const auto parse = [raw](auto& to) {
      return std::from_chars(raw.data(), raw.data() + raw.size(), to);
    };
    const auto [end, error] = field.type == Type::kUnsigned
                                  ? parse(reinterpret_cast<std::uint64_t&>(number))
                                  : parse(number);
    if (error == std::errc() && end == raw.data() + raw.size()) return number;
    // 10.0 and 1e2, as far as a double is exact.
    double real = 0;
    const auto read = parse(real);
    const double least = field.type == Type::kUnsigned ? -1 : -0x1p53;
    if (read.ec == std::errc() && read.ptr == raw.data() + raw.size() && real > least &&
        real < 0x1p53 && real == std::trunc(real))
      return static_cast<std::int64_t>(real);
    return is_not(field, field.type == Type::kEnum ? "a known name" : "an integer of 64 bits");
  }

  JsonReader& in_;
  const std::size_t parts_;
  std::size_t messages_ = 0;
};

}  // namespace

Result<std::string> protobuf_of_json(const Message& message, std::string_view json,
                                     RequestLimits most) {
  JsonReader in(json.find_first_not_of(" \t\r\n") == std::string_view::npos ? "{}" : json);
  std::string protobuf;
  const Status read = Transcoder(in, most.parts()).message(message, 0, protobuf);
  if (read.ok()) in.end();
  if (!in.ok()) return Error{ErrorCode::kInvalid, "invalid JSON: " + in.error()};
  if (!read.ok()) return read.error();
  return protobuf;
}

}  // namespace vesper::net::etcd
