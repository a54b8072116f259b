// An operation as bytes. One list of fields for each type serves both directions.
// Logs hold these bytes, so tags and lists never change. Another field needs a type with a new tag,
// and a new cluster version (core/FORMATS.md).
#include <type_traits>

#include "core/base/limits.h"
#include "core/store/first_keys.h"
#include "core/store/operation.h"

namespace vesper::kv {

namespace {

// A type without a tag does not compile.
// clang-format off
template <class Type> constexpr std::uint64_t kTag = Type::kNeedsATag;
template <> constexpr std::uint64_t kTag<Range> = 0;
template <> constexpr std::uint64_t kTag<Put> = 1;
template <> constexpr std::uint64_t kTag<Delete> = 2;
template <> constexpr std::uint64_t kTag<Transaction> = 3;
template <> constexpr std::uint64_t kTag<Compact> = 4;
template <> constexpr std::uint64_t kTag<Grant> = 5;
template <> constexpr std::uint64_t kTag<Revoke> = 6;
template <> constexpr std::uint64_t kTag<List> = 7;
template <> constexpr std::uint64_t kTag<Skip> = 8;
template <> constexpr std::uint64_t kTag<ChangeRules> = 9;
template <> constexpr std::uint64_t kTag<SetAlarm> = 10;
constexpr std::uint64_t kJsonPutTag = 11;  // a Put with is_json
constexpr std::uint64_t kVersionPutTag = 12;  // a Put, followed by is_json and least_version
constexpr std::uint64_t kTtlPutTag = 13;  // the same, followed by ttl
// Within ChangeRules:
template <> constexpr std::uint64_t kTag<SetAuth> = 0;
template <> constexpr std::uint64_t kTag<SetUser> = 1;
template <> constexpr std::uint64_t kTag<DropUser> = 2;
template <> constexpr std::uint64_t kTag<AddRole> = 3;
template <> constexpr std::uint64_t kTag<DropRole> = 4;
template <> constexpr std::uint64_t kTag<Assign> = 5;
template <> constexpr std::uint64_t kTag<Permit> = 6;
// clang-format on

constexpr bool is_tag_of_later_put(std::uint64_t tag) {
  return tag == kJsonPutTag || tag == kVersionPutTag || tag == kTtlPutTag;
}

template <class Value, class Of>
concept Like = std::is_same_v<std::remove_const_t<Value>, Of>;

void each_of(auto& codec, auto&... values) {
  (codec.field(values), ...);
}
void list_fields(auto& codec, Like<Range> auto& of) {
  each_of(codec, of.keys.key, of.keys.end, of.limit, of.revision, of.sort_by, of.descending,
          of.serializable, of.keys_only, of.count_only, of.modified.least, of.modified.most,
          of.created.least, of.created.most);
}
void list_fields(auto& codec, Like<Put> auto& of) {
  each_of(codec, of.key, of.value, of.lease, of.wants_previous, of.keeps_value, of.keeps_lease);
}
void list_fields(auto& codec, Like<Delete> auto& of) {
  each_of(codec, of.keys.key, of.keys.end, of.wants_previous);
}
void list_fields(auto& codec, Like<Compare> auto& of) {
  each_of(codec, of.keys.key, of.keys.end, of.target, of.relation, of.number, of.value);
}
void list_fields(auto& codec, Like<Transaction> auto& of) {
  each_of(codec, of.compares, of.success, of.failure);
}
void list_fields(auto& codec, Like<Compact> auto& of) {
  each_of(codec, of.revision);
}
void list_fields(auto& codec, Like<Skip> auto& of) {
  each_of(codec, of.to);
}
void list_fields(auto& codec, Like<SetAlarm> auto& of) {
  each_of(codec, of.alarm.member, of.alarm.kind, of.is_raised);
}
void list_fields(auto& codec, Like<Grant> auto& of) {
  each_of(codec, of.lease, of.seconds);
}
void list_fields(auto& codec, Like<Revoke> auto& of) {
  each_of(codec, of.lease, of.serial);
}
void list_fields(auto& codec, Like<List> auto& of) {
  each_of(codec, of.lease);
}
void list_fields(auto& codec, Like<ChangeRules> auto& of) {
  each_of(codec, of.what);
}
void list_fields(auto& codec, Like<SetAuth> auto& of) {
  each_of(codec, of.is_enabled);
}
void list_fields(auto& codec, Like<SetUser> auto& of) {
  each_of(codec, of.user, of.verifier, of.is_new);
}
void list_fields(auto& codec, Like<DropUser> auto& of) {
  each_of(codec, of.user);
}
void list_fields(auto& codec, Like<AddRole> auto& of) {
  each_of(codec, of.role);
}
void list_fields(auto& codec, Like<DropRole> auto& of) {
  each_of(codec, of.role);
}
void list_fields(auto& codec, Like<Assign> auto& of) {
  each_of(codec, of.user, of.role, of.is_granted);
}
void list_fields(auto& codec, Like<Permit> auto& of) {
  each_of(codec, of.role, of.keys.key, of.keys.end, of.rights);
}

struct OperationWriter {
  ByteWriter out;

