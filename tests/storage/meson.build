storage_testing = declare_dependency(
  link_with: static_library('vesper_storage_testing',
    'fixture.cc', 'log_history.cc', 'memory_disk.cc', 'sample_log.cc', 'still_world.cc',
    cpp_args: '-DVESPER_FIXTURES="' + meson.current_source_dir() / 'fixtures' / 'format-2' + '"',
    include_directories: root, dependencies: [core]),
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
storage_test = executable('storage_test', link_whole: [core_lib, cases], dependencies: storage_testing)
foreach name : names
  test('storage_' + name, storage_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['storage', 'short'] + (name in sampled ? ['sampled'] : []), timeout: 600, env: property_env)
endforeach

# The same crashes and damage in a directory of format 3.
format_3_env = property_env
format_3_env.set('VESPER_LOG_FORMAT_3', '1')
foreach name : ['wal_cut', 'wal_flip', 'wal_random', 'wal_reader', 'wal_repair', 'wal_salvage', 'wal_space']
  test('storage_' + name + '_format_3', storage_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['storage'] + (name in sampled ? ['sampled'] : []), timeout: 600, env: format_3_env)
endforeach

executable('make_fixture', 'make_fixture.cc', dependencies: storage_testing, override_options: cold)
