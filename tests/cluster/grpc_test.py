#!/usr/bin/python3
"""gRPC frame by frame: what a well-behaved client library never sends, or does not show."""

import base64
import contextlib
import random
import socket
import struct

import h2.connection
import h2.events
import h2.settings
from etcd3.etcdrpc import rpc_pb2 as pb

from support.etcd_client import ALL, Client
from support.harness import PATIENCE, Cluster, ask, check, check_equal, main, wait_until

KEY = pb.RangeRequest(key=b"k").SerializeToString()


def framed(message):
    return struct.pack(">BI", 0, len(message)) + message


class Connection:
    def __init__(self, address):
        self.socket = socket.create_connection(("127.0.0.1", int(address.rsplit(":", 1)[1])), timeout=PATIENCE)
        self.h2 = h2.connection.H2Connection()
        self.h2.initiate_connection()

    def call(self, body, method="Range", headers=()):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, {":method": "POST", ":scheme": "http", ":authority": "#any=[name]",
                                      ":path": "/etcdserverpb." + (method if "/" in method else "KV/" + method),
                                      "content-type": "application/grpc", **dict(headers)}.items())
        if body is not None:
            self.h2.send_data(stream, body, end_stream=True)
        return stream

    def until(self, kind):
        """The events up to one of this kind."""
        events = []
        while not any(isinstance(event, kind) for event in events):
            self.socket.sendall(self.h2.data_to_send())
            received = self.socket.recv(1 << 20)
            check(received, f"the connection ended before {kind.__name__}")
            events += self.h2.receive_data(received)
        return events

    def ping(self):
        self.h2.ping(b"12345678")
        return self.until(h2.events.PingAckReceived)

    def status(self, *arguments, **more):
        self.call(*arguments, **more)
        headers = dict(pair for event in self.until(h2.events.StreamEnded) for pair in getattr(event, "headers", []))
        return int(headers[b":status"]), int(headers[b"grpc-status"])


def wrong_calls_get_errors_and_the_connection_lives_on(programs):
    with Cluster(programs, 1) as cluster:
        client = Connection(cluster.addresses[cluster.start_all()])
        for body, code in ((b"", 13), (framed(KEY)[:-1], 13), (framed(KEY) * 2, 13), (framed(b"\x0a\xff"), 13),
                           (framed(b"\x08\x01"), 13), (b"\1" + framed(KEY)[1:], 12), (b"\0\xff\xff\xff\xff", 8),
                           (framed(KEY + b"\x28\x09"), 3), (framed(KEY + b"\xf8\x01\x01"), 0)):
            check_equal(client.status(body), (200, code), f"the status of {body}")
        check_equal(client.status(framed(KEY), "Nope"), (200, 12), "an unknown method")
        check_equal(client.status(framed(KEY), headers={"origin": "null"}), (403, 7), "a web page")
        check_equal(client.status(framed(KEY), headers={"content-type": "text/plain"}), (415, 3), "not gRPC")
        for _ in range(100):
            client.ping()
        check_equal(client.status(framed(KEY)), (200, 0), "a call after many pings")


def the_server_keeps_deadlines_and_cancelled_calls_free_their_places(programs):
    with Cluster(programs, 2) as cluster:
        for node in (0, 1):
            cluster.start(node, "--max-requests", "20", "--call-timeout", "3600000")
        cluster.wait_settled()
        client = Connection(cluster.addresses[0])
        check_equal(client.status(framed(KEY)), (200, 0), "a read, after which n0 has caught up")
        cluster.kill(1)
        check_equal(client.status(framed(KEY), headers={"grpc-timeout": "50m"}), (200, 4), "a deadline")
        local = framed(pb.RangeRequest(key=b"k", serializable=True).SerializeToString())
        waiting = [client.call(framed(KEY)) for _ in range(17)]
        # That call keeps its place until the node's next turn.
        wait_until(lambda: client.status(local) == (200, 0), "the place of the late call")
        waiting.append(client.call(framed(KEY)))
        check_equal(client.status(local), (200, 8), "one call too many")
        for stream in waiting:
            client.h2.reset_stream(stream)
        wait_until(lambda: client.status(local) == (200, 0), "room for a call")


