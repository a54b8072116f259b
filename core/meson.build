# The quickstart's build compiles each library as one unit. Ninja starts units in the order of their declaration.
core_options = {'include_directories': root, 'dependencies': [fmt, isal, utfcpp, xxhash]}
node_lib = static_library('vesper_node',
  # Bytes, hashes and text.
  'base/bytes.cc', 'base/hash.cc', 'base/text.cc',
  # The WAL and snapshots.
  'storage/disk.cc', 'storage/file_window.cc', 'storage/snapshot_format.cc', 'storage/wal.cc', 'storage/wal_format.cc',
  'storage/wal_reader.cc', 'storage/wal_recovery.cc', 'storage/wal_space.cc', 'snapshot/backup.cc',
  'snapshot/intake.cc', 'snapshot/loader.cc', 'snapshot/snapshots.cc', 'snapshot/writer.cc',
  # The state machine.
  'store/alarms.cc', 'store/change_reader.cc', 'store/command.cc', 'store/cost.cc', 'store/count_history.cc',
  'store/execution.cc', 'store/expiry_order.cc', 'store/key_counts.cc', 'store/key_tree.cc', 'store/operation.cc',
  'store/operation_bytes.cc', 'store/origins.cc', 'store/record.cc', 'store/rights.cc', 'store/sessions.cc',
  'store/state_machine.cc', 'store/store.cc', 'store/table.cc', 'store/table_image.cc', 'store/term_history.cc',
  'store/users.cc', 'store/verifier.cc',
  # A node's turns and messages.
  'node/context.cc', 'node/node.cc', 'node/replication.cc', 'node/running.cc', 'node/store_driver.cc',
  'node/api/ports.cc', 'node/api/requests.cc', 'node/api/wire.cc', 'node/log/consistency.cc', 'node/log/freshness.cc',
  'node/log/outbox.cc', 'node/log/pacing.cc', 'node/log/waiters.cc', 'node/old_copies/history_guard.cc',
  # Flow control, and the health of a node's disk and leader.
  'node/flow/admission.cc', 'node/flow/disk_budget.cc', 'node/flow/disk_health.cc', 'node/flow/disk_limits.cc',
  'node/flow/fair_queue.cc', 'node/flow/memory_budget.cc', 'node/flow/write_window.cc', 'node/health/commit_latency.cc',
  'node/health/health.cc', 'node/health/role_reporter.cc', 'node/health/speed_check.cc', 'node/health/succession.cc',
  'node/health/uplink.cc',
  # The requests of clients.
  'node/driver/auto_compactor.cc', 'node/driver/backups.cc', 'node/driver/forwards.cc', 'node/driver/keep_alives.cc',
  'node/driver/lease_timers.cc', 'node/driver/reads.cc', 'node/driver/watches.cc', 'node/driver/writes.cc',
  kwargs: core_options, cpp_pch: '../apps/pch/core.h', override_options: hot)
service_lib = static_library('vesper_service',
  'service/answers.cc', 'service/auth.cc', 'service/authenticator.cc', 'service/election.cc', 'service/fitness.cc',
  'service/expiry.cc', 'service/handler.cc', 'service/health.cc',
  'service/kv.cc', 'service/lease.cc', 'service/maintenance.cc',
  'service/members.cc', 'service/node_client.cc', 'service/passwords.cc', 'service/replies.cc',
  'service/request_traits.cc', 'service/requests.cc', 'service/service.cc', 'service/snapshot.cc', 'service/status.cc',
  'service/unread_events.cc', 'service/unread_results.cc', 'service/verify.cc', 'service/watch.cc',
  kwargs: core_options, cpp_pch: '../apps/pch/service.h', override_options: hot)
# A small library, so that an edit of Raft compiles in seconds.
raft_lib = static_library('vesper_raft',
  'raft/codec.cc', 'raft/configuration.cc', 'raft/doubt.cc', 'raft/durability.cc', 'raft/election.cc', 'raft/entry.cc',
  'raft/follower_reads.cc', 'raft/followers.cc', 'raft/lease.cc', 'raft/log.cc', 'raft/membership.cc',
  'raft/profile.cc', 'raft/progress.cc', 'raft/raft.cc', 'raft/read_index.cc', 'raft/replication.cc',
  'raft/snapshot.cc', 'raft/snapshot_sender.cc', 'raft/state_bytes.cc', 'raft/transfer.cc', 'raft/window.cc',
  kwargs: core_options, override_options: hot)
# What a request does not wait for.
upkeep_lib = static_library('vesper_upkeep',
  # A start: the data directory, earlier formats, and forming a cluster.
  'start/decide.cc', 'start/directory.cc', 'start/facts.cc', 'start/intent.cc', 'start/place.cc', 'start/process.cc',
  'start/search.cc', 'migration/old_groups.cc', 'migration/plain_pairs.cc', 'storage/doubt.cc', 'storage/identity.cc',
  'storage/lineage.cc', 'storage/retirement.cc', 'storage/small_file.cc', 'storage/wal_salvage.cc', 'node/forming.cc',
  'node/log/divergence_note.cc', 'node/log/stored_state.cc',
  # Changes of the members and of the cluster version.
  'node/members/changes.cc', 'node/members/initial_cluster.cc', 'node/members/lineage.cc', 'node/members/membership.cc',
  'node/members/own_line.cc', 'node/members/publisher.cc', 'node/members/replacements.cc', 'node/members/roster.cc',
  'node/members/upgrade.cc',
  # Forks and cold starts.
  'node/old_copies/cold_start.cc', 'node/old_copies/fork_alarm.cc',
  # Words for people.
  'base/check.cc', 'base/units.cc', 'node/api/events.cc', 'store/operation_words.cc',
  # Recordings, and tools for a stopped node.
  'record/format.cc', 'record/reader.cc', 'record/recorder.cc', 'record/values.cc', 'record/writer.cc',
  'offline/flat_state.cc', 'offline/restoration.cc', 'offline/survivor.cc',
  # What each part believes. Only the simulator and the tests ask.
  'raft/verify.cc', 'snapshot/verify.cc', 'storage/verify.cc', 'store/verify_state.cc', 'store/verify_table.cc',
  'node/verify.cc',
  kwargs: core_options, cpp_pch: '../apps/pch/core.h')
# In the order of linking: see `cold`.
hot_core_libs = [node_lib, service_lib, raft_lib]
core_libs = hot_core_libs + upkeep_lib
core = declare_dependency(link_with: core_libs, include_directories: root, dependencies: [fmt])
