#include "net/api/monitor/status.h"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <filesystem>

#include "core/base/version.h"
#include "core/service/health.h"
#include "net/api/refusal_cause.h"
#include "net/disk/room.h"
#include "net/json/json.h"
#include "net/runtime.h"

namespace vesper::net::api {

namespace {

const char* phase_name(node::Phase phase) {
  switch (phase) {
    case node::Phase::kForming:
      return "forming";
    case node::Phase::kRunning:
      return "running";
    case node::Phase::kStopped:
      return "stopped";
  }
  VESPER_UNREACHABLE();
}

// What the node's disk has lost, until it is repaired.
RawJson doubt_json(const std::optional<node::DoubtView>& doubt) {
  if (!doubt) return {"null"};
  JsonBody json;
  json.add("term", doubt->term).add("first", doubt->first).add("last", doubt->last);
  return {json.add("where", doubt->where).finish()};
}

// What a client of POST /snapshot waits for, and then reads.
node::BackupOpened readable_snapshot(const Runtime& runtime) {
  const node::NodeView& view = runtime.view();
  const auto offered = runtime.offered_backup();
  if (offered && offered->index > view.snapshot) return *offered;
  return {view.snapshot, view.snapshot_bytes};
}

// What vesperctl doctor needs to know about the machine.
void add_machine(const Runtime& runtime, JsonObject& json) {
  using namespace std::chrono;
  const Vitals& vitals = runtime.vitals();
  const Vitals::Period minute = vitals.period(std::min<std::size_t>(60, vitals.seconds()));
  json.add("time_ms", duration_cast<milliseconds>(system_clock::now().time_since_epoch()).count());
  json.add("disk_free", free_bytes(runtime.disk_room()));
  if (const auto room = runtime.disk_room(); room && room->free_inodes)
    json.add("free_inodes", *room->free_inodes);
  json.add("commit_wait_ms", vitals.commit_wait().count());
  json.add("disk_wait_ms", vitals.disk_wait().count());
  json.add("store_limit", service::store_sizes(runtime).keys_max);
  json.object("last_minute").add("syncs", minute.syncs.all());
  json.add("sync_median_ms", with_decimals(minute.syncs.quantile_ms(0.5), 2));
  json.add("refused_connections", minute.refused_connections);
  json.add("leaders", minute.leaders).end();
  if (const auto ends = runtime.certificate_ends())
    json.add("certificate_ends", ends->own).add("authority_ends", ends->authority);
}

void add_past_events(const Runtime& runtime, JsonObject& json) {
  const auto age_of = [now = std::time(nullptr)](std::int64_t time) {
    return std::max<std::int64_t>(0, now - time);
  };
  if (const CorruptionCount& found = runtime.corruptions(); found.count() > 0) {
    json.object("corruptions").add("count", found.count()).add("age", age_of(found.time()));
    json.add("where", found.where()).end();
  }
  if (const Vitals::LastBackup& last = runtime.vitals().last_backup; last.time != 0) {
    json.object("last_backup").add("age", age_of(last.time));
    json.add("interval", last.interval_seconds).end();
  }
}

void add_leaders(const Vitals& vitals, JsonObject& json) {
  const LoopTime now = std::chrono::steady_clock::now();
  json.add("leaders_seen", vitals.leaders()).array("leaders");
  for (const auto& [term, leader, known_since, end] : vitals.leaderships()) {
    json.object().add("term", term).add("id", leader);
    json.add("age", std::chrono::floor<std::chrono::seconds>(now - known_since).count());
    if (end) {
      json.add("cause", node::label_of(end->why.cause)).add("why", node::describe(*end));
      json.add("pause_ms", end->pause.nanoseconds() / 1'000'000);
    }
    json.end();
  }
  json.end();
}

void add_memory(const MemoryReport& memory, JsonObject& json) {
  json.add("history_limit", memory.node.history_max);
  json.object("memory").add("limit", memory.node.limit).add("usable", memory.node.usable);
  json.add("cluster_limit", memory.node.cluster_limit).add("resident", memory.resident);
  json.object("accounts");
  for (const auto& [name, bytes] : memory.accounts) json.add(name, bytes);
  json.end().end();
}

void add_disk(const node::DiskUse& disk, JsonObject& json) {
  if (disk.capacity == 0) return;
  json.object("disk").add("capacity", disk.capacity).add("log_limit", disk.log_max);
  json.add("snapshot_limit", disk.snapshot_max).add("keys", disk.least_snapshot);
  json.add("early_snapshots", disk.early_snapshots);
  json.object("accounts").add("log", disk.log).add("snapshots", disk.snapshots);
  json.add("next_snapshot", disk.next_snapshot).end().end();
}

void add_retired_folders(const std::vector<RetiredFolder>& folders, JsonObject& json) {
  json.array("retired_folders");
  for (const RetiredFolder& each : folders) {
    const std::string name = std::filesystem::path(each.path).filename();
    json.object().add("name", name).add("bytes", each.bytes).end();
  }
  json.end();
}

void add_replacements(const node::ReplacementReport& report, JsonObject& json) {
  json.add("replaced", report.completed).array("replacements");
  if (const auto& running = report.running)
    json.object().add("lost", running->lost).add("substitute", running->substitute).end();
  for (const auto& [lost, why] : report.waiting)
    json.object().add("lost", lost).add("waits", why).end();
  json.end();
}

// For each second, oldest first: the requests, and their median and p99 in ms.
void add_recent(const Vitals& vitals, JsonObject& json) {
  json.array("recent");
  for (std::size_t ago = vitals.seconds(); ago-- > 0;) {
    const Histogram::Counts times = vitals.period(1, ago).requests;
    json.array().element(times.all()).element(with_decimals(times.quantile_ms(0.5), 2));
    json.element(with_decimals(times.quantile_ms(0.99), 2)).end();
  }
  json.end();
}

// Why the cluster refuses writes.
void add_alarms(const Runtime& runtime, JsonBody& json) {
  const kv::StateMachine* const machine = runtime.machine();
  json.add("fork_without_quorum", runtime.has_fork_without_quorum()).array("forks");
  for (const kv::Fork& fork : machine ? unsettled_forks(*machine) : std::vector<kv::Fork>()) {
    json.object().add("id", fork.member).add("last", fork.last).add("common", fork.common.index);
    json.add("common_revision", fork.common.revision).end();
  }
  json.end();
  std::vector<std::string> manual;
  for (const kv::AlarmKind kind : {kv::AlarmKind::kCorrupt, kv::AlarmKind::kNoSpace}) {
    if (machine && has_manual_alarm(*machine, kind)) manual.emplace_back(kv::describe(kind));
  }
  // The node's own NOSPACE means a full disk or a full store.
  const kv::Alarm own{kv::member_id(runtime.view().id), kv::AlarmKind::kNoSpace};
  const bool is_store_full = std::ranges::contains(service::alarms_of(runtime), own) &&
                             !machine->store().alarms().raised().contains(own) &&
                             !runtime.view().disk_full;
  json.add("manual_alarms", manual).add("store_full", is_store_full);
}

}  // namespace

std::uint64_t free_bytes(const std::string& directory) {
  return free_bytes(room_at(directory));
}

std::uint64_t free_bytes(const std::optional<Room>& room) {
  if (!room) return 0;
  // For a file system without a size. Every reader of JSON holds this number exactly.
  constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 53;
  return room->size == 0 ? kUnlimited : room->free;
}

HttpReply status_reply(const StatusFacts& facts) {
  const node::NodeView& view = facts.runtime.view();
  const AddressBook& book = facts.runtime.addresses();
  const node::BackupOpened snapshot = readable_snapshot(facts.runtime);
  JsonBody json;
  json.add("id", view.id).add("address", null_if_empty(book.client_line_of(view.id)));
  json.add("phase", phase_name(view.phase)).add("role", node::role_name(view.role));
  json.add("awaits_init", facts.runtime.awaits_init());
  json.add("term", view.term).add("vote", view.vote).add("leader", view.leader);
  json.add("leader_address", null_if_empty(book.client_line_of(view.leader)));
  json.add("commit", view.commit).add("applied", view.applied).add("last", view.last);
  json.add("durable", view.durable).add("base", view.base).add("snapshot", snapshot.index);
  json.add("restored", view.restored).add("keys", view.keys).add("sessions", view.sessions);
  json.add("configuration", view.configuration);
  json.add("joint", view.is_joint).add("voter", view.is_voter);
  json.add("lease_reads", view.lease_reads).add("follower_reads", view.follower_reads);
  json.add("disk_full", view.disk_full).add("log_room", view.log_room);
  json.add("snapshot_bytes", snapshot.bytes);
  json.add("checks", view.checks).add("differences", view.differences);
  if (const kv::Store* store = facts.runtime.store()) {
    json.add("revision", store->keys().revision()).add("compacted", store->keys().compacted());
    json.add("store_size", service::store_sizes(facts.runtime).keys)
        .add("history_size", store->keys().history_memory());
    json.add("auth", store->users().is_enabled());
  }
  const node::Versions versions = facts.runtime.versions();
  json.add("cluster_version", versions.cluster).add("format", versions.format);
  json.add("highest_version", kNewestVersion).add("current", view.is_current);
  json.add("election_timeout_max_ms",
           facts.runtime.config().raft.election_timeout_max.nanoseconds() / 1'000'000);
  json.add("doubt", doubt_json(view.doubt));
  add_alarms(facts.runtime, json);
  add_past_events(facts.runtime, json);
  add_leaders(facts.runtime.vitals(), json);
  json.add("lost_files", null_if_empty(facts.runtime.lost_files()));
  json.add("returned_files", null_if_empty(status_word(facts.runtime.returned_files())));
  json.add("ailment", null_if_empty(view.ailment ? describe(*view.ailment) : ""));
  json.array("ignored_callers");
  for (const node::PeerClaim& each : facts.runtime.links().ignored_callers())
    json.object().add("id", each.id).add("address", each.url).end();
  json.end();
  json.add("own_line", facts.runtime.own_address().line).array("differing_dials");
  for (const auto& [peer, dialled] : book.differing_dials())
    json.object().add("id", peer).add("address", dialled).end();
  json.end();
  json.array("foreign_callers");
  for (const NodeId each : facts.runtime.foreign_callers()) json.element(each.value());
  json.end();
  add_replacements(facts.runtime.replacements(), json);
  if (const std::int64_t since = facts.runtime.substitute_since(); since != 0)
    json.add("substitute_age", std::max<std::int64_t>(std::time(nullptr) - since, 0));
  add_machine(facts.runtime, json);
  add_memory(facts.memory, json);
  add_disk(facts.runtime.disk_use(), json);
  add_retired_folders(facts.retired_folders, json);
  if (facts.with_recent) add_recent(facts.runtime.vitals(), json);
  json.add("state_hash", hash_digits(view.state_hash));
  json.add("cluster", hash_digits(view.cluster.value()));
  json.add("incarnation", hash_digits(view.incarnation.value()));
  json.add("protected", facts.is_protected);
  json.add("version", kVesperVersion).add("pid", ::getpid());
  json.add("uptime", with_decimals(facts.uptime_seconds, 3)).add("connections", facts.connections);
  return {.body = json.add("nodes", book.client_lines()).finish()};
}

}  // namespace vesper::net::api
