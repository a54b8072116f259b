net_lib = static_library('vesper_net',
  'logger.cc', 'runtime.cc',
  'api/client_numbers.cc', 'api/members.cc', 'api/move_leader.cc', 'api/own_names.cc', 'api/replies.cc', 'api/request.cc', 'api/routes.cc',
  'api/service.cc', 'api/snapshot.cc', 'api/status.cc',
  'api/etcd/calls.cc', 'api/etcd/requests.cc', 'api/etcd/requests_json.cc', 'api/etcd/response.cc',
  'disk/posix_disk.cc', 'disk/record_file.cc',
  'http/connection.cc', 'http/connections.cc', 'http/head.cc', 'http/json.cc', 'http/listener.cc', 'http/reader.cc',
  'http/base64.cc', 'http/grpc.cc', 'http/reply.cc', 'http/server.cc', 'http/server_pieces.cc', 'http/server_requests.cc',
  'loop/event_loop.cc',
  'peers/address_book.cc', 'peers/handshake.cc', 'peers/host_lookup.cc', 'peers/ip_list.cc', 'peers/link.cc',
  'peers/links.cc', 'peers/member_list.cc', 'peers/pacing.cc', 'peers/seal.cc', 'peers/stream.cc',
  dependencies: [core, crypto, nghttp2, rapidjson, threads])
net = declare_dependency(link_with: net_lib, dependencies: [core, threads])
