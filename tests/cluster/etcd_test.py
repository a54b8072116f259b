#!/usr/bin/python3
"""etcd's API on real clusters, with real clients: gRPC, JSON, etcdctl and vesperctl."""

import base64
import concurrent.futures
import contextlib
import json
import pathlib
import time

from etcd3.etcdrpc import rpc_pb2 as pb
from google.protobuf import json_format

from support.etcd_client import ALL, Client, error_of, started
from support.harness import ETCDCTL, Cluster, ask, check, check_equal, get, main, put, run, wait_until, with_lifetime

FORMAT_1 = pathlib.Path(__file__).resolve().parents[1] / "storage" / "fixtures" / "format-1"
START_OF_2026 = 1_767_225_600


def json_and_grpc_give_the_same_answers_of_any_size(programs):
    with started(programs, 3) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        lease = client.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=600)).ID
        written = {b"%05d\xff\0" % i: bytes(range(i % 256)) for i in range(5120)}
        puts = [{"request_put": {"key": key, "value": value}} for key, value in written.items()]
        for first in range(0, len(puts), 128):
            client.kv.Txn(pb.TxnRequest(success=puts[first:first + 128]))
        for key, value in ((b"long value", bytes(range(256)) * 6000), (b"long key" * 10_000, b"")):
            client.put(key, written.setdefault(key, value), lease=lease)
        check({each.key: each.value for each in client.range(**ALL).kvs} == written, "the range differs")

        ranges = [{"request_range": {**ALL, **options}} for options in (
            {}, {"count_only": True}, {"keys_only": True, "limit": 3, "sort_order": "DESCEND", "sort_target": "MOD"})]
        request = pb.TxnRequest(compare=[{"key": b"long value", "target": "LEASE", "lease": lease}],
                                success=[{"request_txn": {"success": ranges}}, {"request_txn": {}}, ranges[2]])
        expected = json_format.MessageToDict(client.kv.Txn(request), preserving_proto_field_name=True)
        check_equal(len(expected["responses"]), 3, "responses")
        check(ask(client.address, "POST", "/v3/kv/txn", json_format.MessageToJson(request)).json == expected, "JSON differs")
        deleted = client.kv.DeleteRange(pb.DeleteRangeRequest(prev_kv=True, **ALL))
        check({each.key: each.value for each in deleted.prev_kvs} == written, "the previous values differ")

        check_equal(error_of(client.put, b"k", bytes(3 << 19)), "INVALID_ARGUMENT request is too large", "1.5 MiB")
        for body, words in (("{}", "key is not provided"), ('{"key":"!"}', "base64"), ('{"limit":1.5}', "limit"), ("[", "JSON")):
            reply = ask(client.address, "POST", "/v3/kv/range", body)
            check((reply.status, reply.code) == (400, 3) and words in reply.json["message"], f"{body}: {reply}")


def both_apis_have_the_same_keys(programs):
    with started(programs, 1) as (cluster, leader):
        client = Client(cluster, leader)
        for value, stored in (("é\n\"", "é\n\""), ([1], "[1]"), ("", ""), ("\t" * 50_000, "\t" * 50_000)):
            cluster.put_done("k", value)
            check_equal(client.range(b"k").kvs[0].value.decode(), stored, "the bytes")
            check_equal(get(client.address, "k").json["payload"]["value"], value, "the value")
        done = run([*ETCDCTL, "--endpoints", client.address, "put", "k", "[1]"])
        check_equal(done.stdout, "OK\n", done.stderr)
        check_equal(get(client.address, "k").json["payload"]["value"], "[1]", "text of an etcd client")
        client.put(b"k", b"\xff")
        check_equal(get(client.address, "k").status, 409, "a value that is not UTF-8")


def writes_at_a_follower_take_effect_once_when_the_leader_dies(programs):
    with started(programs, 3) as (cluster, leader), concurrent.futures.ThreadPoolExecutor(8) as pool:
        client = Client(cluster, cluster.follower_of(leader))
        results = pool.map(client.put, [b"counter"] * 2000)
        wait_until(lambda: client.range(b"counter").header.revision > 200, "the first writes")
        cluster.kill(leader)
        check_equal(sorted(results), list(range(2, 2002)), "the revisions")
        check_equal(client.range(b"counter").kvs[0].version, 2000, "the version")


