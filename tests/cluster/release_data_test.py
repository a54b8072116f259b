"""Data directories and backups of earlier releases open without loss, and their clusters can be raised to the newest
version.

The archives in release_data/ come from the releases' own programs. To record the archives of another release:
    release_data_test.py --record NAME FOLDER_OF_ITS_PROGRAMS

NAME is the release's format, or FORMAT-COMMIT if an earlier release has the same format. Add it to RELEASES."""

import base64
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import re
import socket
import sys
import tarfile
import types

from named_members_test import Pods
from support import members
from support.certificates import must
from support.harness import CALM, ETCDCTL, Cluster, ask, binds, check, check_equal, get, main, run, wait_until

ARCHIVES = pathlib.Path(__file__).resolve().parent / "release_data"
# With --insecure there is no peer secret, so the ids of REST sessions are the same on every machine.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "100", *CALM)
VALUES = ["plain", "", "caf\u00e9 \U0001f600 \"quoted\"\n", 17, None, {"a": [1, "b"]}]
PAIRS = {f"key {number}": VALUES[number % len(VALUES)] for number in range(12)}
# The archived Raft logs of members with etcd's flags contain these URLs, so the tests cannot choose free ports.
PEER_URLS = [[f"http://127.0.3.{pod + 1}:9380"] for pod in range(3)]
BACKUPS = ("vesper.backup", "etcd.db")
RELEASES = ("2", "3", "4", "5", "5-0762879", "5-f0a20699")  # format 1 has its own test
RELEASES_WITH_NAMES = RELEASES[1:]
RELEASES_WITH_FORCED_CLUSTERS = RELEASES[2:]


def format_of(release):
    return int(release.partition("-")[0])


def newest_version(programs):
    return int(re.search(r"cluster versions \d+ to (\d+)", must([programs.vesperd, "--version"]))[1])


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


def enable_authentication(address):
    v3(address, "auth/user/add", name="root", password="root")
    v3(address, "auth/user/grant", user="root", role="root")
    v3(address, "auth/enable")


def end_all_tokens(address):
    """Enables and disables authentication. That invalidates all tokens by raising their epoch, a number that snapshots
    store."""
    enable_authentication(address)
    token = v3(address, "auth/authenticate", name="root", password="root")["token"]
    check_equal(ask(address, "POST", "/v3/auth/disable", {}, {"Authorization": token}).status, 200, "auth/disable")
    v3(address, "auth/user/delete", name="root")


def delete_and_undo(cluster, address, key):
    """Undo puts a JSON value in a transaction, which the WAL can store from format 5 on."""
    revision = ask(address, "POST", "/v3/kv/deleterange", {"key": b64(key)}).json["header"]["revision"]
    must([cluster.programs.vesperctl, "undo", address, "--rev", revision, "--yes"],
         env=os.environ | {"XDG_STATE_HOME": cluster.dir})


def make_snapshot(cluster, node):
    index = cluster.commit()
    wait_until(lambda: cluster.status(node)["applied"] >= index, "it has applied all")
    ask(cluster.addresses[node], "POST", "/snapshot")
    wait_until(lambda: cluster.status(node)["snapshot"] >= index, "a snapshot")


def write_in_steps(cluster, version, after_step):
    """Writes the test data in three steps. Returns the value to pass to check_whole() as `expected`."""
    address, clients = cluster.addresses[cluster.wait_leader()], []
    for step in (1, 2, 3):
        for key, value in PAIRS.items():
            if step < 3 or key < "key 5":
                cluster.put_done(key, step if step == 1 else value)
        clients.append(ask(address, "POST", "/session").json["payload"]["client"])
        check_equal(put_once(address, clients[-1], 1, VALUES[2]).code, "success", "a put in a session")
        if version > 1:
            write_with_etcds_api(address, step)
        if version > 3:
            end_all_tokens(address)
        if version > 4:
            delete_and_undo(cluster, address, "key 5")
        after_step(step)
    cluster.put_done("once", "later")
    return {"clients": clients, "etcd": etcd_state(address) if version > 1 else None}


