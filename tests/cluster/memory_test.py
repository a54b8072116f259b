#!/usr/bin/python3
"""Nodes with little memory. tests/compare/memory runs them under a real cap, and for longer."""

import base64
import concurrent.futures
import contextlib
import copy
import http.client
import json
import pathlib
import random
import re
import shlex

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb

from support import members
from support.etcd_client import ALL, Client, error_of, started
from support.harness import PATIENCE, Cluster, ask, check, check_equal, has_jemalloc, main, run, wait_until
from support.stalled import Stalled

MIB = 1 << 20
SMALL = ("--memory-limit", "64")  # keys get 8 MiB
WATCH_ALL = pb.WatchRequest(create_request={**ALL, "prev_kv": True}).SerializeToString()


def fill(client, count, size):
    values = [random.randbytes(size + number) for number in range(count)]
    for number, value in enumerate(values):
        client.put(b"%03d" % number, value)
    return values


def accounts(cluster, node):
    return cluster.status(node)["memory"]["accounts"]


def the_limit_comes_from_the_option_or_from_the_system(programs):
    with Cluster(programs, 1) as cluster:
        for text, limit in (("100", 100 * MIB), ("0.25 GiB", 256 * MIB), ("200MB", 200_000_000), ("128Mi", 128 * MIB)):
            check_equal(cluster.status(cluster.start_all("--memory-limit", text))["memory"]["limit"], limit, text)
            cluster.kill(0)
        check(cluster.status(cluster.start_all("--memory-limit", "30TiB"))["memory"]["limit"] < 30 << 40,
              "the machine's")
        for text, words in (("much", "not a size"), ("0", "not in the range"), ("536870912", "default unit is MiB"),
                            ("8", "at least 64")):
            result = run([programs.vesperd, 0, cluster.ip_list, "--memory-limit", text], cwd=cluster.dir)
            check(result.returncode == 2 and words in result.stderr, f"{text}: {result.stderr}")


def the_smallest_voter_limits_the_store_and_a_delete_makes_room(programs):
    with Cluster(programs, 3) as cluster:
        for node in range(3):
            cluster.start(node, *(SMALL if node == 2 else ()))
        cluster.wait_settled()
        wait_until(lambda: all(cluster.status(node)["store_limit"] == 8 * MIB for node in range(3)), "one limit")
        client = Client(cluster, 0)
        fill(client, 8, 1_000_000)
        check("database space exceeded" in error_of(client.put, b"more", bytes(1_000_000)), "growth is refused")
        values = fill(client, 8, 1_000_000)
        check([each.value for each in Client(cluster, 2).range(**ALL).kvs] == values, "overwrites and lists go on")
        wait_until(lambda: accounts(cluster, 0)["history"] < 2 * MIB, "the history is compacted")
        said = run([programs.vesperctl, "doctor", client.address]).stdout
        check("give n2 more memory" in said and "keys 7, history" in said, said)
        check('vesper_memory_bytes{account="keys"} 8000820\n' in ask(client.address, "GET", "/metrics").body, "metrics")
        client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"000"))
        client.put(b"more", bytes(1_000_000))
        members.remove(cluster, 2)
        wait_until(lambda: cluster.status(0)["store_limit"] > 8 * MIB, "the limit leaves with its member")


def a_learner_without_room_for_the_history_says_so(programs):
    with Cluster(programs, 1, spare=1) as cluster:
        client = Client(cluster, cluster.start_all())
        learner = cluster.start(members.add(cluster, start=False), *SMALL)
        members.caught_up(cluster, 1)
        for _ in range(55):
            client.put(b"key", bytes(1_000_000))
        check(learner.wait(PATIENCE) == 1 and "--memory-limit" in cluster.log(1).splitlines()[-1], cluster.log(1))


def make_snapshot(cluster, node):
    index = cluster.status(node)["applied"]
    wait_until(lambda: ask(cluster.addresses[node], "POST", "/snapshot", b"").code == "success", "a snapshot begins")
    wait_until(lambda: cluster.status(node)["snapshot"] >= index, "the snapshot is made")


def limit_asked_for(cluster, node):
    check_equal(cluster.start(node, *SMALL).wait(PATIENCE), 1, "the exit status")
    return re.findall(r"(\d+) MiB, and its limit is 64 MiB", cluster.log(node))[-1]


