// The service Lease, except grant and revoke, which are plain operations (requests.cc).
#include "net/api/etcd/conversation.h"

namespace vesper::net::etcd {

namespace {

// A question about a lease counts so much that the clients' budget is used up before the node's
// limit is reached: the budget is fair, and the limit is not.
constexpr std::size_t kAskedBytes = HttpLimits().dialog_bytes / limits::kWaitingKeepAlives;

const std::vector<kv::Record>& listed_in(const kv::Outcome& outcome) {
  return std::get<kv::Ranged>(outcome.parts.front()).records;
}

class KeepAliveStream final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  static constexpr std::size_t kWindow = 256;  // so many wait at the node

  void take(std::string_view protobuf) override {
    kv::LeaseId id = 0;
    for (FieldReader in(protobuf); in.next();) in.read(kLeaseRequest["ID"], id);
    queued_.push_back(id);
    go_on();
  }
  void on_last_request() override {
    has_all_ = true;
    go_on();
  }

  void go_on() {
    for (; !queued_.empty() && asked_ < kWindow; queued_.pop_front()) {
      const auto counted = charge(0, kAskedBytes);
      if (!counted) break;
      ++asked_;
      const kv::LeaseId id = queued_.front();
      ask<node::LeaseTime>(node::KeepAlive{id},
                           [this, id, counted](node::LeaseTime time) { on_renewed(id, time); });
    }
    const bool is_stuck = asked_ == 0 && !queued_.empty();
    if (is_stuck || !hold(queued_.size() * sizeof(kv::LeaseId))) return finish(too_many_requests());
    if (has_all_ && asked_ == 0) finish();
  }
  void on_renewed(kv::LeaseId id, node::LeaseTime time) {
    reply(revision(), [&](const FieldOutput& to) {
      to.number(kLeaseResponse["ID"], id);
      to.number(kLeaseResponse["TTL"], time.granted);
    });
    --asked_;
    go_on();
  }

  std::deque<kv::LeaseId> queued_;
  std::size_t asked_ = 0;
  bool has_all_ = false;
};

class TimeToLive final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view protobuf) override {
    bool wants_keys = false;
    for (FieldReader in(protobuf); in.next();) {
      in.read(kLeaseRequest["ID"], id_);
      in.read(kLeaseRequest["keys"], wants_keys);
    }
    const auto counted = charge(0, kAskedBytes);
    if (!counted) return finish(too_many_requests());
    ask<node::LeaseTime>(
        node::KeepAlive{id_, false},
        [this, wants_keys, counted](node::LeaseTime time) { on_time(time, wants_keys); });
  }
  void on_time(node::LeaseTime time, bool wants_keys) {
    const Fields fields = [this, time](const FieldOutput& to) {
      to.number(kLeaseResponse["ID"], id_);
      to.number(kLeaseResponse["TTL"], time.granted == 0 ? -1 : time.left);
      to.number(kLeaseResponse["grantedTTL"], time.granted);
    };
    if (!wants_keys || time.granted == 0) return reply(revision(), fields);
    call({kv::List{id_}}, [this, fields](const Outcome& found) {
      const auto key = [found](std::size_t i, const FieldOutput& to) {
        to.bytes(kLeaseResponse["keys"], listed_in(*found)[i].key());
      };
      reply(found->revision, fields, {kLeaseResponse["keys"], listed_in(*found).size(), key});
    });
  }

  kv::LeaseId id_ = 0;
};

class ListLeases final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override {
    call({kv::List()}, [this](const Outcome& found) {
      const auto lease = [found](std::size_t i, const FieldOutput& to) {
        const kv::LeaseId id = kv::lease_in(listed_in(*found)[i]).id;
        to.message(kLeasesField, [&] { to.number(kLeaseRequest["ID"], id); });
      };
      reply(found->revision, {}, {kLeasesField, listed_in(*found).size(), lease});
    });
  }
};

constexpr Method kLeaseMethods[] = {
    {"/etcdserverpb.Lease/LeaseKeepAlive", "lease/keepalive", &kLeaseRequest,
     open_conversation<KeepAliveStream>, auth::Need::kUser, Shape::kManyBothWays},
    {"/etcdserverpb.Lease/LeaseTimeToLive", "lease/timetolive", &kLeaseRequest,
     open_conversation<TimeToLive>},
    {"/etcdserverpb.Lease/LeaseLeases", "lease/leases", &kEmpty, open_conversation<ListLeases>},
};

}  // namespace

std::span<const Method> lease_methods() {
  return kLeaseMethods;
}

}  // namespace vesper::net::etcd
