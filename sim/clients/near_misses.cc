#include "sim/clients/near_misses.h"

#include <algorithm>

#include "core/store/users.h"

namespace vesper::sim::near_miss {

namespace {

using namespace std::string_view_literals;
using kv::KeyRange;
using kv::Rights;

constexpr std::string_view kRole = "near1";
constexpr std::string_view kSecondRole = "near2";
constexpr std::string_view kForeignRole = "near3";  // not granted to kUser
constexpr kv::LeaseId kMissingLease = kWritableLease - 1;
constexpr kv::LeaseId kLongestLease = -1;

// Together, kRole and kSecondRole may read and write from "n/b" up to "n/h", except for kHole.
constexpr std::string_view kHole = "n/f\0"sv;
constexpr std::string_view kAfterHole = "n/f\0\0"sv;
constexpr KeyRange kReadOnly{"n/r", "n/s"};
constexpr KeyRange kWriteOnly{"n/w", "n/x"};
constexpr kv::Permit kPermits[] = {
    {kRole, {"n/b", "n/d"}, Rights::kBoth},        {kRole, {"n/d", "n/f"}, Rights::kRead},
    {kSecondRole, {"n/c", "n/f"}, Rights::kWrite}, {kSecondRole, {"n/f", {}}, Rights::kBoth},
    {kRole, {kAfterHole, "n/h"}, Rights::kBoth},   {kRole, kReadOnly, Rights::kRead},
    {kSecondRole, kWriteOnly, Rights::kWrite},     {kForeignRole, {"n/", "n0"}, Rights::kBoth}};
// A transaction may not write a key twice, so each put of one request takes a different key from
// these lists.
constexpr std::string_view kPutKeys[] = {"n/b", "n/d", "n/f", kAfterHole};
constexpr std::string_view kWriteOnlyKeys[] = {"n/w", "n/w1", "n/w2", "n/w3"};

// Generates one request. A valid request and its near miss must make the same random draws, so no
// draw may depend on the result of detail(). Draws are made in separate statements or within
// braces, because C++ does not define the order in which function arguments are evaluated.
class Generator {
 public:
  Generator(RandomStream& draws, const State& state, std::optional<std::size_t> spoiled)
      : draws_(draws), state_(state), spoiled_(spoiled) {}

  Drawn generate() {
    drawn_.request = request();
    return std::move(drawn_);
  }

 private:
  bool one_in(std::uint64_t count) { return draws_.below(count) == 0; }
  std::size_t below(std::size_t bound) { return static_cast<std::size_t>(draws_.below(bound)); }
  template <class Value>
  Value one_of(std::initializer_list<Value> all) {
    return all.begin()[below(all.size())];
  }

  // Declares one detail of the request. Returns `valid`, unless this is the detail to spoil: then
  // it returns one of `misses`, the values that are only just invalid.
  template <class Value>
  Value detail(Value valid, std::initializer_list<std::type_identity_t<Value>> misses) {
    const Value miss = one_of(misses);
    return drawn_.details++ == spoiled_ ? miss : valid;
  }
  template <class Number>
  Number at_most(Number limit) {
    return detail(limit, {limit + 1});
  }

  service::Request request() {
    if (one_in(2)) return service::Execute(operation(2));
    if (one_in(8)) return service::Execute({one_in(3) ? long_transaction() : adjacent_writes()});
    if (one_in(5)) return watch();
    if (one_in(4)) return lease_request();
    if (one_in(3)) return election_request();
    if (one_in(3)) return user_request();
    drawn_.user = detail(kv::kRoot, {kUser});
    return one_in(3) ? rules_request() : maintenance_request();
  }

  // --- Keys and revisions ---

  KeyRange readable() {
    if (one_in(4)) return detail<KeyRange>({"n/f", {}}, {{kHole, {}}, {"n/h", {}}, {"n/w", {}}});
    if (one_in(3)) return detail(kReadOnly, {kWriteOnly, {"n/r", "n/s\0"sv}, {"n/r", kv::kNoEnd}});
    return detail<KeyRange>({"n/b", kHole},
                            {{"n/a\xff", kHole}, {"n/b", kAfterHole}, {"n/b", "n/h"}});
  }

