#include "core/record/values.h"

#include <concepts>
#include <type_traits>

#include "core/record/format.h"
#include "core/snapshot/backup.h"

namespace vesper::node {

namespace {

// --- Fields: the same list of them is used for writing and for reading ---

class Writer {
 public:
  explicit Writer(std::vector<std::byte>& out) : out_(out) {}

  void field(std::uint64_t value) { number(value); }
  void field(std::uint16_t value) { number(value); }
  void field(std::int64_t value) { number(static_cast<std::uint64_t>(value)); }
  void field(bool value) { out_.u8(value ? 1 : 0); }
  void field(NodeId value) { number(value.value()); }
  void field(Duration value) { field(value.nanoseconds()); }
  void field(std::string_view value) { out_.sized(as_bytes(value)); }
  template <class Tag>
  void field(StrongId<Tag> value) {
    number(value.value());
  }
  template <class Value>
  void field(const std::vector<Value>& values) {
    number(values.size());
    for (const Value& value : values) field(value);
  }
  template <class Value>
  void field(const std::optional<Value>& value) {
    field(value.has_value());
    if (value) field(*value);
  }
  void field(kv::IdempotencyKey key) {
    field(key.session);
    field(key.number);
  }
  void field(kv::Caller caller) {
    field(caller.user);
    field(caller.password);
  }
  void field(const InitialMember& member) {
    field(member.name);
    field(member.peer_urls);
  }
  void field(const InitialCluster& cluster) {
    field(cluster.members());
    field(cluster.token());
  }
  void field(OpenBackup::Form form) { out_.u8(static_cast<std::uint8_t>(form)); }
  void field(ClusterVersion version) { out_.u8(static_cast<std::uint8_t>(version.value())); }

 private:
  void number(std::uint64_t value) { out_.varint(value); }
  ByteWriter out_;
};

class Reader {
 public:
  explicit Reader(ByteView bytes) : in_(bytes) {}

  void field(std::uint64_t& value) { value = in_.varint(); }
  void field(std::uint16_t& value) {
    const std::uint64_t number = in_.varint();
    value = static_cast<std::uint16_t>(number);
    is_good_ = is_good_ && value == number;
  }
  void field(std::int64_t& value) { value = static_cast<std::int64_t>(in_.varint()); }
  void field(bool& value) {
    const std::uint8_t byte = in_.u8();
    value = byte == 1;
    is_good_ = is_good_ && byte <= 1;
  }
  void field(NodeId& value) {
    const std::uint64_t number = in_.varint();
    is_good_ = is_good_ && number < limits::kNodeIds;
    value = NodeId(static_cast<std::uint32_t>(number));
  }
  void field(Duration& value) {
    std::int64_t count = 0;
    field(count);
    value = Duration::nanoseconds(count);
  }
  void field(std::string_view& value) { value = as_text(in_.sized()); }
  void field(std::string& value) { value = std::string(as_text(in_.sized())); }
  template <class Tag>
  void field(StrongId<Tag>& value) {
    value = StrongId<Tag>(in_.varint());
  }
  template <class Value>
  void field(std::vector<Value>& values) {
    const std::uint64_t count = in_.varint();
    is_good_ = is_good_ && count <= in_.remaining();  // each takes at least one byte
    for (std::uint64_t i = 0; i < count && is_good(); ++i) field(values.emplace_back());
  }
  template <class Value>
  void field(std::optional<Value>& value) {
    bool is_there = false;
    field(is_there);
    if (is_there) field(value.emplace());
  }
  void field(kv::IdempotencyKey& key) {
    field(key.session);
    field(key.number);
  }
  void field(kv::Caller& caller) {
    field(caller.user);
    field(caller.password);
    is_good_ = is_good_ && caller.user.size() <= limits::kNameBytes;
  }
  void field(InitialMember& member) {
    field(member.name);
    field(member.peer_urls);
  }
  void field(InitialCluster& cluster) {
    std::vector<InitialMember> members;
    std::string token;
    field(members);
    field(token);
    if (members.empty()) return;
    auto made = InitialCluster::make(members, token);
    is_good_ = is_good_ && made.ok();
    if (made.ok()) cluster = std::move(made.value());
  }
  void field(OpenBackup::Form& form) {
    form = static_cast<OpenBackup::Form>(in_.u8());
    is_good_ = is_good_ && form <= OpenBackup::Form::kRecords;
  }
  void field(ClusterVersion& version) {
    version = ClusterVersion(in_.u8());
    is_good_ = is_good_ && version >= migration::kOldestFormat && version <= kNewestVersion;
  }