def without_a_majority_the_errors_tell_whether_a_write_may_take_effect(programs):
    with started(programs, 2, "--call-timeout", "2000") as (cluster, leader):
        client = Client(cluster, leader)
        cluster.put_until_done("old", 1)
        cluster.pause(1 - leader)
        check_equal(error_of(client.put, b"unknown"), "UNAVAILABLE request timed out", "a write in the log")
        wait_until(lambda: cluster.status(leader)["role"] != "leader", "the leader steps down")
        waiting = client.kv.Put.future(pb.PutRequest(key=b"rejected"))
        error_of(client.kv.Put, pb.PutRequest(key=b"cancelled"), timeout=0.1)
        check_equal(error_of(client.kv.Range, pb.RangeRequest(key=b"old"), metadata=[("hasleader", "true")]),
                    "UNAVAILABLE no leader", "a client that does not wait")
        check(not waiting.done(), "it is answered before an earlier call that waits")
        check_equal(error_of(waiting.result), "UNAVAILABLE no leader", "a write that was never sent")
        check_equal(client.range(b"old", serializable=True).count, 1, "a serializable read")
        cluster.resume(1 - leader)
        cluster.put_until_done("new", 1)
        check_equal(client.range(b"rejected").count + client.range(b"cancelled").count, 0, "writes without effect")


def a_full_store_takes_writes_again_after_a_delete_and_history_is_bounded(programs):
    with started(programs, 3, "--max-store-size", "1", "--history-size", "1") as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        for _ in range(10):
            last = client.put(b"a", bytes(600_000))
        wait_until(lambda: cluster.status(leader)["history_size"] <= 1 << 20, "a compaction by size")
        check_equal(error_of(client.put, b"b", bytes(600_000)), "RESOURCE_EXHAUSTED mvcc: database space exceeded", "gRPC")
        check_equal(put(cluster.addresses[cluster.wait_leader()], "b", "x" * 600_000).status, 507, "/request")
        client.kv.DeleteRange(pb.DeleteRangeRequest(key=b"a"))
        client.put(b"b", bytes(600_000))
        for node in range(3):
            cluster.kill(node)
        leader = cluster.start_all("--history-time", "1")
        client = Client(cluster, leader)
        client.put(b"b")
        wait_until(lambda: cluster.status(leader)["history_size"] == 0, "a compaction by time")
        check_equal(error_of(client.range, b"a", revision=last), "OUT_OF_RANGE mvcc: required revision has been compacted", "old")


@with_lifetime(3)
def a_lease_expires_under_a_new_leader(programs, seconds):
    with started(programs, 3) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        client.put(b"longer", lease=client.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=600)).ID)
        lease = client.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=seconds)).ID
        last = max(client.put(key, lease=lease) for key in (b"a", b"b"))
        cluster.kill(leader)
        wait_until(lambda: client.range(b"a").count == 0, "the end of the lease")
        check_equal([each.key for each in client.range(**ALL).kvs], [b"longer"], "the keys that are left")
        check_equal(client.range(**ALL).header.revision, last + 1, "one revision for both keys")


@contextlib.contextmanager
def restored(programs, backup):
    with Cluster(programs, 1) as cluster:
        done = run([programs.vesperctl, "restore", backup, f"{cluster.dir}/new", "--nodes", 1, "--segment-size", 1])
        check_equal(done.returncode, 0, done.stderr)
        cluster.start(0, data_dir=f"{cluster.dir}/new/n0")
        yield Client(cluster, cluster.wait_leader())


