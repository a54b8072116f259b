#include "sim/scenario/condition.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/text.h"
#include "core/node/api/environment.h"
#include "sim/scenario/contributor_words.h"
#include "sim/scenario/text.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kOpsMax = 32;
constexpr int kDepthMax = 16;
constexpr std::string_view kStoredNames[] = {"key",     "lease",    "value", "version",
                                             "created", "modified", "count"};

// Its sums may be negative, in two's complement.
bool is_signed_term(const ConditionValue& value) {
  return value.kind == ConditionValue::Kind::kStored && value.stored == Stored::kValue;
}

// It exists or not, and is no number.
bool is_key_or_lease(const ConditionValue& value) {
  return value.kind == ConditionValue::Kind::kStored &&
         (value.stored == Stored::kKey || value.stored == Stored::kLease);
}

std::optional<node::Role> find_role(std::string_view name) {
  for (const node::Role role : {node::Role::kFollower, node::Role::kPreCandidate,
                                node::Role::kCandidate, node::Role::kLeader}) {
    if (name == node::role_name(role)) return role;
  }
  return std::nullopt;
}

bool is_role(const ConditionValue& value) {
  return value.kind == ConditionValue::Kind::kField && value.field->name == "role";
}

// "n0.commit is 57", "leader does not exist"
std::string describe_value(const ConditionValue& value, std::optional<std::uint64_t> is) {
  using Kind = ConditionValue::Kind;
  std::string what;
  if (value.kind == Kind::kCounter) what = value.counter->name;
  if (value.kind == Kind::kNode) what = format_selector(value.node);
  if (value.kind == Kind::kField) {
    what = fmt::format("{}.{}", format_selector(value.node), value.field->name);
  }
  if (value.kind == Kind::kStored)
    what = fmt::format("{}({})", kStoredNames[static_cast<std::size_t>(value.stored)], value.name);
  if (!value.at.empty()) what += " at " + value.at;
  if (is_key_or_lease(value)) return what + (is ? " exists" : " does not exist");
  if (!is) return what + (value.kind == Kind::kNode ? " does not exist" : " is not known");
  if (value.is_time) {
    return fmt::format("{} is {}", what,
                       rounded_time(Duration::nanoseconds(static_cast<std::int64_t>(*is))));
  }
  if (is_signed_term(value)) return fmt::format("{} is {}", what, static_cast<std::int64_t>(*is));
  if (is_role(value)) {
    return fmt::format("{} is {}", what, node::role_name(static_cast<node::Role>(*is)));
  }
  const std::string_view field = value.kind == Kind::kField ? value.field->name : "";
  const bool is_node = value.kind == Kind::kNode || field == "leader" || field == "vote";
  if (is_node) return fmt::format("{} is n{}", what, *is);
  return fmt::format("{} is {}", what, *is);
}

// A running node that follows nobody, or has not voted, certainly does not follow a given node.
bool is_nobody(const std::vector<ConditionValue>& sum, const ConditionContext& context) {
  const ConditionValue& value = sum.front();
  if (sum.size() > 1 || value.kind != ConditionValue::Kind::kField || !value.at.empty())
    return false;
  if (value.field->name != "leader" && value.field->name != "vote") return false;
  const std::optional<NodeId> node = context.find(value.node);
  return node && context.field(*node, *find_field("up")) == 1U;
}

bool is_word_char(char c) {
  return is_letter_or_digit(c) || c == '-' || c == '_' || c == '[' || c == ']';
}

}  // namespace

bool is_condition_word(std::string_view text) {
  constexpr std::array<std::string_view, 6> kSyntax = {"and", "or", "not", "exists", "none", "at"};
  return find_counter(text) != nullptr || find_role(text) || find_word(kSyntax, text);
}

// A recursive descent parser. It stops at the first error.
class ConditionParser {
 public:
  using Op = Condition::Op;
  using Value = Condition::Value;
  using Compare = Condition::Compare;

  explicit ConditionParser(std::string_view text) : text_(text) { advance(); }

  Result<Condition> run() {
    condition(0);
    if (!error_ && !token_.empty()) fail("\"and\", \"or\" or the end");
    if (!error_ && ops_.size() > kOpsMax) fail(fmt::format("at most {} comparisons", kOpsMax));
    if (error_) return *error_;
    Condition result;
    result.text_ = std::string(text_);
    result.program_ = std::move(ops_);
    return result;
  }