def data_that_does_not_fit_is_refused_and_stays_unchanged(programs):
    with Cluster(programs, 1) as cluster:
        def files():
            return {path: hash(path.read_bytes()) for path in pathlib.Path(cluster.data_dir(0)).iterdir()}
        fill(Client(cluster, cluster.start_all()), 52, 1_000_000)
        for place in ("log", "snapshot"):
            if place == "snapshot":
                make_snapshot(cluster, 0)
            cluster.kill(0)
            before = files()
            limit = limit_asked_for(cluster, 0)
            check_equal(files(), before, f"the files, with the data in the {place}")
            cluster.start_all("--memory-limit", limit)
            wait_until(lambda: cluster.status(0)["keys"] == 52, "the limit that it asked for is enough")


def a_follower_refuses_a_snapshot_until_it_fits(programs):
    with Cluster(programs, 1, spare=1) as cluster:
        client = Client(cluster, cluster.start_all("--trailing-entries", "0"))
        fill(client, 3, 1_000_000)
        make_snapshot(cluster, 0)
        cluster.start(members.add(cluster, start=False))
        members.caught_up(cluster, 1)
        # Until n1 has acknowledged every entry after its first snapshot, the leader keeps the log for n1.
        wait_until(lambda: len({line["match"] for line in ask(cluster.addresses[0], "GET", "/members").json["members"]})
                   == 1, "n1 has acknowledged the whole log")
        cluster.kill(1)
        own = cluster.files(1, ".snap")
        values = fill(client, 52, 1_000_000)
        make_snapshot(cluster, 0)
        limit = limit_asked_for(cluster, 1)
        check_equal(cluster.files(1, (".snap", "incoming.tmp")), own, "its snapshots")
        cluster.start(1, "--memory-limit", limit)
        members.caught_up(cluster, 1)
        check(Client(cluster, 1).range(key=b"051").kvs[0].value == values[51], "it has replaced its store")


def stalled_watchers_keep_only_their_positions(programs):
    with started(programs, 1, *SMALL) as (cluster, node):
        client = Client(cluster, node)
        values = fill(client, 100, 20_000)
        stalled = Stalled(client.address, "Watch/Watch", WATCH_ALL, 100)
        connection = http.client.HTTPConnection(client.address.removeprefix("http://"), timeout=PATIENCE)
        connection.request("POST", "/v3/watch",
                           '{"create_request": {"key": "AA==", "range_end": "AA==", "prev_kv": true}}')
        lines = connection.getresponse()
        client.kv.DeleteRange(pb.DeleteRangeRequest(**ALL))
        while min(map(len, stalled.data.values())) < 1000:
            stalled.receive()
        held = accounts(cluster, node)
        check(held["watchers"] + held["replies"] < MIB, f"200 MB of events wait: {held}")
        events = [json.loads(lines.readline()) for _ in range(2)][1]["result"]["events"]
        check([base64.b64decode(each["prev_kv"]["value"]) for each in events] == values, "all events, in JSON")
        events = [pb.WatchResponse.FromString(stalled.read(1)) for _ in range(2)][1].events
        check([each.prev_kv.value for each in events] == values, "a client that reads on gets all events")
        client.kv.Compact(pb.CompactionRequest(revision=client.put(b"last")))
        wait_until(lambda: accounts(cluster, node)["history"] == 0, "the values are freed")
        check(stalled.read(3) and stalled.read(3) is None, "a message whose events are gone ends its stream")


def a_stalled_list_does_not_keep_compacted_values(programs):
    with started(programs, 1, *SMALL) as (cluster, node):
        client = Client(cluster, node)
        fill(client, 8, 1_000_000)
        stalled = Stalled(client.address, "KV/Range", pb.RangeRequest(**ALL).SerializeToString(), 100)
        check_equal(len(client.range(**ALL).kvs), 8, "a list beside stalled ones")
        fill(client, 8, 1_000_000)
        wait_until(lambda: accounts(cluster, node)["history"] < 2 * MIB, "the old values are compacted")
        wait_until(lambda: accounts(cluster, node)["replies"] < MIB, "the lists are dropped")
        check_equal(stalled.read(1), None, "the rest of a dropped list")