  bool is_good() const { return is_good_ && in_.ok(); }
  bool is_done() const { return is_good() && in_.remaining() == 0; }

 private:
  ByteReader in_;
  bool is_good_ = true;
};

void fields(auto& to, auto&&... values) {
  (to.field(values), ...);
}

template <class Fields, class Config>
void raft_fields(Fields& to, Config& config) {
  auto& [id, configuration, timeout_min, timeout_max, heartbeat, lease_reads, drift, entries, bytes,
         inflight, uncommitted, reads, barred, random, waits] = config;
  // The node sets these three itself.
  static_cast<void>(id);
  static_cast<void>(configuration);
  static_cast<void>(random);
  fields(to, timeout_min, timeout_max, heartbeat, lease_reads, drift, entries, bytes, inflight,
         uncommitted, reads, barred);
  for (auto& percent : waits.percents) to.field(percent);
}

template <class Fields, class Config>
void config_fields(Fields& to, Config& config) {
  auto& [id, cluster_size, addresses, join_by, raft, wal, snapshots, store, request_timeout,
         waiting, unwritten, sessions, check_interval, scrub_pairs, hello_interval, form,
         listen_intervals, profile, initial_cluster, other_cluster, auto_replaces, awaits_init,
         cold_start_timeouts, clock_origin] = config;
  fields(to, id, cluster_size, addresses, join_by);
  raft_fields(to, raft);
  auto& [segment_bytes, cache_bytes] = wal;
  auto& [entries, bytes, trailing_entries, trailing_bytes, chunk_bytes, io_blocks, sync_bytes,
         slice] = snapshots;
  auto& [sessions_max, numbers_max] = sessions;
  fields(to, segment_bytes, entries, bytes, trailing_entries, trailing_bytes, chunk_bytes,
         io_blocks, sync_bytes, slice);
  auto& [memory, history_memory, history_time, call_timeout, slice_keys, slice_pause, memory_limit,
         request_bytes, operations, history_revisions, progress_interval, checkpoint_interval,
         quota, is_history_time_own, count_interval, unapplied, writes, forwarded, keep_alives,
         lease_batch, long_reads] = store;
  static_cast<void>(is_history_time_own);  // no turn of the node depends on it
  fields(to, memory, history_memory, history_time, call_timeout, slice_keys, slice_pause);
  fields(to, request_timeout, waiting, unwritten, sessions_max, numbers_max, check_interval,
         scrub_pairs, hello_interval, form);
  fields(to, listen_intervals, memory_limit, cache_bytes, request_bytes, operations,
         history_revisions, progress_interval, checkpoint_interval, quota);
  fields(to, count_interval, unapplied, writes, forwarded, keep_alives, lease_batch, long_reads);
  fields(to, profile.name, profile.client_urls, initial_cluster, other_cluster, auto_replaces,
         awaits_init, cold_start_timeouts, clock_origin);
}

template <class Value, class Of>
concept Is = std::same_as<std::remove_const_t<Value>, Of>;

void request_fields(auto& to, Is<Get> auto& request) {
  auto& [key, at_follower, caller] = request;
  fields(to, key, at_follower, caller);
}
void request_fields(auto& to, Is<Put> auto& request) {
  auto& [key, value, once, is_json, caller, requester] = request;
  fields(to, key, value, once, is_json, caller, requester.client, requester.timeout);
}
void request_fields(auto& to, Is<Call> auto& request) {
  auto& [operation, caller, requester] = request;
  fields(to, operation, caller, requester.client, requester.timeout);
}
void request_fields(auto& to, Is<MoveLeader> auto& request) {
  auto& [target, is_stopping] = request;
  fields(to, target, is_stopping);
}
void request_fields(auto& to, Is<AddMember> auto& request) {
  auto& [address, becomes_voter] = request;
  fields(to, address, becomes_voter);
}
void request_fields(auto& to, Is<MoveMember> auto& request) {
  auto& [id, address] = request;
  fields(to, id, address);
}
void request_fields(auto& to, Is<ReplaceMember> auto& request) {
  auto& [lost, url, has_credentials] = request;
  fields(to, lost, url, has_credentials);
}
void request_fields(auto& to, Is<ChangeMembers> auto& request) {
  auto& [promote, remove] = request.change;
  fields(to, promote, remove);
}
void request_fields(auto& to, Is<ReadSnapshot> auto& request) {
  auto& [snapshot, offset] = request;
  fields(to, snapshot, offset);
}
void request_fields(auto& to, Is<OpenBackup> auto& request) {
  auto& [form, is_local] = request;
  fields(to, form, is_local);
}
void request_fields(auto& to, Is<KeepAlive> auto& request) {
  auto& [lease, renews] = request;
  fields(to, lease, renews);
}
void request_fields(auto& to, Is<Watch> auto& request) {
  auto& [stream, id, interest, from, caller] = request;
  auto& [keys, wants_previous, skips_puts, skips_deletes] = interest;
  fields(to, stream, id, from, keys.key, keys.end, wants_previous, skips_puts, skips_deletes,
         caller);
}
void request_fields(auto& to, Is<Unwatch> auto& request) {
  auto& [stream, id] = request;
  fields(to, stream, id);
}
// The others have one field, or none.
void request_fields(auto& to, auto& request) {
  if constexpr (!std::is_empty_v<std::remove_reference_t<decltype(request)>>) {
    auto& [only] = request;
    to.field(only);
  }
}

// An empty request of this kind.
template <std::size_t kKind = 0>
std::optional<Request> request_of_kind(std::uint64_t kind) {
  if constexpr (kKind == std::variant_size_v<Request::variant>) {
    return std::nullopt;
  } else {
    if (kind != kKind) return request_of_kind<kKind + 1>(kind);
    return std::variant_alternative_t<kKind, Request::variant>();
  }
}

// What Node::on_request requires.
bool is_good_key(std::string_view key) {
  return !key.empty() && key.size() <= limits::kKeyBytes;
}
bool may_be_asked(const Request& request) {
  if (const auto* get = std::get_if<Get>(&request)) return is_good_key(get->key);
  const auto* put = std::get_if<Put>(&request);
  if (put == nullptr) return true;
  if (!is_good_key(put->key) || put->value.size() > limits::kValueBytes) return false;
  return !put->once || (put->once->session != SessionId() && put->once->number != RequestNumber());
}

// Checks only what would crash a node; the node checks the rest itself.
bool may_be_started(const NodeConfig& config) {
  const raft::RaftConfig& raft = config.raft;
  return config.cluster_size <= limits::kNodes && raft::check_profile(config.profile).ok() &&
         (config.cluster_size == 0 || config.id.value() < config.cluster_size) &&
         Duration() < raft.heartbeat_interval &&
         raft.heartbeat_interval < raft.election_timeout_min &&
         raft.election_timeout_min < raft.election_timeout_max && config.scrub_pairs > 0 &&
         config.store.slice_keys > 0 && config.store.long_reads_max > 0 &&
         raft.barred_messages_max > 0 && config.sessions.sessions > 0 &&
         config.sessions.numbers > 0;
}

// --- Hashes ---

template <class Value>
requires(std::is_integral_v<Value> || std::is_enum_v<Value>) std::uint64_t number_of(Value value) {
  return static_cast<std::uint64_t>(value);
}
template <class Tag, class Value>
std::uint64_t number_of(StrongId<Tag, Value> id) {
  return id.value();
}
std::uint64_t number_of(const std::optional<NodeId>& node) {
  return node ? number_of(*node) + 1 : 0;
}
std::uint64_t number_of(Instant time) {
  return static_cast<std::uint64_t>(time.nanoseconds());
}

class Hash {
 public:
  void field(ByteView value) { number(hash64(value, value.size())); }
  void field(std::string_view value) { field(as_bytes(value)); }
  void field(const std::string& value) { field(as_bytes(value)); }
  void field(const std::optional<SharedBytes>& value) {
    number(value ? 1 : 0);
    if (value) field(value->view());
  }
  void field(const auto& value) { number(number_of(value)); }
  std::uint64_t value() const { return hash_; }

