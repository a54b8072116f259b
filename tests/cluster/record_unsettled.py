#!/usr/bin/python3
"""Records clusters of three nodes that were killed at a bad moment, in release_data/. Each archive also has what a
reference release makes of the cluster, for each member that may start last. migration_test.py expects the same.

Every cluster has entries whose result depends on the cluster version. n0 has a snapshot of the first few entries, n1
has one of all entries that every member has, and n2 has none. The kinds of archives are:

  conflict         n0 and n1 have different uncommitted entries at the same indexes, and n2 has neither.
  lost-raise       Only n0 has the entry that raises the version, and further entries after it.
  raised-identity  Only n0 has the new format in its identity, and no member has the entry.
  full-disk        The cluster refuses writes, because a majority has no room for another segment.

Run it as root, in a mount namespace of its own (unshare --mount). Copy this tree's libfaulty_machine.so into the
folder tests/cluster of the releases' builds first."""

import argparse
import contextlib
import http.client
import itertools
import json
import pathlib
import select
import shutil
import subprocess
import time

from archives import (UNSETTLED_KINDS, b64, common_hash, costly_transaction, crashing, enable_authentication,
                      format_on_disk, store_state, unpack, v3)
from full_disk_test import MIB, SmallCluster, take_all
from record_release import end_all_tokens, make_snapshot, pack, programs_in, write_in_steps
from support.certificates import must
from support.harness import CALM, Cluster, ask, check, check_equal, put, wait_until

# A leader without a quorum stays in office long enough to take some writes. Only clients cause entries.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "0", "--election-timeout-min", "3000",
           "--request-timeout", "8000")


def start(cluster, node, leader, step=None):
    """Only `leader` begins an election soon. A transfer would make the new leader checkpoint the leases."""
    return cluster.start(node, *OPTIONS, "--election-timeout-max", 3500 if node == leader else 600_000,
                         environment=crashing(cluster, step) if step else None)


def start_all(cluster, steps=(None, None, None)):
    """Returns the address of the leader, n0."""
    for node, step in enumerate(steps):
        start(cluster, node, 0, step)
    check_equal(cluster.wait_settled(), 0, "the leader")
    return cluster.addresses[0]


def wait_applied(cluster):
    wait_until(lambda: {cluster.status(node)["applied"] for node in cluster.up()} == {cluster.commit()}, "equal logs")


def kill_all(cluster):
    for node in list(cluster.processes):
        cluster.kill(node)


def wal_records(programs, cluster, node):
    """The node must be down."""
    dump = must([programs.vesperctl, "wal", "dump", cluster.data_dir(node), "--json"])
    return [json.loads(line) for line in dump.splitlines()]


def log_of(programs, cluster, node):
    """Returns the term of each entry, by index."""
    log = {}
    for record in wal_records(programs, cluster, node):
        if record["record"] == "entry":
            log[record["index"]] = record["term"]
        elif record["record"] == "truncation":
            log = {index: term for index, term in log.items() if index < record["from"]}
    return log


def write_committed_entries(cluster, version, keeps_authentication=False):
    """Starts the nodes, and leaves n0 as the leader. Returns the headers that further requests need."""
    address = start_all(cluster)
    write_in_steps(cluster, version, lambda step: step == 1 and make_snapshot(cluster, 0))
    for first in range(0, 1152, 128):
        v3(address, "kv/txn", success=[{"request_put": {"key": b64(f"scanned {first + each}")}} for each in range(128)])
    costly = ask(address, "POST", "/v3/kv/txn", costly_transaction("committed"))
    check(costly.status == 200 if version == 2 else "too many keys" in costly.body, f"the limits on work: {costly}")
    end_all_tokens(address)
    headers = {}
    if keeps_authentication:
        enable_authentication(address)
        headers["Authorization"] = v3(address, "auth/authenticate", name="root", password="root")["token"]
    make_snapshot(cluster, 1, headers)
    wait_applied(cluster)
    return headers


