#!/usr/bin/python3
"""vesperctl import from a real etcd."""

import concurrent.futures
import contextlib
import pathlib
import random
import re
import signal
import subprocess
import sys
import threading

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / name) for name in ("cluster", "compare")]

import grpc  # noqa: E402
from etcd3.etcdrpc import rpc_pb2 as pb  # noqa: E402

import nodes  # noqa: E402
from etcd_client import ALL, Client, error_of, started  # noqa: E402
from harness import PATIENCE, check, check_equal, main, run, wait_until  # noqa: E402

TRY_SECONDS = 2  # then a writer gives up a write that a dead leader has lost


def change_of(record, is_deleted=False):
    return (record.key, None) if is_deleted else (record.key, record.value, record.lease)


def contents(client, **more):
    return [change_of(each) for each in client.range(**ALL, **more).kvs]


def changes_since(client, revision):
    last, changes = client.range(b"k").header.revision, []
    watch = client.watch.Watch(iter([pb.WatchRequest(create_request={"start_revision": revision, **ALL})]), timeout=PATIENCE)
    for reply in watch:  # a reply has all events of its revisions
        changes += [change_of(each.kv, each.type == each.DELETE) for each in reply.events if each.kv.key != b"vesper-import"]
        if reply.events and reply.events[-1].kv.mod_revision == last:
            return changes


def write_until(client, stop):
    while not stop.is_set():
        key = b"%04d" % random.randrange(4000)
        with contextlib.suppress(grpc.RpcError):
            if random.random() < 0.1:
                client.kv.DeleteRange(pb.DeleteRangeRequest(key=key, range_end=b"%04d" % (int(key) + 3)), timeout=TRY_SECONDS)
            else:
                client.kv.Put(pb.PutRequest(key=key, value=random.randbytes(50)), timeout=TRY_SECONDS)


def every_change_arrives_once_and_in_order_although_members_of_both_clusters_fail(programs):
    with nodes.Etcd() as etcd, started(programs, 3) as (cluster, leader), concurrent.futures.ThreadPoolExecutor() as pool:
        nodes.start(etcd)
        old, stop = Client(etcd, 4), threading.Event()
        for first in range(0, 3000, 100):
            old.kv.Txn(pb.TxnRequest(success=[{"request_put": {"key": b"%04d" % i}} for i in range(first, first + 100)]))
        old.put(b"long", bytes(1_400_000))
        for key, lease in ((b"stays", 1), (b"ends", 2)):
            old.put(key, lease=old.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=600)).ID)
        try:
            writers = [pool.submit(write_until, old, stop) for _ in range(4)]
            process = cluster.spawn([programs.vesperctl, "import", ",".join(etcd.addresses), ",".join(cluster.addresses)],
                                    stdout=subprocess.PIPE, text=True)
            copied = int(re.fullmatch(r"copying the \d+ keys of revision (\d+)\n", process.stdout.readline())[1])
            for strike in (cluster.pause, etcd.kill):
                goal = cluster.status(1)["commit"] + 5
                wait_until(lambda: cluster.status(1)["commit"] >= goal, "the import writes")
                strike(0)
            wait_until(etcd.leader_now, "a leader of etcd")
            old.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=2), timeout=PATIENCE)
            old.kv.DeleteRange(pb.DeleteRangeRequest(key=b"1", range_end=b"2"), timeout=PATIENCE)
            check(any(line.startswith("caught up") for line in process.stdout), "it catches up")
        finally:
            stop.set()
        for each in writers:
            each.result()
        process.send_signal(signal.SIGINT)
        check(process.communicate(timeout=PATIENCE)[0].splitlines()[-1].startswith("switch now"), "it says when to switch")

        new = Client(cluster, 1)
        check(contents(new) == contents(old), "the keys differ")
        check_equal(error_of(new.range, b"k", revision=copied), "OUT_OF_RANGE mvcc: required revision has been compacted",
                    "a revision of the old cluster")
        check_equal([new.lease.LeaseTimeToLive(pb.LeaseTimeToLiveRequest(ID=i)).grantedTTL for i in (1, 2)], [600, 0], "leases")
        at_first = sorted(old.range(**ALL, revision=copied).kvs, key=lambda each: each.mod_revision)
        check(changes_since(new, cluster.status(1)["compacted"]) == [*map(change_of, at_first), *changes_since(old, copied + 1)],
              "the changes differ")


def a_target_with_keys_and_a_source_that_is_down_are_refused(programs):
    with started(programs, 1) as (source, _), started(programs, 1) as (target, _):
        def said(*addresses):
            done = run([programs.vesperctl, "import", *addresses, "--timeout", 500, "--until-quiet", 0])
            return done.returncode, done.stdout + done.stderr
        Client(source, 0).put(b"k")
        for addresses, status, words in ((("127.0.0.1:1", *target.addresses), 1, "127.0.0.1:1: it cannot be reached"),
                                         (target.addresses * 2, 1, "one cluster"),
                                         (source.addresses + target.addresses, 0, "all 1 keys"),
                                         (source.addresses + target.addresses, 1, "must be empty")):
            done = said(*addresses)
            check(done[0] == status and words in done[1], f"{addresses}: {done}")


main([every_change_arrives_once_and_in_order_although_members_of_both_clusters_fail,
      a_target_with_keys_and_a_source_that_is_down_are_refused])
