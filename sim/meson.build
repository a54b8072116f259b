sim_world_sources = files(
  # Machines and their faults.
  'faults/stage.cc', 'world/answers.cc', 'world/disk.cc', 'world/disk_faults.cc', 'world/fault.cc', 'world/links.cc',
  'world/client_paths.cc',
  'world/old_frames.cc', 'world/process_host.cc', 'world/transient.cc', 'world/world.cc', 'world/world_frames.cc',
  'world/world_limits.cc', 'world/world_starts.cc', 'world/world_members.cc', 'world/world_nodes.cc',
  'world/world_requests.cc',
  # Clients and their connections.
  'clients/calls.cc', 'clients/client.cc', 'clients/crowd.cc', 'clients/crowd_traffic.cc', 'clients/key_workloads.cc',
  'clients/lease_workloads.cc', 'clients/probe.cc', 'clients/session_client.cc', 'clients/store_clients.cc',
  'clients/turns.cc', 'clients/watch_stream.cc', 'clients/workloads.cc', 'clients/boundary_workload.cc',
  'service/backups.cc', 'service/call.cc', 'service/faults/call_fault.cc', 'service/connection.cc',
  'service/faults/connection_faults.cc', 'service/faults/client_leases.cc', 'service/faults/injector.cc',
  'service/faults/injector_cluster.cc', 'service/server.cc', 'service/faults/target.cc',
  # What drives a run.
  'run/checks.cc', 'run/client_meter.cc', 'scenario/condition.cc', 'run/effects.cc', 'run/expectations.cc',
  'run/features.cc', 'run/progress_probe.cc', 'scenario/quantity.cc', 'run/runner.cc', 'run/script.cc',
  'run/service_run.cc', 'run/trace.cc', 'run/trail.cc', 'run/run.cc', 'run/live_run.cc', 'explore/catalog.cc',
  'explore/explorer.cc', 'explore/ledger.cc', 'explore/machine.cc', 'explore/state.cc',
)
sim_check_sources = files(
  # Safety of Raft and its disks.
  'check/safety/altered.cc', 'check/safety/applied.cc', 'check/safety/timelines.cc', 'check/safety/old_copies.cc',
  'check/safety/logs.cc', 'check/safety/replacements.cc', 'check/liveness/replacement.cc',
  'check/liveness/stability.cc', 'check/safety/memberships.cc', 'check/safety/promotions.cc',
  'check/liveness/recovery.cc', 'check/safety/room.cc', 'check/safety/safety.cc', 'check/safety/terms.cc',
  'run/histories/histories.cc', 'run/histories/history_checks.cc', 'run/histories/operation_router.cc',
  'run/histories/service_router.cc',
  # What a run has reached.
  'check/coverage/features.cc', 'check/clients/evidence.cc', 'check/coverage/marker.cc', 'check/clients/witness.cc',
  'check/explain/chronicle.cc', 'check/explain/refusals.cc',
  # What clients see.
  'check/clients/calls.cc', 'check/clients/history.cc', 'check/clients/history_checker.cc',
  'check/clients/json_members.cc', 'check/clients/leases.cc', 'check/clients/linearizability.cc',
  'check/clients/reads.cc', 'check/clients/revisions.cc', 'check/clients/sessions.cc', 'check/clients/store_model.cc',
  'check/clients/unique_values.cc', 'check/clients/validity_model.cc', 'check/service/checker.cc',
  'check/service/effects.cc', 'check/service/identity.cc', 'check/service/judge.cc', 'check/service/key_judges.cc',
  'check/service/lease_judges.cc', 'check/service/locks.cc', 'check/service/watch_judge.cc',
  # Liveness, and the causes of a node's actions.
  'check/liveness/blame.cc', 'check/liveness/capacity.cc', 'check/liveness/ledger.cc',
  'check/liveness/timeline_groups.cc', 'check/liveness/liveness.cc', 'check/liveness/load.cc',
  'check/liveness/progress.cc', 'check/liveness/quorums.cc', 'check/liveness/rate.cc', 'check/liveness/reach.cc',
  'check/node/admission.cc', 'check/node/answers.cc', 'check/node/backups.cc', 'check/node/checker.cc',
  'check/node/compaction.cc', 'check/node/disk.cc', 'check/node/facts.cc', 'check/node/forwarding.cc',
  'check/node/health.cc', 'check/node/leases.cc', 'check/node/memory.cc', 'check/node/snapshots.cc',
  'check/node/ballots.cc', 'check/node/promises.cc', 'check/node/records.cc', 'check/node/replicas.cc',
  'check/node/upkeep.cc', 'check/node/verifier.cc', 'check/node/versions.cc', 'check/node/conduct.cc',
  'check/node/contacts.cc', 'check/node/leadership.cc', 'check/node/member_changes.cc', 'check/node/member_model.cc',
  'check/node/elections.cc',
)
# Code in which a hunt spends almost none of its time.
sim_rare_sources = files(
  # Steps of a scenario, and what they do to the world.
  'faults/list.cc', 'faults/messages.cc', 'faults/quorum_guard.cc', 'faults/values.cc', 'world/clone.cc',
  'world/command.cc', 'world/damage.cc', 'world/named.cc', 'world/tamper.cc', 'world/world_disasters.cc',
  'world/world_faults.cc', 'world/world_operator.cc', 'world/world_sites.cc', 'world/world_volumes.cc',
  'run/named_clients.cc', 'run/members_probe.cc', 'run/sick_or_dead.cc', 'scenario/text.cc', 'scenario/text_guard.cc',
  # The clients and judges of rare calls.
  'clients/operator.cc', 'clients/operator_workloads.cc', 'check/service/election_judges.cc',
  'check/service/operator_judges.cc', 'check/service/user_judges.cc', 'check/clients/rules_model.cc',
  'check/safety/new_clusters.cc',
  # Reports and pictures.
  'check/coverage/coverage.cc', 'check/coverage/inputs.cc', 'picture/client_words.cc', 'picture/operation_log.cc',
  'picture/pack.cc', 'picture/picture.cc', 'picture/summaries.cc', 'picture/watch_gaps.cc',
  # The calls of a user's program, and their judge.
  'serve/recording.cc', 'serve/remote_clients.cc', 'remarks/call_remark.cc', 'remarks/facts.cc', 'remarks/judge.cc',
  'remarks/leases.cc', 'remarks/program.cc', 'remarks/refusals.cc', 'remarks/watch_verdicts.cc', 'remarks/watches.cc',
)
sim_cold_sources = files(
  # These run once for a step or a failure.
  'check/explain/consensus.cc', 'check/explain/explainer.cc', 'check/explain/machines.cc', 'check/explain/network.cc',
  'run/failed_check.cc', 'run/stop_point.cc', 'picture/cluster_state.cc', 'check/skipped.cc', 'picture/turn_words.cc',
  'check/meanings.cc', 'faults/by_name.cc', 'faults/disasters.cc', 'faults/links.cc', 'faults/nodes.cc',
  'faults/verbs/by_client.cc', 'faults/verbs/clients.cc', 'run/step_settings.cc',
  # These read, draw, shrink and write scenarios.
  'scenario/call_fault_reader.cc', 'scenario/contributor_words.cc', 'scenario/disaster_rules.cc', 'scenario/knobs.cc',
  'scenario/parser.cc', 'scenario/random_reader.cc', 'scenario/reader.cc', 'scenario/rewriter.cc', 'scenario/rules.cc',
  'scenario/scenario.cc', 'scenario/scripted_calls.cc', 'scenario/serializer.cc', 'scenario/unused_keys.cc',
  'scenario/world_config.cc', 'scenario/random/hunt_episodes.cc', 'scenario/random/hunt_faults.cc',
  'scenario/random/hunt_operations.cc', 'scenario/random/hunt_replacements.cc', 'scenario/random/hunt_sequences.cc',
  'scenario/random/nemesis.cc', 'scenario/random/node_words.cc',
  'scenario/random/repetition.cc', 'scenario/random/hunt.cc',
  'scenario/random/hunt_layers.cc', 'scenario/random/hunt_machines.cc', 'scenario/random/hunt_pressure.cc', 'scenario/random/hunt_workloads.cc',
  'shrink/controls.cc', 'shrink/edits.cc', 'shrink/same_failure.cc', 'shrink/shrink.cc', 'shrink/shrink_own_rule.cc',
  'shrink/after_failure.cc', 'shrink/shrink_settings.cc', 'shrink/shrink_steps.cc', 'shrink/shrink_turns.cc', 'explore/to_scenario.cc',
  # These plan the faults and the invalid requests of a search.
  'planner/planner.cc', 'serve/call_log.cc', 'serve/control.cc', 'serve/moves.cc', 'serve/plan.cc',
  'serve/expired_leases.cc', 'serve/open_calls.cc', 'serve/served_scenario.cc',
  'service/faults/fault_model.cc', 'service/invalid_operations.cc', 'clients/near_misses.cc',
  # A replay spends most of its time in core.
  'replay/alignment.cc', 'replay/diagnosis.cc', 'replay/replay.cc', 'replay/replay_world.cc', 'replay/survey.cc',
  'replay/timeline.cc',
)
# The page of a picture, as C++.
picture_page = custom_target('picture_page', input: 'picture/page.html', output: 'picture_page.cc',
  depend_files: files('picture/causes.js', 'picture/draw.js', 'picture/input.js', 'picture/run.js', 'picture/view.js',
    'picture/viewer.css', 'picture/viewer.html', 'picture/words.js', 'picture/rows.js', 'picture/draw_rows.js',
    'picture/program.js', 'picture/cluster_facts.js', 'picture/scenario_facts.js', 'picture/moments.js',
    'picture/story.js', 'picture/draw_story.js', 'picture/player.js', 'picture/clients.js', 'picture/link.js',
    'picture/draw_latency.js', 'picture/recording_facts.js'),
  command: [files('picture/embed.py'), '@INPUT@', '@OUTPUT@'])
