#include "sim/service/faults/injector.h"

#include <algorithm>
#include <ranges>

#include "sim/service/server.h"

namespace vesper::sim {

namespace {

constexpr std::size_t kFiredKept = 10'000;
// So many of the latest faults are watched for a retry of their calls.
constexpr std::size_t kFiredWatched = 8;
constexpr std::size_t kKeySetsCounted = 512;

std::string_view before_digits(std::string_view key) {
  key = key.substr(0, 100);
  const auto varies = [](char c) { return c < ' ' || c > '~' || (c >= '0' && c <= '9'); };
  return key.substr(0, static_cast<std::size_t>(std::ranges::find_if(key, varies) - key.begin()));
}

// The part of a key before anything that looks like a generated id. An id may begin with letters,
// so the whole word that has the first digit is cut off.
std::string_view stable_prefix(std::string_view key) {
  const std::string_view head = before_digits(key);
  if (head == key) return key;
  const std::size_t separator = head.find_last_of("/-_:.");
  return head.substr(
      0, (separator == std::string_view::npos ? head.find_last_not_of("abcdef") : separator) + 1);
}

bool any_starts_with(const auto& keys, std::string_view prefix) {
  return prefix.empty() ||
         std::ranges::any_of(keys, [&](const auto& key) { return key.starts_with(prefix); });
}

bool is_aimed_at(const CallFault& fault, const Target& target) {
  const CallAim& aim = fault.aim;
  return fits(fault, target.method) && (aim.test.empty() || aim.test == target.test) &&
         (aim.client.empty() || aim.client == target.client) &&
         any_starts_with(target.keys, aim.key);
}

}  // namespace

// --- Aiming ---

void Injector::limit_faults(const FaultModel& model) {
  const bool narrows_run = has_test() && model_of_run_;
  model_ = std::make_shared<FaultModel>(narrows_run ? model_of_run_->combined_with(model) : model);
  if (!has_test()) model_of_run_ = model_;
}

void Injector::count(Target& target) {
  Counts& counts = counts_[{test_, target.method}];
  target.nth = target.nth_of_method = ++counts.all;
  if (target.keys.empty() || counts.by_keys.size() == kKeySetsCounted) return;
  std::set<std::string> heads;
  for (const std::string_view key : target.keys) heads.emplace(before_digits(key));
  ++counts.by_keys[heads];
  target.prefix = stable_prefix(target.keys.front());
  if (target.prefix.empty()) return;
  target.nth = 0;
  for (const auto& [keys, calls] : counts.by_keys)
    target.nth += any_starts_with(keys, target.prefix) ? calls : 0;
}

std::optional<Injector::Hit> Injector::aim(Target target) {
  if (target.method.empty() || target.client == kOperatorName) return std::nullopt;
  if (!target.keys.empty()) target.key = target.keys.front();
  if (target.lease != 0)
    leases_.note_use(target.lease, target.client, target.claims ? target.key : "");
  if (may_restore()) backups_.update(cluster_.world);
  target.test = test_;
  has_seen_watch_ |= target.method == "Watch";
  for (FiredFault& each : fired_ | std::views::reverse | std::views::take(kFiredWatched))
    each.is_repeated |= each.call != target.call && is_aimed_at(each.fault, target);
  std::optional<Hit> hit;
  for (std::size_t place = 0; place < listed_.size(); ++place) {
    Listed& each = listed_[place];
    if (is_aimed_at(each.fault, target) && ++each.seen == each.fault.aim.nth && !hit)
      hit = {each.fault, target, place};
  }
  if (chooser_) count(target);
  if (chooser_ && !hit) {
    target.at = cluster_.world.now();
    target.model = model_;
    target.lease_time = leases_of(target, WhoseLeases::kHolder).longest;
    if (target.is_outside) {
      target.callers_lease_time = leases_of(target, WhoseLeases::kCaller).longest;
      target.waiters_lease_time = leases_of(target, WhoseLeases::kWaiter).longest;
    }
    const std::optional<FaultChoice> choice = chooser_(target);
    if (choice && fits(choice->kind, target.method)) hit = {choice->at(target), target};
  }
  if (hit) hit->target.keys.clear();
  return hit;
}

std::optional<Duration> Injector::fire(const Hit& hit, bool has_committed) {
  using enum CallFault::Kind;
  const auto& [fault, target, listed] = hit;
  const call_faults::Delays delays = row_of(fault.kind).delays;
  const Leases leases = leases_of(target, fault.whose);
  const Duration lasts =
      fault.length.value_or(row_of(fault.kind).usual_length.with(leases.longest));
  FiredFault fired{fault,         cluster_.world.now(), tell_of(fault, lasts, has_committed),
                   target.client, target.call,          lasts};
  if ((fault.kind == kWithholdKeepAlives || fault.kind == kEndLease) && leases.ids.empty())
    return std::nullopt;
  if (fault.kind == kRestore && !backups_.can_restore(revision())) return std::nullopt;
  if (delays == call_faults::Delays::kClientAndLeases && !leases.ids.empty()) {
    withhold(leases, lasts);
    fired.sentence += ", as were the keep-alives";
  }
  if (listed) listed_[*listed].has_fired = true;
  fired.is_asked_for = listed && listed_[*listed].is_asked_for;
  ++cluster_.world.counts().faults;
  note(target.client, target.member, fired.sentence, lasts, target.call);
  if (fired_.size() < kFiredKept) fired_.push_back(fired);
  if (listener_) listener_(fired);
  const NodeId member = target.member;
  if (fault.kind == kWithholdKeepAlives) {
    withhold(leases, fault.length, /*spares_new_holder=*/fault.whose != WhoseLeases::kHolder);
    // The fault has an effect only if the lease expires. Clients renew after a third of the TTL, so
    // an expiry takes at least two thirds of the TTL. So count the fault as effective if the lease
    // still exists shortly before then. A lease that is gone sooner was revoked.
    if (!fault.length) {
      cluster_.world.after(lasts * 3 / 5, [this, lease = leases.ids[0], confirm = await_effect()] {
        if (is_withheld(lease)) confirm();
      });
    }
  } else if (fault.kind == kLagMember) {
    lags_[member].on_stale_read = await_effect();
    wait(lasts, [this, member] { lags_[member].on_stale_read = nullptr; });
  } else if (delays == call_faults::Delays::kMembers) {
    // Use a separate event, because this code may be running inside the member's turn.
    cluster_.world.after(
        {}, [this, kind = fault.kind, member, lasts] { strike_members(kind, member, lasts); });
  } else if (fault.kind == kRestore) {
    cluster_.world.after({}, [this, lasts] { restore(lasts); });
  }
  return lasts;
}

Injector::Then Injector::await_effect() {
  fired_.back().is_idle = true;
  return [this, place = fired_.size() - 1] { fired_[place].is_idle = false; };
}

void Injector::note(const std::string& client, NodeId member, const std::string& text,
                    Duration lasts, std::uint64_t call) const {
  const World& world = cluster_.world;
  world.note(member, [&] { return "fault of " + client + ": " + text; });
  world.audience().tell<&WorldObserver::on_call_step>(
      world.now(), CallStep{call, CallStep::Noted{text, lasts}, client});
}

std::vector<CallFault> Injector::unfired() const {
  std::vector<CallFault> faults;
  for (const Listed& each : listed_) {
    if (!each.has_fired) faults.push_back(each.fault);
  }
  return faults;
}

// --- Waiting ---

void Injector::wait(std::optional<Duration> most, Then then, std::function<bool()> is_over) {
  waits_.push_back({most ? cluster_.world.now() + *most : Instant::never(), std::move(then),
                    std::move(is_over)});
  if (most) cluster_.world.after(*most, [this] { end_waits(); });
  end_waits();
}

void Injector::end_waits() {
  if (waits_.empty()) return;
  waits_.remove_if([this](const Wait& each) {
    const bool ends =
        is_stopped_ || each.until <= cluster_.world.now() || (each.is_over && each.is_over());
    if (ends) cluster_.world.after({}, each.then);
    return ends;
  });
}

void Injector::disarm() {
  for (Listed& each : listed_) {
    if (each.is_asked_for) each.seen = each.fault.aim.nth;
  }
}

void Injector::end_fired() {
  for (Wait& each : waits_) each.until = cluster_.world.now();
  end_waits();
}

void Injector::stop() {
  is_stopped_ = true;
  heal();
  end_waits();
}

// --- Links ---

bool Injector::set_link(const ClientLink& link, ClientLink::Fault fault, bool is_on) {
  if (has(link, fault) == is_on) return false;
  is_on ? void(links_.insert({link, fault})) : void(links_.erase({link, fault}));
  ++cluster_.world.counts().faults;
  note(link.client, link.member,
       (link.is_to_client ? "the link from " : "the link to ") + name_of(link.member) +
           (is_on ? " is " : " is no longer ") +
           (fault == ClientLink::Fault::kCut ? "cut" : "clogged"));
  end_waits();
  return true;
}

bool Injector::heal() {
  const auto all = links_;
  for (const auto& [link, fault] : all) set_link(link, fault, false);
  return !all.empty();
}

void Injector::cut_off(const std::string& client, ClientLink::Fault fault, Duration length) {
  note(client, NodeId(), "is cut off from all members", length);
  for (NodeId member; member.value() < cluster_.servers.size(); member = member.next()) {
    for (const bool is_to_client : {false, true}) {
      wait(length, [this, one = *links_.insert({{client, member, is_to_client}, fault})] {
        links_.extract(one);
        end_waits();
      });
    }
  }
}

bool Injector::connects(const std::string& client, NodeId member) const {
  return std::ranges::none_of(links_, [&](const auto& each) {
    return each.first.client == client && each.first.member == member;
  });
}

// --- Leases ---

const kv::Store* Injector::newest_store() const {
  const kv::Store* newest = nullptr;
  const auto changes = [](const kv::Store* of) {
    return of->keys().revision() + of->leases().revision();
  };
  for (const kv::Store* each : running_stores()) {
    if (newest == nullptr || changes(each) > changes(newest)) newest = each;
  }
  return newest;
}

kv::LeaseId Injector::lease_of(std::string_view key) const {
  const kv::Store* const store = newest_store();
  const kv::Record* const record = store == nullptr ? nullptr : store->get(key);
  return record == nullptr ? 0 : record->fields().lease;
}

Injector::Leases Injector::leases_of(const Target& target, WhoseLeases whose) const {
  const kv::Store* const store = newest_store();
  return store == nullptr ? Leases() : leases_.choose(target, whose, *store);
}

bool Injector::holds_lock(kv::LeaseId lease) const {
  const kv::Store* const store = newest_store();
  return store != nullptr && leases_.holds_lock(lease, *store);
}

void Injector::withhold(const Leases& leases, std::optional<Duration> length,
                        bool spares_new_holder) {
  for (const kv::LeaseId lease : leases.ids) {
    withheld_.insert(lease);
    const auto release = [this, lease] {
      withheld_.extract(lease);
      end_waits();
    };
    const bool ends_at_lock = spares_new_holder && !holds_lock(lease);
    wait(length, release, [this, lease, length, ends_at_lock] {
      if (ends_at_lock && holds_lock(lease)) return true;
      const kv::Store* const store = length ? nullptr : newest_store();
      return store != nullptr && !store->lease(lease);
    });
  }
}

}  // namespace vesper::sim