 private:
  void number(std::uint64_t value) { hash_ = mix64(hash_, value); }
  std::uint64_t hash_ = 0;
};

std::uint64_t number_of(const std::optional<DoubtView>& doubt) {
  if (!doubt) return 0;
  Hash hash;
  fields(hash, doubt->term, doubt->first, doubt->last);
  return hash.value();
}

// Hashes the fields of a disk operation or an answer.
struct HashFields {
  Hash& hash;

  void operator()(const storage::CreateFile& op) const {
    fields(hash, op.name, op.size, op.is_written);
  }
  void operator()(const storage::WriteFile& op) const {
    fields(hash, op.name, op.offset, ByteView(op.bytes));
  }
  // The bytes are not read yet.
  void operator()(const storage::ReadFile& op) const {
    fields(hash, op.name, op.offset, op.bytes.size());
  }
  void operator()(const storage::RenameFile& op) const { fields(hash, op.from, op.to); }
  void operator()(const storage::MeasureVolume& /*op*/) const {}
  void operator()(const Impossible& answer) const { hash.field(answer.is_for_now); }
  void operator()(const Got& answer) const { fields(hash, answer.value, answer.is_json); }
  void operator()(const Failed& answer) const { fields(hash, answer.why, answer.applied); }
  void operator()(const Called& answer) const {
    fields(hash, kv::hash_of(*answer.outcome), answer.applied);
  }
  void operator()(const LeaseTime& answer) const { fields(hash, answer.granted, answer.left); }
  void operator()(const BackupOpened& answer) const { fields(hash, answer.index, answer.bytes); }
  void operator()(const BackupRead& answer) const {
    if (!answer) return;
    fields(hash, answer->blocks.view(), answer->is_last);
    for (const kv::Record& each : answer->records) hash.field(each.hash());
    for (const kv::Lease& each : answer->leases) hash.field(each.id);
  }
  void operator()(const Polled& answer) const {
    hash.field(answer->progress);
    for (const auto& [id, events, until, compacted, refusal] : answer->deliveries) {
      fields(hash, id, until, compacted);
      if (refusal) hash.field(*refusal);
      for (const auto& [change, before] : events)
        fields(hash, change.as_record().hash(), before ? before.hash() : 0);
    }
  }
  void operator()(const MembersListed& answer) const {
    const auto& [cluster, configuration, index, is_committed, last, matches, leader, token] =
        *answer;
    static_cast<void>(token);  // it follows from the node's configuration
    fields(hash, cluster, hash_of_members(configuration), index, is_committed, last);
    for (const Index match : matches) hash.field(match);
    hash.field(leader);
  }
  // The others have one field, or none.
  template <class Other>
  void operator()(const Other& value) const {
    if constexpr (!std::is_empty_v<Other>) {
      const auto& [only] = value;
      hash.field(only);
    }
  }
};

// Hashes the facts of an event. Its texts are left out, so that rewording a log line changes no
// recording.
struct HashEvent {
  Hash& hash;

