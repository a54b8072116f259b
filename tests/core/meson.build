# doctest's main, compiled once for all test programs that use it, and the seed of their property tests.
test_main = declare_dependency(
  link_with: static_library('vesper_test_main', 'test_main.cc',
    include_directories: root, dependencies: [rapidcheck]),
  include_directories: root, dependencies: [rapidcheck])
property_env = environment({'RC_PARAMS': 'seed=20261123'})

foreach name : ['base', 'random', 'kv', 'sessions', 'full_sessions', 'operation', 'codec', 'wire', 'formation',
                'consistency', 'recording', 'waiters', 'users']
  test(name,
    executable(name + '_test', name + '_test.cc', dependencies: [core, test_main], override_options: test_code),
    suite: 'core', timeout: 60, env: property_env)
endforeach