def pack(cluster, release, kind, expected, files=None):
    """Kills the nodes, and writes an archive with `expected` and `files` (by default, the nodes' data directories)."""
    for node in cluster.up():
        cluster.kill(node)
    pathlib.Path(cluster.dir, "expected.json").write_text(json.dumps(expected))
    with tarfile.open(ARCHIVES / f"format-{release}-{kind}.tar.xz", "w:xz") as archive:
        for name in ["expected.json", *(files or (f"data-{node}" for node in range(len(cluster.addresses))))]:
            archive.add(pathlib.Path(cluster.dir, name), name)


def unpack(cluster, release, kind):
    with tarfile.open(ARCHIVES / f"format-{release}-{kind}.tar.xz") as archive:
        archive.extractall(cluster.dir)
    return json.loads(pathlib.Path(cluster.dir, "expected.json").read_text())


def record(programs, release, nodes):
    """Archives a cluster that uses an ip list. If there are three nodes, one lacks the last entries and has no
    snapshot, and the other two have snapshots at different indexes."""
    with Cluster(programs, nodes, spare=1) as cluster:
        leader = cluster.start_all(*(OPTIONS[1:] if release == "1" else OPTIONS), "--trailing-entries", "2")
        others = [node for node in range(nodes) if node != leader]

        def after_step(step):
            if step < 3:
                make_snapshot(cluster, others[0] if others and step == 1 else leader)
            if others and step == 1:
                cluster.kill(others[1])
        pack(cluster, release, f"of-{nodes}", write_in_steps(cluster, format_of(release), after_step))


@contextlib.contextmanager
def named_members(programs, running=3):
    with socket.socket(socket.AF_UNIX) as lock:
        wait_until(lambda: binds(lock, "\0vesper-test-release-peers"), "no other test uses the peer URLs")
        with Pods(programs, running) as pods:
            pods.peers = PEER_URLS
            yield pods


def start_two_founders_and_a_later_member(pods, nodes, *options):
    for pod in nodes:
        pods.start(pod, *OPTIONS, *options, f"--initial-cluster-state={'existing' if pod == 2 else 'new'}",
                   initial=range(max(2, pod + 1)))


def restore_members(pods, file):
    for pod in range(3):
        must([pods.programs.vesperctl, "restore", file, "--segment-size", 1, *pods.identity(pod, None)], cwd=pods.dir)


def record_joined(programs, release):
    """Archives a cluster with etcd's flags, whose third member has joined later and received a snapshot. A second
    archive gets backups of the cluster's final state."""
    with named_members(programs) as pods:
        start_two_founders_and_a_later_member(pods, (0, 1), "--trailing-entries", "2")
        leader = pods.wait_leader()

        def after_step(step):
            if step == 1:
                make_snapshot(pods, leader)
                pods.member(leader, "add", "pod2", "--learner", "--peer-urls", PEER_URLS[2][0])
                start_two_founders_and_a_later_member(pods, [2])
                wait_until(lambda: pods.etcdctl(leader, "member", "promote", "3").returncode == 0, "the promotion")
                pods.wait_voters(0, 1, 2)
        expected = write_in_steps(pods, format_of(release), after_step)
        pack(pods, release, "joined", expected)
        start_two_founders_and_a_later_member(pods, range(3))
        address = pods.addresses[pods.wait_settled()]
        must([programs.vesperctl, "backup", address, BACKUPS[0]], cwd=pods.dir)
        must([*ETCDCTL, "--endpoints", address, "snapshot", "save", BACKUPS[1]], cwd=pods.dir)
        pack(pods, release, "backups", expected, BACKUPS)


def record_restored(programs, release):
    """Archives three restored members twice: before any of them has started, and after two have committed a write while
    the third has still not started."""
    with named_members(programs) as pods:
        expected = unpack(pods, release, "backups")
        restore_members(pods, BACKUPS[0])
        pack(pods, release, "restored", expected)
        for pod in (0, 1):
            pods.start(pod, *OPTIONS)
        leader = pods.put_done("after the restore", 1)
        pack(pods, release, "restored-and-written", expected | {"etcd": etcd_state(pods.addresses[leader])})


