cases = static_library('property_cases', 'calls_test.cc', 'case_test.cc', 'cluster_test.cc', 'pairs_test.cc',
  'remarks_test.cc', 'verdict_test.cc', dependencies: [property, test_main], override_options: cold)
property_test = executable('property_test', link_whole: [property_lib, cases], dependencies: [property, test_main])
foreach name : ['calls', 'case', 'cluster', 'pairs', 'remarks', 'verdict']
  test('property_' + name, property_test, args: '--source-file=*/' + name + '_test.cc',
    suite: 'property', timeout: 300, env: property_env)
endforeach

test('property_release',
  executable('release', 'release_c293ce44.cc', dependencies: property, override_options: cold),
  suite: 'property', timeout: 300, env: {'RC_PARAMS': 'seed=1 max_success=3'})

# By itself, because it includes the example's source.
test('property_raft_conditions',
  executable('raft_conditions', 'raft_safety_test.cc', dependencies: [property, test_main], override_options: cold),
  suite: ['property', 'short'])

test('property_fatal', find_program('python3'),
  args: [files('fatal_test.py'), executable('fatal', 'fatal.cc', dependencies: property, override_options: cold)],
  suite: 'property', timeout: 300)

test('property_habits', find_program('python3'),
  args: [files('habits_test.py'), executable('habits', 'habits.cc', dependencies: property, override_options: cold)],
  suite: 'property', timeout: 300)

# The test itself builds 'examples/lock.cc', from the installed files.
compiler = cpp.cmd_array() + get_option('cpp_link_args')
if get_option('b_sanitize') != 'none'
  compiler += '-fsanitize=' + get_option('b_sanitize')
endif
if get_option('b_coverage')
  compiler += '--coverage'
endif
test('property_lock', find_program('python3'),
  args: [files('examples_test.py'), '--example', 'lock', '--build', meson.project_build_root(), '--', compiler],
  depends: property_lib, suite: 'property', timeout: 300, priority: 2)
foreach name, source : {'controller': 'examples/controller.cc', 'queue': 'examples/queue.cc',
                        'raft_safety': 'examples/raft_safety.cc', 'transfers': 'examples/transfers.cc'}
  test('property_' + name, find_program('python3'),
    args: [files('examples_test.py'), '--example', name, '--program',
           executable(name + '_example', source, dependencies: property, override_options: cold)],
    suite: ['property'] + (name in ['queue', 'raft_safety'] ? ['short'] : []), timeout: 300, priority: 2)
endforeach