 private:
  void fail(std::string_view wanted) {
    if (error_) return;
    const std::string found = token_.empty() ? "the end" : fmt::format("\"{}\"", token_);
    error_ = invalid(fmt::format("expected {}, not {} (column {} of the condition)", wanted, found,
                                 token_at_ + 1));
  }

  void advance() {
    while (at_ < text_.size() && text_[at_] == ' ') ++at_;
    token_at_ = at_;
    if (at_ == text_.size()) {
      token_ = {};
      return;
    }
    const char c = text_[at_];
    if (is_word_char(c)) {
      while (at_ < text_.size() && is_word_char(text_[at_])) ++at_;
    } else if (at_ + 1 < text_.size() && text_[at_ + 1] == '=' &&
               (c == '=' || c == '!' || c == '<' || c == '>')) {
      at_ += 2;
    } else {
      ++at_;
    }
    token_ = text_.substr(token_at_, at_ - token_at_);
  }

  bool take(std::string_view token) {
    if (error_ || token_ != token) return false;
    advance();
    return true;
  }

  void emit(Op::Kind kind) { ops_.push_back({.kind = kind}); }

  void condition(int depth) {
    conjunct(depth);
    while (take("or")) {
      conjunct(depth);
      emit(Op::Kind::kOr);
    }
  }

  void conjunct(int depth) {
    unit(depth);
    while (take("and")) {
      unit(depth);
      emit(Op::Kind::kAnd);
    }
  }

  void unit(int depth) {
    if (error_) return;
    if (depth > kDepthMax) return fail("fewer parentheses");
    if (take("not")) {
      unit(depth + 1);
      return emit(Op::Kind::kNot);
    }
    if (take("(")) {
      condition(depth + 1);
      if (!take(")")) fail("\")\"");
      return;
    }
    Op op;
    const std::size_t begin = token_at_;
    const Value first = value(false);
    op.left = {first};
    if ((first.kind == Value::Kind::kNode || is_key_or_lease(first)) && take("exists")) {
      op.kind = Op::Kind::kExists;
      ops_.push_back(std::move(op));
      return;
    }
    complete(op.left);
    op.compare = compare(first.kind == Value::Kind::kNode);
    op.right = {value(is_role(first))};
    complete(op.right);
    op.text = trim_blanks(text_.substr(begin, token_at_ - begin));
    const auto differs = [&](const Value& each) { return each.is_time != first.is_time; };
    if (!error_ &&
        (std::ranges::any_of(op.left, differs) || std::ranges::any_of(op.right, differs))) {
      error_ = invalid(fmt::format(
          "{:?} mixes times with plain numbers. Only latency and outage are times, and each time "
          "needs a unit, such as 300ms (column {} of the condition)",
          op.text, begin + 1));
    }
    ops_.push_back(std::move(op));
  }

  // Reads the terms after the first.
  void complete(Condition::Sum& sum) {
    while (!is_key_or_lease(sum.back()) && take("+")) sum.push_back(value(false));
    if (is_key_or_lease(sum.back())) fail("\"exists\" after a key or a lease");
  }

  // The name is all text between the parentheses, without spaces and quotes around it.
  Value stored(Stored what) {
    advance();
    const std::size_t end = std::min(text_.find(')', at_), text_.size());
    const std::string_view inner = text_.substr(at_, end - at_);
    const std::size_t first = inner.find_first_not_of(" '\"");
    at_ = end;
    advance();
    if (first == std::string_view::npos) fail("a name");
    if (!take(")")) fail("\")\"");
    if (error_) return {};
    const std::string name(inner.substr(first, inner.find_last_not_of(" '\"") + 1 - first));
    return {.kind = Value::Kind::kStored, .stored = what, .name = name};
  }

  Compare compare(bool after_node) {
    for (const std::string_view sign : {"==", "<=", ">=", "<", ">"}) {
      if (take(sign)) return {sign.starts_with('<'), sign.ends_with('='), sign.starts_with('>')};
    }
    if (take("!=")) return {.if_less = true, .if_greater = true};
    fail(after_node ? "\"exists\", \".\" or a comparison" : "a comparison (== != < <= > >=)");
    return {};
  }

  Value value(bool roles) {
    Value result = known(roles);
    if (result.kind == Value::Kind::kNumber || !take("at")) return result;
    result.at = token_ == "'" || token_ == "\"" ? quoted_name() : bare_name();
    return result;
  }

  std::string quoted_name() {
    const std::size_t end = std::min(text_.find(token_, at_), text_.size());
    const std::string name(text_.substr(at_, end - at_));
    at_ = end;
    advance();
    if (name.empty()) fail("the name of a step");
    if (token_.empty()) fail("a closing quote");
    advance();
    return name;
  }

