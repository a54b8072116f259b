#!/usr/bin/python3
"""Tests what the log and the audit log say about requests, also while the audit file is rotated, full or blocked."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import resource
import signal
from socket import socketpair

from etcd3.etcdrpc import rpc_pb2 as pb

from protocol_test import connect
from support.etcd_client import Client, error_of
from support.etcd_deployment import Deployment, yaml
from support.harness import ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, main, run, wait_until
from users_test import ANN, PASSWORDS, ROOT, add_users, b64, basic, post, request, token_of


def parse(data):
    return [json.loads(line) for line in data.split(b"\n")[:-1]]


def expect(path, **fields):
    """Waits for a line with these fields; the value None also matches a missing field."""
    def found():
        lines = parse(path.read_bytes()) if path.exists() else []
        return [line for line in lines if all(line.get(name) == value for name, value in fields.items())]
    return wait_until(found, f"a line with {fields}")[0]


def puts(*keys):
    return [{"op": "put", "key": key} for key in keys]


def txn_puts(*keys):
    return [{"request_put": {"key": b64(key), "value": b64("hush" * 600)}} for key in keys]


class Audited(Cluster):
    def __init__(self, programs, nodes=1):
        super().__init__(programs, nodes)
        self.paths = [pathlib.Path(self.dir, f"audit-{node}") for node in range(nodes)]
        self.path, self.at = self.paths[0], self.addresses[0]

    def serve(self, *options):
        for node, path in enumerate(self.paths):
            self.start(node, "--audit-log", path, "--log-format", "json", *options)
        return Client(self, self.wait_settled())

    def events(self, kind):
        return [line["message"] for line in parse(self.log(0).encode()) if line["event"] == kind]

    def wait_event(self, kind, *words):
        wait_until(lambda: any(all(word in each for word in words) for each in self.events(kind)), f"{kind} {words}")

    def dropped(self):
        return int(re.search(r"^vesper_audit_lines_dropped_total (\d+)", ask(self.at, "GET", "/metrics").body, re.M)[1])


def each_protocol_gives_the_proved_user_and_no_secret(programs):
    with Audited(programs) as cluster:
        client, at, path = cluster.serve("--log-level", "debug"), cluster.at, cluster.path
        request(at, "PUT", "unproved", ROOT)
        expect(path, user=None, keys=puts("unproved"), revision=2)
        socket = connect(client, "kv/put")
        socket.send(json.dumps({"key": b64("socket"), "value": b64("hush")}))
        check_equal(expect(path, keys=puts("socket"))["address"], "%s:%d" % socket.sock.getsockname(), "the address")
        add_users(at)
        token = token_of(at, "ann")
        client.kv.Put(pb.PutRequest(key=b"a/grpc", value=b"hush"), metadata=[("token", token)], timeout=PATIENCE)
        post(at, "kv/put", ANN, key=b64("a/json"), value=b64("hush"))
        request(at, "PUT", "a/route", ANN)
        for revision, key in enumerate(["a/grpc", "a/json", "a/route"], 4):
            expect(path, user="ann", keys=puts(key), revision=revision, result="ok")
        request(at, "PUT", "c", ANN)
        expect(path, user="ann", keys=puts("c"), result="refused", revision=None)
        request(at, "PUT", "d", basic("root", "hush"))
        expect(path, user=None, claimed_user="root", keys=puts("d"), result="refused")
        ask(at, "POST", "/v3/kv/put", {"key": b64("e"), "value": "hush?"}, ANN)
        expect(path, operation="Put", keys=None, result="refused")
        post(at, "kv/range", ANN, key=b64("a/"), range_end=b64("a0"))
        cluster.wait_event("request", '"ann"', '"Range"', '"end":"a0"', '"keys_read":3')
        ask(at, "POST", "/v3/auth/disable", {}, ANN)
        expect(path, user="ann", operation="AuthDisable", result="refused")
        expect(path, operation="RoleGrantPermission", role="staff", key="b/", end="b0", permission="read")
        for verb in ("Add", "Update"):
            ask(at, "POST", "/v3/cluster/member/" + verb.lower(),
                {"ID": 1, "peerURLs": [at.replace("//", "//ann:hush@")]}, ROOT)
            expect(path, operation="Member" + verb, peer_urls=at.replace("http://", "@"), result="refused")
        check("staff" not in ask(at, "GET", "/cluster", None, ANN).body, "the page shows requests of others")
        cluster.terminate(0)
        check("Range" not in path.read_text(), "a read is in the audit log")
        for secret in ("hush", b64("hush"), token, *PASSWORDS.values()):
            check(secret not in path.read_text() + cluster.log(0), secret)


def a_line_says_what_was_changed(programs):
    with Audited(programs) as cluster:
        client, at, path = cluster.serve(), cluster.at, cluster.path
        nested = {"request_txn": {"success": txn_puts("k1"), "failure": txn_puts("no")}}
        post(at, "kv/txn", compare=[{"key": b64("k"), "target": "VERSION", "version": 7}], success=txn_puts("never"),
             failure=[{"request_range": {"key": b64("k")}}, nested, *txn_puts("k2")])
        expect(path, operation="Txn", succeeded=False, keys=puts("k1", "k2"), revision=2)
        for count, changed in (2, None), (0, False):
            post(at, "kv/deleterange", key=b64("k"), range_end=b64("l"))
            expect(path, keys=[{"op": "delete", "key": "k", "end": "l", "deleted": count}], revision=3, changed=changed)
        lease = int(post(at, "lease/grant", TTL=600)["ID"])
        expect(path, operation="LeaseGrant", lease=f"{lease:016x}", ttl=600)
        post(at, "lock/unlock", key=post(at, "lock/lock", name=b64("door"), lease=lease)["key"])
        expect(path, operation="Lock", keys=puts(f"door/{lease:x}"))
        expect(path, operation="Unlock", result="ok")
        post(at, "lease/revoke", ID=lease)
        expect(path, operation="LeaseRevoke", lease=f"{lease:016x}")
        post(at, "kv/compaction", revision=3)
        expect(path, operation="Compact", compact_revision=3)
        shown = expect(path, revision=client.put(bytes(range(256))))["keys"][0]["key"]
        check(shown.isprintable() and shown.encode().decode("unicode_escape") == "".join(map(chr, range(256))), shown)
        done = post(at, "kv/txn", success=txn_puts(*(str(number) + "\n" * 2000 for number in range(100))))
        line = expect(path, revision=int(done["header"]["revision"]))
        check(len(line["keys"]) + line["more_keys"] == 100 and line["keys"][0]["key"].endswith("\\..."), "long keys")
        check_equal(path.stat().st_mode & 0o777, 0o600, "the mode")


def only_the_member_that_took_a_write_has_it_even_without_an_answer(programs):
    with Audited(programs, 3) as cluster:
        client, leader = cluster.serve(), cluster.wait_leader()
        follower = cluster.follower_of(leader)
        expect(cluster.paths[follower], node=follower, revision=Client(cluster, follower).put(b"passed on"))
        for node in set(cluster.up()) - {leader}:
            cluster.pause(node)
        last = cluster.status(leader)["last"]
        call = client.kv.Put.future(pb.PutRequest(key=b"left"))
        wait_until(lambda: cluster.status(leader)["last"] > last, "the put is in the log")
        call.cancel()
        line = expect(cluster.paths[leader], keys=puts("left"), result="unknown", revision=None)
        cluster.terminate(leader)
        check_equal(parse(cluster.paths[leader].read_bytes()), [line], "the leader's lines")


def a_flood_of_one_kind_hides_no_other(programs):
    with Audited(programs) as cluster:
        client, at = cluster.serve("--slow-request", "off"), cluster.at
        add_users(at)
        sent = 0
        while not cluster.events("lines_suppressed"):
            error_of(client.kv.Range, pb.RangeRequest(key=b"k"), metadata=[("token", "old")], timeout=PATIENCE)
            sent += 1
            check(sent < 100_000, "no line is suppressed")
        ask(at, "POST", "/v3/auth/authenticate", {"name": "eve\n", "password": "hush"})
        post(at, "cluster/member/update", ID=1, peerURLs=[at])
        post(at, "auth/disable")
        cluster.terminate(0)
        cluster.wait_event("failed_login", r'"claimed_user":"eve\\x0a"', "127.0.0.1:")
        cluster.wait_event("auth_change", '"user":"root"', "AuthDisable")
        cluster.wait_event("user_change", "UserGrantRole", '"name":"ann"')
        cluster.wait_event("role_change", "RoleAdd")
        cluster.wait_event("member_change", '"user":"root"', '"target":0')
        suppressed = sum(int(each.split()[0]) for each in cluster.events("lines_suppressed"))
        check_equal(len(cluster.events("refused_credentials")) + suppressed, sent, "logged or counted")
        check_equal(cluster.events("request") + cluster.events("slow_request"), [], "ordinary requests")


def etcds_flags_count_and_a_waiting_lock_is_not_slow(programs):
    with concurrent.futures.ThreadPoolExecutor() as pool, Deployment(programs) as cluster:
        at, folder = cluster.addresses[0], pathlib.Path(cluster.dir)
        (folder / "conf").write_text(yaml(cluster.place() | {"audit-log": "of-file", "warning-apply-duration": 1}))
        for words, name in ([], "of-file"), (["--audit-log", "of-flag"], "of-flag"):
            cluster.launch(0, ["--config-file", "conf", *words])
            wait_until(lambda: cluster.log(0).count("ready to serve") > bool(words), "it is ready")
            held = post(at, "lock/lock", name=b64(name))
            waiting = pool.submit(post, at, "lock/lock", name=b64(name))
            wait_until(lambda: "mvcc_watcher_total 0" not in ask(at, "GET", "/metrics").body, "the second waits")
            post(at, "lock/unlock", key=held["key"])
            waiting.result()
            post(at, "kv/txn", success=[{"request_range": {"key": b64(name), "range_end": b64(name + "0")}}])
            expect(folder / name, operation="Unlock")
            cluster.terminate(0)
            slow = [line for line in cluster.log(0).splitlines() if "slow request" in line and name in line]
            check_equal(re.findall(r'"operation":"(\w+)"', "".join(slow)), ["Lock", "Unlock", "Txn"], "slow requests")


def a_certificate_names_the_user_without_rbac(programs):
    with Deployment(programs, clients="https") as cluster:
        cluster.serve(environment={"ETCD_AUDIT_LOG": "audit"})
        run([*ETCDCTL, "--endpoints", cluster.addresses[0], *cluster.client, "put", "k", "v"], cwd=cluster.dir)
        expect(pathlib.Path(cluster.dir, "audit"), user="root", keys=puts("k"))


def the_log_follows_its_path(programs):
    with Audited(programs) as cluster:
        path, old = cluster.path, pathlib.Path(cluster.dir, "old")
        done = run([programs.vesperd, 0, cluster.ip_list, "--audit-log", path / "none"], cwd=cluster.dir)
        check(done.returncode == 1 and f"--audit-log: cannot open {path}/none" in done.stderr, done)
        path.write_text('{"cut": "before its newline"}')
        client = cluster.serve()
        expect(path, revision=client.put(b"k"))
        for rotate in (lambda: path.rename(old), lambda: (path.rename(old), path.touch()), path.unlink,
                       lambda: (path.rename(old), cluster.processes[0].send_signal(signal.SIGHUP)),
                       lambda: os.truncate(path, 0)):
            rotate()
            check_equal([expect(path, revision=client.put(b"k"))], parse(path.read_bytes()), "the new file")


def a_full_file_keeps_whole_lines_and_counts_the_others(programs):
    with Audited(programs) as cluster:
        size = 64 << 20  # more than any file of the data directory
        with open(cluster.path, "wb") as file:
            os.pwrite(file.fileno(), b"\n", size - 1)
        client = cluster.serve()
        resource.prlimit(cluster.processes[0].pid, resource.RLIMIT_FSIZE, (size + 2000, size + 2000))
        for _ in range(10):
            client.put(b"k" * 1000)
        wait_until(lambda: cluster.dropped() == 9, "the metric")
        cluster.wait_event("audit_lines_dropped", "9 since the start", "No space")
        old = cluster.path.rename(cluster.dir + "/old")
        expect(cluster.path, revision=client.put(b"k"))
        lines = parse(old.read_bytes()[size:] + cluster.path.read_bytes())
        check_equal(sum(line.get("dropped", 1) for line in lines), 11, "written or counted")


def a_blocked_pipe_stops_neither_writes_nor_the_shutdown(programs):
    with Audited(programs) as cluster:
        os.mkfifo(cluster.path)
        client, data, count = cluster.serve("--memory-limit", 256, "--no-fsync"), bytearray(), 120
        long_line = pb.TxnRequest(success=[{"request_put": {"key": bytes([each]) * 1000}} for each in range(9)])

        def read_on():
            with contextlib.suppress(BlockingIOError):
                data.extend(os.read(pipe, 1 << 20))
            return data

        for _ in range(count):
            client.kv.Txn(long_line, timeout=PATIENCE)
        wait_until(cluster.dropped, "the metric")
        pipe = os.open(cluster.path, os.O_RDONLY | os.O_NONBLOCK)
        wait_until(lambda: sum(line.get("dropped", 1) for line in parse(read_on())) == count, "written or counted")
        for _ in range(5):
            client.kv.Txn(long_line, timeout=PATIENCE)
        check_equal(cluster.terminate(0), 0, "the exit status")
        check(read_on().endswith(b"\n"), "a broken line")
        written = sum("keys" in line for line in parse(data))
        cluster.wait_event("audit_lines_dropped", f" {count + 5 - written} since the start")
        os.close(pipe)


def each_key_of_an_ended_lease_is_named_and_a_restart_repeats_none(programs):
    with Audited(programs) as cluster:
        client, at = cluster.serve(), cluster.at
        keys = [f"{number:0500}" for number in range(200)]  # too many for one line
        post(at, "lease/grant", ID=1, TTL=1000)
        for key in keys:
            client.put(key.encode(), lease=1)
        post(at, "lease/revoke", ID=1)
        post(at, "lease/grant", ID=2, TTL=5)
        client.put(b"expires", lease=2)
        expect(cluster.path, operation="LeaseEnd", cause="expired", keys=[{"op": "delete", "key": "expires"}])
        cluster.terminate(0)
        cluster.serve().put(b"later")
        expect(cluster.path, keys=puts("later"))
        ends = [line for line in parse(cluster.path.read_bytes()) if line["operation"] == "LeaseEnd"]
        check_equal([each["key"] for line in ends for each in line["keys"]], [*keys, "expires"], "the keys")
        check_equal([line["cause"] for line in ends], ["revoked"] * 3 + ["expired"], "the causes")


def a_lock_call_without_effect_claims_no_change(programs):
    with Audited(programs) as cluster:
        client, at, key = cluster.serve(), cluster.at, b64("name/1")
        post(at, "lease/grant", ID=1, TTL=1000)
        for _ in range(2):
            post(at, "lock/lock", name=b64("name"), lease=1)
        post(at, "election/resign", leader={"name": b64("name"), "key": key, "rev": 1, "lease": 1})
        for _ in range(2):
            post(at, "lock/unlock", key=key)
        client.put(b"last")
        expect(cluster.path, keys=puts("last"))
        check_equal([line.get("changed", True) for line in parse(cluster.path.read_bytes())[1:-1]],
                    [True, False, False, True, False], "what has changed a key")


def standard_output_may_be_a_socket(programs):
    journal, output = socketpair()
    with Cluster(programs, 1) as cluster, journal, output:
        command = [programs.vesperd, "0", cluster.ip_list, "--audit-log", "/dev/stdout", "--log-level", "off"]
        cluster.processes[0] = cluster.spawn(command, stdout=output, cwd=cluster.dir)
        cluster.put_done("audited", 1)
        journal.settimeout(PATIENCE)
        check_equal(json.loads(journal.makefile().readline())["keys"], puts("audited"), "the line")


if __name__ == "__main__":
    main([each_key_of_an_ended_lease_is_named_and_a_restart_repeats_none, a_lock_call_without_effect_claims_no_change,
          standard_output_may_be_a_socket,
          each_protocol_gives_the_proved_user_and_no_secret,
          a_line_says_what_was_changed,
          only_the_member_that_took_a_write_has_it_even_without_an_answer,
          a_flood_of_one_kind_hides_no_other,
          etcds_flags_count_and_a_waiting_lock_is_not_slow,
          a_certificate_names_the_user_without_rbac,
          the_log_follows_its_path,
          a_full_file_keeps_whole_lines_and_counts_the_others,
          a_blocked_pipe_stops_neither_writes_nor_the_shutdown], calm=True)
