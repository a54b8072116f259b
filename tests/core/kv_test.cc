#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "core/base/limits.h"
#include "core/store/command.h"
#include "core/store/state_machine.h"
#include "tests/core/properties.h"

namespace vesper::kv::kv_test {
namespace {

SharedBytes put(std::string_view key, std::string_view value) {
  std::vector<std::byte> out;
  encode_put(as_bytes(key), as_bytes(value), out);
  return SharedBytes::copy_of(out);
}

void apply_all(StateMachine& machine, const std::map<std::string, std::string>& pairs) {
  for (const auto& [key, value] : pairs) REQUIRE(machine.apply(Index(1), put(key, value)).ok());
}

TEST_CASE("a put's payload is an operation, the key's length, the key and the value") {
  const SharedBytes payload = put("key", "\"v\"");

  CHECK(payload.text() == std::string_view("\x01\x03\x00\x00\x00key\"v\"", 11));
  CHECK(as_text(decode_put(payload.view()).value().key) == "key");
  CHECK(decode_put(payload.view()).value().value_offset == 8);
}

TEST_CASE("any put is decoded as it was encoded, and encoding appends to the buffer") {
  CHECK(testing::holds("decode_put gives back encode_put's key and value", [] {
    const auto key = *rc::gen::nonEmpty(rc::gen::arbitrary<std::string>());
    const auto value = *rc::gen::arbitrary<std::string>();
    std::vector<std::byte> out(3);
    encode_put(as_bytes(key), as_bytes(value), out);

    const ByteView payload = ByteView(out).subspan(3);
    const auto decoded = decode_put(payload);
    RC_ASSERT(decoded.ok());
    RC_ASSERT(as_text(decoded.value().key) == key);
    RC_ASSERT(as_text(payload.subspan(decoded.value().value_offset)) == value);
  }));
}

TEST_CASE("the longest key and value are accepted, one byte more is refused") {
  const std::string key(limits::kKeyBytes, 'k');
  const std::string value(limits::kValueBytes, 'v');
  const SharedBytes longest = put(key, value);
  CHECK(longest.size() <= limits::kEntryPayloadBytes);
  CHECK(decode_put(longest.view()).ok());

  const SharedBytes value_too_long =
      SharedBytes::copy_of(as_bytes(std::string(longest.text()) + "v"));
  CHECK_FALSE(decode_put(value_too_long.view()).ok());

  std::string key_too_long = std::string(put("k", "").text().substr(0, 5)) + key + "k";
  store_little(reinterpret_cast<std::byte*>(key_too_long.data() + 1),
               static_cast<std::uint32_t>(limits::kKeyBytes + 1));
  CHECK_FALSE(decode_put(as_bytes(key_too_long)).ok());
}

TEST_CASE("bytes that are not a valid put are refused") {
  struct {
    std::string_view bytes;
    const char* why;
  } const rows[] = {
      {{"", 0}, "empty"},
      {{"\x01", 1}, "an operation alone"},
      {{"\x01\x01\x00\x00", 4}, "a length cut short"},
      {{"\x01\x00\x00\x00\x00value", 10}, "an empty key"},
      {{"\x00\x01\x00\x00\x00kv", 7}, "operation 0"},
      {{"\x04\x01\x00\x00\x00kv", 7}, "an operation of a later format"},
      {{"\x03", 1}, "a registration, which puts nothing"},
      {{"\x02\x01\x00\x00\x00kv", 7}, "a session cut short"},
      {{"\x02\0\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0k", 22}, "session 0"},
      {{"\x02\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0\0k", 22}, "number 0"},
      {{"\x09\0\0\1\1\0\0\0k", 9}, "a user without a name"},
      {{"\x01\x03\x00\x00\x00kv", 7}, "a key cut short"},
      {{"\x01\xff\xff\xff\xffkv", 7}, "a length far beyond the bytes"},
  };
  for (const auto& row : rows) {
    INFO(std::string(row.why));
    const auto decoded = decode_put(as_bytes(row.bytes));
    REQUIRE_FALSE(decoded.ok());
    CHECK(decoded.error().code == ErrorCode::kInvalid);
  }
}

TEST_CASE("any bytes are refused, or decode to a command that encodes to them") {
  CHECK(testing::holds("decode_put is strict", [] {
    auto bytes = *rc::gen::arbitrary<std::string>();
    const auto length = *rc::gen::element<std::size_t>(0, 5, 21);
    bytes.insert(0, std::string("\1\1\0\0\0", 5).substr(0, length));
    if (length > 5) bytes[0] = '\2';
    if (length > 5) bytes.insert(5, std::string("\0\0\0\0\1\0\0\0\0\0\0\0\1\0\0\0", 16));
    const auto decoded = decode_put(as_bytes(bytes));
    RC_CLASSIFY(decoded.ok(), "a command");
    if (!decoded.ok()) return;
    const PutCommand& command = decoded.value();
    const ByteView value = as_bytes(bytes).subspan(command.value_offset);
    std::vector<std::byte> again;
    encode_put(command.key, value, again, command.once, command.form, command.caller,
               command.memory_max);
    RC_ASSERT(as_text(again) == bytes);
  }));
}

TEST_CASE("a store returns nothing for a key that it does not have") {
  StateMachine machine;
  REQUIRE(machine.apply(Index(1), put("a", "1")).ok());

  CHECK(machine.store().get("b") == nullptr);
  CHECK(machine.store().get("") == nullptr);
  CHECK(machine.store().get("a")->value() == "1");
  CHECK(machine.store().size() == 1);
}

TEST_CASE("a value has its own bytes, so the message that it came in can be freed") {
  StateMachine machine;
  const SharedBytes payload = put("key", "value");
  REQUIRE(machine.apply(Index(1), payload).ok());

  const std::byte* const at = machine.store().get("key")->encoded().data();
  CHECK((at < payload.view().data() || at >= payload.view().data() + payload.size()));
}

TEST_CASE("an invalid command changes nothing") {
  StateMachine machine;
  for (const char* garbage : {"", "\x07k", "\x08k", "\x09"}) {
    CHECK_FALSE(machine.apply(Index(1), SharedBytes::copy_of(as_bytes(garbage))).ok());
  }
  CHECK(machine.state_hash() == 0);
}

TEST_CASE("a record is refused if its form, its creation or the length of its key is impossible") {
  const auto decodes = [](const KeyValue& fields) {
    const Result<Record> record = Record::decode(Record(fields).encoded());
    return record.ok() && record.value().fields() == fields;
  };
  CHECK(decodes({"k", "v", Form::kJson, 5, 5}));
  CHECK_FALSE(decodes({"k", "v", Form{3}, 5, 5}));
  CHECK_FALSE(decodes({"k", "v", Form::kText, -1, 5}));
  CHECK_FALSE(decodes({"k", "v", Form::kText, 6, 5}));
  CHECK_FALSE(decodes({"", "v", Form::kText, 5, 5}));
}

TEST_CASE("the keys on both sides of a large gap in the tree are neighbours") {
  KeyTree tree;
  const auto name = [](int key) { return std::to_string(10'000 + key); };
  for (int key = 0; key < 5000; ++key)
    tree.insert(tree.find(name(key)), Record({.key = name(key), .revision = 1}));
  for (int key = 1; key < 4999; ++key) tree.erase(tree.find(name(key)));
  const Versions* const next = tree.find(name(2500)).get();
  REQUIRE(next != nullptr);
  CHECK(next->key() == name(4999));
  Work work = Work::unlimited();
  CHECK(tree.live_before(name(2500), kLatest, work) == 1);
}

TEST_CASE("different contents have different state hashes") {
  struct {
    std::map<std::string, std::string> one;
    std::map<std::string, std::string> other;
    const char* why;
  } const rows[] = {
      {{}, {{"a", ""}}, "an empty value is not an absent key"},
      {{{"a", "1"}}, {{"a", "2"}}, "another value"},
      {{{"a", "1"}}, {{"b", "1"}}, "another key"},
      {{{"ab", "c"}}, {{"a", "bc"}}, "a byte moved from key to value"},
      {{{"a", "1"}, {"b", "2"}}, {{"a", "2"}, {"b", "1"}}, "values swapped"},
      {{{"a", "b"}}, {{"b", "a"}}, "key and value swapped"},
      {{{"a", "1"}}, {{"a", "1"}, {"b", "1"}}, "one key more"},
  };
  for (const auto& row : rows) {
    INFO(std::string(row.why));
    StateMachine one;
    StateMachine other;
    apply_all(one, row.one);
    apply_all(other, row.other);
    CHECK(one.state_hash() != other.state_hash());
  }
  CHECK(StateMachine().state_hash() == 0);
}

}  // namespace
}  // namespace vesper::kv::kv_test
