# Real clusters of processes on 127.0.0.1. Some need Debian's Python packages when they run, but the build does not.
python = find_program('/usr/bin/python3', 'python3')
alter_snapshot = executable('alter_snapshot', 'alter_snapshot.cc', dependencies: [core], override_options: cold)
faulty_machine = shared_module('faulty_machine', 'faulty_machine.cc')
# `tests/run` runs the first list. Its stages run the second under ASan, and the third under TSan.
short = ['both_apis', 'document', 'etcd']
over_each_api = ['etcd_start', 'document', 'protocol', 'rest', 'etcd', 'grpc', 'streams', 'tls', 'users', 'memory',
                 'admission', 'audit', 'certificate_forms', 'etcd_parity', 'io_threads', 'open_body', 'abandoned',
                 'kv', 'kv_watch']
with_threads = ['document', 'bench', 'users', 'maintenance', 'audit', 'tls', 'io_threads', 'open_body']
foreach name : ['document', 'rest', 'failover', 'data_dir', 'vesperctl', 'sessions', 'local_cluster',
                'transfer', 'reads', 'snapshots', 'full_disk', 'backup', 'consistency', 'damage', 'members',
                'named_members', 'request_limits', 'bench', 'undo', 'audit', 'certificate_forms', 'conventions',
                'members_refused', 'record', 'recover', 'large_values', 'documents', 'etcd', 'grpc', 'streams',
                'maintenance', 'tls', 'protocol', 'users', 'monitoring', 'doctor', 'page', 'top', 'release_data',
                'etcd_start', 'hosts', 'input_files', 'interfaces', 'memory', 'admission', 'lost_quorum', 'placement',
                'watchdog', 'command_line', 'names', 'clones', 'lost_files', 'sick_member', 'reference', 'help',
                'volume', 'scheduled_backup', 'etcd_parity', 'io_threads', 'auto_replace', 'empty_directory', 'open_body',
                'late_volume', 'next_steps', 'tunnel', 'migration', 'init', 'old_copies', 'abandoned',
                'descendants', 'fork_advice', 'strangers', 'relay', 'long_list',
                'kv', 'kv_faults', 'kv_watch', 'typed_input', 'output_files', 'process', 'dead_address',
                'doctor_directory', 'doctor_machine', 'doctor_maintenance', 'doctor_quorum', 'doctor_volume', 'both_apis',
                'elections', 'real_run']
  suites = ['cluster'] + (name in over_each_api ? ['api'] : []) + (name in with_threads ? ['threads'] : [])
  suites += name in short ? ['short'] : []
  test('cluster_' + name, python,
    args: [files(name + '_test.py'),
           '--vesperd', vesperd, '--vesperctl', vesperctl, '--vesper-sim', vesper_sim],
    env: {'PYTHONDONTWRITEBYTECODE': '1'},
    depends: [alter_snapshot, faulty_machine], suite: suites, priority: 1,
    timeout: name in ['release_data', 'migration', 'documents'] ? 720 : 300)
endforeach
test('cluster_real_scenario', python,
  args: [files('real_run_test.py'), '--vesperd', vesperd, '--vesperctl', vesperctl, '--vesper-sim', vesper_sim,
         'a_bundled_scenario_passes_without_privileges'],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, suite: ['cluster', 'short'], priority: 1, timeout: 300)
# Tests that only kill, pause, stop or cut nodes under puts and gets.
real_scenarios = []
foreach name : ['all_killed', 'graceful_restarts', 'leader_cut_off', 'leader_killed', 'leader_paused', 'quorum_lost',
                'reads_at_followers', 'reads_by_lease', 'restarts_with_snapshots', 'retried_puts', 'transfers']
  scenario = files('scenarios' / name + '.toml')
  real_scenarios += scenario
  test('real_' + name, vesper_sim, args: ['run', scenario, '--real', '--strict'],
    depends: vesperd, suite: 'cluster', priority: 1, timeout: 300)
endforeach
test('real_scenarios_in_simulator', vesper_sim, args: ['run', real_scenarios, '--strict'], suite: 'cluster', timeout: 300)