def history_survives_a_restart_and_a_replay_and_a_restore_ends_it(programs):
    with started(programs, 1, "--record", "recording") as (cluster, node):
        client = Client(cluster, node)
        lease = client.lease.LeaseGrant(pb.LeaseGrantRequest(TTL=600)).ID
        first, last = client.put(b"k", b"1"), client.put(b"k", b"2", lease=lease)
        record = client.range(b"k").kvs[0]
        check_equal(run([programs.vesperctl, "backup", client.address, f"{cluster.dir}/backup"]).returncode, 0, "backup")
        cluster.terminate(node)
        done = run([programs.vesper_sim, "replay", f"{cluster.dir}/recording", "--trace"], errors="replace")
        check(done.returncode == 0 and "put 'k' '2'" in done.stdout, done.stdout[-500:] + done.stderr)
        check_equal(Client(cluster, cluster.start_all()).range(b"k", revision=first).kvs[0].value, b"1", "the old value")
        began = time.time() - START_OF_2026
        with restored(programs, f"{cluster.dir}/backup") as new:
            check_equal(new.range(b"k").kvs[0], record, "the record")
            check(began * 10**5 < new.put(b"other") <= (time.time() - START_OF_2026) * 10**5 + 1,
                  "the next revision is the leader's time")
            check("compacted" in error_of(new.range, b"k", revision=last + 1), "a revision of the old cluster")
            new.lease.LeaseRevoke(pb.LeaseRevokeRequest(ID=lease))
            check_equal(new.range(b"k").count, 0, "the key of the lease")


def a_backup_of_format_1_is_restored(programs):
    with restored(programs, FORMAT_1 / "backup") as client:
        check_equal({each.key: each.value for each in client.range(**ALL).kvs}, {b"text": b'a "b"', b"list": b"[1, 2]"}, "keys")
        check_equal(get(client.address, "list").json["payload"]["value"], [1, 2], "a JSON value")


def vesperctl_reads_ranges_deletes_and_runs_transactions(programs):
    with started(programs, 1) as (cluster, node):
        def ctl(command, *words, **options):
            done = run([programs.vesperctl, command, cluster.addresses[node], *words], **options)
            return done.returncode, done.stdout.splitlines()
        create = ["--if", "version(a/1) = 0", "--then", 'put a/1 "x y"', "--then", "put a/2 z", "--else", "get a/1"]
        check_equal(ctl("txn", *create), (0, ["SUCCESS", "OK", "OK"]), "txn")
        check_equal(ctl("txn", *create), (1, ["FAILURE", "a/1", "x y"]), "txn again")
        check_equal(ctl("txn", input='value("a/1") = "x y"\n\nput b 1\n\n\n'), (0, ["SUCCESS", "OK"]), "the input")
        check_equal(ctl("txn", "--then", "put a"), (2, []), "a wrong operation")
        check_equal(ctl("txn", "--else", "get a"), (2, []), "a branch that cannot run")
        check_equal(ctl("txn", "--then", "put a 1 --lease=77"), (3, []), "a refusal is no false condition")
        check_equal(ctl("get", "a/", "--prefix"), (0, ["a/1", "x y", "a/2", "z"]), "a prefix")
        check_equal(ctl("get", "--prefix", "", "--count-only"), (0, ["3"]), "all keys")
        check_equal(base64.b64decode(json.loads(ctl("get", "b", "--json")[1][0])["kvs"][0]["value"]), b"1", "JSON")
        check_equal(ctl("del", "a/", "--prefix"), (0, ["2"]), "del")
        check_equal(ctl("get", "a/2", "--rev", 2), (0, ["a/2", "z"]), "an old revision")
        check_equal(ctl("compact", 4), (0, ["compacted revision 4"]), "compact")
        check_equal(ctl("get", "a/2", "--rev", 2), (1, []), "a compacted revision")


main([json_and_grpc_give_the_same_answers_of_any_size, both_apis_have_the_same_keys,
      writes_at_a_follower_take_effect_once_when_the_leader_dies,
      without_a_majority_the_errors_tell_whether_a_write_may_take_effect,
      a_full_store_takes_writes_again_after_a_delete_and_history_is_bounded, a_lease_expires_under_a_new_leader,
      history_survives_a_restart_and_a_replay_and_a_restore_ends_it, a_backup_of_format_1_is_restored,
      vesperctl_reads_ranges_deletes_and_runs_transactions], calm=True)
