// Encodes plain structs for the recordings of `vesper-sim serve`. The fields are found
// automatically and written in the order of their declaration, so a recording cannot miss a new
// field. Numbers are varints. A string or list begins with its size, and a variant with its index.
#pragma once

#include "core/record/values.h"
#include "core/service/answers.h"
#include "core/service/requests.h"
#include "sim/service/faults/call_fault.h"

namespace vesper::sim::codec {

struct AnyField {
  template <class T>
  operator T() const;
};

template <class T, class... Fields>
constexpr std::size_t field_count() {
  if constexpr (requires { T{Fields()..., AnyField()}; })
    return field_count<T, Fields..., AnyField>();
  return sizeof...(Fields);
}

template <class T>
auto fields_of(T& value) {
  constexpr std::size_t kCount = field_count<std::remove_const_t<T>>();
  // clang-format off
  if constexpr (std::is_empty_v<T>) { return std::tie(); }
  else if constexpr (kCount == 1) { auto& [a] = value; return std::tie(a); }
  else if constexpr (kCount == 2) { auto& [a, b] = value; return std::tie(a, b); }
  else if constexpr (kCount == 3) { auto& [a, b, c] = value; return std::tie(a, b, c); }
  else if constexpr (kCount == 4) { auto& [a, b, c, d] = value; return std::tie(a, b, c, d); }
  else if constexpr (kCount == 5) { auto& [a, b, c, d, e] = value; return std::tie(a, b, c, d, e); }
  else if constexpr (kCount == 6)
    { auto& [a, b, c, d, e, f] = value; return std::tie(a, b, c, d, e, f); }
  else { auto& [a, b, c, d, e, f, g] = value; return std::tie(a, b, c, d, e, f, g); }
  // clang-format on
}

// Leaves out the field `rotates`, to keep the file format unchanged. No recorded call sets it.
template <class T>
requires std::is_same_v<std::remove_const_t<T>, service::CallOptions>
auto fields_of(T& value) {
  auto& [credentials, timeout, needs_leader, rotates] = value;
  VESPER_CHECK(!rotates);
  return std::tie(credentials, timeout, needs_leader);
}

// Leaves out the field `optional`. Only faults that were planned, or have fired, are encoded.
template <class T>
requires std::is_same_v<std::remove_const_t<T>, CallFault>
auto fields_of(T& value) {
  return std::tie(value.kind, value.aim, value.length, value.line, value.error,
                  value.ends_with_test, value.whose);
}

template <class T>
void write(const T& value, ByteWriter& out) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    out.varint(static_cast<std::uint64_t>(value));
  } else if constexpr (std::is_same_v<T, NodeId>) {
    write(value.value(), out);
  } else if constexpr (std::is_same_v<T, Duration>) {
    write(value.nanoseconds(), out);
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    out.sized(vesper::as_bytes(value));
  } else if constexpr (std::is_same_v<T, service::Execute>) {
    out.sized(value.operation);
    write(value.access, out);
    write(value.least_ttl, out);
  } else if constexpr (std::is_same_v<T, service::AskNode>) {
    std::vector<std::byte> bytes;
    node::encode_request(value.request, bytes);
    out.sized(bytes);
  } else if constexpr (std::is_same_v<T, service::Key>) {
    for (const char each : value) out.u8(static_cast<std::uint8_t>(each));
  } else if constexpr (requires { value.has_value(); }) {
    write(value.has_value(), out);
    if (value) write(*value, out);
  } else if constexpr (requires { value.capacity(); }) {
    write(value.size(), out);
    for (const auto& each : value) write(each, out);
  } else if constexpr (requires { value.index(); }) {
    write(value.index(), out);
    std::visit([&](const auto& each) { write(each, out); }, value);
  } else {
    std::apply([&](const auto&... field) { (write(field, out), ...); }, fields_of(value));
  }
}

std::vector<std::byte> bytes_of(const auto& value) {
  std::vector<std::byte> bytes;
  ByteWriter out(bytes);
  codec::write(value, out);
  return bytes;
}

// Returns false if the bytes do not encode a T. Afterwards `value` may hold views into the bytes.
template <class T>
bool read(T& value, ByteReader& in);

template <class... Each>
bool read_variant(std::variant<Each...>& value, ByteReader& in) {
  const auto read_as = [&]<class T>(T* /*type*/) {
    if constexpr (std::is_same_v<T, service::Execute>) {
      return read(value.template emplace<T>(kv::Operation()), in);
    } else {
      return read(value.template emplace<T>(), in);
    }
  };
  std::uint64_t index = in.varint();
  return ((index-- == 0 && read_as(static_cast<Each*>(nullptr))) || ...);
}

template <class T>
bool read(T& value, ByteReader& in) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    value = static_cast<T>(in.varint());
  } else if constexpr (std::is_same_v<T, NodeId>) {
    value = NodeId(static_cast<std::uint32_t>(in.varint()));
  } else if constexpr (std::is_same_v<T, Duration>) {
    value = Duration::nanoseconds(static_cast<std::int64_t>(in.varint()));
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    value = as_text(in.sized());
  } else if constexpr (std::is_same_v<T, service::Execute>) {
    const ByteView bytes = in.sized();
    value.operation.assign(bytes.begin(), bytes.end());
    return read(value.access, in) && read(value.least_ttl, in);
  } else if constexpr (std::is_same_v<T, service::AskNode>) {
    const std::optional<node::Request> request = node::decode_request(in.sized());
    if (!request) return false;
    value.request = *request;
  } else if constexpr (std::is_same_v<T, service::Key>) {
    for (char& each : value) each = static_cast<char>(in.u8());
  } else if constexpr (requires { value.has_value(); }) {
    if (in.varint() != 0) return read(value.emplace(), in);
  } else if constexpr (requires { value.capacity(); }) {
    for (std::uint64_t left = in.varint(); left > 0; --left) {
      if (!read(value.emplace_back(), in)) return false;
    }
  } else if constexpr (requires { value.index(); }) {
    return read_variant(value, in);
  } else {
    return std::apply([&](auto&... field) { return (read(field, in) && ...); }, fields_of(value));
  }
  return in.ok();
}

}  // namespace vesper::sim::codec
