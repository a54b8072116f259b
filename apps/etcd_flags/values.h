// Holds the values of etcd's flags, each checked for its type, with the place where it was given.
#pragma once

#include <map>
#include <optional>

#include "apps/etcd_flags/flags.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace vesper::etcd_start {

// Converts any boolean of Go or YAML 1.1 to "true" or "false". Returns "" for other text.
std::string spell_boolean(std::string_view text);
std::optional<std::int64_t> parse_number(std::string text);
// Parses a non-negative duration in Go's syntax, such as 1h30m or 0.5s, capped at about 30 years.
std::optional<Duration> parse_duration(std::string_view text);
// Whether `text` is a duration with an optional minus sign. Values::duration() returns 0 for a
// negative duration.
bool is_signed_duration(std::string_view text);

class Values {
 public:
  struct Value {
    const Flag* flag;
    // Empty only for auth-token. A boolean is "true" or "false", and a list of names has one name
    // per line.
    std::string text;
    std::string place;  // "--name", "ETCD_NAME" or "FILE:LINE: name"
    bool is_off() const { return text == "false" || text == "off"; }
  };

  // Sets the flag, replacing any earlier value. An empty `text` unsets a text flag, but is an error
  // for a list of names, and a value of its own for auth-token. Errors: kInvalid.
  Status set(const Flag& flag, std::string_view text, const std::string& place);
  // Sets a flag of Type::kNames. Spaces are not trimmed, so they count when a name is compared with
  // a certificate. Errors: kInvalid.
  Status set_names(const Flag& flag, const std::vector<std::string>& names,
                   const std::string& place);
  void warn(std::string line) { warnings_.push_back(std::move(line)); }

  const std::map<std::string, Value>& all() const { return values_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // In the functions below, `name` must be a known flag of the type that the function reads.
  // `usual` is the default for a flag that is not set.
  bool has(const std::string& name) const;
  std::string text(const std::string& name, const std::string& usual = "") const;
  bool is_on(const std::string& name) const { return text(name) == "true"; }
  std::int64_t number(const std::string& name, std::int64_t usual = 0) const;
  Duration duration(const std::string& name) const;
  std::vector<std::string> names(const std::string& name) const;
  // Returns the message "PLACE: WORDS", where PLACE says where the flag was given.
  std::string about(const std::string& name, const std::string& words) const;
  Error error(const std::string& name, const std::string& cause) const {
    return {ErrorCode::kInvalid, about(name, cause)};
  }

 private:
  std::map<std::string, Value> values_;
  std::vector<std::string> warnings_;
};

}  // namespace vesper::etcd_start
