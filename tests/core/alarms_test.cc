// Tests the parts of alarms that the simulator's model does not cover: the limit on the number of
// alarms, and their encoding in a snapshot.
#include <doctest/doctest.h>

#include "core/store/store.h"

namespace vesper::kv::alarms_test {
namespace {

TEST_CASE("only so many alarms can be raised") {
  Alarms alarms;
  for (std::uint64_t member = 0; member < limits::kAlarms; ++member)
    alarms.apply({{member, AlarmKind::kNoSpace}});
  CHECK(alarms.check({{0, AlarmKind::kCorrupt}}) == Failure::kTooManyAlarms);
  CHECK_FALSE(alarms.check({{0, AlarmKind::kNoSpace}}));
  CHECK_FALSE(alarms.check({{0, AlarmKind::kNoSpace}, false}));
}

TEST_CASE("a snapshot has the alarms beside the users, wherever its pieces end") {
  Store store;
  store.users().apply({AddRole{"r"}});
  const std::uint64_t without = store.state_hash();
  store.alarms().apply({{7, AlarmKind::kCorrupt}});
  CHECK(store.state_hash() != without);
  CHECK((as_text(store.alarms().encode()) ==
         std::string_view("\xff\xff\xff\xff\1\7\0\0\0\0\0\0\0\2", 14)));
  std::vector<std::byte> bytes;
  store.begin_capture();
  while (store.capture_next(1024, bytes)) continue;
  store.end_capture();
  CHECK(bytes.size() == store.capture_bytes());

  Store loaded;
  ByteView unread = ByteView(bytes).first(0);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    unread = ByteView(bytes).subspan(i - unread.size(), unread.size() + 1);
    REQUIRE(loaded.load(unread).ok());
  }
  CHECK(unread.empty());
  CHECK(loaded.state_hash() == store.state_hash());
}

TEST_CASE("an alarm of an unknown kind is not loaded") {
  ByteView bytes = as_bytes(std::string_view("\xff\xff\xff\xff\1\7\0\0\0\0\0\0\0\3", 14));
  CHECK_FALSE(Alarms().load(bytes).ok());
}

}  // namespace
}  // namespace vesper::kv::alarms_test
