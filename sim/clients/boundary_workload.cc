// A client program for boundary testing. It sends pairs of requests (near_misses.h): a near miss,
// which has exactly one invalid detail, and the same request with that detail valid.
#include "sim/clients/near_misses.h"
#include "sim/clients/workload.h"

namespace vesper::sim {

namespace {

class BoundaryWorkload final : public Workload {
  using Workload::Workload;

  void step() override {
    client_.act_as(kv::kRoot);
    if (cluster_.spec.users && board_.set_up < near_miss::set_up_requests().size()) return set_up();
    const bool has_fixture = look_at_leader();
    one_in(has_fixture ? 40 : 2) ? put_fixture() : send_pair();
  }

  void set_up() {
    const std::size_t number = board_.set_up;
    call_then(near_miss::set_up_requests()[number], [this, number](const Response& response) {
      if (response.error && response.error->code != service::Code::kFailedPrecondition)
        return step_later();
      board_.set_up = std::max(board_.set_up, number + 1);
      step_after({});
    });
  }

  // Updates state_ directly from the leader's store, because the reply to a read would often be
  // outdated. Returns false if the store lacks a part of the fixture, which consists of the keys
  // and leases that the requests expect.
  bool look_at_leader() {
    const std::optional<NodeId> leader = cluster_.world.leader();
    if (!leader) return true;
    const kv::Store& store = cluster_.world.node(*leader).machine()->store();
    state_.revision = store.keys().revision();
    state_.compacted = store.keys().compacted();
    if (const auto lease = store.lease(near_miss::kWritableLease))
      state_.lease_serial = lease->serial;
    const auto key = store.get(near_miss::kLeaderKey);
    if (key) state_.leader_created = key->fields().created;
    return key && store.lease(near_miss::kReadableLease);
  }

  void put_fixture() {
    constexpr std::int64_t kSeconds = 20;
    call(service::GrantLease{near_miss::kReadableLease, kSeconds});
    call_then(service::GrantLease{near_miss::kWritableLease, kSeconds}, [this](const Response&) {
      call_then(service::Execute({near_miss::fixture()}),
                [this](const Response&) { step_later(); });
    });
  }

  // The near miss is sent first, because the valid request may change the store, and thereby change
  // which requests are valid.
  void send_pair() {
    RandomStream same_draws = client_.draws();
    state_.value = '"' + unique_value(cluster_) + '"';
    const near_miss::Drawn valid = near_miss::draw(client_.draws(), state_);
    state_.value = '"' + unique_value(cluster_) + '"';
    const auto spoiled = static_cast<std::size_t>(below(valid.details));
    send(near_miss::draw(same_draws, state_, spoiled), [this, valid](const Response& miss) {
      send(valid, [this, error = miss.error](const Response& neighbour) {
        if (error && !neighbour.error) count_boundary(error->code);
        step_later();
      });
    });
  }

  void count_boundary(service::Code code) {
    if (code == service::Code::kPermissionDenied) cluster_.marks.hit("near miss: denied");
    if (code == service::Code::kInvalidArgument) cluster_.marks.hit("near miss: invalid");
    if (code == service::Code::kOutOfRange) cluster_.marks.hit("near miss: out of range");
  }

  // Sends the request, and runs `then` when the call ends. For a stream, `then` runs at once.
  void send(const near_miss::Drawn& drawn, const Client::Then& then) {
    client_.act_as(drawn.user);
    if (!ClientCall{0, drawn.request}.is_stream()) return call_then(drawn.request, then);
    const std::uint64_t id = call(drawn.request, {}, {.timeout = up_to(1000)});
    if (drawn.message) client_.send(id, *drawn.message);
    then({});
  }

  // Like call(), but runs `then` even if the scenario leaves the call out (turns.h).
  void call_then(const service::Request& request, const Client::Then& then) {
    if (call(request, then, {.timeout = up_to(3000)}) == 0) then({});
  }

  near_miss::State state_{.limits = cluster_.world.config().node.store.request_limits()};
};

}  // namespace

std::unique_ptr<Workload> make_boundary_tester(Client& client, Noticeboard& board) {
  return std::make_unique<BoundaryWorkload>(client, board);
}

}  // namespace vesper::sim
