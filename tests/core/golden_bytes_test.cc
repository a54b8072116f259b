// The bytes of every command and every frame. Logs and older programs depend on them: a row may be
// added, but never changed (core/FORMATS.md).
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <set>

#include "core/migration/versions.h"
#include "core/node/api/wire.h"
#include "core/store/command.h"

namespace vesper::golden_bytes_test {
namespace {

using Bytes = std::vector<std::byte>;

std::string hex(ByteView bytes) {
  std::string text;
  for (const std::byte each : bytes) text += fmt::format("{:02x}", static_cast<int>(each));
  return text;
}

std::string packed(std::string text) {
  std::erase(text, ' ');
  return text;
}

Bytes bytes_of(auto encode) {
  Bytes bytes;
  encode(bytes);
  return bytes;
}

TEST_CASE("every operation has its bytes") {
  using namespace kv;
  const KeyRange keys{"a", "b"};
  const auto rule = [](auto change) { return Operation{ChangeRules{change}}; };
  const auto compare = [&](Target target, Compare::Relation relation) {
    return Operation{Transaction{{{keys, target, relation, 7, "v"}}, {}, {}}};
  };
  const std::vector<std::pair<Operation, const char*>> rows{
      {{Range{keys, 9, 300, Target::kValue, true, true, false, false, {2, 3}, {5, 6}}},
       "00 0161 0162 09 ac02 04 01010000 0203 0506"},
      {{Range{keys, 0, 0, Target::kKey, true, false, true, false}},
       "00 0161 0162 00 00 00 01000100 0000 0000"},
      {{Put{"k", "v", 5, true}}, "01 016b 0176 05 010000"},
      {{Put{.key = "k", .value = "1", .is_json = true}}, "0b 016b 0131 00 000000"},
      {{Put{.key = "k", .value = "1", .least_version = 7}}, "0c 016b 0131 00 000000 00 07"},
      {{Put{.key = "k", .value = "1", .ttl = 9}}, "0d 016b 0131 00 000000 00 00 09"},
      {{Put{"k", "", -1, false, true}}, "01 016b 00 ffffffffffffffffff01 000100"},
      {{Delete{keys, true}}, "02 0161 0162 01"},
      {{Transaction{{}, {{Put{"k", "v"}}}, {{Delete{keys}}, {Transaction()}}}},
       "03 00 01 01016b017600000000 02 020161016200 03000000"},
      {compare(Target::kVersion, Compare::Relation::kEqual), "03 01 0161 0162 01 00 07 0176 0000"},
      {compare(Target::kCreated, Compare::Relation::kGreater),
       "03 01 0161 0162 02 01 07 0176 0000"},
      {compare(Target::kRevision, Compare::Relation::kLess), "03 01 0161 0162 03 02 07 0176 0000"},
      {compare(Target::kLease, Compare::Relation::kNotEqual), "03 01 0161 0162 05 03 07 0176 0000"},
      {{Compact{9}}, "04 09"},
      {{Grant{7, 60}}, "05 07 3c"},
      {{Revoke{7, 2}}, "06 07 02"},
      {{List{7}}, "07 07"},
      {{Skip{9}}, "08 09"},
      {{SetAlarm{{7, AlarmKind::kNoSpace}, false}}, "0a 07 01 00"},
      {{SetAlarm{{7, AlarmKind::kCorrupt}, true}}, "0a 07 02 01"},
      {rule(SetAuth{true}), "09 00 01"},
      {rule(SetUser{"u", "p", true}), "09 01 0175 0170 01"},
      {rule(DropUser{"u"}), "09 02 0175"},
      {rule(AddRole{"r"}), "09 03 0172"},
      {rule(DropRole{"r"}), "09 04 0172"},
      {rule(Assign{"u", "r", true}), "09 05 0175 0172 01"},
      {rule(Permit{"r", keys, Rights::kRead}), "09 06 0172 0161 0162 01"},
      {rule(Permit{"r", keys, Rights::kWrite}), "09 06 0172 0161 0162 02"},
      {rule(Permit{"r", keys, Rights::kBoth}), "09 06 0172 0161 0162 03"},
  };
  std::set<std::size_t> operations;
  std::set<std::size_t> rules;
  for (const auto& row : rows) {
    const Bytes bytes = bytes_of([&](Bytes& out) { encode_operation(row.first, out); });
    CHECK(hex(bytes) == packed(row.second));
    Operation read;
    REQUIRE_FALSE(decode_operation(bytes, read).has_value());
    CHECK(hex(bytes_of([&](Bytes& out) { encode_operation(read, out); })) == hex(bytes));
    operations.insert(read.what.index());
    if (const auto* change = std::get_if<ChangeRules>(&read.what))
      rules.insert(change->what.index());
  }
  CHECK(operations.size() == std::variant_size_v<decltype(Operation::what)>);
  CHECK(rules.size() == std::variant_size_v<decltype(ChangeRules::what)>);
}

TEST_CASE("every command has its bytes") {
  using namespace kv;
  const IdempotencyKey once{SessionId(3), RequestNumber(4)};
  const auto put = [](std::optional<IdempotencyKey> key, Form form, Caller caller = {}) {
    return bytes_of(
        [&](Bytes& out) { encode_put(as_bytes("k"), as_bytes("1"), out, key, form, caller); });
  };
  const auto call = [](std::optional<Origin> origin, Caller caller) {
    return bytes_of([&](Bytes& out) { encode_call({origin, 6, as_bytes("\4\11"), caller}, out); });
  };
  const std::vector<std::pair<Bytes, const char*>> rows{
      {put({}, Form::kJson), "01 01000000 6b 31"},
      {put(once, Form::kJson), "02 0300000000000000 0400000000000000 01000000 6b 31"},
      {bytes_of([](Bytes& out) { encode_register(out); }), "03"},
      {bytes_of(encode_check_point), "04"},
      {bytes_of([](Bytes& out) { encode_register(out, OwnerId(7)); }), "05 0700000000000000"},
      {put({}, Form::kText), "06 01000000 6b 31"},
      {put(once, Form::kText), "07 0300000000000000 0400000000000000 01000000 6b 31"},
      {call({}, {}), "08 00 06 00 00 0409"},
      {call(Origin{NodeId(1), 2, 3, Index(4), RequestId(5)}, {"u", 7}),
       "08 03 01 0200000000000000 04 05 06 0175 07 0409"},
      {put({}, Form::kJson, {"u", 7}), "09 0175 07 01 01000000 6b 31"},
      {bytes_of([](Bytes& out) {
         encode_lease_checkpoint({Duration::nanoseconds(2), {{3, 4, Duration::nanoseconds(5)}}},
                                 out);
       }),
       "0d 02 0300000000000000 04 05"},
      {bytes_of([](Bytes& out) { encode_raise({migration::kVersion3}, out); }), "0a 03000000"},
      {bytes_of([](Bytes& out) {
         encode_raise({kVersion6, 7, 300}, out);
       }),
       "0a 06000000 0700000000000000 ac02"},
      {bytes_of([](Bytes& out) {
         encode_fork_command({NodeId(1), {Index(2), 3}, Index(4)}, out);
       }),
       "0e 01000000 02 03 04"},
      {bytes_of([](Bytes& out) {
         encode_call({{}, 6, as_bytes("\4\11"), {}, 7}, out);
       }),
       "0b 07 00 06 00 00 0409"},
      {bytes_of([](Bytes& out) {
         encode_put(as_bytes("k"), as_bytes("1"), out, {}, Form::kJson, {}, 6);
       }),
       "0c 06 01 01000000 6b 31"},
  };
  std::set<std::size_t> commands;
  for (const auto& row : rows) {
    CHECK(hex(row.first) == packed(row.second));
    const Result<Command> read = decode_command(row.first);
    REQUIRE(read.ok());
    commands.insert(read.value().index());
  }
  CHECK(commands.size() == std::variant_size_v<Command>);
}

// Returns the encoded frame in hexadecimal. Also checks that the frame survives decoding.
std::string hex_of(const node::FrameBody& body, ClusterVersion version) {
  const node::Frame frame{ClusterId(0xc1), Incarnation(0xd2), NodeId(1), NodeId(2), body, version};
  const Bytes bytes = bytes_of([&](Bytes& out) { encode_frame(frame, out); });
  const Result<node::Frame> read = node::decode_frame(SharedBytes::copy_of(bytes));
  REQUIRE(read.ok());
  CHECK(hex(bytes_of([&](Bytes& out) { encode_frame(read.value(), out); })) == hex(bytes));
  return hex(bytes);
}

std::string kind_and_body(const node::FrameBody& body, ClusterVersion version = kVersion5) {
  const std::string all = hex_of(body, version);
  return all.substr(8, 2) + all.substr(2 * node::kFrameHeaderBytes);
}

TEST_CASE("a frame's header has its bytes") {
  const node::Forward body{SharedBytes::copy_of(as_bytes("x"))};
  const std::string rest = "c100000000000000 d200000000000000 01000000 02000000 78";
  CHECK(hex_of(body, kVersion5) == packed("56535035 05000000 01000000 9fa2902a" + rest));
}

TEST_CASE("the terms of a Raft message follow its body, from version 6 on") {
  using namespace node;
  const raft::Message message{NodeId(1), NodeId(2), Term(9), raft::TimeoutNow()};
  Frame frame{{}, {}, NodeId(1), NodeId(2), message, kVersion6, {{Term(3), Index(4), 5, 6}}};
  const auto encoded = [&] { return bytes_of([&](Bytes& out) { encode_frame(frame, out); }); };

  CHECK(hex(encoded()).substr(0, 16) == packed("56535036 01 00 0b00"));
  CHECK(hex(encoded()).substr(2 * kFrameHeaderBytes) ==
        packed("09 0900000000000000 03 04 0500000000000000 06"));
  CHECK(decode_frame(SharedBytes::copy_of(encoded())).value().terms.at(0).is_same(frame.terms[0]));
  frame.version = kVersion5;
  CHECK_FALSE(decode_frame(SharedBytes::copy_of(encoded())).ok());
}

TEST_CASE("every frame has its bytes") {
  using namespace node;
  const std::vector<std::pair<FrameBody, const char*>> rows{
      {Hello{3, Incarnation(4)}, "02 03000000 0400000000000000"},
      {Hello{3, Incarnation(4), 0, true}, "02 03000000 0400000000000000 01"},
      {Hello{3, Incarnation(4), 5, true}, "02 03000000 0400000000000000 0500000000000000 01"},
      {Form{{Incarnation(5)}}, "03 01000000 0500000000000000"},
      {Refusal{Refusal::Reason::kRemoved, Incarnation(5)}, "04 01 0500000000000000"},
      {Refusal{Refusal::Reason::kOtherDirectory, Incarnation(5)}, "04 02 0500000000000000"},
      {Forward{SharedBytes::copy_of(as_bytes("x"))}, "05 78"},
      {LeaseRequest{3, {{4, true}}}, "06 0300000000000000 0400000000000000 01"},
      {LeaseReply{3, {std::nullopt, LeaseTime{5, 4}}},
       "07 0300000000000000 00 01 0500000000000000 0400000000000000"},
      {VersionRequest{7}, "08 0700000000000000"},
      {VersionReply{7, migration::kVersion3}, "09 0700000000000000 03000000"},
      {MemoryLimit{512}, "0a 0002000000000000"},
      {DiskLimit{512, false, true}, "0c 0002000000000000 02"},
      {Publish{{"a", {"u"}}}, "0b 0100 61 01 0100 75"},
      {LinkProbe{LinkProbe::Step::kAsk, 3, Duration::nanoseconds(4)},
       "0f 01 0300000000000000 0400000000000000"},
      {LinkProbe{LinkProbe::Step::kBulkPing, 3, Duration::nanoseconds(4), 2},
       "0f 05 0300000000000000 0400000000000000 0200000000000000 0000"},
      {Fingerprint{Index(3), 4}, "10 0300000000000000 0400000000000000"},
      {Fingerprint{Index(3), 4, 5}, "10 0300000000000000 0400000000000000 0500000000000000"},
      {LastEntry{{Term(3), Index(4)}, true, false, true},
       "11 0300000000000000 0400000000000000 05"},
      {ForkNotice{Index(9), {{Term(3), Index(4), 5, 6}}},
       "12 0900000000000000 03 04 0500000000000000 06"},
      {ForkNoted(), "13"},
      {LeaderHistory{Index(9), {{Term(3), Index(4), 5, 6}}},
       "14 0900000000000000 03 04 0500000000000000 06"},
  };
  std::set<std::size_t> kinds{FrameBody(raft::Message()).index()};
  for (const auto& row : rows) {
    CHECK(kind_and_body(row.first) == packed(row.second));
    kinds.insert(row.first.index());
  }
  CHECK(kinds.size() == std::variant_size_v<FrameBody::variant>);
  CHECK(kind_and_body(Form{{Incarnation()}, kVersion5, {Incarnation(6)}}) ==
        packed("03 01000000 0000000000000000 0600000000000000"));
  CHECK(kind_and_body(Form{{Incarnation(5)}, migration::kVersion1}) ==
        packed("03 01000000 0500000000000000 01000000"));
}

TEST_CASE("of the frames of older versions, only the greetings of a joining node are read") {
  using namespace node;
  const auto decode = [](ClusterId cluster, const FrameBody& body, ClusterVersion version) {
    const Frame frame{cluster, Incarnation(0xd2), NodeId(1), NodeId(2), body, version};
    return decode_frame(
        SharedBytes::copy_of(bytes_of([&](Bytes& out) { encode_frame(frame, out); })));
  };
  CHECK(decode({}, Hello(), migration::kVersion2).value().version == kVersion5);
  CHECK(decode({}, Publish{{"a", {"u"}}}, migration::kVersion2).value().version == kVersion5);
  for (const auto& refused :
       {decode({}, Hello{.cluster_size = 3}, migration::kVersion2),
        decode(ClusterId(1), Hello(), migration::kVersion2),
        decode(ClusterId(1), Publish{{"a", {"u"}}}, migration::kVersion2),
        decode({}, Hello(), migration::kVersion4),
        decode(ClusterId(1), Fingerprint{Index(3), 4}, migration::kVersion2),
        decode(ClusterId(1), Fingerprint{Index(3), 4}, migration::kVersion4)}) {
    REQUIRE_FALSE(refused.ok());
    CHECK(refused.error().code == ErrorCode::kMismatch);
    CHECK(refused.error().message.find("upgrade the other members") != std::string::npos);
  }
}

TEST_CASE("every message of Raft has its bytes") {
  using namespace raft;
  const LogPosition at{Term(3), Index(4)};
  const SnapshotId snapshot{at, 513, 6};
  const Entry entry = Entry::make({Term(3), Index(5)}, EntryKind::kCommand, as_bytes("\4"));
  const std::vector<std::pair<MessageBody, const char*>> rows{
      {PreVoteRequest{at}, "01 01 0900000000000000 0300000000000000 0400000000000000"},
      {PreVoteReply{true}, "01 02 0900000000000000 01"},
      {VoteRequest{at}, "01 03 0900000000000000 0300000000000000 0400000000000000"},
      {VoteRequest{at, true}, "01 0a 0900000000000000 0300000000000000 0400000000000000"},
      {VoteRequest{at, true, true}, "01 10 0900000000000000 0300000000000000 0400000000000000"},
      {VoteReply{true}, "01 04 0900000000000000 01"},
      {AppendRequest{at, Index(2), {entry}},
       "01 05 0900000000000000 0300000000000000 0400000000000000 0200000000000000 01000000 "
       "01000000 4ec4e795 0300000000000000 0500000000000000 01000000 c8077204 04"},
      {AppendReply{true, Index(5)}, "01 06 0900000000000000 01 0500000000000000"},
      {AppendReply{false, Index(), Index(5), at},
       "01 06 0900000000000000 00 0500000000000000 0300000000000000 0400000000000000"},
      {HeartbeatRequest{Index(2), Round(7)},
       "01 07 0900000000000000 0200000000000000 0700000000000000"},
      {HeartbeatReply{Round(7)}, "01 08 0900000000000000 0700000000000000"},
      {HeartbeatReply{Round(7), Term(8)},
       "01 0f 0900000000000000 0700000000000000 0800000000000000"},
      {TimeoutNow(), "01 09 0900000000000000"},
      {SnapshotRequest{snapshot, 512, SharedBytes::copy_of(as_bytes("x"))},
       "01 0b 0900000000000000 0300000000000000 0400000000000000 0102000000000000 06000000 "
       "0002000000000000 01000000 78"},
      {SnapshotReply{snapshot, 512},
       "01 0c 0900000000000000 0300000000000000 0400000000000000 0102000000000000 06000000 "
       "0002000000000000"},
      {ReadIndexRequest{ReadBatch(7)}, "01 0d 0900000000000000 0700000000000000"},
      {ReadIndexReply{true, ReadBatch(7), Index(4)},
       "01 0e 0900000000000000 01 0700000000000000 0400000000000000"},
  };
  std::set<std::size_t> kinds;
  for (const auto& row : rows) {
    CHECK(kind_and_body(Message{NodeId(1), NodeId(2), Term(9), row.first}) == packed(row.second));
    kinds.insert(row.first.index());
  }
  CHECK(kinds.size() == std::variant_size_v<MessageBody>);
}

}  // namespace
}  // namespace vesper::golden_bytes_test
