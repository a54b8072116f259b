# tests/fuzz/run builds the fuzzer. This build only checks that it still fits the code.
static_library('fuzz_parsers', 'parsers.cc', dependencies: [net, rapidjson], override_options: test_code)
