// The values of etcd's flags, each checked for its type, with the place where it was given. Pure.
#pragma once

#include <map>
#include <optional>

#include "apps/vesperd/etcd/flags.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace vesper::etcd_start {

// "true" or "false", for the booleans of Go and of YAML 1.1. Empty: it is none of them.
std::string spell_boolean(std::string_view text);
std::optional<std::int64_t> parse_number(std::string text);
// As in Go: 1h30m, 0.5s. Not negative, and at most 30 years.
std::optional<Duration> parse_duration(std::string_view text);
// The same, or negative. Values::duration() gives 0 for a negative one.
bool is_signed_duration(std::string_view text);

class Values {
 public:
  struct Value {
    const Flag* flag;
    std::string text;   // not empty; of a boolean: true or false; of names: one a line
    std::string place;  // "--name", "ETCD_NAME" or "FILE:LINE: name"
    bool is_off() const { return text == "false" || text == "off"; }
  };

  // Replaces an earlier value. An empty text only removes that, but is an error for names and for
  // auth-token. Errors: kInvalid.
  Status set(const Flag& flag, std::string_view text, const std::string& place);
  // For Type::kNames. They are compared exactly, so none is trimmed. Errors: kInvalid.
  Status set_names(const Flag& flag, const std::vector<std::string>& names,
                   const std::string& place);
  void warn(std::string line) { warnings_.push_back(std::move(line)); }

  const std::map<std::string, Value>& all() const { return values_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // All of these require a flag of this name, and of their type.
  bool has(const std::string& name) const;
  std::string text(const std::string& name, const std::string& usual = "") const;
  bool is_on(const std::string& name) const { return text(name) == "true"; }
  std::int64_t number(const std::string& name, std::int64_t usual = 0) const;
  Duration duration(const std::string& name) const;
  std::vector<std::string> names(const std::string& name) const;
  // The words, after the flag's place.
  std::string about(const std::string& name, const std::string& words) const;
  Error error(const std::string& name, const std::string& cause) const {
    return {ErrorCode::kInvalid, about(name, cause)};
  }

 private:
  std::map<std::string, Value> values_;
  std::vector<std::string> warnings_;
};

}  // namespace vesper::etcd_start
