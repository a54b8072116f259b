// The checker of client histories: what each answer means, and when it reports a violation.
#include "sim/check/clients/history_checker.h"

#include <doctest/doctest.h>

#include <string>

#include "tests/sim/fed_checker.h"

namespace vesper::sim::history_checker_test {
namespace {

using testing::entry;

Instant at(std::int64_t nanoseconds) {
  return Instant::from_nanoseconds(nanoseconds);
}

node::Answer got(std::string_view value) {
  return node::Got{SharedBytes::copy_of(as_bytes(value))};
}

// The history of one key, "k". Each call advances the time by 10 ns.
struct History {
  HistoryChecker checker;
  std::int64_t now = 0;
  std::uint64_t operations = 0;
  std::uint64_t entries = 0;

  OperationId ask(OperationKind kind, std::string_view value) {
    const OperationId id(++operations);
    checker.on_invoke(at(now += 10), {.id = id,
                                      .client = ClientId(id.value() + 100),
                                      .node = NodeId(0),
                                      .kind = kind,
                                      .key = "k",
                                      .value = value});
    return id;
  }
  OperationId put(std::string_view value) { return ask(OperationKind::kPut, value); }
  OperationId get() { return ask(OperationKind::kGet, ""); }
  void apply(std::string_view value, kv::Verdict verdict = kv::Verdict::kApplied) {
    checker.on_applied(at(now += 10), {}, entry(++entries, 1, value), {verdict, 0});
  }
  void answer(OperationId id, const node::Answer& told) {
    checker.on_answer(at(now += 10), id, told);
  }
};

TEST_CASE("a successful put must be found, a refused one must not, and any other one may be") {
  struct {
    node::Answer told;
    bool may_find_it;
    bool may_miss_it;
  } const rows[] = {{node::PutDone(), true, false},  {node::Elsewhere(), false, true},
                    {node::Rejected(), false, true}, {node::Overloaded(), false, true},
                    {node::DiskFull(), false, true}, {node::Unknown(), true, true}};
  for (const auto& row : rows) {
    CAPTURE(row.told.index());
    History found;
    const OperationId first = found.put("1");
    if (row.may_find_it) found.apply("1");
    found.answer(first, row.told);
    found.answer(found.get(), got("1"));
    CHECK(found.checker.judged().ok() == row.may_find_it);

    History missed;
    const OperationId second = missed.put("1");
    if (!row.may_miss_it) missed.apply("1");
    missed.answer(second, row.told);
    missed.answer(missed.get(), node::Got());
    CHECK(missed.checker.judged().ok() == row.may_miss_it);
  }
}

TEST_CASE("a put that was given up, or is still open, may take effect later or never") {
  for (const bool is_given_up : {true, false}) {
    History history;
    const OperationId put = history.put("1");
    if (is_given_up) history.checker.on_give_up(at(history.now += 10), put);
    history.answer(history.get(), node::Got());
    CHECK(history.checker.judged().ok());
    history.apply("1");
    history.answer(history.get(), got("1"));
    CHECK(history.checker.judged().ok());
    history.answer(history.get(), node::Got());
    CHECK_FALSE(history.checker.judged().ok());
  }
}

TEST_CASE("an attempt that changed nothing does not count as a second put") {
  History history;
  const OperationId put = history.put("1");
  history.apply("1");
  history.apply("1", kv::Verdict::kRepeated);
  history.answer(put, node::PutDone());
  CHECK(history.checker.judged().ok());

  history.apply("1");
  CHECK(history.checker.judged().detail == "value 1 of key k was applied twice");
}

TEST_CASE("a value that nobody put is a violation as soon as it is read") {
  History history;
  history.answer(history.get(), got("7"));

  REQUIRE(history.checker.violation().has_value());
  CHECK(history.checker.violation()->invariant == "linearizability");
  CHECK(history.checker.violation()->at == at(20));
  CHECK(history.checker.violation()->detail ==
        "client 101 got k 7 from 0.000000010 to 0.000000020 s, a value that was never applied or "
        "was replaced "
        "before");
}

TEST_CASE("a stale read names itself and the put that it should have seen") {
  History history;
  const OperationId put = history.put("1");
  history.apply("1");
  history.answer(put, node::PutDone());
  const OperationId get = history.get();
  history.answer(get, node::Got());

  CHECK(history.checker.judged().operations == std::vector{get, put});
}

TEST_CASE("operations that no later operation can contradict are discarded") {
  History history;
  for (int i = 1; i <= 10'000; ++i) {
    const std::string value = std::to_string(i);
    const OperationId put = history.put(value);
    history.apply(value);
    history.answer(put, node::PutDone());
  }
  CHECK(history.checker.kept() < 4'200);
  CHECK(history.checker.judged().ok());

  history.answer(history.get(), got("1"));
  CHECK(history.checker.violation().has_value());
}

}  // namespace
}  // namespace vesper::sim::history_checker_test
