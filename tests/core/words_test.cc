// What traces, pictures and dumps of the log say about the store.
#include <doctest/doctest.h>

#include "core/store/change_reader.h"
#include "core/store/command.h"

namespace vesper::kv::words_test {
namespace {

TEST_CASE("each operation is told with all that it asks for") {
  const Compare is_new{.keys = {"k"}, .target = Target::kCreated};
  const Compare differs{{"k"}, Target::kValue, Compare::Relation::kNotEqual, 0, "v"};
  const std::pair<Operation, std::string> rows[] = {
      {{Range{{"a ~\x1f\x7f\\'"}}}, R"(range 'a ~\x1f\x7f\\\'')"},
      {{Range{{"a", "b"}, 2, 3, Target::kValue, true, true, true, true, {4, 5}, {6, 7}}},
       "range 'a'..'b' at 3 limit 2 by value descending serializable keys only count only "
       "revision >= 4 revision <= 5 created >= 6 created <= 7"},
      {{Put{"k", "v", 7}}, "put 'k' 'v' lease 7"},
      {{Put{.key = "k", .keeps_value = true, .keeps_lease = true}},
       "put 'k' '' same value same lease"},
      {{Transaction{{is_new, differs}, {{Delete{{"a", kNoEnd}}}}}},
       "if [created('k') = 0, value('k') != 'v'] then [delete 'a'..] else []"},
      {{Revoke{7}}, "revoke lease 7"},
      {{Revoke{7, 2}}, "expire lease 7"},
      {{List{}}, "list leases"},
      {{List{7}}, "list keys of lease 7"},
      {{ChangeRules{SetUser{"ann", "secret"}}}, "add user 'ann'"},
      {{ChangeRules{Assign{"ann", "a", false}}}, "revoke role 'a' of 'ann'"}};
  for (const auto& row : rows) CHECK(describe(row.first) == row.second);
}

TEST_CASE("results and events are told with their records") {
  const Record record({"k", "v", Form::kText, 2, 3, 2});
  const std::string told = "'k' 'v' (revision 3 created 2 version 2)";
  CHECK(describe(Outcome{4, {Ranged{3, {record}, 5, true}, Written{4, record}, Decided{}}}) ==
        "[[" + told + "] and more of 5, replaced " + told + ", else] at revision 4");
  CHECK(describe(std::vector{Event{{Record::tombstone("k", 4)}, record}}) ==
        "['k' deleted (revision 4) after " + told + "]");
}

TEST_CASE("a call in the log is told with its user and its origin") {
  std::vector<std::byte> put;
  encode_operation({Put{"k", "v"}}, put);
  CHECK(describe(CallCommand{Origin{NodeId(2), 1, 9}, 0, put, {"ann"}}) ==
        "put 'k' 'v' as 'ann' (write 9 of n2)");
  CHECK(describe(CallCommand{.operation = put}) == "put 'k' 'v'");
  CHECK(describe(CallCommand()) == "malformed request");
}

}  // namespace
}  // namespace vesper::kv::words_test
