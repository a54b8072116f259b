// The condition language of `when`, `[[expect]]` and `[final]`.
//
//   condition  = conjunct { "or" conjunct }
//   conjunct   = unit { "and" unit }
//   unit       = "not" unit | "(" condition ")" | thing "exists" | sum compare sum
//   thing      = node | "key(" key ")" | "lease(" name ")"
//   sum        = value { "+" value }
//   compare    = "==" | "!=" | "<=" | ">=" | "<" | ">"
//   value      = number | time | role | known [ "at" step ]
//   step       = word { word } | a name in single or double quotes
//   known      = counter | node "." field | field "(" node ")" | node | stored "(" key ")"
//   stored     = "value" (if it is a whole number) | "version" | "created" | "modified"
//                | "count" (of the keys with this prefix)
//   field      = the name of a value of a node, such as "commit" (see quantity.cc)
//   role       = "follower" | "pre-candidate" | "candidate" | "leader" (on the right of a role)
//   counter    = the name of a counter of the world, such as "operations" (see quantity.cc)
//   node       = "n3" | "leader" | "follower[0]" | a name given by a step's `as`
//   step       = the name of a step: the value when this step ran, just before its effect
//
// A value can be undefined, such as the term of the leader when there is no leader. Every
// comparison with it is false, also `!=`. A node that is down has no field except "up". A condition
// is parsed once into a flat program. Keys and leases are those after the last applied entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "sim/faults/values.h"
#include "sim/scenario/quantity.h"

namespace vesper::sim {

enum class Stored : std::uint8_t { kKey, kLease, kValue, kVersion, kCreated, kModified, kCount };

// One term of a sum.
struct ConditionValue {
  enum class Kind : std::uint8_t { kNumber, kCounter, kField, kNode, kStored };
  Kind kind = Kind::kNumber;
  std::uint64_t number = 0;
  const Counter* counter = nullptr;
  const Field* field = nullptr;
  Selector node;
  // Take the value from when this step ran; empty: now.
  std::string at;
  Stored stored = Stored::kKey;
  std::string name;      // of its key or lease
  bool is_time = false;  // in nanoseconds
  bool operator==(const ConditionValue&) const = default;
};

// Supplies the values that a condition compares.
class ConditionContext {
 public:
  virtual ~ConditionContext() = default;
  // Nothing if no node matches now. Requires: selector.is_one().
  virtual std::optional<NodeId> find(const Selector& selector) const = 0;
  // Nothing if undefined. A role is the number of its node::Role.
  virtual std::optional<std::uint64_t> field(NodeId node, const Field& field) const = 0;
  virtual std::uint64_t counter(const Counter& counter) const = 0;
  // The value when its step ran. Nothing if the step has not run or the value was undefined.
  // Requires: the value names a step.
  virtual std::optional<std::uint64_t> past(const ConditionValue& value) const = 0;
  // Nothing if the key or the lease does not exist.
  virtual std::optional<std::uint64_t> stored(Stored /*what*/, const std::string& /*name*/) const {
    return std::nullopt;
  }
};

// The present value, even if `value` names a step.
std::optional<std::uint64_t> evaluate_now(const ConditionValue& value,
                                          const ConditionContext& context);

class Condition {
 public:
  // An empty condition never holds.
  Condition() = default;
  // Errors: kInvalid; the message names what was expected and the column in `text`, counted from 1.
  static Result<Condition> parse(std::string_view text);

  // A bit for each comparison.
  using Comparisons = std::uint64_t;
  struct Outcome {
    bool holds = false;
    bool is_certain = true;  // the undefined comparisons make no difference
    Comparisons undefined = 0;
  };
  Outcome judge(const ConditionContext& context) const;
  bool holds(const ConditionContext& context) const { return judge(context).holds; }
  // As they are written, each in quotes.
  std::string text_of(Comparisons comparisons) const;
  // The values that it compares, as text: "leader does not exist, n0.commit is 57".
  std::string values(const ConditionContext& context) const;
  const std::string& text() const { return text_; }
  std::vector<ConditionValue> all_values() const;
  // The same, with a list for each comparison.
  std::vector<std::vector<ConditionValue>> compared_values() const;
  // Its values that name a step.
  std::vector<ConditionValue> past_values() const;
  // Those of keys and leases.
  std::vector<ConditionValue> stored_values() const;
  using Filter = std::vector<ConditionValue> (Condition::*)() const;  // one of these functions
  bool operator==(const Condition& other) const { return text_ == other.text_; }

 private:
  friend class ConditionParser;
  using Value = ConditionValue;
  using Sum = std::vector<Value>;
  // The orders of its two sides for which a comparison holds.
  struct Compare {
    bool if_less = false;
    bool if_equal = false;
    bool if_greater = false;
  };
  // In reverse Polish notation, for a stack of booleans.
  struct Op {
    enum class Kind : std::uint8_t { kCompare, kExists, kNot, kAnd, kOr };
    Kind kind = Kind::kCompare;
    Compare compare;
    Sum left;
    Sum right;
    std::string text;  // kCompare
  };
  static std::optional<std::uint64_t> evaluate(const Value& value, const ConditionContext& context);
  static std::optional<std::uint64_t> evaluate(const Sum& sum, const ConditionContext& context);
  // Nothing if a value is undefined.
  static std::optional<bool> compare(const Op& op, const ConditionContext& context);

  std::string text_;
  std::vector<Op> program_;
};

// Whether it has a meaning in conditions, so that a step must not give it as a name.
bool is_condition_word(std::string_view text);

}  // namespace vesper::sim
