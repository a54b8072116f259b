# Tests of Raft alone: rule tables, sentences of the paper, and a disk that the test controls.
names = ['configuration', 'dissertation', 'dissertation_members', 'durability', 'limits', 'links', 'paper',
         'paper_snapshot', 'quorum_log', 'rules_append', 'rules_doubt', 'rules_read', 'rules_sending', 'rules_server',
         'rules_snapshot', 'rules_transfer', 'rules_vote']
sources = ['bench.cc']
foreach name : names
  sources += name + '_test.cc'
endforeach
cases = static_library('raft_cases', sources, dependencies: [core, test_main], override_options: cold)
raft_test = executable('raft_test', link_whole: [core_libs, cases], dependencies: [core, test_main])
foreach name : names
  test('raft_' + name, raft_test, args: '--source-file=*/' + name + '_test.cc',
    suite: ['raft', 'short'], timeout: 60, env: property_env)
endforeach

# Random schedules of a whole cluster. They run long, so they are optimised.
test('raft_cluster',
  executable('cluster_property_test',
    'cluster_property_test.cc', 'cluster_model.cc', 'cluster_snapshots.cc', 'cluster_checks.cc',
    dependencies: [core, test_main]),
  suite: ['raft', 'short'], timeout: 60, env: property_env, priority: 1)

# Scripts with their whole expected output.
play_script = executable('play_script', 'scripts/cluster.cc', 'scripts/play.cc', 'scripts/text.cc',
  dependencies: [core], override_options: cold)
test('raft_scripts', find_program('scripts/run'), args: ['--player', play_script], suite: ['raft', 'short'])