  // One word or several, up to the next word that can follow a value.
  std::string bare_name() {
    const auto is_word = [&] { return !token_.empty() && is_word_char(token_[0]); };
    if (!is_word()) fail("the name of a step");
    const std::size_t begin = token_at_;
    do {
      advance();
    } while (is_word() && token_ != "and" && token_ != "or" && token_ != "exists");
    if (!token_.empty() && !is_word() && token_.find_first_of("=!<>+)") != 0)
      fail("quotes around a step's name that has other signs than - and _");
    return std::string(trim_blanks(text_.substr(begin, token_at_ - begin)));
  }

  Value known(bool roles) {
    if (token_.empty()) fail("a number, a counter, a node or a field of a node");
    if (error_) return {};
    if (const auto role = find_role(token_); roles && role) {
      advance();
      return {.number = static_cast<std::uint64_t>(*role)};
    }
    if (token_[0] >= '0' && token_[0] <= '9') return number();
    if (const auto what = find_word(kStoredNames, token_); what && next_is('('))
      return stored(static_cast<Stored>(*what));
    if (token_ == "latency") {
      extend_over_dot();
      if (find_counter(token_) == nullptr) fail("latency.p50, latency.p99 or latency.max");
    }
    if (const Counter* const counter = find_counter(token_)) {
      advance();
      return {.kind = Value::Kind::kCounter,
              .counter = counter,
              .is_time = counter->measure.has_value()};
    }
    if (const Field* const field = find_field(token_); field != nullptr && next_is('(')) {
      advance();
      advance();
      const Selector node = selector();
      if (!take(")")) fail("\")\"");
      return {.kind = Value::Kind::kField, .field = field, .node = node};
    }
    const Selector node = selector();
    if (!take(".")) return {.kind = Value::Kind::kNode, .node = node};
    const Field* const field = find_field(token_);
    if (field == nullptr) {
      fail(fmt::format("a field ({})", list_for_users(kQuantityWords, field_names())));
      return {};
    }
    advance();
    return {.kind = Value::Kind::kField, .field = field, .node = node};
  }

  // Makes one token of "latency.p50" or "1.5s".
  void extend_over_dot() {
    if (!text_.substr(at_).starts_with('.')) return;
    for (++at_; at_ < text_.size() && is_word_char(text_[at_]);) ++at_;
    token_ = text_.substr(token_at_, at_ - token_at_);
  }

  Value number() {
    extend_over_dot();
    if (const Result<Duration> time = parse_duration(token_); time.ok() && token_.back() > '9') {
      advance();
      return {.number = static_cast<std::uint64_t>(time.value().nanoseconds()), .is_time = true};
    }
    const auto parsed = parse_integer<std::uint64_t>(token_);
    if (!parsed || *parsed / 10 > UINT64_MAX / 100) fail("a whole number");
    advance();
    return {.number = parsed.value_or(0)};
  }

  Selector selector() {
    if (error_) return {};
    auto parsed = parse_selector(token_);
    if (!parsed.ok() || !parsed.value().is_one()) {
      fail("one node (n0, leader, follower[0] or a name given by `as`)");
      return {};
    }
    advance();
    return std::move(parsed.value());
  }

  bool next_is(char c) const {
    const std::size_t at = text_.find_first_not_of(' ', at_);
    return at < text_.size() && text_[at] == c;
  }

  std::string_view text_;
  std::size_t at_ = 0;
  std::string_view token_;
  std::size_t token_at_ = 0;
  std::vector<Op> ops_;
  std::optional<Error> error_;
};

Result<Condition> Condition::parse(std::string_view text) {
  return ConditionParser(text).run();
}

std::optional<std::uint64_t> evaluate_now(const ConditionValue& value,
                                          const ConditionContext& context) {
  using Kind = ConditionValue::Kind;
  switch (value.kind) {
    case Kind::kNumber:
      return value.number;
    case Kind::kCounter:
      return context.counter(*value.counter);
    case Kind::kStored:
      return context.stored(value.stored, value.name);
    case Kind::kField: {
      const std::optional<NodeId> node = context.find(value.node);
      return node ? context.field(*node, *value.field) : std::nullopt;
    }
    case Kind::kNode: {
      const std::optional<NodeId> node = context.find(value.node);
      return node ? std::optional<std::uint64_t>(node->value()) : std::nullopt;
    }
  }
  VESPER_UNREACHABLE();
}

