storage_testing = declare_dependency(
  link_with: static_library('vesper_storage_testing',
    'fixture.cc', 'log_history.cc', 'memory_disk.cc', 'old_groups.cc', 'sample_log.cc', 'still_world.cc',
    cpp_args: '-DVESPER_FIXTURES="' + meson.current_source_dir() / 'fixtures' / 'format-2' + '"',
    include_directories: root, dependencies: [core], override_options: cold),
  dependencies: [core, test_main])

names = ['data_directory', 'fixture', 'identity', 'restoration', 'snapshot_format', 'snapshots', 'versions', 'wal',
         'wal_cut', 'wal_flip', 'wal_forged', 'wal_layout', 'wal_random', 'wal_removed', 'wal_repair', 'wal_salvage',
         'wal_reader', 'wal_space', 'wal_visitor', 'upgrade', 'start', 'decide', 'lineage', 'retirement']
# These tests flip only some bits if VESPER_FLIP_STEP is set.
sampled = ['data_directory', 'wal_flip', 'wal_removed', 'wal_salvage']
sources = []
foreach name : names
  sources += name + '_test.cc'
endforeach
cases = static_library('storage_cases', sources, dependencies: storage_testing, override_options: cold)
storage_test = executable('storage_test', link_whole: [core_libs, cases], dependencies: storage_testing)
foreach name : names
  test('storage_' + name, storage_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['storage', 'short'] + (name in sampled ? ['sampled'] : []), timeout: 600, env: property_env)
endforeach

# Runs the tests of torn writes and damage again, on the groups of formats 1 and 2.
old_groups_env = property_env
old_groups_env.set('VESPER_OLD_GROUPS', '1')
foreach name : ['wal_cut', 'wal_flip', 'wal_salvage']
  test('storage_' + name + '_old_groups', storage_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['storage'] + (name in sampled ? ['sampled'] : []), timeout: 600, env: old_groups_env)
endforeach
