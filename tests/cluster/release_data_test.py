"""Data directories that earlier releases wrote open whole, and their clusters can be raised to the newest version.

The archives in release_data/ come from the releases' own programs. For one more release:
    release_data_test.py --record FORMAT FOLDER_OF_ITS_PROGRAMS"""

import base64
import concurrent.futures
import contextlib
import json
import pathlib
import sys
import tarfile
import types

import members
from harness import CALM, Cluster, ask, check, check_equal, get, main, run, wait_until

ARCHIVES = pathlib.Path(__file__).resolve().parent / "release_data"
# Without a secret, the numbers of sessions are the same on every machine.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "100", *CALM)
VALUES = ["plain", "", "caf\u00e9 \U0001f600 \"quoted\"\n", 17, None, {"a": [1, "b"]}]
PAIRS = {f"key {number}": VALUES[number % len(VALUES)] for number in range(12)}


def b64(text):
    return base64.b64encode(text.encode()).decode()


def v3(address, path, **body):
    reply = ask(address, "POST", "/v3/" + path, body)
    check_equal(reply.status, 200, f"{path}: {reply}")
    return {name: value for name, value in reply.json.items() if name != "header"}


def put_once(address, client, number, value):
    return ask(address, "PUT", "/request", {"payload": {"key": "once", "value": value}},
               {"Idempotency-Key": f"{client}/{number}"})


def all_keys(address, **more):
    return v3(address, "kv/range", key=b64("\0"), range_end=b64("\0"), **more)


def etcd_state(address):
    return [all_keys(address), all_keys(address, revision=15), v3(address, "lease/leases"),
            v3(address, "auth/user/list"), v3(address, "auth/role/list"), v3(address, "auth/user/get", name="user 1"),
            v3(address, "auth/role/get", role="role 2")]


def write_with_etcds_api(address, number):
    """Every kind of operation that reaches the log from etcd's clients."""
    user, role, key = f"user {number}", f"role {number}", b64(f"leased {number}")
    for lease in (number, number + 100):
        v3(address, "lease/grant", ID=lease, TTL=100_000)
    v3(address, "lease/revoke", ID=number + 100)
    v3(address, "kv/put", key=b64("gone"), value=b64("x"))
    v3(address, "kv/txn", compare=[{"key": key, "target": "VERSION", "version": 0}],
       success=[{"request_put": {"key": key, "value": key, "lease": number}}, {"request_range": {"key": key}}])
    v3(address, "kv/deleterange", key=b64("gone"))
    v3(address, "kv/compaction", revision=number + 2)
    for name, its_role in ((user, role), ("gone", "gone")):
        v3(address, "auth/user/add", name=name, password="secret")
        v3(address, "auth/role/add", name=its_role)
        v3(address, "auth/user/grant", user=name, role=its_role)
    v3(address, "auth/role/grant", name=role, perm={"permType": "READWRITE", "key": key})
    v3(address, "auth/user/delete", name="gone")
    v3(address, "auth/role/delete", role="gone")


def record(programs, version, nodes):
    """Of three nodes, one lacks the last entries and has no snapshot. The others have different snapshots."""
    with Cluster(programs, nodes, spare=1) as cluster:
        leader = cluster.start_all(*(OPTIONS[1:] if version == 1 else OPTIONS), "--trailing-entries", "2")
        address, others = cluster.addresses[leader], [node for node in range(nodes) if node != leader]
        clients = []
        for step in (1, 2, 3):
            for key, value in PAIRS.items():
                if step < 3 or key < "key 5":
                    cluster.put_done(key, step if step == 1 else value)
            clients.append(ask(address, "POST", "/session").json["payload"]["client"])
            check_equal(put_once(address, clients[-1], 1, VALUES[2]).code, "success", "a put in a session")
            if version > 1:
                write_with_etcds_api(address, step)
            if step < 3:
                node = others[0] if others and step == 1 else leader
                index = cluster.status(leader)["commit"]
                ask(cluster.addresses[node], "POST", "/snapshot")
                wait_until(lambda: cluster.status(node)["snapshot"] >= index, "a snapshot")
            if others and step == 1:
                cluster.kill(others[1])
        cluster.put_done("once", "later")
        expected = {"clients": clients, "etcd": etcd_state(address) if version > 1 else None}
        pathlib.Path(cluster.dir, "expected.json").write_text(json.dumps(expected))
        for node in cluster.up():
            cluster.kill(node)
        with tarfile.open(ARCHIVES / f"format-{version}-of-{nodes}.tar.xz", "w:xz") as archive:
            for name in ["expected.json", *(f"data-{node}" for node in range(nodes))]:
                archive.add(pathlib.Path(cluster.dir, name), name)


@contextlib.contextmanager
def opened(programs, version, nodes):
    with Cluster(programs, nodes, spare=1) as cluster:
        with tarfile.open(ARCHIVES / f"format-{version}-of-{nodes}.tar.xz") as archive:
            archive.extractall(cluster.dir)
        cluster.start_all(*OPTIONS)
        yield cluster, json.loads(pathlib.Path(cluster.dir, "expected.json").read_text())


