#include "sim/check/coverage/inputs.h"

#include <fmt/format.h>

#include <tuple>
#include <type_traits>
#include <utility>

namespace vesper::sim {

namespace input_bits {
namespace {

// --- The fields of each struct. A list that omits a field does not compile ---

template <class Type>
struct Fields {};

#define VESPER_INPUT_FIELDS(Type, ...)                       \
  template <>                                                \
  struct Fields<Type> {                                      \
    static constexpr std::string_view kNames = #__VA_ARGS__; \
    static auto of(const Type& whole) {                      \
      const auto& [__VA_ARGS__] = whole;                     \
      return std::tie(__VA_ARGS__);                          \
    }                                                        \
  }

VESPER_INPUT_FIELDS(kv::KeyRange, key, end);
VESPER_INPUT_FIELDS(kv::Range::Bounds, least, most);
VESPER_INPUT_FIELDS(kv::Range, keys, limit, revision, sort_by, descending, serializable, keys_only,
                    count_only, modified, created);
VESPER_INPUT_FIELDS(kv::Put, key, value, lease, wants_previous, keeps_value, keeps_lease, is_json,
                    least_version, ttl);
VESPER_INPUT_FIELDS(kv::Delete, keys, wants_previous);
VESPER_INPUT_FIELDS(kv::Compare, keys, target, relation, number, value);
VESPER_INPUT_FIELDS(kv::Transaction, compares, success, failure);
VESPER_INPUT_FIELDS(kv::Compact, revision);
VESPER_INPUT_FIELDS(kv::Grant, lease, seconds);
VESPER_INPUT_FIELDS(kv::Revoke, lease, serial);
VESPER_INPUT_FIELDS(kv::List, lease);
VESPER_INPUT_FIELDS(kv::Skip, to);
VESPER_INPUT_FIELDS(kv::Alarm, member, kind);
VESPER_INPUT_FIELDS(kv::SetAlarm, alarm, is_raised);
VESPER_INPUT_FIELDS(kv::SetAuth, is_enabled);
VESPER_INPUT_FIELDS(kv::SetUser, user, verifier, is_new);
VESPER_INPUT_FIELDS(kv::DropUser, user);
VESPER_INPUT_FIELDS(kv::AddRole, role);
VESPER_INPUT_FIELDS(kv::DropRole, role);
VESPER_INPUT_FIELDS(kv::Assign, user, role, is_granted);
VESPER_INPUT_FIELDS(kv::Permit, role, keys, rights);
VESPER_INPUT_FIELDS(kv::ChangeRules, what);
VESPER_INPUT_FIELDS(kv::Caller, user, password);
VESPER_INPUT_FIELDS(kv::Interest, keys, wants_previous, skips_puts, skips_deletes);
VESPER_INPUT_FIELDS(kv::IdempotencyKey, session, number);
VESPER_INPUT_FIELDS(raft::Configuration::Change, promote, remove);

VESPER_INPUT_FIELDS(node::Requester, client, timeout);
VESPER_INPUT_FIELDS(node::Get, key, at_follower, caller);
VESPER_INPUT_FIELDS(node::Put, key, value, once, is_json, caller, requester);
VESPER_INPUT_FIELDS(node::Call, operation, caller, requester);
VESPER_INPUT_FIELDS(node::Cancel, call);
VESPER_INPUT_FIELDS(node::KeepAlive, lease, renews);
VESPER_INPUT_FIELDS(node::OpenStream, needs_leader);
VESPER_INPUT_FIELDS(node::CloseStream, stream);
VESPER_INPUT_FIELDS(node::Watch, stream, id, interest, from, caller);
VESPER_INPUT_FIELDS(node::Unwatch, stream, id);
VESPER_INPUT_FIELDS(node::Poll, stream);
VESPER_INPUT_FIELDS(node::WantProgress, stream);
VESPER_INPUT_FIELDS(node::StillReading, stream);
VESPER_INPUT_FIELDS(node::Register, owner);
VESPER_INPUT_FIELDS(node::MoveLeader, to, is_stopping);
VESPER_INPUT_FIELDS(node::AddMember, address, becomes_voter);
VESPER_INPUT_FIELDS(node::ReplaceMember, lost, url, has_credentials);
VESPER_INPUT_FIELDS(node::MoveMember, id, address);
VESPER_INPUT_FIELDS(node::ChangeMembers, change);
VESPER_INPUT_FIELDS(node::MakeSnapshot, is_local);
VESPER_INPUT_FIELDS(node::ReadSnapshot, snapshot, offset);
VESPER_INPUT_FIELDS(node::OpenBackup, form, is_local);
VESPER_INPUT_FIELDS(node::ReadBackup, backup);
VESPER_INPUT_FIELDS(node::CloseBackup, backup);
VESPER_INPUT_FIELDS(node::RaiseVersion, to);

VESPER_INPUT_FIELDS(service::Token, user, expires, proof);
VESPER_INPUT_FIELDS(service::Password, user, password);
VESPER_INPUT_FIELDS(service::Credentials, authorization, certificate, client);
VESPER_INPUT_FIELDS(service::CallOptions, credentials, timeout, needs_leader, rotates);
VESPER_INPUT_FIELDS(service::Execute, operation, access, least_ttl);
VESPER_INPUT_FIELDS(service::AskNode, request);
VESPER_INPUT_FIELDS(service::GetServing, is_of_server, watches);
VESPER_INPUT_FIELDS(service::GrantLease, lease, seconds);
VESPER_INPUT_FIELDS(service::GetLease, lease, wants_keys);
VESPER_INPUT_FIELDS(service::RenewKey, key, revisions);
VESPER_INPUT_FIELDS(service::Campaign, name, lease, value, is_lock);
VESPER_INPUT_FIELDS(service::Unlock, key);
VESPER_INPUT_FIELDS(service::Proclaim, key, created, value);
VESPER_INPUT_FIELDS(service::Resign, key, created);
VESPER_INPUT_FIELDS(service::GetLeader, name, observes);
VESPER_INPUT_FIELDS(service::Authenticate, login);
VESPER_INPUT_FIELDS(service::SetPassword, user, password, is_new, is_hashed, is_certificate_only);
VESPER_INPUT_FIELDS(service::GetRules, what, name);
VESPER_INPUT_FIELDS(service::ListMembers, is_linearizable);
VESPER_INPUT_FIELDS(service::AddMember, address, is_learner);
VESPER_INPUT_FIELDS(service::UpdateMember, id, address);
VESPER_INPUT_FIELDS(service::PromoteMember, id);
VESPER_INPUT_FIELDS(service::RemoveMember, id);
VESPER_INPUT_FIELDS(service::ManageAlarms, action, alarm);
VESPER_INPUT_FIELDS(service::HashKeys, revision, wants_revisions);
VESPER_INPUT_FIELDS(service::MoveLeader, to);
VESPER_INPUT_FIELDS(service::CreateWatch, key, end, interest, from, id, wants_notices,
                    takes_fragments);
VESPER_INPUT_FIELDS(service::CancelWatch, id);
VESPER_INPUT_FIELDS(service::RenewLease, lease);

#undef VESPER_INPUT_FIELDS

// --- The names of types and enumerators. With g++ and clang, a template's __PRETTY_FUNCTION__ ends
// with "= ARGUMENT]", which names the template argument ---

template <class Type>
constexpr const char* type_signature() {
  return __PRETTY_FUNCTION__;
}
template <auto kValue>
constexpr const char* value_signature() {
  return __PRETTY_FUNCTION__;
}

constexpr std::string_view last_word(std::string_view signature, std::string_view separators) {
  signature.remove_suffix(1);
  return signature.substr(signature.find_last_of(separators) + 1);
}

// The type's name with its innermost namespace, as in "kv::Put".
template <class Type>
std::string type_name() {
  const std::string_view name = last_word(type_signature<Type>(), " ");
  return std::string(name.substr(name.find("::") + 2));
}

// Requires: the enumerators have the numbers from 0 on, and their names begin with 'k'.
template <class Enum, std::size_t... kNumbers>
constexpr auto enumerator_names() {
  constexpr std::size_t kNext = sizeof...(kNumbers);
  if constexpr (last_word(value_signature<static_cast<Enum>(kNext)>(), ": ").starts_with('k')) {
    return enumerator_names<Enum, kNumbers..., kNext>();
  } else {
    return std::array{last_word(value_signature<static_cast<Enum>(kNumbers)>(), ": ")...};
  }
}

// --- Bits<Type> assigns one bit to each of the kCount inputs of Type. `mark` sets the bits that a
// value uses, where `at` is the number of the type's first bit. `list` appends the names of all
// kCount inputs ---

using Names = std::vector<std::string>;

// The general case is a number, an id or a string. Its one bit is set by any non-default value.
template <class Type>
struct Bits {
  static_assert(!std::is_aggregate_v<Type> || std::is_same_v<Type, service::Key>,
                "name the fields of this type with VESPER_INPUT_FIELDS");
  static constexpr std::size_t kCount = 1;
  static void mark(const Type& value, std::size_t at, Marks& marks) {
    if (value != Type()) marks.use_input(at);
  }
  static void list(const std::string& path, Names& names) { names.push_back(path); }
};

struct NoBits {
  static constexpr std::size_t kCount = 0;
  static void mark(const auto& /*value*/, std::size_t /*at*/, Marks& /*marks*/) {}
  static void list(const std::string& /*path*/, Names& /*names*/) {}
};
template <class Type>
concept IsEmpty = std::is_empty_v<Type>;
template <IsEmpty Type>
struct Bits<Type> : NoBits {};
// The request of an AskNode is counted when the node gets it.
template <>
struct Bits<node::Request> : NoBits {};

template <>
struct Bits<bool> {
  static constexpr std::size_t kCount = 2;
  static void mark(bool value, std::size_t at, Marks& marks) {
    marks.use_input(value ? at + 1 : at);
  }
  static void list(const std::string& path, Names& names) {
    for (const char* value : {"=false", "=true"}) names.push_back(path + value);
  }
};

template <class Type>
concept IsEnum = std::is_enum_v<Type>;
template <IsEnum Enum>
struct Bits<Enum> {
  static constexpr auto kNames = enumerator_names<Enum>();
  static constexpr std::size_t kCount = kNames.size();
  static void mark(Enum value, std::size_t at, Marks& marks) {
    VESPER_CHECK(static_cast<std::size_t>(value) < kCount);
    marks.use_input(at + static_cast<std::size_t>(value));
  }
  static void list(const std::string& path, Names& names) {
    for (const std::string_view name : kNames) names.push_back(fmt::format("{}={}", path, name));
  }
};

template <class Type>
struct Bits<std::optional<Type>> {
  static constexpr std::size_t kCount = 1 + Bits<Type>::kCount;
  static void mark(const std::optional<Type>& value, std::size_t at, Marks& marks) {
    value ? Bits<Type>::mark(*value, at + 1, marks) : marks.use_input(at);
  }
  static void list(const std::string& path, Names& names) {
    names.push_back(path + "=none");
    Bits<Type>::list(path, names);
  }
};

// A vector has one bit, for "not empty". A transaction can contain transactions, so including the
// bits of its elements would need infinitely many bits. mark_inputs visits the elements separately.
template <class Element>
struct Bits<std::vector<Element>> : Bits<std::size_t> {
  static_assert(!std::is_aggregate_v<Element> || std::is_same_v<Element, kv::Compare> ||
                    std::is_same_v<Element, kv::Operation>,
                "visit these elements in mark_inputs");
  static void mark(const std::vector<Element>& all, std::size_t at, Marks& marks) {
    if (!all.empty()) marks.use_input(at);
  }
};

template <class Type, class Tuple = decltype(Fields<Type>::of(std::declval<Type>()))>
struct StructBits;
template <class Type, class... Members>
struct StructBits<Type, std::tuple<const Members&...>> {
  static constexpr std::size_t kCount = (Bits<Members>::kCount + ...);
  static void mark(const Type& value, std::size_t at, Marks& marks) {
    const auto mark_all = [&](const Members&... each) {
      ((Bits<Members>::mark(each, at, marks), at += Bits<Members>::kCount), ...);
    };
    std::apply(mark_all, Fields<Type>::of(value));
  }
  static void list(const std::string& path, Names& names) {
    std::string_view rest = Fields<Type>::kNames;
    for (const auto list_member : {&Bits<Members>::list...}) {
      list_member(fmt::format("{}.{}", path, rest.substr(0, rest.find(','))), names);
      rest.remove_prefix(rest.find(' ') + 1);
    }
  }
};
template <class Type>
concept HasFields = requires {
  Fields<Type>::kNames;
};
template <HasFields Type>
struct Bits<Type> : StructBits<Type> {};

// Each alternative has one bit, followed by the bits of its fields.
template <class Variant>
struct VariantBits;
template <class... Types>
struct VariantBits<std::variant<Types...>> {
  static constexpr std::size_t kCount = ((1 + Bits<Types>::kCount) + ...);
  template <class Type>
  static constexpr std::size_t offset_of() {
    std::size_t offset = 0;
    bool is_found = false;
    ((is_found |= std::is_same_v<Type, Types>, offset += is_found ? 0 : 1 + Bits<Types>::kCount),
     ...);
    return offset;
  }
  static void mark(const std::variant<Types...>& value, std::size_t at, Marks& marks) {
    const auto mark_one = [&]<class Type>(const Type& each) {
      constexpr std::size_t kOffset = offset_of<Type>();
      marks.use_input(at + kOffset);
      Bits<Type>::mark(each, at + kOffset + 1, marks);
    };
    std::visit(mark_one, value);
  }
  static void list(const std::string& path, Names& names) {
    for (const auto& [name, list_fields] : {std::pair(&type_name<Types>, &Bits<Types>::list)...}) {
      const std::string own = path.empty() ? name() : path + '=' + name();
      names.push_back(own);
      list_fields(own, names);
    }
  }
};
template <class... Types>
struct Bits<std::variant<Types...>> : VariantBits<std::variant<Types...>> {};

// --- The types that mark_inputs takes. Their ranges of bits follow one another ---

template <class Own, std::size_t kFirst>
struct Root : Own {
  static constexpr std::size_t kEnd = kFirst + Own::kCount;
  static_assert(kEnd <= kInputsMax, "raise kInputsMax");
  static void add(const auto& value, Marks& marks) { Own::mark(value, kFirst, marks); }
};
using Requests = Root<VariantBits<service::Request::variant>, 0>;
using Options = Root<Bits<service::CallOptions>, Requests::kEnd>;
using Messages = Root<Bits<service::Message>, Options::kEnd>;
using NodeRequests = Root<VariantBits<node::Request::variant>, Messages::kEnd>;
using Operations = Root<Bits<decltype(kv::Operation::what)>, NodeRequests::kEnd>;
using Compares = Root<Bits<kv::Compare>, Operations::kEnd>;

Names all_names() {
  Names names;
  Requests::list({}, names);
  Options::list(type_name<service::CallOptions>(), names);
  Messages::list({}, names);
  NodeRequests::list({}, names);
  Operations::list({}, names);
  Compares::list(type_name<kv::Compare>(), names);
  VESPER_CHECK(names.size() == Compares::kEnd);
  return names;
}

}  // namespace
}  // namespace input_bits

void mark_inputs(const service::Request& request, Marks& marks) {
  input_bits::Requests::add(request, marks);
}

void mark_inputs(const service::CallOptions& options, Marks& marks) {
  input_bits::Options::add(options, marks);
}

void mark_inputs(const service::Message& message, Marks& marks) {
  input_bits::Messages::add(message, marks);
}

void mark_inputs(const node::Request& request, Marks& marks) {
  input_bits::NodeRequests::add(request, marks);
}

void mark_inputs(const kv::Operation& operation, Marks& marks) {
  const auto& [what] = operation;
  input_bits::Operations::add(what, marks);
  const auto* transaction = std::get_if<kv::Transaction>(&what);
  if (transaction == nullptr) return;
  for (const kv::Compare& each : transaction->compares) input_bits::Compares::add(each, marks);
  for (const kv::Operation& each : transaction->success) mark_inputs(each, marks);
  for (const kv::Operation& each : transaction->failure) mark_inputs(each, marks);
}

std::vector<std::string> unused_inputs(const Marks& marks) {
  const std::vector<std::string> names = input_bits::all_names();
  std::vector<std::string> unused;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!marks.has_input(i) && (unused.empty() || !names[i].starts_with(unused.back() + '.')))
      unused.push_back(names[i]);
  }
  return unused;
}

}  // namespace vesper::sim
