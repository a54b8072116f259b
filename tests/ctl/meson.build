# The parts of vesperctl that need no cluster.
ctl_test = executable('ctl_test',
  'data_directory_test.cc', 'http_reply_test.cc', 'layout_test.cc', 'new_cluster_test.cc', 'part_file_test.cc',
  'page_range_test.cc', 'system_calls.cc', '../../apps/vesperctl/import/page_range.cc',
  '../../apps/http_reply.cc', '../../apps/vesperctl/backup/new_cluster.cc',
  '../../apps/vesperctl/backup/part_file.cc', '../../apps/vesperctl/doctor/layout.cc', '../../apps/vesperctl/steps.cc',
  '../../apps/data_directory/user_files.cc',
  dependencies: [net, test_main], override_options: cold)
test('ctl', ctl_test, suite: 'net', timeout: 60)
