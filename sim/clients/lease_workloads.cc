// Random client programs (workload.h) that hold leases, take locks and run for election.
#include "sim/clients/calls.h"
#include "sim/clients/lease_keeper.h"
#include "sim/clients/workload.h"

namespace vesper::sim {

namespace {

class LeaseWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    step_later();
    if (!std::exchange(has_idle_stream_, true)) open_idle_stream();
    if (std::ssize(keeper_.leases()) < most_ && !one_in(4)) return grant();
    const kv::LeaseId lease = any_lease();
    if (one_in(8)) return keeper_.remove(lease);
    if (one_in(8)) return execute({kv::Revoke{lease}});
    if (one_in(12)) return client_.stop_reading(keeper_.call(), up_to(3000));
    if (one_in(4)) return renew_once();
    if (one_in(3)) return attach_key(lease);
    one_in(3) ? call(service::ListLeases()) : call(service::GetLease{lease, one_in(2)});
  }

  kv::LeaseId any_lease() {
    return keeper_.leases().empty() || one_in(4) ? board_.lease : one_of(keeper_.leases());
  }

  void grant() {
    const auto chosen = static_cast<kv::LeaseId>(kLeaseIds + ++cluster_.last_id);
    call(service::GrantLease{one_in(2) ? chosen : 0, below(9)}, [this](const Response& response) {
      const auto* granted = response.part<kv::Granted>();
      if (granted == nullptr) return;
      keeper_.add(board_.lease = granted->lease, granted->seconds);
      if (one_in(2)) attach_key(granted->lease);
    });
  }

  void attach_key(kv::LeaseId lease) {
    execute({kv::Put{any_key() + "/leased", unique_value(cluster_), lease}});
  }

  // Opens a stream and leaves it unused, like a client library that opens its streams in advance.
  void open_idle_stream() {
    const service::Request kinds[] = {service::OpenWatchStream(), service::OpenKeepAliveStream()};
    client_.call(one_of(kinds), {.needs_leader = true},
                 [this](const Response&) { has_idle_stream_ = false; });
  }

  // Opens a separate stream, and sends a few keep-alives on it, or none.
  void renew_once() {
    const std::uint64_t id = call(service::OpenKeepAliveStream(), {}, {.timeout = up_to(12'000)});
    for (auto count = one_in(3) ? 0 : below(10); count > 0; --count)
      client_.send(id, service::RenewLease{any_lease()});
    if (one_in(2)) client_.half_close(id);
  }

  bool has_idle_stream_ = false;
  const std::int64_t most_ = 2 + below(10);
  LeaseKeeper keeper_{client_, one_in(2)};
};

// In each round, this program gets a new lease, waits to win a lock or an election, makes fenced
// writes, and then unlocks or resigns.
class CandidateWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    keeper_.remove(lease_);
    is_lock_ = one_in(2);
    name_ = one_in(5) ? "s/vote2" : "s/vote";
    if (one_in(3)) call(service::GetLeader{name_});
    if (one_in(4)) {
      const std::uint64_t id =
          call(service::GetLeader{name_, true}, {}, {.timeout = up_to(15'000)});
      if (one_in(3)) client_.stop_reading(id, up_to(6000));
    }
    // If a request names no lease (id 0), the service grants a lease of one minute. This lock is
    // never released, so it gets a unique name, for which no other client waits.
    if (one_in(20))
      call(service::Campaign{"s/own" + unique_value(cluster_), 0, unique_value(cluster_), true});
    call(service::GrantLease{0, 2 + below(2)}, [this](const Response& response) {
      const auto* granted = response.part<kv::Granted>();
      if (granted == nullptr) return step_later();
      keeper_.add(lease_ = granted->lease, granted->seconds);
      if (one_in(10)) client_.after(up_to(500), [this] { execute({kv::Revoke{lease_}}); });
      campaign();
    });
  }

  service::Campaign candidacy() { return {name_, lease_, unique_value(cluster_), is_lock_}; }

  void campaign() {
    const auto then = [this](const Response& response) {
      if (const auto* locked = response.as<service::Locked>())
        return on_locked(locked->key, response.reply->revision);
      if (const auto* elected = response.as<service::Elected>())
        return hold(elected->key, elected->created);
      one_in(2) ? campaign() : step_later();
    };
    call(candidacy(), then, {.timeout = up_to(one_in(3) ? 500 : 20'000)});
  }

  void on_locked(const std::string& key, kv::Revision at) {
    execute({kv::Range{.keys = {key, {}}, .revision = at}}, [this, key](const Response& response) {
      const auto* found = response.part<kv::Ranged>();
      // After a restore, this revision may belong to another history, which lacks the key.
      if (found == nullptr || found->records.empty()) return release(key, 0);
      hold(key, found->records.front().fields().created);
    });
  }

  void hold(const std::string& key, kv::Revision created) {
    if (one_in(16)) client_.pause(up_to(6000));
    // Simulate another thread of this client that asks for the same lock, and gives up.
    if (one_in(8)) call(candidacy(), {}, {.timeout = up_to(5)});
    // Simulate a delayed Resign from an earlier campaign with the same key.
    if (one_in(12)) call(service::Resign{key, created - 1});
    client_.after(one_in(12) ? up_to(8000) : think_time() / 2, [this, key, created] {
      const auto then = [this, key, created](const Response&) {
        one_in(2) ? hold(key, created) : release(key, created);
      };
      const std::string value = unique_value(cluster_);
      if (!is_lock_)
        return void(call(service::Proclaim{key, created - (one_in(10) ? 1 : 0), value}, then));
      kv::Transaction guarded;
      guarded.compares.push_back(
          {.keys = {key, {}}, .target = kv::Target::kCreated, .number = created});
      guarded.success.push_back({kv::Put{"s/guarded", value}});
      execute({guarded}, then);
    });
  }

  void release(const std::string& key, kv::Revision created) {
    const auto then = [this](const Response&) { step_later(); };
    if (one_in(5)) return execute({kv::Revoke{lease_}}, then);
    is_lock_ ? call(service::Unlock{key}, then) : call(service::Resign{key, created}, then);
  }

  LeaseKeeper keeper_{client_, one_in(2)};
  kv::LeaseId lease_ = 0;
  std::string name_;
  bool is_lock_ = false;
};

}  // namespace

std::unique_ptr<Workload> make_lease_holder(Client& client, Noticeboard& board) {
  return std::make_unique<LeaseWorkload>(client, board);
}

std::unique_ptr<Workload> make_candidate(Client& client, Noticeboard& board) {
  return std::make_unique<CandidateWorkload>(client, board);
}

}  // namespace vesper::sim
