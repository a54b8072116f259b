#!/usr/bin/python3
"""etcd's protocol beyond the usual calls: RangeStream, gzip, WebSocket, health, alarms, and unusual encodings."""

import gzip
import json
import re
import socket

import grpc
import h2.events
import websocket
from etcd3.etcdrpc import rpc_pb2 as pb

from grpc_test import KEY, Connection, framed
from support.certificates import SecureCluster
from support.etcd_client import ALL, Client, cause_of, error_of, started
from support.harness import (CALM, PATIENCE, TLS_CONTEXTS, ask, check, check_equal, free_ports, main, put, run,
                             wait_until)
from users_test import b64


def post(client, path, **request):
    return ask(client.address, "POST", "/v3/" + path, request).json


def statuses(client, *paths):
    return [ask(client.address, "GET", path).status for path in paths]


def a_streamed_range_is_the_range_in_parts(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        # Decode the replies as ResponseOp: like RangeStream's reply, it has a RangeResponse as its first field.
        call = client.channel.unary_stream("/etcdserverpb.KV/RangeStream", pb.RangeRequest.SerializeToString,
                                           pb.ResponseOp.FromString)

        def parts_of(**request):
            return [each.response_range for each in call(pb.RangeRequest(**request), timeout=PATIENCE)]

        for number in range(8):
            client.put(b"k%d" % number, bytes([number]) * 500_000)
        for request, sizes in ((ALL, [3, 3, 2]), (ALL | {"limit": 4}, [3, 1]), (ALL | {"revision": 4}, [3]),
                               (ALL | {"keys_only": True}, [8]), (ALL | {"count_only": True}, [0]),
                               ({"key": b"x"}, [0])):
            parts, whole = parts_of(**request), pb.RangeResponse()
            check_equal([len(each.kvs) for each in parts], sizes, f"the parts of {request}")
            check(all(len(each.ListFields()) == 1 for each in parts[:-1]), "only the last part has more than keys")
            for each in parts:
                whole.MergeFrom(each)
            check(whole == client.range(**request), f"the sum of {request}")
        for more, error in (({"sort_order": 2}, "UNIMPLEMENTED"), ({"min_mod_revision": 2}, "UNIMPLEMENTED"),
                            ({"revision": 99}, "OUT_OF_RANGE")):
            check_equal(error_of(parts_of, **ALL, **more).split()[0], error, more)


def gzip_is_unpacked_within_a_bound(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        client.kv.Put(pb.PutRequest(key=b"long", value=b"v" * 1_000_000), compression=grpc.Compression.Gzip)
        check(client.range(b"long").kvs[0].value == b"v" * 1_000_000, "the value")
        create = pb.WatchRequest(create_request={"key": b"k" * 999})
        check(next(client.watch.Watch(iter([create]), compression=grpc.Compression.Gzip)).created, "in a stream")
        raw, packed = Connection(client.address), gzip.compress(KEY)

        def code_of(body, method="Range", encoding="gzip"):
            return raw.status(b"\1" + framed(body)[1:], method, {"grpc-encoding": encoding})[1]

        for method in ("Range", "Watch/Watch"):
            for body, code in ((gzip.compress(bytes(3 << 20)), 8), (packed[:-1], 13), (packed + b"x", 13),
                               (KEY, 13), (b"", 13)):
                check_equal(code_of(body, method), code, f"{method} with {body[:30]}")
        check_equal(code_of(packed, encoding="snappy"), 12, "another encoding")
        check_equal(code_of(gzip.compress(KEY[:1]) + gzip.compress(KEY[1:])), 0, "two members")


def connect(client, path, **more):
    return websocket.create_connection(client.address.replace("http", "ws") + "/v3/" + path, PATIENCE,
                                       skip_utf8_validation=True, http_no_proxy=["127.0.0.1"], **more)


def close_code(link):
    frame = link.recv_frame()
    check_equal(frame.opcode, 8, "the kind of the last frame")
    return int.from_bytes(frame.data[:2], "big")


def a_websocket_carries_a_call_in_both_directions(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        watch, request = connect(client, "watch"), json.dumps({"create_request": {"key": b64("k")}})
        watch.send_frame(websocket.ABNF.create_frame(request[:9], 1, fin=0))
        watch.ping("between")
        watch.send_frame(websocket.ABNF.create_frame(request[9:], 0))
        check_equal(watch.recv_frame().data, b"between", "the pong")
        check(json.loads(watch.recv())["result"]["created"], "the watcher")
        for value in ("short", "long" * 100_000):
            one = connect(client, "kv/put")
            one.send(json.dumps({"key": b64("k"), "value": b64(value)}))
            check_equal((list(json.loads(one.recv())), close_code(one)), (["header"], 1000), "a unary call")
            check(json.loads(watch.recv())["result"]["events"][0]["kv"]["value"] == b64(value), "the event")
        watch.send('{"cancel_request": {}}')
        check(json.loads(watch.recv())["result"]["canceled"], "a request after replies")
        cluster.terminate(node)
        check_equal((json.loads(watch.recv())["error"]["message"], close_code(watch)),
                    ("etcdserver: server stopped", 1000), "end")


def a_websocket_refuses_other_sites_and_bad_messages(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        valid = {"Connection": "Upgrade", "Upgrade": "WebSocket", "Sec-WebSocket-Version": "13",
                 "Sec-WebSocket-Key": b64("k" * 16)}
        for more, status in (({}, 101), ({"Origin": "http://other.example.com"}, 403), ({"Origin": "null"}, 403),
                             ({"Origin": "http://other.example.com", "Host": "other.example.com"}, 421),
                             ({"Sec-WebSocket-Version": "8"}, 400), ({"Sec-WebSocket-Key": "short"}, 400)):
            check_equal(ask(client.address, "GET", "/v3/watch", headers=valid | more).status, status, more)
        links = [connect(client, "watch") for _ in range(4)]
        links[0].send("{]}")
        check_equal(json.loads(links[0].recv())["code"], 3, "invalid JSON")
        links[1].sock.sendall(b"\x81\x02{}")  # not masked
        links[2].send(b"\xff")
        links[3].sock.sendall(b"\x82\xff" + (1 << 30).to_bytes(8, "big") + bytes(4 << 20))
        check_equal([close_code(each) for each in links], [1000, 1002, 1007, 1009], "the reasons")
        post(client, "auth/user/add", name="root", password="p")
        post(client, "auth/user/grant", user="root", role="root")
        post(client, "auth/enable")
        token = post(client, "auth/authenticate", name="root", password="p")["token"]
        for header, field in ((f"Cookie: token={token}", "error"), (f"Authorization: {token}", "header")):
            link = connect(client, "kv/range", header=[header])
            link.send(json.dumps({"key": b64("k")}))
            check(field in json.loads(link.recv()), header)
        check(re.fullmatch(r"[\w-]+", token), f"a browser cannot offer {token} as a subprotocol")
        for offered, field in ((token, "header"), (token[4:], "error")):
            link = connect(client, "kv/range", subprotocols=["Bearer", offered])
            check_equal(link.getheaders()["sec-websocket-protocol"], "Bearer", "the chosen subprotocol")
            link.send(json.dumps({"key": b64("k")}))
            check(field in json.loads(link.recv()), offered)


def the_messages_of_a_websocket_are_one_text(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        for lease in (1, 2, 3):
            post(client, "lease/grant", ID=lease, TTL=600)
        link = connect(client, "lease/keepalive")
        for message in ("", " \n", '{"ID":', "", "1}", r'{"ID": 2, "note": "\"{"}{', '"ID": 3}'):
            link.send(message)
        check_equal([json.loads(link.recv())["result"].get("ID") for _ in range(3)], ["1", "2", "3"], "the replies")
        for message in ("{", *[" " * (1 << 20)] * 4):
            link.send(message)
        check_equal(close_code(link), 1009, "a request without an end")


def a_lock_is_counted_but_not_timed(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        client.channel.unary_unary("/v3lockpb.Lock/Lock")(KEY, timeout=PATIENCE)
        lines = run(["curl", "-sf", "--noproxy", "*", client.address + "/metrics"]).stdout.splitlines()
        check_equal({each.split("{")[0] for each in lines if 'grpc_method="Lock"' in each and "_msg_" not in each},
                    {"grpc_server_started_total", "grpc_server_handled_total"}, "the metrics of Lock")
        check_equal(ask(client.address, "HEAD", "/metrics").status, 200, "HEAD")


def the_last_voter_and_a_negative_revision_get_etcds_errors(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        check_equal(error_of(client.members.MemberRemove, pb.MemberRemoveRequest(ID=1)),
                    "FAILED_PRECONDITION re-configuration failed due to not enough started members", "the removal")
        create = pb.WatchRequest(create_request={"key": b"k", "start_revision": -5})
        replies = client.watch.Watch(iter([create]), timeout=PATIENCE)
        created, ended = next(replies), next(replies)
        check(created.created and ended.canceled and ended.compact_revision, f"the watcher: {created} {ended}")


def an_alarm_stops_writes_at_all_members_until_it_is_disarmed(programs):
    options = (*CALM, "--snapshot-entries", "5", "--trailing-entries", "1")
    with started(programs, 3, *options) as (cluster, leader):
        late, client = cluster.follower_of(leader), Client(cluster, leader)
        cluster.kill(late)
        alarm = {"memberID": "7", "alarm": "NOSPACE"}
        check_equal(post(client, "maintenance/alarm", action="ACTIVATE", **alarm)["alarms"], [alarm], "the reply")
        for _ in range(30):
            client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"k"))
        for reply in (put(client.address, "k", 1), ask(client.address, "PUT", "/kv/k", "1")):
            check(reply.status == 507 and "NOSPACE stops all puts. It was raised by hand" in reply.body, reply)
        cluster.start(late, *options)
        cluster.wait_settled()
        client = Client(cluster, late)
        check_equal(error_of(client.put, b"k"), "RESOURCE_EXHAUSTED mvcc: database space exceeded", "a put")
        check_equal(post(client, "maintenance/status")["errors"], ["memberID:7 alarm:NOSPACE "], "the status")
        check_equal(ask(client.address, "GET", "/health").json["reason"], "ALARM NOSPACE", "the health")
        probes = ("/health?exclude=NOSPACE", "/readyz", "/readyz/data_corruption", "/livez",
                  "/health?serializable=true")
        check_equal(statuses(client, *probes), [200] * 5, "NOSPACE")
        post(client, "maintenance/alarm", action="ACTIVATE", alarm="CORRUPT")
        check_equal(statuses(client, *probes), [503, 503, 503, 200, 200], "CORRUPT")
        check_equal(error_of(client.kv.DeleteRange, pb.DeleteRangeRequest(key=b"k")),
                    "DATA_LOSS corrupt cluster", "a delete")
        check("raised by hand" in cause_of(client.put, b"k"), "the cause of a refused put")
        for each in post(client, "maintenance/alarm")["alarms"]:
            post(client, "maintenance/alarm", action="DEACTIVATE", **each)
        check_equal((client.put(b"k"), statuses(client, "/health")), (2, [200]), "without alarms")


def health_fails_while_the_store_is_full(programs):
    with started(programs, 1, "--max-store-size", "1") as (cluster, node):
        client = Client(cluster, node)
        for number in range(10):
            client.put(b"k%d" % number, bytes(100_000))
        check_equal((error_of(client.put, b"more", bytes(100_000)), statuses(client, "/health", "/readyz")),
                    ("RESOURCE_EXHAUSTED mvcc: database space exceeded", [503, 200]), "a full store")
        client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"k0", range_end=b"k2"))
        check_equal(statuses(client, "/health"), [200], "after a delete")


def probes_name_their_checks_and_a_learner_is_not_ready(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        check_equal(ask(client.address, "GET", "/livez?verbose").body, "[+]serializable_read ok\nok\n", "verbose")
        check_equal(statuses(client, "/readyz/non_learner", "/livez/non_learner", "/readyz/"), [200, 404, 404],
                    "by name")
        check_equal(ask(client.address, "OPTIONS", "/health").status, 200, "OPTIONS")
        check_equal(ask(client.address, "OPTIONS", "/v3/kv/put", headers={"Origin": "null"}).status, 403, "a preflight")
        check_equal(ask(client.address, "GET", "/debug/vars").json["raft.status"]["raftState"], "StateLeader",
                    "the variables")
        check("\netcd_network_peer_sent_bytes_total 0\n" in ask(client.address, "GET", "/metrics").body, "no peers")
        cluster.addresses.append(f"http://127.0.0.1:{free_ports(1)[0]}")
        post(client, "cluster/member/add", peerURLs=cluster.addresses[1:], isLearner=True)
        cluster.start(1)
        learner = Client(cluster, 1)
        wait_until(lambda: cluster.status(1) and statuses(learner, "/readyz?exclude=non_learner") == [200],
                   "the learner")
        check_equal(statuses(learner, "/readyz", "/livez"), [503, 200], "a learner")
        unknown = b"\x0a\1x"
        check_equal(error_of(client.channel.unary_unary("/grpc.health.v1.Health/Check"), unknown),
                    "NOT_FOUND unknown service", "x")
        watch = client.channel.unary_stream("/grpc.health.v1.Health/Watch")
        news = watch(b"", PATIENCE)
        check_equal((next(news), next(watch(unknown, PATIENCE))), (b"\x08\1", b"\x08\3"), "SERVING and SERVICE_UNKNOWN")
        cluster.terminate(node)
        check_equal(next(news), b"\x08\2", "NOT_SERVING")


def unusual_requests_get_etcds_answers(programs):
    with started(programs, 1, "--max-store-size", "8") as (cluster, node):
        client = Client(cluster, node)
        check_equal(post(client, "maintenance/status")["dbSizeQuota"], str(8 << 20), "the quota")
        for text, seconds in (("60.0", "60"), ("1e2", "100"), ('"3e1"', "30"), ("1.5", None), ("1e30", None),
                              ('"nan"', None)):
            check_equal(ask(client.address, "POST", "/v3/lease/grant", f'{{"TTL": {text}}}').json.get("TTL"),
                        seconds, text)
        put, delete = '"request_put": {"key": "bmV3"}', '"requestDeleteRange": {"key": "b2xk"}'
        post(client, "kv/put", key=b64("old"))
        for path, body in (("txn", '{"success": [], "success": []}'), ("txn", f'{{"success": [{{{put}, {delete}}}]}}'),
                           ("txn", '{"compare": [{"key": "YQ==", "version": 1, "value": "YQ=="}]}'),
                           ("deleterange", '{"key": "YQ==", "key": "b2xk"}'),
                           ("deleterange", '{"key": "b2xk", "prev_kv": null, "prevKv": true}')):
            check_equal(ask(client.address, "POST", "/v3/kv/" + path, body).status, 400, body)
        check_equal(post(client, "kv/range", key=b64("old"))["count"], "1", "the key after ambiguous requests")
        with_null = f'{{"success": [{{{put}, "request_txn": null}}]}}'
        check_equal(ask(client.address, "POST", "/v3/kv/txn", with_null).status, 200, "null sets no field of a choice")
        compare = {"key": b64("old"), "target": "VERSION", "version": 1, "mod_revision": "0", "value": ""}
        check(post(client, "kv/txn", compare=[compare])["succeeded"], "zeros beside the operand of a compare")
        leases = [post(client, "lease/grant", TTL=900)["ID"] for _ in range(300)]
        check_equal([each["ID"] for each in post(client, "lease/leases")["leases"]][-300:], leases,
                    "the order of leases")
        locks = [post(client, "lock/lock", name=b64("l"), lease=leases[0]) for _ in range(2)]
        check_equal(locks[1], locks[0], "a second lock writes nothing")
        seats = [post(client, "election/campaign", name=b64("e"), lease=leases[0], value=b64(value)) for value in "xxy"]
        check_equal((seats, client.range(b"e/", range_end=b"e0").kvs[0].version), (seats[:1] * 3, 2),
                    "further campaigns")
        post(client, "auth/role/add", name="r")
        for key in ("\0", ""):  # etcd refuses the empty key; vesper accepts it, to stay compatible with release 85eb1ab
            granted = post(client, "auth/role/grant", name="r", perm={"key": b64(key), "range_end": b64("c")})
            check_equal(granted.get("code"), None, f"a permission from {key!r}")
        raw = Connection(client.address)
        for group, code in ((b"\x7b\x08\1\x7b\x7c\x7c", 0), (b"\x7b\x08\1", 13), (b"\x7c", 13)):
            check_equal(raw.status(framed(group + KEY))[1], code, f"the group {group}")
        client.put(b"z")
        for operands, holds in (({"version": 1, "mod_revision": 9}, None), ({"version": 1, "mod_revision": 0}, True),
                                ({"target": "VALUE", "version": 0, "value": b64("v")}, True)):
            check_equal(post(client, "kv/txn", compare=[{"key": b64("z"), **operands}]).get("succeeded"), holds,
                        operands)
        anew = [{"request_delete_range": {"key": b"z", "range_end": b"\0"}}, {"request_put": {"key": b"z"}}]
        revision = client.kv.Txn(pb.TxnRequest(success=anew)).header.revision
        create = {"key": b"z", "prev_kv": True, "start_revision": revision}
        news = client.watch.Watch(iter([pb.WatchRequest(create_request=create)]), timeout=PATIENCE)
        next(news)
        check_equal([each.HasField("prev_kv") for each in next(news).events], [True, False], "a key that is made anew")
        status, version = post(client, "maintenance/status"), ask(client.address, "GET", "/version").json
        check_equal(status["storageVersion"], version["etcdcluster"], "the status")
        room = (8 << 20) - cluster.status(node)["store_size"]
        check_equal(int(status["dbSizeQuota"]) - int(status["dbSize"]), room, "history takes no room")
        check([int(part) for part in version["etcdserver"].split(".")] >= [3, 5, 24], "kubeadm's least version")
        check_equal(post(client, "maintenance/downgrade", version="3.5")["code"], 3, "a downgrade")


def connect_http2(address):
    raw, context = Connection(address), TLS_CONTEXTS[address]
    context.set_alpn_protocols(["h2"])
    raw.socket = context.wrap_socket(raw.socket, server_hostname="127.0.0.1")
    context.set_alpn_protocols(["http/1.1"])
    return raw


def a_request_counts_while_the_node_has_it(programs):
    with SecureCluster(programs, 2) as cluster:
        # The leader must stay until it has taken both puts: a put that waits for a leader ends with its client.
        node = cluster.start_all("--call-timeout", "3600000", "--election-timeout-min", "5000",
                                 "--election-timeout-max", "6000")
        address, body = cluster.addresses[node], json.dumps({"key": b64("k"), "value": b64("v" * 12_000)}).encode()

        def counted():
            return cluster.status(node)["memory"]["accounts"]["requests"]

        cluster.kill(1 - node)
        link = websocket.create_connection(address.replace("http", "ws") + "/v3/kv/put", PATIENCE,
                                           sslopt={"context": TLS_CONTEXTS[address]}, http_no_proxy=["127.0.0.1"])
        link.send(json.dumps({"key": b64("k"), "value": b64("v" * 100_000)}))
        link.ping()
        link.recv_frame()
        check(counted() > 100_000, "a put over a WebSocket")
        before, raw = counted(), connect_http2(address)
        raw.call(body, headers={":path": "/v3/kv/put", "content-type": "application/json"})
        raw.ping()
        wait_until(lambda: counted() > before + len(body), "the node has taken the second put")
        raw.socket.shutdown(socket.SHUT_WR)
        while raw.socket.recv(1 << 16):
            continue
        check(counted() > before + len(body), "a put over HTTP/2 whose connection has closed")
        cluster.start(1 - node)
        wait_until(lambda: counted() == 0, "the end of both")


def long_values_over_http2_are_shared(programs):
    with SecureCluster(programs, 1) as cluster:
        address = cluster.addresses[cluster.start_all("--memory-limit", "128")]
        for number in range(12):
            cluster.put_done(f"k{number}", "v" * 900_000)
        raw, events = connect_http2(address), []

        def status_of(key):
            body = json.dumps({"type": "get", "payload": {"key": key}}).encode()
            raw.call(body, headers={":method": "GET", ":path": "/request", "content-type": "application/json"})
            events.extend(raw.until(h2.events.ResponseReceived))
            return [dict(each.headers)[b":status"] for each in events if hasattr(each, "headers")][-1]

        raw.h2.increment_flow_control_window(900_000)
        status_of("k0")
        raw.h2.increment_flow_control_window(900_000, 1)
        text = b"".join(getattr(each, "data", b"") for each in events + raw.until(h2.events.StreamEnded))
        check(json.loads(text)["payload"]["value"] == "v" * 900_000, "the value")
        check_equal({status_of("k0") for _ in range(30)}, {b"200"}, "one value, not read")
        check({status_of(f"k{number}") for number in range(12)} <= {b"200", b"503"}, "more values than fit")


if __name__ == "__main__":
    main([a_streamed_range_is_the_range_in_parts, gzip_is_unpacked_within_a_bound,
          a_websocket_carries_a_call_in_both_directions, a_websocket_refuses_other_sites_and_bad_messages,
          an_alarm_stops_writes_at_all_members_until_it_is_disarmed, health_fails_while_the_store_is_full,
          the_messages_of_a_websocket_are_one_text, a_lock_is_counted_but_not_timed,
          the_last_voter_and_a_negative_revision_get_etcds_errors,
          probes_name_their_checks_and_a_learner_is_not_ready,
          unusual_requests_get_etcds_answers, a_request_counts_while_the_node_has_it,
          long_values_over_http2_are_shared])
