#!/usr/bin/python3
"""Watches, keep-alives, locks and elections on real clusters. The simulator checks what the node decides; these tests
check what lies between it and the client."""

import base64
import concurrent.futures
import http.client
import json
import pathlib
import queue
import subprocess

from etcd3.etcdrpc import rpc_pb2 as pb

from support.etcd_client import ALL, Client, error_of, started
from support.harness import PATIENCE, ask, check, check_equal, main, run, wait_until, with_lifetime

PROGRESS = pb.WatchRequest.FromString(b"\x1a\x00")  # the stubs are too old to know it


def create(**fields):
    return pb.WatchRequest(create_request=fields)


def b64(text):
    return base64.b64encode(text.encode()).decode()


def post(client, path, **fields):
    return ask(client.address, "POST", "/v3/" + path, json.dumps(fields)).json


def open_json(client, path, *requests):
    connection = http.client.HTTPConnection(client.address.removeprefix("http://"), timeout=PATIENCE)
    connection.request("POST", "/v3/" + path, "\n".join(map(json.dumps, requests)))
    return connection


def a_watcher_gets_history_and_large_revisions_and_then_the_progress(programs):
    with started(programs, 3, "--call-timeout", "7000") as (cluster, leader):  # also the time until a notice
        client = Client(cluster, cluster.follower_of(leader))
        keys = [b"%05d" % i for i in range(6400)]
        for first in range(0, len(keys), 128):
            client.kv.Txn(pb.TxnRequest(success=[{"request_put": {"key": key, "value": key * 50}}
                                                 for key in keys[first:first + 128]]))
        last = client.kv.DeleteRange(pb.DeleteRangeRequest(**ALL)).header.revision
        replies = client.watch.Watch(iter([create(start_revision=1, prev_kv=True, **ALL), PROGRESS]), timeout=PATIENCE)
        check(next(replies).created, "created")
        events = []
        while (reply := next(replies)).watch_id != -1:
            check_equal(reply.header.revision, reply.events[-1].kv.mod_revision, "the revision of a header")
            events += [(each.type, each.kv.key, each.prev_kv.value) for each in reply.events]
        check(events == [(0, key, b"") for key in keys] + [(1, key, key * 50) for key in keys], "the events differ")
        check_equal(reply.header.revision, last, "the progress")

        wanted = {"key": b64("0"), "range_end": b64("1"), "start_revision": 1, "filters": ["NOPUT"], "progress_notify": True}
        lines = open_json(client, "watch", {"create_request": wanted}, {"create_request": {**wanted, "key": b64("2")}}).getresponse()
        _, refused, deleted, notice = (json.loads(lines.readline())["result"] for _ in range(4))
        check_equal(refused["cancel_reason"], "mvcc: watcher range is empty", "an empty range")
        check([base64.b64decode(each["kv"]["key"]) for each in deleted["events"]] == keys, "one revision is one message")
        check_equal((list(notice), notice["header"]["revision"]), (["header"], str(last)), "a notice")