# Ninja starts units in the order of their declaration, so the longest come first. Each further library would parse
# and instantiate the same headers again, so the rare code joins one of the others.
sim_options = {'cpp_pch': '../apps/pch/sim.h', 'dependencies': [core, isal, tomlplusplus, rapidjson]}
sim_cold = static_library('vesper_sim_cold', sim_cold_sources, is_quick ? sim_rare_sources : [], picture_page,
  kwargs: sim_options, override_options: cold)
sim_world = static_library('vesper_sim_world', sim_world_sources, is_quick ? [] : sim_rare_sources, kwargs: sim_options)
sim_check = static_library('vesper_sim_check', sim_check_sources, kwargs: sim_options)
sim_libs = [sim_world, sim_check, sim_cold]
sim = declare_dependency(link_with: sim_libs, include_directories: root, dependencies: [core, tomlplusplus])
# For the library in apps/property.
property_header = files('property/vesper/property.h')
property_sources = files(
  'property/calls.cc', 'property/case.cc', 'property/generators.cc', 'property/history.cc', 'property/node_faults.cc',
  'property/pair_search.cc', 'property/parts.cc', 'property/plan_shape.cc', 'property/plan_limits.cc',
  'property/process.cc', 'property/summary.cc', 'property/values.cc', 'property/watchers.cc')
