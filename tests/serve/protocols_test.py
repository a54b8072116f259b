#!/usr/bin/env python3
"""What clients see on the ports of `vesper-sim serve`. Each run is also replayed from its recording."""

import base64
import contextlib
import json
import os
import pathlib
import queue
import re
import signal
import socket
import subprocess
import tempfile
import types

import grpc
import websocket

from support.etcd_client import Client, error_of, pb
from support.harness import (PATIENCE, ask, check, check_equal, dying_with_parent, get, main, put, run,
                             wait_until)

PING = b"\0\0\x08\x06\0\0\0\0\0" + b"are you?"
PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\x04\0\0\0\0\0"


@contextlib.contextmanager
def served(programs, scenario="", *options, status=0):
    """Runs `vesper-sim serve`, and yields an object with the members' `addresses`. After the `with` block, checks the
    replay, and adds the run's `output` and `recording` to that object."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "s.toml").write_text(f'version = 1\nname = "s"\n{scenario}\n[cluster]\nnodes = 3\n')
        command = dying_with_parent([programs.vesper_sim, "serve", "s.toml", "--record", "run", *options])
        with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
            try:
                line = next(line for line in process.stdout if line.startswith("ETCD_ENDPOINTS="))
                cluster = types.SimpleNamespace(addresses=line.strip().split("=")[1].split(","))
                yield cluster
            finally:
                process.send_signal(signal.SIGTERM)
                output = process.stdout.read()
        check_equal(process.returncode, status, output)
        check_equal((folder / "run").stat().st_mode & 0o777, 0o600, "the mode of the recording")
        replayed = run([programs.vesper_sim, "replay", "run", "--html", "run.html"], cwd=folder)
        check(re.findall(r"hash=\w+", output)[0] in replayed.stdout, f"{output} is replayed as {replayed}")
        check((folder / "run.html").stat().st_size > 0, "the picture")
        cluster.output, cluster.recording = output, (folder / "run").read_bytes()


def steps(*actions):
    """Returns scenario steps that apply `actions` to n2. Each step waits until a key named after its action exists."""
    return "step = [" + ", ".join(f'{{when = "version({do}) == 1", do = "{do}", node = "n2"}}' for do in actions) + "]"


def b64(text):
    return base64.b64encode(text.encode()).decode()


def connect(address):
    return socket.create_connection(("127.0.0.1", int(address.rsplit(":")[-1])), PATIENCE)


def listens(address):
    with contextlib.suppress(ConnectionError), connect(address):
        return True
    return False


def watching(client, key):
    requests = queue.Queue()
    requests.put(pb.WatchRequest(create_request=pb.WatchCreateRequest(key=key)))
    replies = client.watch.Watch(iter(requests.get, None), timeout=PATIENCE)
    check(next(replies).created, "the watcher")
    return replies


def answers_ping(link):
    link.sendall(PING)
    link.settimeout(0.5)
    with contextlib.suppress(TimeoutError):
        return any(PING[-8:] in part for part in iter(lambda: link.recv(4096), b""))
    return False


def all_protocols_reach_one_store(programs):
    with served(programs) as cluster:
        leader, follower, _ = cluster.addresses
        check_equal(json.loads(ask(follower, "GET", "/health").body)["health"], "true", "the first call")
        check("etcdserver" in ask(follower, "GET", "/version").body, "/version")
        client = Client(cluster, 2)
        listed = client.members.MemberList(pb.MemberListRequest()).members
        check_equal([each.clientURLs[0] for each in listed], cluster.addresses, "the members")
        check(leader in put(follower, "k", "v").body, "a redirect names the real port")
        watch = websocket.create_connection(follower.replace("http", "ws") + "/v3/watch", PATIENCE)
        watch.send(json.dumps({"create_request": {"key": b64("k")}}))
        check(json.loads(watch.recv())["result"]["created"], "the watcher")
        for _ in range(2):  # a real client may put the same value again, which simulated clients never do
            check_equal(put(leader, "k", "v").body, '{"code":"success"}', "a put")
        check_equal(json.loads(watch.recv())["result"]["events"][0]["kv"]["value"], b64("v"), "the event")
        ask(follower, "POST", "/v3/kv/put", {"key": b64("k"), "value": b64("json")})
        check_equal(client.range(b"k").kvs[0].version, 3, "over gRPC")
        check('"json"' in get(leader, "k").body, "over /request")
        check("simulated member" in ask(leader, "GET", "/metrics").body, "a path of the real process")
        check_equal(ask(leader, "GET", "/version", headers={"Origin": "null"}).status, 403, "a foreign page")


def vesperctl_reaches_the_simulated_cluster_and_no_other(programs):
    with served(programs) as other, tempfile.TemporaryDirectory() as folder:
        Client(other, 0).put(b"app/kept")
        script = '"$0" put app/new 1 && "$0" get app/ --prefix && "$0" del app/ --prefix'
        done = run([programs.vesper_sim, "serve", "--no-faults", "--", "sh", "-c", script, programs.vesperctl],
                   cwd=folder, env=os.environ | {"VESPER_ENDPOINTS": other.addresses[0], "VESPERCTL_CACERT": "none"})
        check(done.returncode == 0 and "app/new" in done.stdout and "app/kept" not in done.stdout, done)
        check_equal(Client(other, 0).range(b"app/kept").header.revision, 2, "the revision of the other cluster")


def a_late_reader_gets_all_long_events(programs):
    with served(programs) as cluster:
        client, values = Client(cluster, 0), [bytes([i]) * 1_000_000 for i in range(8)]
        replies, seen = watching(Client(cluster, 1), b"k"), []
        for value in values:
            client.put(b"k", value)
        while len(seen) < len(values):
            seen += [event.kv.value for event in next(replies).events]
        check(seen == values and client.range(b"k").kvs[0].value == values[-1], "the values")
        check_equal(error_of(client.put, b"k", bytes(1_600_000)), "INVALID_ARGUMENT request is too large", "the limit")


def a_member_that_is_down_refuses_and_keeps_its_port(programs):
    for action in ("crash", "stop"):
        with served(programs, steps(action, "restart")) as cluster:
            client, address = Client(cluster, 0), cluster.addresses[2]
            idle, replies = connect(address), watching(Client(cluster, 2), b"k")
            client.put(action.encode())
            check(error_of(next, replies).startswith("UNAVAILABLE"), "the watch ends")
            check_equal((idle.recv(1), listens(address)), (b"", False), "the sockets")
            client.put(b"restart")
            wait_until(lambda: listens(address), "it listens again")
            check_equal(Client(cluster, 2).range(b"restart").count, 1, "it serves again")


def silence_includes_pings(programs):
    fault = '\nfault = [{on_call = {method = "Put", key = "lost"}, do = "silence", for = "600s"}]'
    with served(programs, steps("pause", "resume") + fault) as cluster:
        client, link = Client(cluster, 0), connect(cluster.addresses[2])
        link.sendall(PREFACE)
        wait_until(lambda: answers_ping(link), "a ping is answered")
        client.put(b"pause")
        wait_until(lambda: not answers_ping(link), "a paused member is silent")
        client.put(b"resume")
        wait_until(lambda: answers_ping(link), "it answers again")
        options = [("grpc.keepalive_time_ms", 500), ("grpc.keepalive_timeout_ms", 500),
                   ("grpc.http2.max_pings_without_data", 0)]
        call = grpc.insecure_channel(client.address[7:], options).unary_unary("/etcdserverpb.KV/Put")
        error = error_of(call, pb.PutRequest(key=b"lost").SerializeToString(), timeout=PATIENCE)
        check(error.startswith("UNAVAILABLE"), f"the client's pings find a silent connection: {error}")
        check_equal(client.range(b"lost").count, 0, "another connection to that member")


def a_lost_reply_closes_the_socket_and_expectations_see_the_retry(programs):
    fault = 'fault = [{on_call = {method = "Put"}, do = "lose_reply"}]\n'
    for final, status in (('that = "version(k) == 1"', 1), ('that = "version(k) == 2 and count(k) == 3"', 0),
                          ("value = {k = '7'}", 0), ("value = {k = '8'}", 1)):
        with served(programs, f"{fault}[final]\n{final}", status=status) as cluster:
            check(error_of(Client(cluster, 1).put, b"k").startswith("UNAVAILABLE"), "the connection breaks")
            for key in (b"k", b"k2", b"k3", b"l"):
                Client(cluster, 1).put(key, b"7")


def a_program_may_change_the_members(programs):
    with served(programs, steps("crash", "restart")) as cluster:
        client = Client(cluster, 1)
        added = client.members.MemberAdd(pb.MemberAddRequest(peerURLs=["http://127.0.0.1:1"])).member
        lease = client.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=600)).ID
        for key in (b"crash", b"restart"):
            client.put(key, lease=lease)
        wait_until(lambda: listens(cluster.addresses[2]), "it listens again")
        Client(cluster, 2).range(b"restart")
        for member in (added.ID, 3):
            client.members.MemberRemove(pb.MemberRemoveRequest(ID=member))
        check_equal(len(client.members.MemberList(pb.MemberListRequest()).members), 2, "the members")


def drawn_faults_are_replayed(programs):
    outputs = ""
    for seed in range(1, 9):
        with served(programs, "", "--seed", str(seed)) as cluster:
            for i in range(6):
                with contextlib.suppress(OSError):
                    ask(cluster.addresses[i % 3], "POST", "/v3/kv/put", {"key": b64("k")}, timeout=0.3)
        outputs += cluster.output
    check(" Put on k" in outputs, f"no fault hit a call: {outputs}")


def a_bad_recording_is_refused(programs):
    with served(programs) as cluster:
        Client(cluster, 0).put(b"k", b"secret")
    whole, records, at = cluster.recording, [], 12
    while at < len(whole):
        records.append(whole[at:at + 8 + int.from_bytes(whole[at:at + 4], "little")])
        at += len(records[-1])
    cases = [(whole[:size], 2, "is cut off") for size in (8, 12, 30, -len(records[-1]), -1)]
    cases += [(whole.replace(b"secret", b"Secret"), 2, "is damaged at offset"), (whole + b"\0", 2, "is damaged"),
              (whole[:8] + b"\x63" + whole[9:], 2, "format version 99"),
              (whole[:8] + b"\x02" + whole[9:], 2, "format version 2,"),
              (whole[:12] + b"".join(each for each in records if b"secret" not in each), 1, "the replay has the hash")]
    for content, status, words in cases:
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(content)
            done = run([programs.vesper_sim, "replay", file.name])
        check(done.returncode == status and words in done.stdout + done.stderr, f"{words}: {done}")


if __name__ == "__main__":
    main([all_protocols_reach_one_store, vesperctl_reaches_the_simulated_cluster_and_no_other,
          a_late_reader_gets_all_long_events,
          a_member_that_is_down_refuses_and_keeps_its_port, silence_includes_pings,
          a_lost_reply_closes_the_socket_and_expectations_see_the_retry, a_program_may_change_the_members,
          drawn_faults_are_replayed, a_bad_recording_is_refused])