  template <class Number>
  void field(const Number& number) {
    out.varint(static_cast<std::uint64_t>(number));
  }
  void field(const std::string_view& text) { out.sized(as_bytes(text)); }
  void field(const Compare& compare) { list_fields(*this, compare); }
  void field(const Operation& operation) { field(operation.what); }
  template <class... Types>
  void field(const std::variant<Types...>& what) {
    std::visit([this](const auto& each) { this->tagged(each); }, what);
  }
  template <class Type>
  void tagged(const Type& value) {
    field(kTag<Type>);
    list_fields(*this, value);
  }
  void tagged(const Put& put) {
    std::uint64_t tag = put.is_json ? kJsonPutTag : kTag<Put>;
    if (put.least_version != 0) tag = kVersionPutTag;
    if (put.ttl != 0) tag = kTtlPutTag;
    field(tag);
    list_fields(*this, put);
    if (tag >= kVersionPutTag) each_of(*this, put.is_json, put.least_version);
    if (tag == kTtlPutTag) field(put.ttl);
  }
  template <class Element>
  void field(const std::vector<Element>& list) {
    field(list.size());
    for (const Element& each : list) field(each);
  }
};

struct OperationReader {
  ByteReader in;
  std::uint64_t room = 0;  // for the parts of transactions
  std::size_t depth = 0;
  std::optional<Failure> failure;

  void field(std::int64_t& number) { number = static_cast<std::int64_t>(in.varint()); }
  void field(std::uint64_t& number) { number = in.varint(); }
  void field(AlarmKind& kind) { kind = up_to(AlarmKind::kCorrupt); }
  void field(bool& flag) { flag = up_to(true); }
  void field(Target& target) { target = up_to(Target::kLease); }
  void field(Compare::Relation& relation) { relation = up_to(Compare::Relation::kNotEqual); }
  void field(Rights& rights) { rights = up_to(Rights::kBoth); }
  void field(std::string_view& text) { text = as_text(in.sized()); }
  void field(Compare& compare) { list_fields(*this, compare); }
  void field(Operation& operation) {
    const std::uint64_t tag = in.varint();
    if (!is_tag_of_later_put(tag)) return tagged(tag, operation.what);
    Put& put = operation.what.emplace<Put>(Put{.is_json = true});
    list_fields(*this, put);
    if (tag == kJsonPutTag) return;
    each_of(*this, put.is_json, put.least_version);
    if (tag == kTtlPutTag) field(put.ttl);
    // Otherwise has_least_version or least_ttl would miss a tag that older cluster versions lack.
    if ((tag == kTtlPutTag ? put.ttl : put.least_version) == 0) fail(Failure::kMalformed);
  }
  template <class Element>
  void field(std::vector<Element>& list) {
    const std::uint64_t count = in.varint();
    if (count > room || depth == limits::kTransactionDepth) fail(Failure::kTooManyOperations);
    if (failure) return;
    room -= count;
    list.resize(static_cast<std::size_t>(count));
    ++depth;
    for (Element& each : list) field(each);
    --depth;
  }

  template <class... Types>
  void field(std::variant<Types...>& what) {
    tagged(in.varint(), what);
  }
  template <class... Types>
  void tagged(std::uint64_t tag, std::variant<Types...>& what) {
    if (((tag != kTag<Types>)&&...)) return fail(Failure::kMalformed);
    ((tag == kTag<Types> ? list_fields(*this, what.template emplace<Types>()) : void()), ...);
  }
  template <class Small>
  Small up_to(Small most) {
    const std::uint8_t number = in.u8();
    if (number > static_cast<std::uint8_t>(most)) fail(Failure::kMalformed);
    return static_cast<Small>(number);
  }
  void fail(Failure why) { failure = failure.value_or(why); }
};

}  // namespace

void encode_operation(const Operation& operation, std::vector<std::byte>& out) {
  OperationWriter{ByteWriter(out)}.field(operation);
}

bool changes_rules(ByteView bytes) {
  return ByteReader(bytes).varint() == kTag<ChangeRules>;
}

KeyRange first_keys(ByteView operation) {
  ByteReader in(operation);
  std::uint64_t tag = in.varint();
  // A transaction without compares takes its first branch.
  for (; tag == kTag<Transaction> && in.varint() == 0; tag = in.varint())
    if (in.varint() == 0) return {};
  if (is_tag_of_later_put(tag)) tag = kTag<Put>;
  if (tag > kTag<Transaction>) return {};
  const std::string_view key = as_text(in.sized());
  return {key, tag == kTag<Put> ? std::string_view() : as_text(in.sized())};
}

std::optional<Failure> decode_operation(ByteView bytes, Operation& operation, RequestLimits most) {
  if (bytes.size() > most.operation_bytes()) return Failure::kTooLarge;
  OperationReader reader{ByteReader(bytes), most.parts()};
  reader.field(operation);
  if (!reader.in.ok() || reader.in.remaining() > 0) reader.fail(Failure::kMalformed);
  return reader.failure ? reader.failure : validate(operation, most);
}

}  // namespace vesper::kv