def check_whole(cluster, expected, version):
    address = cluster.addresses[cluster.wait_settled()]
    for key, value in PAIRS.items():
        check_equal(cluster.get_until_answered(key, 30).json["payload"]["value"], value, key)
    check_equal(v3(address, "kv/range", key=b64("key 2"))["kvs"][0]["value"], b64(VALUES[2]), "a string's text")
    for client in expected["clients"]:
        check_equal(put_once(address, client, 1, VALUES[2]).code, "success", "a repeated put")
        check_equal(put_once(address, client, 1, "another").status, 409, "its number with another value")
    check_equal(get(address, "once").json["payload"]["value"], "later", "the key after the repeated puts")
    if expected["etcd"]:
        check_equal(etcd_state(address), expected["etcd"], "keys, history, leases and users")

    def states():
        views = [cluster.status(node) or {} for node in cluster.up()]
        return {(view.get("cluster_version"), view.get("format"), view.get("state_hash")) for view in views}
    wait_until(lambda: [state[:2] for state in states()] == [(version, version)], "equal states")


def add_member(cluster):
    node = members.add(cluster, start=False)
    cluster.start(node, *OPTIONS)
    members.caught_up(cluster, node)


def restart_from_snapshots(cluster):
    for node in cluster.up():
        index = wait_until(lambda: cluster.status(node), "a status")["applied"]
        ask(cluster.addresses[node], "POST", "/snapshot")
        wait_until(lambda: (cluster.status(node) or {}).get("snapshot", 0) >= index, "a snapshot")
    for node in cluster.up():
        cluster.kill(node)
    cluster.start_all(*OPTIONS)


def ctl(cluster, command):
    return run([cluster.programs.vesperctl, command, members.at(cluster)])


def format_1_is_migrated_at_the_start(programs):
    for nodes in (1, 3):
        with opened(programs, 1, nodes) as (cluster, expected):
            check_whole(cluster, expected, 3)
            add_member(cluster)
            check_whole(cluster, expected, 3)
            restart_from_snapshots(cluster)
            check_whole(cluster, expected, 3)
            address = cluster.addresses[cluster.wait_leader()]
            check_equal(put_once(address, expected["clients"][0], 2, "a\nb").code, "success", "the session's next put")
            check_equal(v3(address, "kv/range", key=b64("once"))["kvs"][0]["value"], b64("a\nb"), "its value")


def format_2_stays_until_it_is_raised(programs):
    for nodes in (1, 3):
        with opened(programs, 2, nodes) as (cluster, expected):
            check_whole(cluster, expected, 2)
            check("can still go back" in ctl(cluster, "doctor").stdout, "the doctor names the way back")
            for _ in range(2):
                check_equal(ctl(cluster, "raise-version").stdout, "cluster version: 3\n", "what the raise prints")
            check("raise-version" not in ctl(cluster, "doctor").stdout, "the doctor still asks for a raise")
            add_member(cluster)
            check_whole(cluster, expected, 3)
            restart_from_snapshots(cluster)
            check_whole(cluster, expected, 3)


def a_raise_needs_every_member(programs):
    with opened(programs, 2, 3) as (cluster, expected):
        away = cluster.follower_of(cluster.wait_settled())
        cluster.kill(away)
        refused = ctl(cluster, "raise-version")
        check(refused.returncode == 1 and f"n{away} did not confirm version 3" in refused.stderr, refused)
        check_whole(cluster, expected, 2)


def copies_are_bounded_before_the_raise(programs):
    with opened(programs, 2, 1) as (cluster, _):
        cluster.kill(0)
        address = cluster.addresses[cluster.start_all(*OPTIONS, "--memory-limit", "64")]
        keys = [b64(f"large {number}") for number in range(7)]
        for key in keys:
            v3(address, "kv/put", key=key, value=b64("v" * 1_000_000))

        def keep(count):
            puts = [{"request_put": {"key": key, "ignore_value": True}} for key in keys[:count]]
            return ask(address, "POST", "/v3/kv/txn", {"success": puts}).status
        check_equal(keep(7), 400, "too many copies in one request")
        with concurrent.futures.ThreadPoolExecutor(30) as pool:
            check(200 in list(pool.map(keep, [4] * 30)), "some of many requests succeed")
        wait_until(lambda: keep(4) == 200, "the node goes on")
        check_equal(cluster.status(0)["cluster_version"], 2, "the version")


def the_dump_knows_every_command(programs):
    with opened(programs, 2, 1) as (cluster, _):
        ctl(cluster, "raise-version")
        members.add(cluster, start=False)
        cluster.kill(0)
        dump = run([programs.vesperctl, "wal", "dump", cluster.data_dir(0), "--json"]).stdout
        records = [json.loads(line) for line in dump.splitlines()]
        check_equal({each["command"] for each in records if "command" in each},
                    {"put", "register", "call", "check point", "raise"}, "the commands")
        check(any("n1" in each.get("members", "") for each in records), "no entry shows the new member")


def a_new_cluster_has_the_newest_version_and_no_plain_session_numbers(programs):
    with Cluster(programs, 3) as cluster:
        leader = cluster.start_all(*OPTIONS)
        check_equal(ask(cluster.addresses[leader], "POST", "/session").code, "success", "a registration")
        status = wait_until(lambda: cluster.status(leader), "a status")
        check_equal((status["cluster_version"], status["format"]), (3, 3), "the versions")
        for guess in range(1, status["last"] + 1):
            check_equal(put_once(cluster.addresses[leader], guess, 1, "x").status, 409, f"a put as client {guess}")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        release = types.SimpleNamespace(vesperd=pathlib.Path(sys.argv[3], "vesperd").resolve())
        for size in (1, 3):
            record(release, int(sys.argv[2]), size)
    else:
        main([format_1_is_migrated_at_the_start, format_2_stays_until_it_is_raised, a_raise_needs_every_member,
              copies_are_bounded_before_the_raise, the_dump_knows_every_command,
              a_new_cluster_has_the_newest_version_and_no_plain_session_numbers])