std::optional<std::uint64_t> Condition::evaluate(const Value& value,
                                                 const ConditionContext& context) {
  return value.at.empty() ? evaluate_now(value, context) : context.past(value);
}

std::optional<std::uint64_t> Condition::evaluate(const Sum& sum, const ConditionContext& context) {
  std::uint64_t total = 0;
  for (const Value& each : sum) {
    const std::optional<std::uint64_t> term = evaluate(each, context);
    if (!term) return std::nullopt;
    total += *term;
  }
  return total;
}

std::optional<bool> Condition::compare(const Op& op, const ConditionContext& context) {
  std::optional<std::uint64_t> left = evaluate(op.left, context);
  std::optional<std::uint64_t> right = evaluate(op.right, context);
  if (!left || !right) {
    const bool differs = !op.compare.if_less && !op.compare.if_greater && (left || right) &&
                         is_nobody(left ? op.right : op.left, context);
    return differs ? std::optional(false) : std::nullopt;
  }
  if (std::any_of(op.left.begin(), op.left.end(), is_signed_term) ||
      std::any_of(op.right.begin(), op.right.end(), is_signed_term)) {
    constexpr std::uint64_t kSign = std::uint64_t{1} << 63;
    *left ^= kSign;
    *right ^= kSign;
  }
  if (*left == *right) return op.compare.if_equal;
  return *left < *right ? op.compare.if_less : op.compare.if_greater;
}

Condition::Outcome Condition::judge(const ConditionContext& context) const {
  if (program_.empty()) return {};
  struct Truth {
    bool holds = false;
    bool is_certain = false;
  };
  std::array<Truth, kOpsMax> stack;
  std::size_t size = 0;
  Comparisons undefined = 0;
  for (std::size_t i = 0; i < program_.size(); ++i) {
    const Op& op = program_[i];
    switch (op.kind) {
      case Op::Kind::kCompare: {
        const std::optional<bool> result = compare(op, context);
        if (!result) undefined |= Comparisons{1} << i;
        stack[size++] = {result.value_or(false), result.has_value()};
        break;
      }
      case Op::Kind::kExists:
        stack[size++] = {evaluate(op.left, context).has_value(), true};
        break;
      case Op::Kind::kNot:
        stack[size - 1].holds = !stack[size - 1].holds;
        break;
      case Op::Kind::kAnd:
      case Op::Kind::kOr: {
        const bool is_or = op.kind == Op::Kind::kOr;
        const auto decides = [&](Truth side) { return side.is_certain && side.holds == is_or; };
        const Truth right = stack[--size];
        Truth& left = stack[size - 1];
        left = {is_or ? left.holds || right.holds : left.holds && right.holds,
                (left.is_certain && right.is_certain) || decides(left) || decides(right)};
        break;
      }
    }
  }
  return {stack[0].holds, stack[0].is_certain, undefined};
}

std::string Condition::text_of(Comparisons comparisons) const {
  std::vector<std::string_view> texts;
  for (std::size_t i = 0; i < program_.size(); ++i) {
    if ((comparisons >> i & 1) != 0) texts.push_back(program_[i].text);
  }
  return fmt::format("\"{}\"", fmt::join(texts, "\", \""));
}

std::vector<std::vector<ConditionValue>> Condition::compared_values() const {
  std::vector<Sum> all;
  for (const Op& op : program_) {
    Sum& both = all.emplace_back(op.left);
    both.insert(both.end(), op.right.begin(), op.right.end());
  }
  return all;
}

std::vector<ConditionValue> Condition::all_values() const {
  std::vector<Value> all;
  for (const Sum& each : compared_values()) all.insert(all.end(), each.begin(), each.end());
  return all;
}

std::string Condition::values(const ConditionContext& context) const {
  std::vector<std::string> said;
  for (const Value& value : all_values()) {
    if (value.kind == Value::Kind::kNumber) continue;
    std::string text = describe_value(value, evaluate(value, context));
    if (std::find(said.begin(), said.end(), text) == said.end()) said.push_back(std::move(text));
  }
  return fmt::format("{}", fmt::join(said, ", "));
}

std::vector<ConditionValue> Condition::past_values() const {
  std::vector<Value> all = all_values();
  std::erase_if(all, [](const Value& value) { return value.at.empty(); });
  return all;
}

std::vector<ConditionValue> Condition::stored_values() const {
  std::vector<Value> all = all_values();
  std::erase_if(all, [](const Value& value) { return value.kind != Value::Kind::kStored; });
  return all;
}

}  // namespace vesper::sim
