foreach name : ['scenario_language', 'scenario_links', 'scenario_meaning', 'scenario_refusals', 'shrink']
  test(name,
    executable(name + '_test', name + '_test.cc', dependencies: [sim], override_options: test_code),
    suite: 'sim', timeout: 120)
endforeach

test('scenario_files',
  executable('scenario_files_test', 'scenario_files_test.cc', dependencies: [sim], override_options: test_code),
  suite: 'sim', timeout: 300, env: {'VESPER_SCENARIOS': meson.project_source_root() / 'scenarios'})
test('scenario_hunt',
  executable('scenario_hunt_test', 'scenario_hunt_test.cc', '../../apps/vesper-sim/jobs.cc',
    '../../apps/vesper-sim/result.cc', '../../apps/vesper-sim/watch.cc', dependencies: [sim, rapidjson],
    override_options: ['unity=off']),
  suite: 'sim', timeout: 300)

# The simulator's own parts and its checkers.
foreach name, source : {
  'altered': 'altered_test.cc',
  'blame': 'blame_test.cc',
  'budget': 'budget_test.cc',
  'event_queue': 'event_queue_test.cc',
  'coverage': 'coverage_test.cc',
  'disk': 'disk_test.cc',
  'disk_faults': 'disk_faults_test.cc',
  'draws': 'draws_test.cc',
  'explore': 'explore_test.cc',
  'history': 'history_test.cc',
  'history_checker': 'history_checker_test.cc',
  'links': 'links_test.cc',
  'observers': 'observers_test.cc',
  'linearizability': 'linearizability_test.cc',
  'progress': 'progress_test.cc',
  'reads': 'check_reads_test.cc',
  'recovery': 'recovery_test.cc',
  'safety': 'check_safety_test.cc',
  'settled': 'check_settled_test.cc',
  'store': 'store_test.cc',
  'room': 'check_room_test.cc',
  'sparse_bytes': 'sparse_bytes_test.cc',
  'sessions': 'check_sessions_test.cc',
  'snapshots': 'check_snapshots_test.cc',
  'damage': 'check_damage_test.cc',
  'members': 'check_members_test.cc',
  'world': 'world_test.cc',
  'world_nodes': 'world_nodes_test.cc',
}
  test('sim_' + name,
    executable('sim_' + name + '_test', source, dependencies: [sim, test_main, rapidjson],
      override_options: test_code),
    suite: 'sim', timeout: 60, env: property_env)
endforeach

# Replays what nodes have recorded.
test('sim_replay',
  executable('sim_replay_test', 'replay_test.cc', '../storage/memory_disk.cc', dependencies: [sim, test_main],
    override_options: test_code),
  suite: 'sim', timeout: 120, env: property_env)

# The command line of vesper-sim.
test('sim_command', find_program('python3'),
  args: [files('command_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_picture', find_program('python3'),
  args: [files('picture_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_shards', find_program('python3'),
  args: [files('shards_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
