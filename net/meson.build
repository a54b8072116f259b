cluster_page = configure_file(input: 'page/page.cc.in', output: 'cluster_page.cc',
  configuration: {'PAGE': import('fs').read('page/page.html')})
openapi = configure_file(input: 'api/rest/openapi.cc.in', output: 'openapi.cc',
  configuration: {'DESCRIPTION': import('fs').read('api/rest/openapi.json')})
net_options = {'cpp_pch': '../apps/pch/net.h',
  'dependencies': [core, openssl, libcrypt, httplib, nghttp2, protozero, rapidjson, threads, utfcpp, wslay, zlib]}
net_lib = static_library('vesper_net',
  # The node's loop, disk and logs.
  'logger.cc', 'peer_vitals.cc', 'runtime.cc', 'vitals.cc', 'disk/inventory.cc', 'disk/last_writes.cc',
  'disk/posix_disk.cc', 'disk/record_file.cc', 'log/audit_log.cc', 'log/line_file.cc', 'log/quoted.cc',
  'loop/event_loop.cc',
  # Connections between members.
  'peers/lanes.cc', 'peers/link.cc', 'peers/links.cc', 'peers/seal.cc', 'peers/stream.cc',
  # TLS and passwords.
  'auth/authorization.cc', 'auth/cryptography.cc', 'tls/channel.cc', 'tls/identity.cc', 'tls/session.cc',
  # I/O threads.
  'io/dispatcher.cc', 'io/served_channel.cc', 'io/worker.cc', 'io/worker_socket.cc',
  # Protocols.
  'grpc/call.cc', 'grpc/call_head.cc', 'grpc/call_input.cc', 'grpc/call_output.cc', 'grpc/connection.cc',
  'grpc/decompressor.cc', 'grpc/framer.cc', 'grpc/http_streams.cc', 'grpc/retry_guard.cc', 'grpc/session.cc',
  'http/client_address.cc', 'http/head.cc', 'http/message.cc', 'http/open_body.cc', 'http/query.cc',
  'http/server_stream.cc', 'http/transport.cc', 'http1/connection.cc', 'http1/reader.cc', 'http1/reply.cc',
  'json/base64.cc', 'json/json.cc', 'server/connection.cc', 'server/listener.cc', 'server/server.cc',
  'websocket/connection.cc',
  # etcd's API and snapshot format.
  'api/etcd/calls.cc', 'api/etcd/coordination_requests.cc', 'api/etcd/errors.cc', 'api/etcd/event_list.cc',
  'api/etcd/event_text.cc', 'api/etcd/range_stream.cc', 'api/etcd/replies.cc', 'api/etcd/requests.cc',
  'api/etcd/requests_json.cc', 'api/etcd/response.cc', 'api/etcd/saved_snapshot.cc', 'bolt/reader.cc', 'bolt/writer.cc',
  'etcd_database/database_loader.cc', 'etcd_database/database_reader.cc', 'etcd_database/database_writer.cc',
  # The routing of requests, and the REST API.
  'api/client_api.cc', 'api/own_names.cc', 'api/protected_mode.cc', 'api/replies.cc', 'api/route_table.cc',
  'api/router.cc', 'api/routes.cc', 'api/log/call_fields.cc', 'api/log/observed_responder.cc', 'api/log/request_log.cc',
  'api/rest/client_numbers.cc', 'api/rest/event_text.cc', 'api/rest/item_list.cc', 'api/rest/item_text.cc',
  'api/rest/key_replies.cc', 'api/rest/key_requests.cc', 'api/rest/keys.cc', 'api/rest/preconditions.cc',
  'api/rest/request.cc', 'api/rest/txn_request.cc', 'api/rest/utf8_scan.cc', 'api/rest/value_body.cc',
  'api/rest/watch.cc', 'api/top/load.cc', 'api/top/prefix.cc', 'api/top/room.cc',
  kwargs: net_options, override_options: hot)
net_rare_lib = static_library('vesper_net_rare', cluster_page, openapi,
  # A start: addresses, certificates and the first contact with peers.
  'address/host_lookup.cc', 'address/ip_list.cc', 'address/urls.cc', 'peers/address_book.cc',
  'peers/address_formats.cc', 'peers/client.cc', 'peers/handshake.cc', 'peers/member_list.cc', 'http/client.cc',
  'tls/certificates.cc', 'tls/crl_file.cc', 'tls/node_tls.cc', 'tls/pem_file.cc', 'tls/reloader.cc',
  'websocket/handshake.cc',
  # Rare events of the disk.
  'disk/corruption_count.cc', 'disk/input_file.cc', 'disk/retired_folders.cc', 'disk/returned_files.cc', 'disk/room.cc',
  # The operator's routes.
  'api/backup/backup_schedule.cc', 'api/backup/snapshot.cc', 'api/members/leader_requests.cc', 'api/members/members.cc',
  'api/members/move_leader.cc', 'api/members/operator_relay.cc', 'api/members/peer_access.cc', 'api/members/relay.cc',
  'api/members/replace_member.cc', 'api/monitor/health.cc', 'api/monitor/memory.cc', 'api/monitor/metrics.cc',
  'api/monitor/status.cc', 'api/monitor/survey.cc', 'api/top/report.cc', 'api/top/top.cc', 'api/etcd/auth_requests.cc',
  'api/etcd/cluster_requests.cc', 'api/etcd/snapshot_form.cc', 'api/refusal_cause.cc',
  kwargs: net_options, override_options: rare)
net = declare_dependency(link_with: [net_lib, net_rare_lib], dependencies: [core, protozero, rapidjson, threads])
# All of core and net, in the order of linking.
server_libs = hot_core_libs + [net_lib, upkeep_lib, net_rare_lib]
