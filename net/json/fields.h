// Reads the fields of a parsed JSON reply. A field that is missing or has the wrong type reads as
// zero or empty.
#pragma once

#include <rapidjson/document.h>

#include <span>
#include <string>

namespace vesper::net {

// Returns a null document if `text` is not valid JSON.
template <unsigned kFlags = 0>
rapidjson::Document parse_json(std::string_view text) {
  rapidjson::Document document;
  document.Parse<rapidjson::kParseIterativeFlag | kFlags>(text.data(), text.size());
  return document;
}

class JsonFields {
 public:
  JsonFields(const rapidjson::Value& object) : object_(object) {}  // NOLINT: an implicit view

  const rapidjson::Value& operator[](const char* name) const {
    static const rapidjson::Value kMissing;
    if (!object_.IsObject()) return kMissing;
    const auto found = object_.FindMember(name);
    return found == object_.MemberEnd() ? kMissing : found->value;
  }
  double number(const char* name) const {
    return (*this)[name].IsNumber() ? (*this)[name].GetDouble() : 0;
  }
  std::uint64_t whole(const char* name) const {
    return (*this)[name].IsUint64() ? (*this)[name].GetUint64() : 0;
  }
  std::string text(const char* name, const char* usual = "") const {
    return (*this)[name].IsString() ? (*this)[name].GetString() : usual;
  }
  JsonFields object(const char* name) const { return (*this)[name]; }
  std::span<const rapidjson::Value> list(const char* name) const {
    const rapidjson::Value& value = (*this)[name];
    if (!value.IsArray()) return {};
    return {value.Begin(), value.Size()};
  }

 private:
  const rapidjson::Value& object_;
};

}  // namespace vesper::net
