if not cpp.has_header('doctest/doctest.h')
  error('doctest is missing (Debian: doctest-dev)')
endif

# Test code needs little time to run, and compiles in a third of the time without optimisation.
test_code = ['optimization=0']

# Most of the time of a test file goes into its headers. So the files of a folder make one program, and each has a
# namespace of its own, which lets a unity build compile several as one. Each file still runs in a process of its own.
# The tests are linked last: of several copies of an inline function the linker takes the first, and theirs are slow.
foreach area : ['core', 'raft', 'storage', 'sim', 'property', 'playground', 'net', 'ctl', 'cluster', 'engines', 'house',
                'compare', 'fuzz']
  subdir(area)
endforeach
