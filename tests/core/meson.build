# doctest's main, compiled once for all test programs that use it, and the seed of their property tests.
test_main = declare_dependency(
  link_with: static_library('vesper_test_main', 'test_main.cc',
    include_directories: root, dependencies: [doctest, rapidcheck], override_options: cold),
  include_directories: root, dependencies: [doctest, rapidcheck])
property_env = environment({'RC_PARAMS': 'seed=20261123'})

names = ['base', 'change_reader', 'check', 'codec', 'consistency', 'cost', 'formation', 'full_sessions', 'kv', 'memory', 'mounts', 'operation',
         'random', 'recording', 'service', 'sessions', 'users', 'alarms', 'backup', 'golden_bytes', 'node_parts', 'pacing', 'place', 'words',
         'lease_checkpoint', 'own_lease', 'roster', 'own_line', 'verify', 'upgrade', 'flow', 'health', 'leader_driver', 'pages', 'units',
         'fitness', 'replacements', 'text', 'old_copies', 'large_variant', 'role_reporter']
sources = ['../../apps/cgroup.cc', '../../apps/vesperd/memory_limit.cc', '../../apps/data_directory/mounts.cc',
           '../../apps/mount_table.cc', '../../net/disk/room.cc', '../storage/memory_disk.cc']
foreach name : names
  sources += name + '_test.cc'
endforeach
cases = static_library('core_cases', sources, dependencies: [core, libmount, test_main], override_options: cold)
core_test = executable('core_test', link_whole: [core_libs, cases], dependencies: [core, test_main])
foreach name : names
  test('core_' + name, core_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['core', 'short'], timeout: 60, env: property_env)
endforeach

# A program of its own, because it replaces operator new.
test('core_wire', executable('wire_test', 'wire_test.cc', dependencies: [core, test_main], override_options: cold),
  suite: ['core', 'short'], timeout: 60, env: property_env)
