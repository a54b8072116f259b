core_sources = files(
  'base/bytes.cc', 'base/check.cc', 'base/hash.cc', 'base/text.cc',
  'node/appender.cc', 'node/consistency.cc', 'node/disk_health.cc', 'node/divergence_note.cc',
  'node/driver/auto_compactor.cc', 'node/driver/keep_alives.cc', 'node/driver/lease_timers.cc',
  'node/driver/memory_budget.cc', 'node/driver/reads.cc', 'node/driver/store_driver.cc', 'node/driver/watches.cc',
  'node/driver/writes.cc', 'node/events.cc', 'node/forming.cc', 'node/freshness.cc', 'node/initial_cluster.cc',
  'node/lineage.cc', 'node/membership.cc', 'node/node.cc', 'node/outbox.cc', 'node/pacing.cc', 'node/ports.cc',
  'node/publisher.cc', 'node/replication.cc', 'node/running.cc', 'node/stored_state.cc', 'node/upgrade.cc',
  'node/waiters.cc', 'node/wire.cc',
  'offline/flat_reader.cc', 'offline/flat_state.cc', 'offline/restoration.cc', 'offline/survivor.cc',
  'raft/codec.cc', 'raft/configuration.cc', 'raft/doubt.cc', 'raft/durability.cc', 'raft/election.cc', 'raft/entry.cc',
  'raft/follower_reads.cc', 'raft/lease.cc', 'raft/log.cc', 'raft/membership.cc', 'raft/profile.cc', 'raft/progress.cc', 'raft/raft.cc',
  'raft/read_index.cc', 'raft/replication.cc', 'raft/snapshot.cc', 'raft/state_bytes.cc', 'raft/transfer.cc',
  'record/format.cc', 'record/reader.cc', 'record/recorder.cc', 'record/values.cc', 'record/writer.cc',
  'snapshot/intake.cc', 'snapshot/loader.cc', 'snapshot/snapshots.cc', 'snapshot/writer.cc',
  'storage/doubt.cc', 'storage/identity.cc', 'storage/lineage.cc', 'storage/small_file.cc', 'storage/snapshot_format.cc', 'storage/wal.cc',
  'storage/wal_format.cc', 'storage/wal_recovery.cc', 'storage/wal_salvage.cc', 'storage/wal_space.cc',
  'storage/disk.cc', 'storage/file_window.cc', 'storage/wal_reader.cc',
  'store/command.cc', 'store/cost.cc', 'store/execution.cc', 'store/key_tree.cc', 'store/operation.cc', 'store/operation_bytes.cc',
  'store/operation_words.cc', 'store/origins.cc', 'store/record.cc', 'store/sessions.cc', 'store/state_machine.cc',
  'store/alarms.cc', 'store/change_reader.cc', 'store/store.cc', 'store/table.cc', 'store/rights.cc', 'store/users.cc', 'store/version_1.cc', 'store/verifier.cc',
  'offline/external_sort.cc',
  'bootstrap/bootstrap.cc', 'bootstrap/directory.cc', 'bootstrap/place.cc',
)
core_lib = static_library('vesper_core', core_sources,
  include_directories: root, dependencies: [fmt, isal, xxhash])
# A library of its own, so that a change of a handler does not recompile Raft and the store.
service_lib = static_library('vesper_service',
  'service/answers.cc', 'service/auth.cc', 'service/authenticator.cc', 'service/election.cc', 'service/handler.cc',
  'service/node_client.cc',
  'service/health.cc', 'service/kv.cc', 'service/lease.cc', 'service/maintenance.cc', 'service/members.cc', 'service/passwords.cc',
  'service/service.cc', 'service/status.cc', 'service/unread_events.cc', 'service/unread_results.cc', 'service/watch.cc', 'service/snapshot.cc',
  include_directories: root, dependencies: [fmt])
core = declare_dependency(link_with: [service_lib, core_lib], include_directories: root, dependencies: [fmt])
