// Reads the fields of a parsed reply. One that is missing or has another type is empty.
#pragma once

#include <rapidjson/document.h>

#include <span>
#include <string>

namespace vesper::net {

class JsonFields {
 public:
  explicit JsonFields(const rapidjson::Value& object) : object_(object) {}

  const rapidjson::Value& operator[](const char* name) const {
    static const rapidjson::Value kMissing;
    if (!object_.IsObject()) return kMissing;
    const auto found = object_.FindMember(name);
    return found == object_.MemberEnd() ? kMissing : found->value;
  }
  double number(const char* name) const {
    return (*this)[name].IsNumber() ? (*this)[name].GetDouble() : 0;
  }
  std::string text(const char* name) const {
    return (*this)[name].IsString() ? (*this)[name].GetString() : "";
  }
  std::span<const rapidjson::Value> list(const char* name) const {
    const rapidjson::Value& value = (*this)[name];
    if (!value.IsArray()) return {};
    return {value.Begin(), value.Size()};
  }

 private:
  const rapidjson::Value& object_;
};

}  // namespace vesper::net