def record_forced(programs, release):
    """Archives the only member that is left after --force-new-cluster. A new leader writes lease checkpoints, so both
    the snapshot and the WAL contain some."""
    with named_members(programs, running=1) as pods:
        expected = unpack(pods, release, "joined")
        pods.start(0, *OPTIONS, "--force-new-cluster")
        pods.wait_voters(0)

        def wait_for_checkpoints():
            goal = pods.commit() + 8
            wait_until(lambda: pods.commit() >= goal, "more entries")
        wait_for_checkpoints()
        make_snapshot(pods, 0)
        wait_for_checkpoints()
        pack(pods, release, "forced", expected | {"etcd": etcd_state(pods.addresses[0])})
        check("lease checkpoint" in must([programs.vesperctl, "wal", "dump", pods.data_dir(0)]), "no lease checkpoint")


@contextlib.contextmanager
def opened(programs, release, nodes):
    with Cluster(programs, nodes, spare=1) as cluster:
        expected = unpack(cluster, release, f"of-{nodes}")
        cluster.start_all(*OPTIONS)
        yield cluster, expected


def check_whole(cluster, expected, version=None):
    """Checks that the cluster has all recorded data, and that every member has the cluster version `version`. If
    `version` is None, the members only need to have equal versions."""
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

    def are_equal():
        views = [cluster.status(node) or {} for node in cluster.processes]
        states = {(view.get("cluster_version"), view.get("format"), view.get("state_hash")) for view in views}
        return [state[:2] for state in states] == [(version or views[0].get("format", 0),) * 2]
    wait_until(are_equal, "equal states")


def check_password(cluster):
    """Checks that a recorded user can log in. Call this last in a test, because it leaves authentication enabled."""
    address = cluster.addresses[cluster.wait_settled()]
    enable_authentication(address)
    check(v3(address, "auth/authenticate", name="user 1", password="secret")["token"], "a login")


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


def raise_version(cluster):
    newest = newest_version(cluster.programs)
    check_equal(ctl(cluster, "raise-version").stdout, f"cluster version: {newest}\n", "what the raise prints")
    return newest


def format_1_is_migrated_at_the_start(programs):
    for nodes in (1, 3):
        with opened(programs, 1, nodes) as (cluster, expected):
            check_whole(cluster, expected, 3)
            add_member(cluster)
            check_whole(cluster, expected, 3)
            newest = raise_version(cluster)
            restart_from_snapshots(cluster)
            check_whole(cluster, expected, newest)
            address = cluster.addresses[cluster.wait_leader()]
            check_equal(put_once(address, expected["clients"][0], 2, "a\nb").code, "success", "the session's next put")
            check_equal(v3(address, "kv/range", key=b64("once"))["kvs"][0]["value"], b64("a\nb"), "its value")


def later_formats_stay_until_they_are_raised(programs):
    newest = newest_version(programs)
    for release, nodes in itertools.product(RELEASES, (1, 3)):
        with opened(programs, release, nodes) as (cluster, expected):
            check_whole(cluster, expected, format_of(release))
            check_equal("can still go back" in ctl(cluster, "doctor").stdout, format_of(release) < newest,
                        "whether the doctor names the way back")
            for _ in range(2):
                raise_version(cluster)
            check("raise-version" not in ctl(cluster, "doctor").stdout, "the doctor still asks for a raise")
            add_member(cluster)
            check_whole(cluster, expected, newest)
            restart_from_snapshots(cluster)
            check_whole(cluster, expected, newest)
            check_password(cluster)


