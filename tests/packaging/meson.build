# `compiler` is that of tests/property: it has the flags that this build's library needs.
test('installed', find_program('python3'),
  args: [files('installed_test.py'), '--build', meson.project_build_root(), '--', compiler],
  env: {'PYTHONDONTWRITEBYTECODE': '1'}, depends: [manuals, property_lib],
  suite: 'property', timeout: 300, priority: 2)
