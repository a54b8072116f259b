sim_sources = files(
  'check/altered.cc', 'check/applied.cc', 'check/coverage.cc', 'check/history.cc', 'check/history_checker.cc',
  'check/linearizability.cc', 'check/logs.cc', 'check/marker.cc', 'check/memberships.cc', 'check/progress.cc',
  'check/promotions.cc', 'check/reads.cc', 'check/recovery.cc', 'check/room.cc', 'check/safety.cc', 'check/sessions.cc',
  'check/calls.cc', 'check/evidence.cc', 'check/memory.cc', 'check/rules_model.cc',
  'check/leases.cc', 'check/store_model.cc', 'check/terms.cc', 'check/watches.cc', 'check/witness.cc',
  'faults/clients.cc', 'faults/fault.cc', 'faults/links.cc', 'faults/list.cc', 'faults/messages.cc', 'faults/stage.cc',
  'faults/by_client.cc', 'scenario/unused_keys.cc',
  'picture/pack.cc', 'picture/picture.cc',
  'replay/narrator.cc', 'replay/replay.cc', 'replay/replay_world.cc',
  'scenario/blame.cc', 'scenario/budget.cc', 'scenario/checks.cc', 'scenario/condition.cc', 'scenario/expectations.cc',
  'scenario/parser.cc', 'scenario/progress_probe.cc', 'scenario/quantity.cc', 'scenario/reader.cc', 'scenario/rules.cc',
  'scenario/runner.cc', 'scenario/scenario.cc', 'scenario/script.cc', 'scenario/serializer.cc', 'scenario/text.cc',
  'scenario/text_guard.cc', 'scenario/trace.cc', 'scenario/trail.cc', 'scenario/world_config.cc',
  'search/hunt.cc', 'search/hunt_disks.cc', 'search/hunt_faults.cc', 'search/hunt_links.cc', 'search/hunt_members.cc',
  'search/hunt_returns.cc', 'search/shrink.cc', 'search/shrink_frames.cc', 'search/shrink_settings.cc',
  'search/shrink_steps.cc', 'search/shrink_turns.cc',
  'search/explore/catalog.cc', 'search/explore/explorer.cc', 'search/explore/ledger.cc', 'search/explore/machine.cc',
  'search/explore/state.cc', 'search/explore/to_scenario.cc',
  'world/answers.cc', 'world/crowd.cc', 'world/damage.cc', 'world/disk.cc', 'world/disk_faults.cc', 'world/links.cc',
  'world/named.cc', 'world/old_frames.cc', 'world/session_client.cc', 'world/starter.cc', 'world/tamper.cc', 'world/world.cc', 'world/world_faults.cc',
  'world/calls.cc', 'world/world_frames.cc', 'world/world_members.cc', 'world/world_nodes.cc', 'world/world_traffic.cc',
  'world/world_disasters.cc', 'faults/disasters.cc', 'check/lineages.cc', 'check/quorums.cc',
  'scenario/disaster_rules.cc', 'scenario/quorum_probe.cc', 'search/hunt_disasters.cc',
  'world/watch_client.cc', 'world/world_frontends.cc', 'search/hunt_service.cc',
)
# The page of a picture, as C++.
picture_page = custom_target('picture_page', input: 'picture/page.html', output: 'picture_page.cc',
  depend_files: files('picture/causes.js', 'picture/draw.js', 'picture/input.js', 'picture/run.js', 'picture/view.js',
    'picture/viewer.css', 'picture/viewer.html', 'picture/words.js', 'picture/rows.js', 'picture/draw_rows.js'),
  command: [files('picture/embed.py'), '@INPUT@', '@OUTPUT@'])
# Two parts of it are compiled apart, because only they need the headers of core/service.
sim_clients = static_library('vesper_sim_clients',
  'clients/turns.cc', 'picture/operation_log.cc', 'picture/summaries.cc',
  'clients/client.cc', 'clients/key_workloads.cc', 'clients/lease_workloads.cc', 'clients/operator_workloads.cc',
  'clients/probe.cc', 'clients/watch_stream.cc', 'clients/workloads.cc', 'service/call.cc', 'service/connection.cc',
  'clients/scripted.cc', 'clients/scripted_calls.cc', 'service/server.cc', 'scenario/service_run.cc',
  include_directories: root, dependencies: [fmt])
sim_service_checks = static_library('vesper_sim_service_checks',
  'check/revisions.cc', 'check/service/checker.cc', 'check/service/compaction.cc', 'check/service/effects.cc',
  'check/service/election_judges.cc', 'check/service/identity.cc', 'check/service/judge.cc',
  'check/service/key_judges.cc', 'check/service/lease_judges.cc', 'check/service/locks.cc',
  'check/service/operator_judges.cc', 'check/service/user_judges.cc', 'check/service/watch_judge.cc',
  include_directories: root, dependencies: [fmt])
sim_lib = static_library('vesper_sim', sim_sources, picture_page, link_whole: [sim_clients, sim_service_checks],
  include_directories: root, dependencies: [core, isal, tomlplusplus, rapidjson])
sim = declare_dependency(link_with: sim_lib, include_directories: root, dependencies: [core, tomlplusplus])
# For the library in apps/property.
property_header = files('property/vesper/property.h')
property_sources = files(
  'property/case.cc', 'property/generators.cc', 'property/node_faults.cc', 'property/process.cc', 'property/values.cc')