def a_reply_waits_for_the_window_and_ends_although_the_node_stops(programs):
    with Cluster(programs, 3) as cluster:
        node = cluster.follower_of(cluster.start_all())
        ask(cluster.addresses[node], "POST", "/v3/kv/put", {"key": "aw==", "value": base64.b64encode(bytes(200_000)).decode()})
        client = Connection(cluster.addresses[node])
        stream = client.call(framed(KEY))
        events = client.until(h2.events.DataReceived) + client.ping() + client.ping()
        check_equal(sum(len(getattr(event, "data", b"")) for event in events), 65_535, "the bytes of the first window")
        for which in (None, stream):
            client.h2.increment_flow_control_window(1 << 20, which)
        more = client.h2.data_to_send()

        cluster.processes[node].terminate()
        goodbye = client.until(h2.events.ConnectionTerminated)[-1]
        check_equal((goodbye.error_code, goodbye.last_stream_id), (0, stream), "GOAWAY")
        client.socket.sendall(more)
        check(len(client.socket.makefile("rb").read()) > 200_000 - 65_535, "the reply was cut off")
        check_equal(cluster.processes[node].wait(PATIENCE), 0, "the exit status")


def put_of(key):
    return framed(pb.PutRequest(key=key).SerializeToString())


def a_client_may_cancel_many_watches(programs):
    watch = framed(pb.WatchRequest(create_request={"key": b"w"}).SerializeToString())
    with Cluster(programs, 1) as cluster:
        client = Connection(cluster.addresses[cluster.start_all()])
        client.h2.increment_flow_control_window(1 << 20)
        for _ in range(30):
            streams = [client.call(watch, "Watch/Watch") for _ in range(50)]
            client.ping()
            for stream in streams:
                client.h2.reset_stream(stream)
            check_equal(client.status(put_of(b"k"), "Put"), (200, 0), "a put on the same connection")


def a_flood_of_resets_gets_a_goaway_and_no_later_put_takes_effect(programs):
    def frame(kind, flags, stream, body):
        return len(body).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + body

    with Cluster(programs, 1) as cluster:
        client = Connection(cluster.addresses[cluster.start_all()])
        head = [(":method", "POST"), (":path", "/etcdserverpb.KV/Put"), ("content-type", "application/grpc")]
        first, again = (client.h2.encoder.encode(head) for _ in range(2))
        streams, puts = range(1, 120_000, 2), range(1, 120_000, 100)
        frames = [frame(1, 4, stream, again if stream > 1 else first) +
                  (frame(0, 1, stream, put_of(b"%d" % stream)) if stream in puts else frame(3, 0, stream, b"\0\0\0\x08"))
                  for stream in streams]
        client.socket.sendall(client.h2.data_to_send() + b"".join(frames))
        replies, goaways = client.socket.makefile("rb"), []
        while start := replies.read(9):
            body = replies.read(int.from_bytes(start[:3], "big"))
            goaways += [struct.unpack(">II", body)] if start[3] == 7 else []
        [(last, code)] = goaways
        check_equal(code, 11, "ENHANCE_YOUR_CALM")
        written = sorted(int(each.key) for each in Client(cluster, 0).range(**ALL).kvs)
        check_equal(written, [stream for stream in puts if stream <= last], "the puts that took effect")


