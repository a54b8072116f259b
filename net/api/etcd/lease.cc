// The service Lease, except grant and revoke, which are plain operations (requests.cc).
#include "net/api/etcd/conversation.h"

#include "core/store/store.h"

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
    if (refusal_) return;
    kv::LeaseId id = 0;
    for (FieldReader in(protobuf); in.next();) in.read(kLeaseRequest["ID"], id);
    queued_.push_back(id);
    go_on();
  }
  void on_last_request() override {
    has_all_ = true;
    go_on();
  }

  // The node rejects the poll when it has lost its leader.
  void follow_leader() override {
    ask<node::Polled>(node::Poll{stream()}, [this](const auto&) { follow_leader(); });
  }

  void go_on() {
    if (!gate().users().is_enabled() && !is_confirming_) confirmed_ = queued_.size();
    for (; confirmed_ > 0 && asked_ < kWindow; queued_.pop_front(), --confirmed_) {
      const kv::LeaseId id = queued_.front();
      // To keep a lease alive needs the same rights as to end it.
      if (const auto why = refusal_of({kv::Revoke{id}})) {
        refusal_ = why;
        has_all_ = true;
        continue;
      }
      const auto counted = charge(0, kAskedBytes);
      if (!counted) break;
      ++asked_;
      ask<node::LeaseTime>(node::KeepAlive{id},
                           [this, id, counted](node::LeaseTime time) { on_renewed(id, time); });
    }
    const bool is_stuck = asked_ == 0 && confirmed_ > 0;
    if (is_stuck || !hold(queued_.size() * sizeof(kv::LeaseId))) return finish(too_many_requests());
    if (confirmed_ < queued_.size()) return confirm();
    if (has_all_ && asked_ == 0) refusal_ ? finish(error_of(*refusal_)) : finish();
  }
  // This node may not know yet of a new key in the lease, or of a change of the rules.
  void confirm() {
    if (std::exchange(is_confirming_, true)) return;
    when_current([this, count = queued_.size() - confirmed_] {
      is_confirming_ = false;
      confirmed_ += count;
      go_on();
    });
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
  std::size_t confirmed_ = 0;  // so many of them can be judged by this node's state
  bool is_confirming_ = false;
  std::optional<kv::Failure> refusal_;  // ends the stream when its other leases are renewed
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
    call({kv::List()}, [this](const Outcome& found) { check_slice(found, 0); });
  }
  // The caller must be allowed to read the keys of every lease.
  void check_slice(const Outcome& found, std::size_t first) {
    const std::vector<kv::Record>& all = listed_in(*found);
    if (!gate().refusal(caller(), auth::Need::kRoot) || first == all.size()) return list(found);
    if (!hold(all.capacity() * sizeof(kv::Record))) return finish(too_many_requests());
    const std::size_t end = std::min<std::size_t>(first + limits::kSliceKeys, all.size());
    for (std::size_t i = first; i < end; ++i) {
      if (const auto why = refusal_of({kv::List{kv::lease_in(all[i]).id}}))
        return finish(error_of(*why));
    }
    after({}, [this, found, end] { check_slice(found, end); });
  }
  void list(const Outcome& found) {
    const auto lease = [found](std::size_t i, const FieldOutput& to) {
      const kv::LeaseId id = kv::lease_in(listed_in(*found)[i]).id;
      to.message(kLeasesField, [&] { to.number(kLeaseRequest["ID"], id); });
    };
    reply(found->revision, {}, {kLeasesField, listed_in(*found).size(), lease});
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
