net_test = executable('net_test',
  'address_book_test.cc', 'client_numbers_test.cc', 'cluster_test.cc', 'event_loop_test.cc', 'greedy_client_test.cc',
  'audit_log_test.cc', 'http_bounds_test.cc', 'http_reader_test.cc',
  'http_replies_test.cc', 'http_server_test.cc', 'logger_test.cc', 'long_bodies_test.cc', 'own_names_test.cc',
  'json_test.cc', 'peer_client_test.cc', 'peer_link_test.cc', 'route_table_test.cc', 'top_test.cc',
  'posix_disk_test.cc', 'record_file_test.cc', '../../apps/vesperctl/cluster/ports.cc',
  'raw_client.cc', 'read_queue_test.cc', 'rest_members_test.cc',
  'rest_test.cc', 'database_test.cc', 'test_main.cc', 'unread_replies_test.cc',
  'loop_watchdog_test.cc', '../../apps/vesperd/loop_watchdog.cc', '../../apps/vesperd/stop.cc',
  dependencies: [doctest, net, threads], override_options: cold)
foreach suite : ['audit_log', 'greedy_client', 'http_server', 'http_bounds', 'http_replies', 'long_bodies', 'rest', 'rest_members', 'address_book', 'client_numbers', 'ip_list', 'event_loop', 'loop_watchdog', 'http_reader', 'logger', 'own_names', 'json', 'peer_client', 'peer_link', 'posix_disk', 'record_file', 'route_table', 'database', 'unread_replies', 'top', 'cluster']
  test('net_' + suite, net_test, args: ['--test-suite=' + suite], suite: ['net', 'short'], timeout: 120)
endforeach

transport_test = executable('transport_test',
  'transport/model_clients.cc', 'transport/model_handler.cc', 'transport/transport_test.cc',
  dependencies: [doctest, net, nghttp2, openssl], override_options: cold)
test('net_transport', transport_test, suite: ['net', 'short'], timeout: 120, priority: 1)
test('net_transport_bugs_apply', find_program('transport/planted'), args: ['--apply-only'], suite: 'house')
