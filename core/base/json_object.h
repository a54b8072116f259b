// Writes one JSON object with RapidJSON, for the programs' replies, reports and files:
//
//   JsonObject().add("id", 7).object("disk").add("full", false).finish()
//
// A value is a bool, an integer, an id, a string, RawJson, or an optional or a range of these.
#pragma once

#include <fmt/format.h>
#include <rapidjson/writer.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace vesper {

// A value that is JSON already.
struct RawJson {
  std::string text;
};

inline RawJson with_decimals(auto number, int places) {
  return {fmt::format("{:.{}f}", number, places)};
}

// Formats a hash as a hexadecimal string, because many JSON parsers would round a 64-bit number.
inline std::string hash_digits(std::uint64_t hash) {
  return fmt::format("{:016x}", hash);
}

inline std::optional<std::string_view> null_if_empty(std::string_view text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

struct JsonStyle {
  bool is_spaced = false;  // writes a space after each comma and colon
  // If set, this function writes the string values. Otherwise RapidJSON writes them, and copies
  // invalid UTF-8 unchanged.
  void (*append_string)(std::string_view text, std::string& out) = nullptr;
};

class JsonObject {
 public:
  explicit JsonObject(JsonStyle style = {}) : style_(style) {
    out_.text.reserve(128);  // enough for most replies
    object();
  }

  // --- In an object ---
  JsonObject& add(std::string_view name, const auto& value) { return key(name).element(value); }
  JsonObject& object(std::string_view name) { return key(name).object(); }
  JsonObject& array(std::string_view name) { return key(name).array(); }

  // --- In an array ---
  template <class Value>
  JsonObject& element(const Value& value) {
    if constexpr (std::is_same_v<Value, bool>) {
      next().Bool(value);
    } else if constexpr (std::is_unsigned_v<Value>) {
      next().Uint64(value);
    } else if constexpr (std::is_integral_v<Value>) {
      next().Int64(value);
    } else if constexpr (std::is_convertible_v<const Value&, std::string_view>) {
      write_string(value);
    } else if constexpr (std::is_same_v<Value, RawJson>) {
      begin_raw() += value.text;
    } else if constexpr (requires { value.has_value(); }) {
      value ? void(element(*value)) : void(next().Null());
    } else if constexpr (requires { value.value(); }) {
      element(value.value());
    } else {
      array();
      for (const auto& each : value) element(each);
      end();
    }
    return *this;
  }
  JsonObject& object() {
    next().StartObject();
    open_ += '{';
    return *this;
  }
  JsonObject& array() {
    next().StartArray();
    open_ += '[';
    return *this;
  }

  // Ends the innermost object or array.
  JsonObject& end() {
    open_.back() == '{' ? next().EndObject() : next().EndArray();
    open_.pop_back();
    return *this;
  }
  // Ends all open objects and arrays, and moves the text out.
  std::string finish() {
    while (!open_.empty()) end();
    return std::move(out_.text);
  }
  std::string_view text_so_far() const { return out_.text; }

 private:
  // The output stream for RapidJSON's writer, which adds the spaces of JsonStyle::is_spaced. A
  // separating comma or colon is always the first character that a call to the writer emits. So
  // only that character is checked, and commas and colons inside strings get no space.
  struct Output {
    using Ch = char;
    void Put(char c) {
      text += c;
      if (std::exchange(spaces_separator, false) && (c == ',' || c == ':')) text += ' ';
    }
    void Flush() {}

    std::string text;
    bool spaces_separator = false;
  };

  rapidjson::Writer<Output>& next() {
    out_.spaces_separator = style_.is_spaced;
    return writer_;
  }
  JsonObject& key(std::string_view name) {
    next().Key(name.data(), static_cast<rapidjson::SizeType>(name.size()));
    return *this;
  }
  // Begins a value, and returns the output string, to which the caller must append the value. That
  // is faster than passing the value to RapidJSON, which copies byte by byte.
  std::string& begin_raw() {
    next().RawValue("", 0, rapidjson::kStringType);
    return out_.text;
  }
  void write_string(std::string_view text) {
    if (style_.append_string != nullptr) return style_.append_string(text, begin_raw());
    next().String(text.empty() ? "" : text.data(), static_cast<rapidjson::SizeType>(text.size()));
  }

  const JsonStyle style_;
  Output out_;
  rapidjson::Writer<Output> writer_{out_};
  std::string open_;  // the opening brackets of the objects and arrays that are still open
};

}  // namespace vesper