  void operator()(const Waiting& event) const {
    for (const NodeId node : event.nodes) hash.field(node);
    fields(hash, event.is_joining, event.init_at.empty());
  }
  void operator()(const Formed& event) const { fields(hash, event.told_by, event.is_alone); }
  void operator()(const Recovered& event) const {
    fields(hash, event.entries, event.term, event.snapshot);
  }
  void operator()(const RoleChanged& event) const {
    const auto& [cause, peer, silence] = event.why;
    fields(hash, cause, peer, silence.nanoseconds(), event.pause.nanoseconds());
    if (event.ailment) hash.field(*event.ailment);
  }
  void operator()(const Paused& event) const { hash.field(event.length.nanoseconds()); }
  void operator()(const HandsOver& event) const {
    fields(hash, event.to, event.resigns, event.is_stopping);
    if (event.why) hash.field(*event.why);
  }
  void operator()(const MembersInForce& event) const {
    hash.field(hash_of_members(event.configuration));
  }
  void operator()(const Replaces& event) const {
    fields(hash, event.members.lost, event.members.substitute, event.stage);
  }
  void operator()(const HasSnapshot& event) const { fields(hash, event.to, event.why); }
  void operator()(const StateDiffers& event) const { fields(hash, event.node, event.at); }
  void operator()(const InDoubt& event) const {
    fields(hash, event.doubt.hard_state.term, event.doubt.first, event.doubt.last, event.is_new);
  }
  void operator()(const DoubtOver& event) const { hash.field(event.up_to); }
  void operator()(const Ignored& event) const { hash.field(event.count); }
  void operator()(const Stopped& /*event*/) const {}
  void operator()(const DiskIsFull& event) const { hash.field(event.log_room); }
  void operator()(const CompactsForRoom& event) const {
    fields(hash, event.revision, event.history, event.history_max, event.count);
  }
  void operator()(const Refuses& event) const { fields(hash, event.why, event.count); }
  template <class Event>
  void operator()(const Event& /*event*/) const {
    static_assert(std::is_empty_v<Event>, "hash the facts of the new event");
  }
};

template <class... Fields>
Seen numbers_of(const Fields&... fields) {
  static_assert(sizeof...(fields) == kSeenFields);
  return {number_of(fields)...};
}

}  // namespace

void encode_config(const NodeConfig& config, std::vector<std::byte>& out) {
  Writer put(out);
  config_fields(put, config);
}

Result<NodeConfig> decode_config(ByteView bytes) {
  NodeConfig config;
  Reader take(bytes);
  config_fields(take, config);
  if (take.is_done() && may_be_started(config)) return config;
  return Error{ErrorCode::kInvalid, "the node's configuration is invalid"};
}

void encode_request(const Request& request, std::vector<std::byte>& out) {
  Writer put(out);
  put.field(std::uint64_t{request.index()});
  std::visit([&](const auto& each) { request_fields(put, each); }, request);
}

std::optional<Request> decode_request(ByteView bytes) {
  Reader take(bytes);
  std::uint64_t kind = 0;
  take.field(kind);
  std::optional<Request> request = request_of_kind(kind);
  if (!request) return std::nullopt;
  std::visit([&](auto& each) { request_fields(take, each); }, *request);
  return take.is_done() && may_be_asked(*request) ? request : std::nullopt;
}

void put_status(const Status& status, ByteWriter& out) {
  if (status.ok()) return out.varint(0);
  out.varint(1 + static_cast<std::uint64_t>(status.error().code));
  out.sized(as_bytes(status.error().message));
}

Status decode_status(ByteReader& in, Status& decoded) {
  decoded = {};
  const std::uint64_t code = in.varint();
  if (in.ok() && code == 0) return {};
  const std::string_view message = as_text(in.sized());
  if (!in.ok() || code > 1 + static_cast<std::uint64_t>(ErrorCode::kCovered)) {
    return Error{ErrorCode::kInvalid, "a status is invalid"};
  }
  decoded = Error{static_cast<ErrorCode>(code - 1), std::string(message)};
  return {};
}

std::uint64_t hash_of_frame(NodeId to, ByteView frame) {
  return hash64(frame, to.value());
}

std::uint64_t hash_of_batch(const storage::DiskBatch& batch) {
  const auto& [lane, ticket, ops] = batch;
  Hash hash;
  fields(hash, lane, ticket);
  for (const storage::DiskOp& op : ops) {
    hash.field(op.index());
    std::visit(HashFields{hash}, op);
  }
  return hash.value();
}

std::uint64_t hash_of_answer(RequestId request, const Answer& answer) {
  Hash hash;
  fields(hash, request, answer.index());
  std::visit(HashFields{hash}, answer);
  return hash.value();
}

std::uint64_t hash_of_members(const raft::Configuration& members) {
  std::vector<std::byte> bytes;
  members.encode(bytes);
  return hash64(bytes);
}

std::uint64_t hash_of_event(const NodeEvent& event) {
  Hash hash;
  hash.field(event.body.index());
  std::visit(HashEvent{hash}, event.body);
  return hash.value();
}

Seen seen_of(const NodeView& view, Instant deadline) {
  const auto& [id, phase, role, term, vote, leader, commit, applied, base, last, snapshot, durable,
               is_end_unmarked, configuration, is_joint, is_voter, members, cluster, incarnation,
               state_hash, keys, sessions, torn_tails, restored, lease_reads, follower_reads,
               disk_full, log_full, snapshot_bytes, log_room, checks, differences, doubt, ailment,
               is_lagging, is_current, is_migrating] = view;
  static_cast<void>(is_current);  // the answers show these
  static_cast<void>(is_migrating);
  static_cast<void>(ailment);
  static_cast<void>(is_lagging);
  return numbers_of(id, phase, role, term, vote, leader, commit, applied, base, last, snapshot,
                    durable, is_end_unmarked, configuration, is_joint, is_voter, members, cluster,
                    incarnation, state_hash, keys, sessions, torn_tails, restored, lease_reads,
                    follower_reads, disk_full, log_full, snapshot_bytes, log_room, checks,
                    differences, doubt, deadline);
}

const char* seen_name(std::size_t field) {
  static constexpr std::array<const char*, kSeenFields> kNames{
      "id",           "phase",          "role",      "term",         "vote",           "leader",
      "commit",       "applied",        "base",      "last",         "snapshot",       "durable",
      "end unmarked", "configuration",  "joint",     "voter",        "members",        "cluster",
      "incarnation",  "state hash",     "keys",      "sessions",     "torn tails",     "restored",
      "lease reads",  "follower reads", "disk full", "log full",     "snapshot bytes", "log room",
      "checks",       "differences",    "doubt",     "next deadline"};
  VESPER_CHECK(field < kSeenFields);
  return kNames[field];
}

}  // namespace vesper::node