  kv::Revision oldest() const { return std::max<kv::Revision>(state_.compacted, 1); }
  kv::Revision readable_revision() {
    if (one_in(2) || oldest() == 1) return at_most(state_.revision);
    return detail(oldest(), {oldest() - 1});
  }
  kv::Revision recent_revision() { return state_.revision - static_cast<kv::Revision>(below(20)); }
  kv::LeaseId writable_lease() {
    return detail(kWritableLease, {kReadableLease, kReadableLease, kMissingLease});
  }

  // --- Operations. Each option is set often, so that combinations of options occur too ---

  kv::Operation operation(int depth) {
    if (depth > 0 && one_in(2)) return {transaction(depth - 1)};
    if (puts_ < std::size(kPutKeys) && one_in(2)) return {put()};
    return one_in(3) ? kv::Operation{erase()} : kv::Operation{range()};
  }

  kv::Range::Bounds bounds() {
    return {one_in(3) ? recent_revision() : 0, one_in(3) ? recent_revision() : 0};
  }

  kv::Range range() {
    return {.keys = readable(),
            .limit = one_of<std::int64_t>({0, 1, 2, 3, 4, INT64_MAX}),
            .revision = one_in(2) ? readable_revision() : 0,
            .sort_by = static_cast<kv::Target>(below(6)),
            .descending = one_in(2),
            .serializable = one_in(2),
            .keys_only = one_in(2),
            .count_only = one_in(4),
            .modified = bounds(),
            .created = bounds()};
  }

  kv::Put put() {
    kv::Put put{.keeps_value = one_in(3), .keeps_lease = one_in(3), .is_json = one_in(4)};
    const std::size_t slot = (first_slot_ + puts_++) % std::size(kPutKeys);
    const bool is_readable = one_in(2);
    put.key = detail(is_readable ? kPutKeys[slot] : kWriteOnlyKeys[slot],
                     {kReadOnly.key, kHole, kWriteOnly.end, ""});
    put.wants_previous = is_readable ? one_in(2) : detail(false, {true});
    put.value = put.keeps_value ? detail(""sv, {"0"}) : state_.value;
    if (one_in(2))
      put.lease = put.keeps_lease ? detail<kv::LeaseId>(0, {kWritableLease}) : writable_lease();
    return put;
  }

  // The valid ranges avoid the keys of put(), because a transaction may not write a key twice.
  kv::Delete erase() {
    if (one_in(2))
      return {detail<KeyRange>({"n/g1", "n/h"}, {{"n/g1", "n/h\0"sv}, kReadOnly}), one_in(2)};
    return {detail<KeyRange>({"n/w4", "n/x"}, {{"n/w4", "n/x\0"sv}, {"n/r", {}}}),
            detail(false, {true})};
  }

  kv::Compare compare() {
    return {
        .keys = readable(),
        .target = static_cast<kv::Target>(below(6)),
        .relation = static_cast<kv::Compare::Relation>(below(4)),
        .number = one_of<std::int64_t>({0, 1, recent_revision(), kReadableLease, kWritableLease}),
        .value = one_of({""sv, "0"sv, "n/f"sv})};
  }

  kv::Transaction transaction(int depth) {
    kv::Transaction all;
    const std::size_t operations = below(4);
    for (std::size_t left = operations == 0 ? 1 : below(3); left > 0; --left)
      all.compares.push_back(compare());
    for (std::size_t left = operations; left > 0; --left) {
      std::vector<kv::Operation>& branch = one_in(2) ? all.success : all.failure;
      branch.push_back(operation(depth));
    }
    return all;
  }

  kv::Transaction enclose(kv::Operation inner) {
    kv::Transaction outer;
    (one_in(2) ? outer.success : outer.failure).push_back(std::move(inner));
    return outer;
  }

