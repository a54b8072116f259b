// The service Maintenance, except Snapshot (saved_snapshot.h). Each member answers about itself.
#include "net/api/etcd/conversation.h"

#include "net/runtime.h"

namespace vesper::net::etcd {

namespace {

class MemberStatus final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override {
    if (runtime().store() == nullptr) return finish(no_leader());
    reply(revision(), [this](const FieldOutput& to) {
      const node::NodeView& view = runtime().view();
      const std::uint64_t size = runtime().store()->capture_bytes();
      to.text(kStatusResponse["version"], kEtcdVersion);
      to.number(kStatusResponse["dbSize"], size);
      to.number(kStatusResponse["leader"], view.leader ? member_id(*view.leader) : 0);
      to.number(kStatusResponse["raftIndex"], view.commit.value());
      to.number(kStatusResponse["raftTerm"], view.term.value());
      to.number(kStatusResponse["raftAppliedIndex"], view.applied.value());
      to.number(kStatusResponse["dbSizeInUse"], size);
      to.number(kStatusResponse["isLearner"], !view.is_voter);
    });
  }
};

// An alarm is not stored: it lasts exactly as long as its cause.
class Alarms final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  enum Action { kGet, kActivate };
  enum Kind { kAll, kNoSpace, kCorrupt };

  void take(std::string_view protobuf) override {
    std::int64_t action = kGet;
    std::int64_t wanted = kAll;
    for (FieldReader in(protobuf); in.next();) {
      in.read(kAlarmRequest["action"], action);
      in.read(kAlarmRequest["alarm"], wanted);
    }
    if (action == kActivate) {
      return finish(GrpcError{GrpcCode::kUnimplemented, "an alarm cannot be raised by hand"});
    }
    std::vector<Kind> alarms = action == kGet ? present() : std::vector<Kind>();
    std::erase_if(alarms, [wanted](Kind each) { return wanted != kAll && wanted != each; });
    const auto alarm = [alarms, own = member_id(runtime().view().id)](std::size_t i,
                                                                      const FieldOutput& to) {
      to.message(kAlarmsField, [&] {
        to.number(kAlarm["memberID"], own);
        to.number(kAlarm["alarm"], alarms[i]);
      });
    };
    reply(revision(), {}, {kAlarmsField, alarms.size(), alarm});
  }
  std::vector<Kind> present() const {
    if (runtime().store() == nullptr) return {};
    const std::uint64_t most = runtime().config().store.memory_max;
    // The store never reaches its limit: it refuses the write that would pass it.
    const std::uint64_t full = most - std::min<std::uint64_t>(limits::kOperationBytes, most / 8);
    std::vector<Kind> alarms;
    const kv::Store& store = *runtime().store();
    if (runtime().view().disk_full || (store.memory() > full && !store.keys().is_sweeping()))
      alarms.push_back(kNoSpace);
    if (runtime().view().doubt) alarms.push_back(kCorrupt);
    return alarms;
  }
};

// Of the keys at one revision, as this member has them.
class HashKeys final : public Conversation {
 public:
  HashKeys(const Opening& opening, bool tells_revisions)
      : Conversation(opening), tells_revisions_(tells_revisions) {}

 private:
  void take(std::string_view protobuf) override {
    for (FieldReader in(protobuf); in.next();) in.read(kHashRequest["revision"], at_);
    // This member may not have heard yet of a revision that the client got from another one.
    const kv::Range all{
        .keys = {kv::kNoEnd, kv::kNoEnd}, .revision = at_, .serializable = at_ <= revision()};
    call({all}, [this](const Outcome& found) { add_slice(found); });
  }
  void add_slice(const Outcome& found) {
    std::vector<kv::Record>& records = std::get<kv::Ranged>(found->parts.front()).records;
    if (!hold(records.capacity() * sizeof(kv::Record))) return finish(too_many_requests());
    for (std::size_t i = 0; i < 4 * limits::kSliceKeys && !records.empty();
         ++i, records.pop_back()) {
      hash_ += records.back().hash();
    }
    if (!records.empty()) return after({}, [this, found] { add_slice(found); });
    reply(found->revision, [&](const FieldOutput& to) {
      to.number(kHashResponse["hash"], static_cast<std::uint32_t>(hash_));
      if (!tells_revisions_) return;
      const kv::Revision compacted = runtime().store()->keys().compacted();
      to.number(kHashResponse["compact_revision"], compacted == 0 ? -1 : compacted);
      to.number(kHashResponse["hash_revision"], at_ > 0 ? at_ : found->revision);
    });
  }

  const bool tells_revisions_;
  kv::Revision at_ = 0;
  std::uint64_t hash_ = 1;  // clients take 0 for none
};

// The store has no file with holes.
class Defragment final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view /*protobuf*/) override { reply(revision()); }
};

class TransferLeadership final : public Conversation {
 public:
  using Conversation::Conversation;

 private:
  void take(std::string_view protobuf) override {
    std::int64_t target = 0;
    for (FieldReader in(protobuf); in.next();) in.read(kMoveLeaderRequest["targetID"], target);
    if (runtime().view().role != node::Role::kLeader) return refuse("not leader");
    if (target < 1 || target > limits::kNodeIds) return refuse(kBadTarget);
    const NodeId to(static_cast<std::uint32_t>(target - 1));
    if (to == runtime().view().id) return reply(revision());
    set_effect(Effect::kPossible);
    ask_any(node::MoveLeader{to}, [this, to](const node::Answer& answer) {
      set_effect(effect_of(answer));
      if (std::holds_alternative<node::Impossible>(answer)) return refuse(kBadTarget);
      const auto* moved = std::get_if<node::LeaderMoved>(&answer);
      moved != nullptr && moved->leader == to ? reply(revision()) : fail(answer);
    });
  }
  void refuse(const std::string& why) {
    finish(GrpcError{GrpcCode::kFailedPrecondition, "etcdserver: " + why});
  }

  static constexpr const char* kBadTarget = "bad leader transferee";
};

constexpr Method kMaintenanceMethods[] = {
    {"/etcdserverpb.Maintenance/Status", "maintenance/status", &kEmpty,
     open_conversation<MemberStatus>, auth::Need::kNothing},
    {"/etcdserverpb.Maintenance/Alarm", "maintenance/alarm", &kAlarmRequest,
     open_conversation<Alarms>},
    {"/etcdserverpb.Maintenance/Hash", "maintenance/hash", &kHashRequest,
     open_conversation<HashKeys, false>, auth::Need::kRoot},
    {"/etcdserverpb.Maintenance/HashKV", "maintenance/hashkv", &kHashRequest,
     open_conversation<HashKeys, true>, auth::Need::kRoot},
    {"/etcdserverpb.Maintenance/Defragment", "maintenance/defragment", &kEmpty,
     open_conversation<Defragment>, auth::Need::kRoot},
    {"/etcdserverpb.Maintenance/MoveLeader", "maintenance/transfer-leadership", &kMoveLeaderRequest,
     open_conversation<TransferLeadership>, auth::Need::kRoot},
};

}  // namespace

std::span<const Method> maintenance_methods() {
  return kMaintenanceMethods;
}

}  // namespace vesper::net::etcd
