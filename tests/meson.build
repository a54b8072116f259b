# Most of the time of a test file goes into its headers. So the files of a folder make one program, and each has a
# namespace of its own, which lets a unity build compile several as one. Each file still runs in a process of its own.
# Test code needs little time to run, so it is `cold`, and linked last.
foreach area : ['core', 'raft', 'storage', 'sim', 'property', 'playground', 'net', 'ctl', 'cluster', 'engines', 'house',
                'fuzz', 'packaging', 'serve']
  subdir(area)
endforeach