def a_client_that_does_not_read_delays_nobody_and_learns_of_the_compaction(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        slow = open_json(client, "watch", {"create_request": {"key": b64("k")}}).getresponse()
        fast = client.watch.Watch(iter([create(key=b"k")]), timeout=PATIENCE)
        next(fast)
        for _ in range(40):
            check_equal(last := client.put(b"k", bytes(500_000)), next(fast).events[0].kv.mod_revision, "the fast watcher")
        client.kv.Compact(pb.CompactionRequest(revision=last))
        wait_until(lambda: cluster.status(node)["memory"]["accounts"]["history"] == 0, "the watcher has stalled")
        revisions = []
        while "canceled" not in (result := json.loads(slow.readline())["result"]):
            revisions += [int(each["kv"]["mod_revision"]) for each in result.get("events", [])]
        check_equal((revisions, result["compact_revision"]), (list(range(2, 2 + len(revisions))), str(last)), "the slow watcher")


def streams_end_when_the_leader_is_lost_if_they_ask_for_it_and_when_the_node_stops(programs):
    with started(programs, 2) as (cluster, leader):
        client = Client(cluster, 1 - leader)
        careful, plain = (client.watch.Watch(iter([create(key=b"k")]), timeout=PATIENCE, metadata=metadata)
                          for metadata in ([("hasleader", "true")], []))
        lines = open_json(client, "watch", {"create_request": {"key": b64("k")}}).getresponse()
        check(next(careful).created and next(plain).created and lines.readline(), "created")
        silence = queue.Queue()
        idle = [method(iter(silence.get, None), timeout=PATIENCE, metadata=[("hasleader", "true")])
                for method in (client.watch.Watch, client.lease.LeaseKeepAlive)]
        client.range(b"k")
        cluster.kill(leader)
        check_equal(error_of(next, careful), "UNAVAILABLE no leader", "hasleader")
        check_equal([error_of(next, each) for each in idle], ["UNAVAILABLE no leader"] * 2, "idle streams")
        call, stream = (ask(client.address, "POST", path, {"key": b64("k"), "serializable": True},
                            {"Grpc-Metadata-Hasleader": "true"}).json["error"] for path in ("/v3/kv/range", "/v3/watch"))
        check_equal([call, stream["message"]], ["etcdserver: no leader"] * 2, "hasleader in JSON")
        for path in ("/v3/kv/range", "/v3/lock/lock"):
            check_equal(ask(client.address, "POST", path, {"key": b64("k")}, {"Grpc-Timeout": "50m"}).status, 504, path)
        cluster.start(leader)
        check_equal(client.put(b"k"), next(plain).header.revision, "the other stream")
        check_equal(cluster.terminate(1 - leader), 0, "the exit status")
        check_equal(error_of(next, plain), "UNAVAILABLE server stopped", "gRPC")
        check_equal(json.loads(lines.readlines()[-1])["error"]["grpc_code"], 14, "JSON")


def a_watch_waits_for_a_node_that_starts(programs):
    with started(programs, 1) as (cluster, node):
        last = Client(cluster, node).put(b"k")
        cluster.kill(node)
        cluster.start(node, "--election-timeout-min", "1000", "--election-timeout-max", "1500")
        wait_until(lambda: cluster.status(node), "the port")
        client = Client(cluster, node)
        streams = [client.watch.Watch(iter([create(key=b"k")]), timeout=PATIENCE, metadata=metadata)
                   for metadata in ([("hasleader", "true")], [])]
        check_equal([next(each).header.revision for each in streams], [last, last], "where they begin")


def watches_and_waiting_locks_leave_room_for_other_calls(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        watch = client.channel.unary_stream("/etcdserverpb.Watch/Watch")
        streams = [watch(create(key=b"w").SerializeToString(), timeout=120) for _ in range(1200)]
        check(all(map(next, streams)), "all are created")
        lock = client.channel.unary_unary("/v3lockpb.Lock/Lock")
        calls = [lock.future(b"\x0a\x02%02d" % (i % 50), timeout=120) for i in range(1200)]
        wait_until(lambda: client.range(**ALL, count_only=True).count == len(calls), "all candidates")
        client.channel.close()


def a_burst_on_one_connection_waits_and_is_not_refused(programs):
    with started(programs, 2, "--max-requests", "1300", "--call-timeout", "60000") as (cluster, node):
        client = Client(cluster, node)
        first = client.put(b"k")
        cluster.pause(1 - node)  # so that the calls pile up
        calls = [client.kv.Put.future(pb.PutRequest(key=b"k", value=bytes(12_000)), timeout=120) for _ in range(3000)]
        cluster.resume(1 - node)
        check_equal(max(each.result().header.revision for each in calls), first + len(calls), "the last revision")


def a_watcher_that_lags_gets_whole_revisions_in_messages_that_clients_accept(programs):
    with started(programs, 1) as (cluster, node):
        client = Client(cluster, node)
        for _ in range(8):
            client.kv.Txn(pb.TxnRequest(success=[{"request_put": {"key": key, "value": bytes(450_000)}} for key in (b"a", b"b")]))
        replies = client.watch.Watch(iter([create(start_revision=1, prev_kv=True, **ALL)]), timeout=PATIENCE)
        next(replies)
        for revision, reply in zip(range(2, 10), replies):
            check_equal([reply.header.revision] + [each.kv.mod_revision for each in reply.events], [revision] * 3, "a message")


@with_lifetime(3)
def a_quiet_watch_goes_on_after_automatic_compaction_and_a_crash(programs, seconds):
    with started(programs, 1, "--history-time", str(seconds)) as (cluster, node):
        client, output = Client(cluster, node), pathlib.Path(cluster.dir, "events")
        with output.open("w") as file:
            cluster.spawn(["etcdctl", "--endpoints", client.address, "watch", "quiet", "--rev", "1"], stdout=file)
        first = client.put(b"quiet", b"before")
        wait_until(lambda: "before" in output.read_text(), "the first event")
        wait_until(lambda: client.put(b"other") and cluster.status(node)["compacted"] > first + 1, "a compaction")
        cluster.kill(node)
        cluster.start_all()
        Client(cluster, node).put(b"quiet", b"after")
        wait_until(lambda: "after" in output.read_text(), "the event after the crash")
        check_equal(output.read_text().count("PUT"), 2, "the events")


@with_lifetime(3)
def compaction_by_time_can_be_off_and_pauses_while_a_client_compacts(programs, seconds):
    with (started(programs, 1, "--history-time", "off", "--history-size", "off") as (off, _),
          started(programs, 1, "--history-time", str(seconds - 1)) as (managed, _),
          started(programs, 1, "--history-time", str(seconds)) as (plain, _)):
        clients = [Client(each, 0) for each in (off, managed, plain)]
        clients[1].kv.Compact(pb.CompactionRequest(revision=clients[1].put(b"k")))
        for client in clients * 3:
            client.put(b"k")
        wait_until(lambda: error_of(clients[1].kv.Compact, pb.CompactionRequest(revision=2)) and plain.status(0)["compacted"] == 4,
                   "a compaction where no client asks for any")
        check_equal([each.status(0)["compacted"] for each in (off, managed)], [0, 2], "the other clusters")
        wait_until(lambda: managed.status(0)["compacted"] == 5, "a compaction after the client has stopped")


@with_lifetime(3)
def keep_alives_at_a_follower_hold_a_lease_over_the_death_of_the_leader(programs, seconds):
    with started(programs, 3) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        ids = range(2, 3000)
        for each in [client.lease.LeaseGrant.future(pb.LeaseGrantRequest(ID=i, TTL=600 + i)) for i in ids]:
            each.result()
        replies = client.lease.LeaseKeepAlive((pb.LeaseKeepAliveRequest(ID=i) for i in [1, *ids]), timeout=PATIENCE)
        check([each.TTL for each in replies] == [0] + [600 + i for i in ids], "the answers, in order")
        check(sorted(int(each["ID"]) for each in post(client, "lease/leases")["leases"]) == list(ids), "the list")

        for key, lease, ttl in ((b"k", 1, seconds), (b"not renewed", 3000, seconds + 1)):
            client.put(key, lease=client.lease.LeaseGrant(pb.LeaseGrantRequest(ID=lease, TTL=ttl)).ID)
        requests = queue.Queue()
        replies = client.lease.LeaseKeepAlive(iter(requests.get, None), timeout=PATIENCE)
        cluster.kill(leader)

        def has_outlived_the_other():
            is_over = client.range(b"not renewed").count == 0
            requests.put(pb.LeaseKeepAliveRequest(ID=1))
            check_equal(next(replies).TTL, seconds, "the time to live")
            return is_over
        wait_until(has_outlived_the_other, "the end of a longer lease without keep-alives")
        requests.put(None)
        wait_until(lambda: client.range(b"k").count == 0, "the end of the lease")


def a_lock_goes_to_the_next_client_that_still_waits_and_has_its_lease(programs):
    with started(programs, 3) as (cluster, leader):
        client = Client(cluster, cluster.follower_of(leader))
        calls = []
        for lease in (1, 2, 3, 4):
            post(client, "lease/grant", ID=lease, TTL=600)
            calls.append(open_json(client, "lock/lock", {"name": b64("l"), "lease": lease}))
            wait_until(lambda: client.range(b"l/%d" % lease).count, "the key of a candidate")
        held = json.load(calls[0].getresponse())["key"]
        cluster.kill(leader)
        post(client, "lease/revoke", ID=3)
        check_equal(json.load(calls[2].getresponse())["error"], "mutex: session is expired", "a candidate without a lease")
        calls[1].close()
        wait_until(lambda: client.range(b"l/2").count == 0, "the client that left gives up its place")
        unlocked = post(client, "lock/unlock", key=held)["header"]["revision"]
        won = json.load(calls[3].getresponse())
        check_equal((won["key"], won["header"]["revision"]), (b64("l/4"), unlocked), "the next holder")
        calls[3].request("GET", "/version")
        check("etcdserver" in json.load(calls[3].getresponse()), "the connection serves on")


def an_observer_sees_each_leader_and_each_proclamation(programs):
    with started(programs, 1) as (cluster, node), concurrent.futures.ThreadPoolExecutor() as pool:
        client, name = Client(cluster, node), b64("e")
        check_equal(post(client, "election/leader", name=name)["error"], "election: no leader", "nobody")
        first = post(client, "election/campaign", name=name, value=b64("a"))["leader"]
        lines = open_json(client, "election/observe", {"name": name}).getresponse()
        second = pool.submit(post, client, "election/campaign", name=name, value=b64("d"))
        for value in "bc":
            post(client, "election/proclaim", leader=first, value=b64(value))
        post(client, "election/resign", leader=first)
        check_equal(second.result()["leader"]["key"], post(client, "election/leader", name=name)["kv"]["key"], "the next")
        check_equal(post(client, "election/proclaim", leader=first)["error"], "election: not leader", "the old leader")
        check_equal([json.loads(lines.readline())["result"]["kv"]["value"] for _ in "abcd"], list(map(b64, "abcd")), "values")


def vesperctl_watches_over_a_restart_and_the_recording_replays(programs):
    with started(programs, 1, "--record", "recording") as (cluster, node):
        def lease(command, *words):
            done = run([programs.vesperctl, "lease", command, cluster.addresses[node], *words])
            return done.returncode, done.stdout.splitlines()
        watch = cluster.spawn([programs.vesperctl, "watch", cluster.addresses[node], "k", "--prefix", "--rev", "1", "--count", "2"],
                              stdout=subprocess.PIPE, text=True)
        _, [own] = lease("grant", 600)
        check_equal(lease("put", own, "k1", "v"), (0, ["OK"]), "put")
        check_equal([watch.stdout.readline() for _ in range(3)], ["PUT\n", "k1\n", "v\n"], "the first event")
        check_equal(lease("keep-alive", own, "--once"), (0, [f"lease {own} lives for 600 s"]), "keep-alive")
        check_equal((lease("show", own)[1][1:], lease("list")[1]), (["k1"], [own]), "show and list")
        cluster.terminate(node)
        done = run([programs.vesper_sim, "replay", f"{cluster.dir}/recording", "--trace"], errors="replace")
        check(done.returncode == 0 and "watch 0: ['k1' 'v'" in done.stdout, done.stdout[-500:] + done.stderr)
        cluster.start_all()
        check_equal(lease("revoke", own), (0, ["OK"]), "revoke")
        check_equal(watch.communicate(timeout=PATIENCE)[0], "DELETE\nk1\n\n", "the event after the restart")
        check_equal([lease("keep-alive", own), lease("show", own), lease("show", "x")], [(1, []), (1, []), (2, [])], "errors")


main([a_watcher_gets_history_and_large_revisions_and_then_the_progress,
      a_client_that_does_not_read_delays_nobody_and_learns_of_the_compaction,
      streams_end_when_the_leader_is_lost_if_they_ask_for_it_and_when_the_node_stops,
      a_watch_waits_for_a_node_that_starts, watches_and_waiting_locks_leave_room_for_other_calls,
      a_burst_on_one_connection_waits_and_is_not_refused,
      a_watcher_that_lags_gets_whole_revisions_in_messages_that_clients_accept,
      a_quiet_watch_goes_on_after_automatic_compaction_and_a_crash,
      compaction_by_time_can_be_off_and_pauses_while_a_client_compacts,
      keep_alives_at_a_follower_hold_a_lease_over_the_death_of_the_leader,
      a_lock_goes_to_the_next_client_that_still_waits_and_has_its_lease, an_observer_sees_each_leader_and_each_proclamation,
      vesperctl_watches_over_a_restart_and_the_recording_replays], calm=True)
