#!/usr/bin/python3
"""Records data directories and backups in release_data/, with a release's own programs. Afterwards, add NAME to
RELEASES in release_data_test.py."""

import argparse
import json
import os
import pathlib
import tarfile
import types

from archives import (ARCHIVES, BACKUPS, OPTIONS, PAIRS, PEER_URLS, VALUES, all_keys, b64, enable_authentication,
                      etcd_state, format_of, named_members, old_keys, put_once, restore_members,
                      start_two_founders_and_a_later_member, unpack, v3)
from support.certificates import must
from support.harness import ETCDCTL, Cluster, ask, check, check_equal, wait_until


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


def make_snapshot(cluster, node, headers=None):
    index = cluster.commit()
    wait_until(lambda: cluster.status(node)["applied"] >= index, "it has applied all")
    ask(cluster.addresses[node], "POST", "/snapshot", headers=headers)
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
    check(version == 1 or old_keys(address), "the history to record is compacted")
    return {"clients": clients, "etcd": etcd_state(address) if version > 1 else None}


def pack(cluster, release, kind, expected, files=()):
    """Kills the nodes, and writes an archive with `expected` and `files` (by default, the nodes' data directories)."""
    for node in cluster.up():
        cluster.kill(node)
    pathlib.Path(cluster.dir, "expected.json").write_text(json.dumps(expected))
    with tarfile.open(ARCHIVES / f"format-{release}-{kind}.tar.xz", "w:xz") as archive:
        for name in ["expected.json", *files]:
            archive.add(pathlib.Path(cluster.dir, name), name)
        for node in range(0 if files else len(cluster.addresses)):
            archive.add(cluster.data_dir(node), f"data-{node}")


def pack_backups(cluster, release, expected):
    address = cluster.addresses[cluster.wait_settled()]
    must([cluster.programs.vesperctl, "backup", address, BACKUPS[0]], cwd=cluster.dir)
    must([*ETCDCTL, "--endpoints", address, "snapshot", "save", BACKUPS[1]], cwd=cluster.dir)
    pack(cluster, release, "backups", expected, BACKUPS)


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
        pack_backups(pods, release, expected)


def record_backups_without_names(programs, release):
    with Cluster(programs, 1) as cluster:
        expected = unpack(cluster, release, "of-1")
        cluster.start_all(*OPTIONS)
        pack_backups(cluster, release, expected)


def record_migrated(programs, release):
    """Archives a node that has migrated a directory of format 1. Its WAL has a put in a session of that format, whose
    id is a plain number."""
    with Cluster(programs, 1) as cluster:
        expected = unpack(cluster, 1, "of-1")
        address = cluster.addresses[cluster.start_all(*OPTIONS)]
        check_equal(put_once(address, expected["clients"][0], 2, "a\nb").code, "success", "the session's next put")
        pack(cluster, release, "migrated", all_keys(address))


def record_restored(programs, release):
    """Archives three restored members twice: before any of them has started, and after two have committed a write while
    the third has still not started."""
    with named_members(programs) as pods:
        expected = unpack(pods, release, "backups")
        restore_members(pods, BACKUPS[0])
        if format_of(release) > 5:
            expected["etcd"][1] = None  # the first leader after a restore compacts the history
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


def programs_in(folder):
    folder = pathlib.Path(folder).resolve()
    return types.SimpleNamespace(vesperd=folder / "vesperd", vesperctl=folder / "vesperctl")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("release", metavar="NAME", help="its format, or FORMAT-COMMIT if that format has archives")
    parser.add_argument("programs", metavar="FOLDER", type=programs_in, help="the folder with its programs")
    arguments = parser.parse_args()
    for nodes in (1, 3):
        record(arguments.programs, arguments.release, nodes)
    if format_of(arguments.release) == 2:
        record_backups_without_names(arguments.programs, arguments.release)
    if format_of(arguments.release) == 3:
        record_migrated(arguments.programs, arguments.release)
    if format_of(arguments.release) > 2:
        record_joined(arguments.programs, arguments.release)
        record_restored(arguments.programs, arguments.release)
    if format_of(arguments.release) > 3:
        record_forced(arguments.programs, arguments.release)


if __name__ == "__main__":
    main()