  // Two writes in one branch, to adjacent keys. In the near miss, both write the same key.
  kv::Transaction adjacent_writes() {
    kv::Operation first{kv::Delete{{"n/c", "n/d"}}};
    if (one_in(2)) first = {kv::Put{"n/c", state_.value}};
    kv::Operation second{kv::Put{detail("n/d"sv, {"n/c"}), state_.value}};
    if (one_in(2)) first = {enclose(first)};
    if (one_in(2)) second = {enclose(second)};
    kv::Transaction all{.success = {first, second}};
    if (one_in(2)) std::swap(all.success.front(), all.success.back());
    if (one_in(2)) std::swap(all.success, all.failure);
    return all;
  }

  // A transaction that is exactly at a size limit: the limit for its bytes or its total number of
  // parts, or the limit for one list of compares or operations, which may be nested.
  kv::Transaction long_transaction() {
    const kv::Compare test{{"n/f", {}}};
    const kv::Operation count{kv::Range{.keys = test.keys, .count_only = true}};
    kv::Transaction all;
    static const std::string kFiller(std::size_t{64} * 1024, '.');
    if (const std::size_t most = state_.limits.operation_bytes();
        most < kFiller.size() && one_in(2)) {
      all.compares = {{.keys = test.keys, .target = kv::Target::kValue, .value = kFiller}};
      const std::size_t framing = service::Execute({all}).operation.size() - kFiller.size();
      all.compares[0].value = std::string_view(kFiller).substr(0, at_most(most) - framing);
      return all;
    }
    if (one_in(6)) {
      constexpr std::size_t kEach = 32;
      all.failure.assign(state_.limits.parts() / kEach,
                         {kv::Transaction{std::vector(kEach - 1, test)}});
      all.compares.assign(at_most(state_.limits.parts() % kEach), test);
      return all;
    }
    const std::size_t depth = below(3);
    const std::size_t length = at_most(std::max(state_.limits.operations, depth) - depth);
    one_in(3) ? all.compares.assign(length, test) : all.success.assign(length, count);
    if (one_in(2)) std::swap(all.success, all.failure);
    for (std::size_t i = 0; i < depth; ++i) all = enclose({all});
    return all;
  }

  // --- Other calls ---

  service::Request watch() {
    const KeyRange keys =
        one_in(6) ? detail<KeyRange>({"n/f", kHole}, {{"n/f", "n/f"}}) : readable();
    // `interest` gets an unreadable range on purpose: the service must use only `key` and `end`.
    drawn_.message = service::CreateWatch{.key = std::string(keys.key),
                                          .end = std::string(keys.end),
                                          .interest = {kWriteOnly, one_in(2), one_in(3), one_in(3)},
                                          .from = one_in(4) ? 0 : readable_revision(),
                                          .id = one_of<node::WatchId>({0, 1, INT64_MAX}),
                                          .wants_notices = one_in(2),
                                          .takes_fragments = one_in(2)};
    return service::OpenWatchStream();
  }

  service::Request lease_request() {
    if (one_in(8))
      return service::Execute({kv::Grant{kLongestLease, at_most(limits::kLeaseSeconds)}});
    if (one_in(4))
      return service::Execute(
          {kv::Revoke{writable_lease(), one_in(2) ? at_most(state_.lease_serial) : 0}});
    if (one_in(4)) return service::GetLease{kWritableLease, detail(false, {true})};
    if (one_in(3))
      return service::GetLease{detail(kReadableLease, {kWritableLease, kMissingLease}), true};
    drawn_.message = service::RenewLease{writable_lease()};
    return service::OpenKeepAliveStream();
  }

  service::Request election_request() {
    if (one_in(5)) return service::GetLeader{detail("n/r", {"n/w", "n/s"}), one_in(2)};
    if (one_in(4)) return service::Unlock{detail("n/w4", {"n/r", "n/x"})};
    const std::string key(detail(kLeaderKey, {kReadOnly.key, kWriteOnly.key}));
    if (one_in(3)) return service::Campaign{key, writable_lease(), state_.value, one_in(2)};
    const kv::Revision created =
        detail(state_.leader_created, {std::max<kv::Revision>(state_.leader_created - 1, 1)});
    if (one_in(3)) return service::Resign{key, created};
    return service::Proclaim{key, created, state_.value};
  }