def founders_and_a_later_member_restart_with_etcds_flags(programs):
    for release, keeps_initial_flags in itertools.product(RELEASES_WITH_NAMES, (True, False)):
        with named_members(programs) as pods:
            expected = unpack(pods, release, "joined")
            for pod in (2, 1, 0):
                if keeps_initial_flags:
                    start_two_founders_and_a_later_member(pods, [pod])
                else:
                    pods.start(pod, *OPTIONS, has_identity=False)
                wait_until(lambda: pods.status(pod), "it starts without those that come after it")
            check_raise_of_named_members(pods, expected, format_of(release))


def check_raise_of_named_members(pods, expected, version):
    pods.wait_voters(0, 1, 2)
    check_whole(pods, expected, version)
    newest = raise_version(pods)
    restart_from_snapshots(pods)
    pods.wait_voters(0, 1, 2)
    check_whole(pods, expected, newest)
    check_password(pods)


def members_that_were_restored_one_by_one_are_one_cluster(programs):
    for release, kind in itertools.product(RELEASES_WITH_NAMES, ("restored", "restored-and-written")):
        with named_members(programs) as pods:
            expected = unpack(pods, release, kind)
            pods.start_all(*OPTIONS)
            check_raise_of_named_members(pods, expected, format_of(release))


def a_forced_cluster_restarts_with_or_without_its_flag(programs):
    for release, flags in itertools.product(RELEASES_WITH_FORCED_CLUSTERS, ([], ["--force-new-cluster"])):
        with named_members(programs, running=1) as pods:
            expected = unpack(pods, release, "forced")
            pods.start(0, *OPTIONS, *flags)
            pods.wait_voters(0)
            check_whole(pods, expected, format_of(release))
            check_password(pods)


def backups_in_both_forms_are_restored_whole(programs):
    for release, file in itertools.product(RELEASES_WITH_NAMES, BACKUPS):
        with Pods(programs, 3) as pods:
            expected = unpack(pods, release, "backups")
            restore_members(pods, file)
            pods.start_all(*OPTIONS)
            check_whole(pods, expected)
            check_password(pods)
        with Cluster(programs, 1) as cluster:
            expected = unpack(cluster, release, "backups")
            must([programs.vesperctl, "restore", file, "new", "--nodes", 1, "--bump-revision", 0], cwd=cluster.dir)
            directory, = (each.parent for each in pathlib.Path(cluster.dir, "new").rglob("identity"))
            cluster.start(0, *OPTIONS, data_dir=directory)
            check_whole(cluster, expected)


def a_raise_needs_every_member(programs):
    with opened(programs, 2, 3) as (cluster, expected):
        away = cluster.follower_of(cluster.wait_settled())
        cluster.kill(away)
        refused = ctl(cluster, "raise-version")
        words = f"n{away} did not confirm version {newest_version(programs)}"
        check(refused.returncode == 1 and words in refused.stderr, refused)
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
        check_equal((status["cluster_version"], status["format"]), (newest_version(programs),) * 2, "the versions")
        for guess in range(1, status["last"] + 1):
            check_equal(put_once(cluster.addresses[leader], guess, 1, "x").status, 409, f"a put as client {guess}")


if __name__ == "__main__":
    if sys.argv[1:2] == ["--record"]:
        its_name, folder = sys.argv[2], pathlib.Path(sys.argv[3]).resolve()
        its_programs = types.SimpleNamespace(vesperd=folder / "vesperd", vesperctl=folder / "vesperctl")
        for size in (1, 3):
            record(its_programs, its_name, size)
        if format_of(its_name) > 2:
            record_joined(its_programs, its_name)
            record_restored(its_programs, its_name)
        if format_of(its_name) > 3:
            record_forced(its_programs, its_name)
    else:
        main([format_1_is_migrated_at_the_start, later_formats_stay_until_they_are_raised,
              founders_and_a_later_member_restart_with_etcds_flags,
              members_that_were_restored_one_by_one_are_one_cluster, backups_in_both_forms_are_restored_whole,
              a_forced_cluster_restarts_with_or_without_its_flag, a_raise_needs_every_member,
              copies_are_bounded_before_the_raise, the_dump_knows_every_command,
              a_new_cluster_has_the_newest_version_and_no_plain_session_numbers])
