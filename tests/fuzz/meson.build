# tests/fuzz/run builds the fuzzer. This build only checks that it still fits the code.
static_library('fuzz_parsers', 'parsers.cc', dependencies: [net, rapidjson], override_options: cold)

targets_test = executable('targets_test',
  'configuration_target.cc', 'database_target.cc', 'grpc_target.cc', 'http_target.cc', 'messages_target.cc', 'targets_test.cc',
  'http2_target.cc', 'rest_target.cc', 'websocket_target.cc',
  '../../apps/vesperd/config_file.cc',
  link_with: shared, dependencies: [net, openssl, rapidjson, test_main, yaml], override_options: cold)
test('net_parsers', targets_test, suite: 'net', timeout: 120, env: property_env)