def append_without_quorum(cluster, node, name, login=None):
    """Sends writes to a leader whose followers are dead, and kills it. With `login`, the last write disables RBAC."""
    key = b64(f"written at {name}")
    # n0 ends all leases, so that some outcomes have a reproducible hash.
    leases = [("POST", "/v3/lease/revoke", {"ID": lease}) for lease in (1, 2, 3)] if node == 0 else [
        ("POST", "/v3/lease/grant", {"ID": 4, "TTL": 100_000}), ("POST", "/v3/kv/put", {"key": key, "lease": 4})]
    writes = [("PUT", "/request", {"payload": {"key": "key 0", "value": name}}), *leases,
              ("POST", "/v3/kv/txn", costly_transaction(name)),
              ("POST", "/v3/auth/role/add", {"name": f"role of {name}"}),
              ("POST", "/v3/auth/user/grant", {"user": "user 1", "role": f"role of {name}"}),
              *([("POST", "/v3/auth/disable", {})] if login else [])]
    with contextlib.ExitStack() as connections:
        for method, path, body in writes:
            last = cluster.status(node)["last"]
            connection = http.client.HTTPConnection(cluster.addresses[node].removeprefix("http://"))
            connections.callback(connection.close)
            connection.request(method, path, json.dumps(body), login or {})
            wait_until(lambda: cluster.status(node)["last"] > last or select.select([connection.sock], [], [], 0)[0],
                       f"n{node} appends or refuses {path}")
        time.sleep(0.3)  # for the disk; the callers check the WAL
        cluster.kill(node)


def elect_and_crash(cluster, leader, voter):
    """Lets `voter` vote for `leader`, and kills the voter before it stores an entry of the new term."""
    saved = shutil.copytree(cluster.dir, pathlib.Path(cluster.dir, "saved"), ignore=shutil.ignore_patterns("*-?.log"))
    pathlib.Path(cluster.dir, "crash").touch()
    for step in itertools.count(1):
        process = start(cluster, voter, leader, step)
        start(cluster, leader, leader)
        wait_until(lambda: process.poll() is not None, "the voter crashes")
        time.sleep(0.3)
        if (cluster.status(leader) or {}).get("role") == "leader":
            return
        kill_all(cluster)
        for node in (leader, voter):
            shutil.rmtree(cluster.data_dir(node))
            shutil.copytree(saved / f"data-{node}", cluster.data_dir(node))


def make_conflict(cluster, version, _, reference):
    # Before version 4, disabling RBAC does not end the tokens.
    login = write_committed_entries(cluster, version, keeps_authentication=version < 4)
    cluster.kill(2)
    written = ask(cluster.addresses[0], "POST", "/v3/kv/put", {"key": b64("not at n2")}, login)
    check_equal(written.status, 200, "a put that keeps n2 from becoming the leader")
    cluster.kill(1)
    append_without_quorum(cluster, 0, "n0", login)
    elect_and_crash(cluster, 1, 2)
    append_without_quorum(cluster, 1, "n1", login)
    kill_all(cluster)

    logs = [log_of(reference, cluster, node) for node in range(3)]
    conflicts = [index for index in logs[0] if index in logs[1] and logs[0][index] != logs[1][index]]
    check(conflicts and max(logs[2]) < min(conflicts), f"the conflicts: {conflicts}")