  service::Request user_request() {
    using What = service::GetRules::What;
    if (one_in(3))
      return service::AskNode{node::Get{detail("n/r/get"sv, {"n/w/get", kReadOnly.end}), true}};
    if (one_in(2))
      return service::GetRules{What::kUser, std::string(detail(kUser, {kv::kRoot, kRole}))};
    return service::GetRules{What::kRole, std::string(detail(kSecondRole, {kForeignRole, kUser}))};
  }

  // None of these requests changes what kUser may do.
  service::Request rules_request() {
    const auto change = [](const auto& what) { return service::Execute({kv::ChangeRules{what}}); };
    if (one_in(3))
      return service::SetPassword{std::string(kUser), state_.value, detail(false, {true})};
    if (one_in(3))
      return change(kv::Permit{kForeignRole, {"n/f", detail(kHole, {"n/f"})}, Rights::kRead});
    if (one_in(4)) {
      const std::string key(at_most(limits::kKeyBytes), 'n');
      return change(kv::Permit{kForeignRole, {key, {}}, Rights::kNone});
    }
    const std::string name(detail(limits::kNameBytes, {limits::kNameBytes + 1, 0}), 'n');
    return one_in(2) ? change(kv::AddRole{name}) : change(kv::SetUser{name});
  }

  service::Request maintenance_request() {
    if (one_in(6)) return service::ListLeases();
    if (one_in(4)) return service::HashKeys{readable_revision(), one_in(2)};
    if (one_in(8))
      return service::Execute({kv::Skip{detail(state_.revision + 1, {state_.revision})}});
    if (one_in(2)) return service::Execute({kv::Compact{at_most(state_.revision)}});
    return service::Execute({kv::Compact{detail(state_.compacted + 1, {state_.compacted})}});
  }

  RandomStream& draws_;
  const State& state_;
  const std::optional<std::size_t> spoiled_;
  const std::size_t first_slot_ = below(std::size(kPutKeys));
  std::size_t puts_ = 0;
  Drawn drawn_;
};

std::vector<service::Request> list_set_up_requests() {
  std::vector<service::Request> all{
      service::SetPassword{.user = std::string(kUser), .is_certificate_only = true}};
  const auto add = [&](const auto& change) {
    all.emplace_back(service::Execute({kv::ChangeRules{change}}));
  };
  for (const std::string_view role : {kRole, kSecondRole, kForeignRole}) add(kv::AddRole{role});
  for (const std::string_view role : {kRole, kSecondRole}) add(kv::Assign{kUser, role});
  for (const kv::Permit& permit : kPermits) add(permit);
  return all;
}

}  // namespace

const std::vector<service::Request>& set_up_requests() {
  static const std::vector<service::Request> kAll = list_set_up_requests();
  return kAll;
}

kv::Transaction fixture() {
  kv::Transaction all;
  const auto put = [&](std::string_view key, kv::LeaseId lease) {
    all.success.push_back({kv::Put{key, "0", lease}});
  };
  for (const std::string_view key : kPutKeys) put(key, 0);
  for (const std::string_view key : kWriteOnlyKeys) put(key, 0);
  for (const std::string_view key : {kHole, "n/g1"sv, "n/w4"sv}) put(key, 0);
  // These keys give a leader to each election that the generated GetLeader requests ask about.
  for (const std::string_view key : {"n/r/1"sv, "n/s/1"sv, "n/w/1"sv}) put(key, 0);
  // Each lease gets two keys. kUser may read and write the first key, but has only one of these
  // rights for the second key.
  for (const std::string_view key : {"n/e"sv, kReadOnly.key}) put(key, kReadableLease);
  for (const std::string_view key : {kLeaderKey, "n/w0"sv}) put(key, kWritableLease);
  return all;
}

Drawn draw(RandomStream& draws, const State& state, std::optional<std::size_t> spoiled) {
  return Generator(draws, state, spoiled).generate();
}

}  // namespace vesper::sim::near_miss
