// Which address is dialled for a member, and which process counts as that member.
#include "core/node/members/roster.h"

#include <doctest/doctest.h>

namespace vesper::node::roster_test {

constexpr NodeId kOwn(0);
constexpr NodeId kPeer(1);
using Urls = raft::Urls;

AddressRecord record_of(const Urls& urls, std::uint64_t index = 1, std::uint64_t term = 1) {
  auto members = raft::Configuration::of_founders({Incarnation(1), Incarnation(2)});
  members.fill_addresses(urls);
  return {members, ClusterId(7), {Term(term), Index(index)}};
}

Roster started(const Urls& list, const AddressRecord& recorded, const AddressList& before = {}) {
  Roster roster({{kOwn, {list[0]}}, {kPeer, {list[1]}}});
  roster.meet(recorded);
  roster.date_list(kOwn, before);
  return roster;
}

Instant second(std::int64_t count) {
  return Instant() + Duration::seconds(count);
}

TEST_CASE(
    "a recorded address that leads every machine to itself does not displace the listed one") {
  for (const char* recorded : {"http://0.0.0.0:1", "http://localhost:1"}) {
    Roster roster = started({"http://a:1", "http://b:1"}, record_of({}));
    roster.meet(record_of({"http://a:1", recorded}, 2));
    CHECK(roster.urls_of(kPeer) == Urls{"http://b:1", recorded});
  }
}

TEST_CASE("only the process that answers at a member's address counts, and another is reported") {
  Roster roster = started({"a", "b"}, record_of({"a", "b"}));
  const PeerClaim member{kPeer, ProcessId(1), "b"};
  const PeerClaim copy{kPeer, ProcessId(2), "elsewhere"};
  CHECK_FALSE(roster.admits(member, second(0)));
  roster.on_answer(kPeer, "b", member.process);
  roster.on_call(copy);
  CHECK(roster.urls_of(kPeer) == Urls{"b"});
  CHECK(roster.admits(member, second(0)));
  roster.verify();
  CHECK_FALSE(roster.admits(copy, second(0)));
  CHECK(roster.ignored_callers(second(0)).empty());
  CHECK_FALSE(roster.admits(copy, second(3)));
  roster.verify();
  CHECK(roster.ignored_callers(second(3)) == std::vector{copy});
  CHECK(roster.ignored_callers(second(60)).empty());

  roster.meet(record_of({"a", "elsewhere"}, 2));
  CHECK_FALSE(roster.admits(member, second(60)));
}

TEST_CASE(
    "an empty node also dials a member's new address, if the listed cluster has recorded it") {
  const auto dialled_after = [](const Urls& recorded) {
    auto members =
        raft::Configuration::of_founders({Incarnation(1), Incarnation(2), Incarnation(3)});
    members.fill_addresses(recorded);
    Roster roster({{kOwn, {"a"}}, {kPeer, {"b"}}, {NodeId(2), {"c"}}});
    roster.learn({members, ClusterId(7), {Term(1), Index(1)}});
    return roster.urls_of(kPeer);
  };
  CHECK(dialled_after({"a", "moved", "c"}) == Urls{"b", "moved"});
  CHECK(dialled_after({"a", "foreign", "other"}) == Urls{"b"});
}

TEST_CASE("a caller's record counts if it is of this cluster, and until the own log is newer") {
  Roster roster = started({"a", "b"}, record_of({"a", "b"}, 5));
  AddressRecord foreign = record_of({"a", "foreign"}, 9);
  foreign.cluster = ClusterId(8);
  roster.learn(foreign);
  roster.learn(record_of({"a", "older"}, 4));
  CHECK(roster.urls_of(kPeer) == Urls{"b"});
  roster.learn(record_of({"a", "newer"}, 6));
  CHECK(roster.urls_of(kPeer) == Urls{"newer"});
  roster.meet(record_of({"a", "b"}, 5, 2));  // the next leader has rolled the move back
  CHECK(roster.urls_of(kPeer) == Urls{"b"});
}

TEST_CASE("of a line of the ip list and a recorded address, only the newer is dialled") {
  const AddressList first = started({"a", "b"}, record_of({"", ""})).list();
  CHECK(started({"a", "b"}, record_of({"a", "updated"}), first).urls_of(kPeer) == Urls{"updated"});

  Roster moved = started({"a", "new"}, record_of({"", ""}), first);
  moved.meet(record_of({"a", "b"}, 2));  // the lagging log only now records the old address
  CHECK(moved.urls_of(kPeer) == Urls{"new"});
  CHECK(started({"a", "new"}, record_of({"a", "b"}), moved.list()).urls_of(kPeer) == Urls{"new"});
  moved.meet(record_of({"a", "updated"}, 3));
  CHECK(moved.urls_of(kPeer) == Urls{"updated"});
}

TEST_CASE("without the list of the last start, the first of the two that answers counts") {
  for (const char* const url : {"recorded", "listed"}) {
    Roster roster = started({"a", "listed"}, record_of({"a", "recorded"}));
    CHECK(roster.urls_of(kPeer) == Urls{"recorded", "listed"});
    roster.on_answer(kPeer, url, ProcessId(1));
    CHECK(roster.urls_of(kPeer) == Urls{url});
  }
  CHECK(started({"new", "listed"}, record_of({"a", "recorded"})).urls_of(kPeer) == Urls{"listed"});
}

}  // namespace vesper::node::roster_test