def begin_raise(cluster, version, later, steps):
    """Restarts the cluster with the programs `later`, and raises its version until the nodes crash at their steps."""
    write_committed_entries(cluster, version)
    kill_all(cluster)
    cluster.programs = later
    address = start_all(cluster, steps)
    cluster.put_done("before the raise", 1)
    wait_applied(cluster)
    time.sleep(8)  # a new leader writes lease checkpoints at growing intervals, and each would cause the crashes
    pathlib.Path(cluster.dir, "crash").touch()
    cluster.spawn([later.vesperctl, "raise-version", address], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    wait_until(lambda: not any(steps[node] for node in cluster.up()), "the crashes")


def check_raised(cluster, version, reference, entries):
    check_equal([format_on_disk(cluster, node) for node in range(3)], [version + 1, version, version], "the formats")
    commands = [[each.get("command") for each in wal_records(reference, cluster, node)] for node in range(3)]
    check_equal([each.count("raise") for each in commands], [entries, 0, 0], "the entries that raise")


def make_lost_raise(cluster, version, later, reference):
    begin_raise(cluster, version, later, (None, 1, 1))
    append_without_quorum(cluster, 0, "n0")
    check_raised(cluster, version, reference, entries=1)


def make_raised_identity(cluster, version, later, reference):
    begin_raise(cluster, version, later, (6, 1, 1))  # the sixth step follows the rename of `identity`
    check_raised(cluster, version, reference, entries=0)


def make_full_disk(cluster, version, _, reference):
    write_committed_entries(cluster, version)
    for number in itertools.count():
        for node in range(3):
            take_all(f"{cluster.ballast(node)}-{number}")  # again and again, because a snapshot frees room
        if put(cluster.addresses[cluster.wait_leader()], "large", f"{number:x<8000}").status == 507:
            break
    # n0 may gain room by replacing its snapshot.
    wait_until(lambda: all(cluster.status(node)["disk_full"] for node in (1, 2)), "full disks")
    kill_all(cluster)
    for node in (1, 2):
        last = [each for each in wal_records(reference, cluster, node) if "offset" in each][-1]
        segments = [file for file in map(pathlib.Path, cluster.files(node, ".log")) if file.name >= last["file"]]
        room = sum(file.stat().st_size for file in segments) - last["offset"]
        check(room < MIB / 2, f"n{node} can still write {room} bytes")


def outcome(reference, version, kind, order):
    """Returns what the reference makes of the archive, if the last member of `order` starts after an election."""
    with Cluster(reference, 3) as cluster:
        unpack(cluster, version, kind)
        for node in order[:2]:
            cluster.start(node, "--insecure", *CALM)
        cluster.get_until_answered("key 1")
        cluster.start(order[2], "--insecure", *CALM)
        address = cluster.addresses[cluster.wait_settled()]
        must([reference.vesperctl, "raise-version", address])
        state = store_state(address)
        # A leader's checkpoints of leases depend on its clock.
        return {"state": state, "hash": None if state["leases"] else common_hash(cluster)}


def record(version, kind, programs, later, reference):
    make = dict(zip(UNSETTLED_KINDS, (make_conflict, make_lost_raise, make_raised_identity, make_full_disk)))[kind]
    with SmallCluster(programs, "tmpfs", nodes=3) if kind == "full-disk" else Cluster(programs, 3) as cluster:
        make(cluster, version, later, reference)
        pack(cluster, version, kind, None)
        expected = {}
        for order in itertools.permutations(range(3)):
            found = outcome(reference, version, kind, order)
            check_equal(expected.setdefault(order[2], found), found, "the outcome with the first two members swapped")
        check_equal(expected[0]["state"] != expected[1]["state"], kind in ("conflict", "lost-raise"),
                    "whether the order of the starts decides")
        pack(cluster, version, kind, [expected[last] for last in range(3)])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("format", type=int)
    parser.add_argument("programs", type=programs_in, help="the folder with the programs of a release of that format")
    parser.add_argument("later", type=programs_in, help="those of the next format, which begin the raise")
    parser.add_argument("reference", type=programs_in, help="those of the last release")
    parser.add_argument("--kinds", nargs="+", choices=UNSETTLED_KINDS, default=UNSETTLED_KINDS)
    arguments = parser.parse_args()
    for kind in arguments.kinds:
        record(arguments.format, kind, arguments.programs, arguments.later, arguments.reference)


if __name__ == "__main__":
    main()
