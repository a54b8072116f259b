if not cpp.has_header('doctest/doctest.h')
  error('doctest is missing (Debian: doctest-dev)')
endif
rapidcheck = cpp.find_library('rapidcheck', has_headers: 'rapidcheck.h')

# Test code needs little time to run. With less optimisation than the code that it tests, it compiles in two thirds of
# the time, and with a sanitizer in a third. Each test file stands alone, even if other code is compiled in larger units.
test_code = ['optimization=1', 'unity=off']
if get_option('b_sanitize') != 'none'
  test_code = ['optimization=0', 'unity=off']
endif

foreach area : ['core', 'raft', 'storage', 'sim', 'playground', 'net', 'ctl', 'cluster', 'engines', 'house', 'compare', 'fuzz']
  subdir(area)
endforeach
