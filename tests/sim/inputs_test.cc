// Tests the coverage list of request fields that no run has used, the checkers' model of request
// validation, and the generator of near misses: requests with exactly one invalid detail.
#include "sim/check/coverage/inputs.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "sim/check/clients/store_model.h"
#include "sim/check/clients/validity_model.h"
#include "sim/clients/near_misses.h"
#include "sim/service/invalid_operations.h"

namespace vesper::sim::inputs_test {
namespace {

bool is_listed(const Marks& marks, const std::string& name) {
  return std::ranges::count(unused_inputs(marks), name) == 1;
}

// Returns a model with a compacted revision, and with the user, the leases and the keys that the
// generator of near misses expects.
StoreModel prepared_model() {
  StoreModel model;
  const auto write = [&](const kv::Operation& operation) {
    REQUIRE(std::holds_alternative<kv::Outcome>(model.write(operation, 0)));
  };
  const kv::ChangeRules users[] = {{kv::SetUser{near_miss::kUser}},
                                   {kv::SetUser{"root"}},
                                   {kv::Assign{"root", "root"}},
                                   {kv::SetAuth{true}}};
  for (const kv::ChangeRules& each : users) write({each});
  for (const service::Request& request : near_miss::set_up_requests()) {
    const auto* execute = std::get_if<service::Execute>(&request);
    kv::Operation operation;
    if (execute && flaws_of(execute->operation, operation).empty()) write(operation);
  }
  write({kv::Grant{near_miss::kWritableLease, 10}});
  write({kv::Grant{near_miss::kReadableLease, 10}});
  for (int i = 0; i < 4; ++i) write({near_miss::fixture()});
  write({kv::Compact{3}});
  return model;
}

enum class Fate : std::uint8_t { kRefused, kDone, kOther };

Fate fate_of(const near_miss::Drawn& drawn, StoreModel model) {
  kv::Operation operation;
  if (!flaws_of(std::get<service::Execute>(drawn.request).operation, operation).empty() ||
      model.refusal(operation, {drawn.user}, model.now()))
    return Fate::kRefused;
  // For these operations, success says nothing about validity. An invalid transaction succeeds if
  // its wrong revision or lease is in the branch that is not taken. One valid RBAC change fails,
  // because it removes a permission that does not exist.
  if (node::is_any_of<kv::Transaction, kv::ChangeRules>(operation.what)) return Fate::kOther;
  return std::holds_alternative<kv::Outcome>(model.write(operation, 0)) ? Fate::kDone
                                                                        : Fate::kRefused;
}

}  // namespace

TEST_CASE("an input is listed until some run uses it") {
  Marks total;
  CHECK(is_listed(total, "kv::Range"));
  CHECK(!is_listed(total, "kv::Range.limit"));

  Marks run;
  const kv::Range range{.sort_by = kv::Target::kValue, .created = {.most = 3}};
  mark_inputs(kv::Operation{kv::Transaction{.failure = {{range}}}}, run);
  mark_inputs(service::Message(service::CancelWatch()), run);
  total.add(run);
  total.add(run);

  for (const char* name : {"kv::Range.limit", "kv::Range.created.least", "kv::Range.sort_by=kLease",
                           "kv::Range.keys_only=true", "kv::Transaction.success",
                           "service::CancelWatch.id", "service::Defragment", "node::Get"})
    CHECK_MESSAGE(is_listed(total, name), name);
  for (const char* name :
       {"kv::Range", "kv::Range.created.most", "kv::Range.sort_by=kValue",
        "kv::Range.keys_only=false", "kv::Transaction.failure", "service::CancelWatch"})
    CHECK_MESSAGE(!is_listed(total, name), name);
}

TEST_CASE("the model of validation finds the flaw of each invalid operation") {
  for (const InvalidOperation& each : invalid_operations()) {
    kv::Operation operation;
    CHECK(flaws_of(each.request.operation, operation) == Flaws{each.why});
  }
}

TEST_CASE("a drawn operation is valid until any one of its details is spoiled") {
  const StoreModel model = prepared_model();
  const near_miss::State state{.revision = 5, .compacted = 3, .lease_serial = 2, .value = "1"};
  std::size_t misses = 0;
  std::size_t refused = 0;
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    const auto draw = [&](std::optional<std::size_t> spoiled) {
      RandomStream draws(Random(seed), {});
      return near_miss::draw(draws, state, spoiled);
    };
    const near_miss::Drawn valid = draw({});
    CHECK(valid.details > 0);
    if (!std::holds_alternative<service::Execute>(valid.request)) continue;
    CHECK(fate_of(valid, model) != Fate::kRefused);
    for (std::size_t spoiled = 0; spoiled < valid.details; ++spoiled) {
      const near_miss::Drawn miss = draw(spoiled);
      CHECK(miss.details == valid.details);
      const Fate fate = fate_of(miss, model);
      CHECK(fate != Fate::kDone);
      ++misses;
      if (fate == Fate::kRefused) ++refused;
    }
  }
  // Most near misses are transactions, for which fate_of() never returns kDone. The check in the
  // loop cannot fail for them, so also demand that most near misses are refused.
  CHECK(refused * 4 > misses * 3);
}

}  // namespace vesper::sim::inputs_test
