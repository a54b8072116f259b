// The part of Injector that carries out faults on the members and their store.
#include <algorithm>

#include "sim/service/server.h"

namespace vesper::sim {

constexpr std::uint64_t kOperatorClient = 899;
constexpr std::string_view kCompactorKey = "~vesper-sim/compact";
// How long the members are down during a restore.
constexpr Duration kRestoreTime = Duration::milliseconds(100);

// --- Members ---

void Injector::strike_members(CallFault::Kind kind, NodeId member, Duration length) {
  using enum CallFault::Kind;
  World& world = cluster_.world;
  if (is_stopped_) return;
  if (kind == kRestartMember) {
    world.terminate(member, length);
    // terminate() restarts the member by itself. This wait lets calm() restart it sooner.
    return wait(length, [&world, member] { world.restart(member); });
  }
  for (NodeId other; other.value() < cluster_.servers.size(); other = other.next()) {
    if (kind == kOutage && world.is_up(other)) {
      world.crash(other);
      // One member restarts later than the others, as after a real outage.
      const bool is_last =
          other != member && other.next().value() % world.config().nodes == member.value();
      wait(is_last ? length * 5 / 4 : length, [&world, other] { world.restart(other); });
    } else if (kind == kCutMember && other != member && world.is_connected(member, other)) {
      world.cut(member, other);
      world.cut(other, member);
      wait(length, [&world, member, other] {
        world.mend(member, other);
        world.mend(other, member);
      });
    }
  }
}

// The checkers can handle a restore only if the scenario lists a `restore` fault. A run with real
// clients does not use these checkers (`has_rules` is false), so it can always restore.
bool Injector::may_restore() const {
  return !cluster_.has_rules || std::ranges::any_of(listed_, [](const Listed& each) {
    return each.fault.kind == CallFault::Kind::kRestore;
  });
}

void Injector::restore(Duration without_writes) {
  if (is_stopped_) return;
  World& world = cluster_.world;
  backups_.restore(world);
  lags_.clear();
  wait(kRestoreTime, [&world] {
    for (NodeId id; id.value() < world.config().nodes; id = id.next()) world.restart(id);
  });
  ++restores_;
  wait(without_writes, [this] {
    --restores_;
    end_waits();
  });
}

void Injector::on_shown(NodeId member, kv::Revision revision) {
  lags_[member].shown = std::max(lags_[member].shown, revision);
}

// Any member of etcd may apply entries late, even the leader. A lagging member therefore stays at
// the newest revision that it has already shown to a client.
std::optional<kv::Revision> Injector::read_stale(NodeId member) {
  const Lag& lag = lags_[member];
  const service::Replica* const replica = cluster_.server(member).replica();
  if (!lag.on_stale_read || replica == nullptr || replica->store() == nullptr) return std::nullopt;
  const kv::Table& keys = replica->store()->keys();
  if (lag.shown < revision()) lag.on_stale_read();
  return std::min(std::max(lag.shown, keys.compacted()), keys.revision());
}

// --- The store ---

std::vector<const kv::Store*> Injector::running_stores() const {
  const World& world = cluster_.world;
  std::vector<const kv::Store*> stores;
  for (const raft::Member& each : world.members().members()) {
    if (each.id.value() >= world.config().all_nodes() || !world.is_up(each.id)) continue;
    if (const auto* machine = world.node(each.id).machine()) stores.push_back(&machine->store());
  }
  return stores;
}

kv::Revision Injector::revision() const {
  const kv::Store* const store = newest_store();
  return store == nullptr ? 0 : store->keys().revision();
}

// Sends the operation to the leader as root, and retries while the cluster is unavailable.
void Injector::execute(const kv::Operation& operation, const Then& then) {
  if (is_stopped_) return then();
  World& world = cluster_.world;
  const auto again = [this, operation, then] {
    wait(Duration::milliseconds(100), [this, operation, then] { execute(operation, then); });
  };
  const std::optional<NodeId> leader = world.leader();
  if (!leader || !cluster_.server(*leader).is_listening()) return again();
  const service::Execute request(operation);
  const auto call = std::make_shared<ClientCall>(
      ClientCall{++cluster_.last_id, request, {}, copy_call(as_text(request.operation), {})});
  const auto tell = [&world, id = call->id](const CallStep::What& what) {
    world.audience().tell<&WorldObserver::on_call_step>(world.now(),
                                                        CallStep{id, what, kOperatorName});
  };
  const auto on_end = [tell, again, then](const service::Ending& ending, Connection::Cause) {
    tell(CallStep::Finished{ending.error});
    ending.error&& ending.error->code == service::Code::kUnavailable ? again() : then();
  };
  tell(CallStep::Began{*call});
  cluster_.client_names[kOperatorClient] = kOperatorName;
  const service::Credentials root{{}, std::string(kv::kRoot), kOperatorClient};
  const std::shared_ptr<Connection> connection = cluster_.server(*leader).accept();
  connection->open({++cluster_.last_id, call, {root}, *leader},
                   {[](const service::Reply&) {}, on_end});
  world.after(Duration::seconds(2), [connection] { connection->reset(); });
}

void Injector::compact_beyond(kv::Revision needed, const Then& then) {
  const auto compact = [this, then] {
    const kv::Revision to = revision();
    const auto is_everywhere = [this, to] {
      return std::ranges::all_of(
          running_stores(), [&](const kv::Store* each) { return each->keys().compacted() >= to; });
    };
    execute({kv::Compact{to}},
            [this, then, is_everywhere] { wait(Duration::seconds(1), then, is_everywhere); });
  };
  if (revision() > needed) return compact();
  // A compaction cannot go beyond the current revision, so first add two revisions with a dummy
  // key.
  execute({kv::Put{kCompactorKey}}, [this, compact] {
    execute({kv::Delete{{kCompactorKey, {}}}}, compact);
  });
}

void Injector::revoke(std::vector<kv::LeaseId> leases, const Then& then) {
  if (leases.empty()) return then();
  const kv::Revoke last{leases.back()};
  leases.pop_back();
  execute({last}, [this, leases, then] { revoke(leases, then); });
}

void Injector::clear_store(const Then& then) {
  const std::vector<kv::LeaseId> leases = leases_.take_all();
  constexpr std::string_view kAny("\0", 1);
  execute({kv::Delete{{kAny, kAny}}},
          [this, leases, then] { revoke(leases, [this, then] { clear_rules(then); }); });
}

void Injector::clear_rules(const Then& then) {
  const kv::Store* newest = nullptr;
  for (const kv::Store* each : running_stores()) {
    if (newest == nullptr || each->users().revision() > newest->users().revision()) newest = each;
  }
  if (newest == nullptr) return then();
  // Build a chain of callbacks in which each change starts the next. The changes hold views of
  // names in `rules`, so each callback keeps that copy alive.
  const auto rules = std::make_shared<const kv::Users>(newest->users());
  Then first = then;
  const auto prepend = [&](const kv::ChangeRules& change) {
    first = [this, rules, change, next = std::make_shared<Then>(std::move(first))] {
      execute({change}, [rules, next] { (*next)(); });
    };
  };
  for (const auto& role : rules->roles()) prepend({kv::DropRole{role.first}});
  for (const auto& user : rules->users()) prepend({kv::DropUser{user.first}});
  if (rules->is_enabled()) prepend({kv::SetAuth{false}});
  first();
}

}  // namespace vesper::sim
