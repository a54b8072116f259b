sim_env = property_env
sim_env.set('VESPER_SCENARIOS', meson.project_source_root() / 'scenarios')

# The simulator's own parts, its checkers, and the language of scenarios. The longest test starts first.
names = ['altered', 'blame', 'check_damage', 'check_lineages', 'check_members', 'check_reads', 'check_room', 'check_safety',
         'call_faults', 'call_remarks', 'client_meter', 'check_sessions', 'check_settled', 'check_snapshots', 'coverage',
         'disasters', 'disk', 'fault_rows', 'disk_faults', 'draws',
         'event_queue', 'explanation', 'explore', 'history', 'history_checker', 'limits', 'linearizability', 'links', 'liveness', 'meanings',
         'check_leases', 'inputs', 'memory_budget', 'observers',
         'overload', 'progress', 'reach', 'recovery', 'replay', 'timeline',
         'scenario_files', 'scenario_keys', 'scenario_language', 'scenario_links',
         'planner', 'poor_service', 'random_steps', 'rewriter', 'same_failure', 'scenario_time',
         'scenario_meaning', 'scenario_properties', 'scenario_refusals', 'scenario_steps', 'serve_plan', 'service', 'shrink', 'sparse_bytes',
         'scenario_hunt', 'stability', 'store', 'thresholds', 'turns', 'waits', 'witnesses', 'world', 'world_nodes', 'machines',
         'hunt_settings', 'defaults', 'regions']
sources = [playground_source, '../../apps/vesper-sim/hunt/jobs.cc', '../../apps/vesper-sim/report/result.cc',
           '../../apps/vesper-sim/watch.cc', '../../apps/interrupt.cc', '../storage/memory_disk.cc']
foreach name : names
  sources += name + '_test.cc'
endforeach
cases = static_library('sim_cases', sources, dependencies: [sim, test_main, rapidjson], override_options: cold)
sim_test = executable('sim_test', link_whole: [core_libs, sim_libs, cases], dependencies: [sim, test_main, rapidjson])
foreach name : names
  test('sim_' + name, sim_test, args: '--source-file=*/' + name + '_test.cc',
    suite: name == 'scenario_files' ? ['sim', 'sampled'] : ['sim', 'short'],
    timeout: name == 'scenario_files' ? 1200 : 300, env: sim_env, priority: name == 'scenario_files' ? 2 : 0)
endforeach

parts = 8
foreach part : range(parts)
  test('scenarios_@0@'.format(part), find_program('python3'),
    args: [files('scenarios_test.py'), '--vesper-sim', vesper_sim, '--part', part.to_string(), '--parts', parts.to_string()],
    suite: ['scenarios', 'short'], timeout: 120)
endforeach

test('sim_open', find_program('python3'), args: [files('open_test.py'), vesper_sim], suite: ['sim', 'short'], timeout: 120)

# For the sanitizers, under which the other tests hunt only a few seeds.
test('sim_hunt', vesper_sim, args: ['hunt', '--seeds', '1001..1100', '--jobs', '1'], suite: 'sim', timeout: 300)

# The command line of vesper-sim.
test('sim_command', find_program('python3'),
  args: [files('command_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_shrink_command', find_program('python3'), args: [files('shrink_command_test.py'), vesper_sim],
  suite: 'sim', timeout: 300)
test('sim_what_if', find_program('python3'), args: [files('what_if_test.py'), vesper_sim], suite: 'sim', timeout: 300)
test('sim_verdict', find_program('python3'), args: [files('verdict_test.py'), vesper_sim], suite: 'sim', timeout: 300)
test('sim_hunt_verdict', find_program('python3'), args: [files('hunt_verdict_test.py'), vesper_sim],
  suite: 'sim', timeout: 300)
test('sim_interfaces', find_program('python3'), args: [files('interfaces_test.py'), vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: 'sim', timeout: 300)
test('sim_long_work', find_program('python3'), args: [files('long_work_test.py'), vesper_sim], suite: 'sim', timeout: 300)
test('sim_picture', find_program('python3'),
  args: [files('picture_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_picture_agreement', find_program('python3'),
  args: [files('picture_agreement_test.py'), '--vesper-sim', vesper_sim], suite: 'sim', timeout: 300)
test('sim_lessons', find_program('python3'),
  args: [files('lessons_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_serve_picture', find_program('python3'),
  args: [files('serve_picture_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
test('sim_shards', find_program('python3'),
  args: [files('shards_test.py'), '--vesper-sim', vesper_sim],
  env: {'PYTHONDONTWRITEBYTECODE': '1'},
  suite: 'sim', timeout: 300)