def read_beside_overwrites(client, reader):
    """Returns the next message of `reader`, read slowly while `client` overwrites the store's 8 MB three times."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        message = pool.submit(reader.read, 1, pause=0.05)
        for _ in range(3):
            fill(client, 80, 100_000)
        check(message.result(), "the reader is dropped")
        return message.result()


def writes_wait_for_a_steady_list_and_for_the_values_of_a_delete(programs):
    with started(programs, 1, *SMALL) as (cluster, node):
        client = Client(cluster, node)
        for method, request, records in (
                ("KV/Range", pb.RangeRequest(**ALL), lambda got: pb.RangeResponse.FromString(got).kvs),
                ("KV/DeleteRange", pb.DeleteRangeRequest(**ALL, prev_kv=True),
                 lambda got: pb.DeleteRangeResponse.FromString(got).prev_kvs)):
            values = fill(client, 80, 100_000)
            reply = read_beside_overwrites(client, Stalled(client.address, method, request.SerializeToString()))
            check([each.value for each in records(reply)] == values, method)


def a_steady_watcher_at_a_follower_gets_all_of_a_large_delete(programs):
    with started(programs, 3, *SMALL) as (cluster, leader):
        client, follower = Client(cluster, leader), Client(cluster, (leader + 1) % 3)
        values = fill(client, 80, 100_000)
        follower.range(b"079")
        watcher = Stalled(follower.address, "Watch/Watch", WATCH_ALL)
        watcher.read(1)
        client.kv.DeleteRange(pb.DeleteRangeRequest(**ALL))
        events = list(pb.WatchResponse.FromString(read_beside_overwrites(client, watcher)).events)
        check([each.prev_kv.value for each in events] == values, "the deleted values")
        while len(events) < 4 * 80:
            reply = pb.WatchResponse.FromString(watcher.read(1))
            check(not reply.canceled, "the later events are compacted")
            events += reply.events


def waiting_replies_keep_no_copy_of_a_long_key(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        client.put(b"k" * 1_000_000)
        stalled = Stalled(client.address, "KV/Range", pb.RangeRequest(**ALL).SerializeToString(), 50)
        check_equal(len(client.range(**ALL).kvs), 1, "a read beside stalled ones")
        check(accounts(cluster, node)["replies"] < 70 * MIB, accounts(cluster, node))
        check(stalled.read(1), "a client that reads on gets its reply")


def fragmentation_lowers_the_limit(programs):
    if not has_jemalloc(programs):
        return print("left out: a sanitizer's allocator reports no fragmentation")
    with started(programs, 1, "--memory-limit", "256", "--history-size", "1") as (cluster, node):
        client = Client(cluster, node)
        keys = [b"%05d" % number for number in range(50_001)]
        for first in range(0, 50_000, 100):
            puts = [{"request_put": {"key": key, "value": bytes(1000)}} for key in keys[first:first + 100]]
            client.kv.Txn(pb.TxnRequest(success=puts))
        for first in range(0, 50_000, 1000):
            ranges = [{"key": keys[at + 1], "range_end": keys[at + 8]} for at in range(first, first + 1000, 8)]
            client.kv.Txn(pb.TxnRequest(success=[{"request_delete_range": each} for each in ranges]))
        client.kv.Compact(pb.CompactionRequest(revision=cluster.status(node)["revision"]))
        wait_until(lambda: cluster.status(node)["store_limit"] < 80 * MIB, "the gaps count")
        client.kv.DeleteRange(pb.DeleteRangeRequest(**ALL))
        client.kv.Compact(pb.CompactionRequest(revision=cluster.status(node)["revision"]))
        wait_until(lambda: client.put(b"k") and cluster.status(node)["store_limit"] == 80 * MIB, "the room returns")


@contextlib.contextmanager
def under_ulimit(programs, resource, mib):
    """Yields a cluster of one node, not yet started, that will run with the ulimit `resource` set to `mib` MiB."""
    with Cluster(copy.copy(programs), 1) as cluster:
        cluster.programs.vesperd = script = pathlib.Path(cluster.dir, "vesperd")
        limited = ["prlimit", "--core=0", f"--{resource}={mib * MIB}", programs.vesperd]
        script.write_text(f'#!/bin/sh\nexec {shlex.join(limited)} "$@"\n')
        script.chmod(0o700)
        yield cluster


def a_node_restarts_after_a_snapshot_under_a_ulimit(programs):
    """In such a restart, the event loop's thread frees log entries before it has allocated anything. That order must
    not deadlock jemalloc (see apps/vesperd/allocator.cc)."""
    if not has_jemalloc(programs):
        return print("left out: a sanitizer needs more addresses")
    for resource, source in ("data", "ulimit -d"), ("as", "ulimit -v"):
        with under_ulimit(programs, resource, 2048) as cluster:
            values = fill(Client(cluster, cluster.start_all("--trailing-entries", "5")), 40, 50_000)
            check(f"as {source} allows" in cluster.log(0), "the source of the limit")
            make_snapshot(cluster, 0)
            for _ in range(2):
                check_equal(cluster.terminate(0), 0, "the exit status")
                client = Client(cluster, cluster.start_all("--trailing-entries", "5"))
                check([each.value for each in client.range(**ALL).kvs] == values, "the values")


def a_small_ulimit_gets_a_warning(programs):
    if not has_jemalloc(programs):
        return print("left out: a sanitizer needs more addresses")
    for mib in (100, 128):
        with under_ulimit(programs, "data", mib) as cluster:
            cluster.start_all()
            cluster.terminate(0)
            check_equal(re.findall(r"raise it by (\d+) MiB", cluster.log(0)), ["28"] if mib == 100 else [], "warnings")


def fill_until_refused(client, size, keys):
    """Appends the new keys to `keys`."""
    while True:
        batch = [b"%07d %06d" % (size, len(keys) + number) for number in range(min(100, 1_000_000 // size))]
        puts = [{"request_put": {"key": key, "value": bytes(size)}} for key in batch]
        try:
            client.kv.Txn(pb.TxnRequest(success=puts), timeout=PATIENCE)
        except grpc.RpcError as error:
            check("database space exceeded" in error.details(), error.details())
            return
        keys += batch


def fill_to_limit(cluster, client, size):
    """Returns the new keys. The store's size limit depends on the heap's fragmentation, so the limit may rise just
    after a refusal."""
    keys = []

    def is_full():
        fill_until_refused(client, size, keys)
        status = cluster.status(0)
        return status["store_limit"] - status["store_size"] < MIB
    wait_until(is_full, "writes are refused only at the limit")
    return keys


def gaps_that_longer_values_cannot_use_do_not_exhaust_a_ulimit(programs):
    if not has_jemalloc(programs):
        return print("left out: a sanitizer needs more addresses")
    for resource, mib in ("data", 256), ("as", 256 + 32):
        with under_ulimit(programs, resource, mib) as cluster:
            client = Client(cluster, cluster.start_all())
            for size in (15_000, 60_000, 250_000, 1_000_000):
                keys = fill_to_limit(cluster, client, size)
                # The two largest sizes may find no room. Depending on the heap's layout, fragmentation may by then have
                # lowered the store's limit by as much as the deletes have freed.
                check(keys or size > 60_000, f"the deletes have made no room for values of {size} bytes")
                for first in range(0, len(keys), 4):
                    client.kv.DeleteRange(pb.DeleteRangeRequest(key=keys[first] + b"\0",
                                                                range_end=keys[first:first + 4][-1] + b"\0"))
                if keys:
                    client.kv.Compact(pb.CompactionRequest(revision=client.put(keys[0], b"")))
            client.kv.DeleteRange(pb.DeleteRangeRequest(**ALL))
            client.kv.Compact(pb.CompactionRequest(revision=client.put(b"k")))
            wait_until(lambda: client.put(b"k") and cluster.status(0)["store_limit"] == 80 * MIB, "the room returns")


main([the_limit_comes_from_the_option_or_from_the_system, the_smallest_voter_limits_the_store_and_a_delete_makes_room,
      a_learner_without_room_for_the_history_says_so, data_that_does_not_fit_is_refused_and_stays_unchanged,
      a_follower_refuses_a_snapshot_until_it_fits, waiting_replies_keep_no_copy_of_a_long_key,
      fragmentation_lowers_the_limit, a_node_restarts_after_a_snapshot_under_a_ulimit,
      gaps_that_longer_values_cannot_use_do_not_exhaust_a_ulimit, a_small_ulimit_gets_a_warning,
      writes_wait_for_a_steady_list_and_for_the_values_of_a_delete,
      a_steady_watcher_at_a_follower_gets_all_of_a_large_delete,
      stalled_watchers_keep_only_their_positions, a_stalled_list_does_not_keep_compacted_values], calm=True)