def a_write_in_doubt_gets_no_status_on_which_clients_repeat_it(programs):
    grant = framed(pb.LeaseGrantRequest(TTL=60).SerializeToString())
    user = framed(pb.AuthUserAddRequest(name="ann").SerializeToString() + b"\x1a\x02\x08\x01")  # without a password
    with Cluster(programs, 2) as cluster:
        leader = cluster.start_all()
        Client(cluster, leader).range(**ALL)  # a leader that has not caught up submits no write
        cluster.kill(1 - leader)
        client = Connection(cluster.addresses[leader])
        for method, body, statuses in (("Put", put_of(b"k"), [None, b"14"]), ("Lease/LeaseGrant", grant, [None, b"14"]),
                                       ("Auth/UserAdd", user, [None, b"14"]), ("Put", put_of(b""), [b"3"]),
                                       ("Range", framed(KEY), [b"4"]), ("Lease/LeaseLeases", framed(b""), [b"4"]),
                                       ("Maintenance/Snapshot", None, [b"4"])):
            client.call(body, method, {"grpc-timeout": "50m"})
            blocks = [dict(event.headers) for event in client.until(h2.events.StreamEnded) if hasattr(event, "headers")]
            check_equal([each.get(b"grpc-status") for each in blocks], statuses, f"headers and trailers of {method}")
    with Cluster(programs, 2) as cluster:
        leader = cluster.start_all()
        Client(cluster, leader).range(**ALL)
        cluster.kill(1 - leader)
        of_go_client = {"grpc-timeout": "50m", "client-api-version": "3.5"}
        check_equal(Connection(cluster.addresses[leader]).status(grant, "Lease/LeaseGrant", of_go_client), (200, 2),
                    "a grant of etcd's Go client, which repeats it after UNAVAILABLE")


def only_a_read_is_reset_with_cancel(programs):
    with Cluster(programs, 1) as cluster:
        client = Connection(cluster.addresses[cluster.start_all()])
        client.h2.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: 0})
        put = client.call(framed(KEY), "Put", {"grpc-timeout": "3S"})
        client.until(h2.events.ResponseReceived)
        read = client.call(framed(KEY), "Range", {"grpc-timeout": "3S"})
        reset = client.until(h2.events.StreamReset)[-1]
        check_equal((reset.stream_id, reset.error_code), (read, 8), "the first reset")
        client.h2.increment_flow_control_window(1000, put)
        trailers = [dict(event.headers) for event in client.until(h2.events.StreamEnded) if hasattr(event, "headers")]
        check_equal(trailers[-1][b"grpc-status"], b"0", "the status of the put, after its deadline")


def damaged_bytes_do_not_harm_the_node(programs):
    draws = random.Random(1)
    inner = {"compare": [{"key": b"k", "target": "MOD"}], "failure": [{"request_put": {"key": b"k", "prev_kv": True}}]}
    request = pb.TxnRequest(success=[{"request_txn": inner}, {"request_range": {"key": b"a", "range_end": b"z"}}])
    with Cluster(programs, 1) as cluster:
        address = cluster.addresses[cluster.start_all()]
        for _ in range(1000):
            client = Connection(address)
            for _ in range(3):
                client.call(framed(request.SerializeToString()), "Txn")
            sent = bytearray(client.h2.data_to_send())
            sent[draws.randrange(24, len(sent))] ^= 1 << draws.randrange(8)
            with client.socket, contextlib.suppress(ConnectionError):
                client.socket.sendall(sent)
                client.socket.recv(1)
        check_equal(Connection(address).status(framed(KEY)), (200, 0), "a call afterwards")
        wait_until(lambda: cluster.status(0)["connections"] == 1, "the end of all other connections")


if __name__ == "__main__":
    main([wrong_calls_get_errors_and_the_connection_lives_on, the_server_keeps_deadlines_and_cancelled_calls_free_their_places,
          a_reply_waits_for_the_window_and_ends_although_the_node_stops, a_client_may_cancel_many_watches,
          a_flood_of_resets_gets_a_goaway_and_no_later_put_takes_effect, only_a_read_is_reset_with_cancel,
          a_write_in_doubt_gets_no_status_on_which_clients_repeat_it, damaged_bytes_do_not_harm_the_node], calm=True)
