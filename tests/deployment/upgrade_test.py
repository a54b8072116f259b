"""The steps of apps/manual/operate/upgrade.md on clusters of the last release, while clients write.

If VESPER_UPGRADE_FROM names a folder, the test builds no release, and upgrades from the vesperd in that folder."""

import base64
import contextlib
import copy
import json
import os
import pathlib
import re
import tarfile
import time

from clients import Client, finish, lost
from expiring_load import BriefWriter, LockHolder
from support import parts
from support.harness import (ETCDCTL, PATIENCE, Cluster, ask, check, check_equal, main, run, wait_for, wait_until,
                             with_lifetime)
from testbed import eventually, must

NODES = range(3)
SHORT_LOG = ("--snapshot-entries", "50", "--trailing-entries", "0")


def old_vesperd():
    given = os.environ.get("VESPER_UPGRADE_FROM")
    return (pathlib.Path(given).resolve() if given else parts.last_release()) / "vesperd"


def oldest_version(vesperd):
    return int(re.search(r"cluster versions (\d+) to", must(vesperd, "--version"))[1])


def newest_version(vesperd):
    return int(re.search(r"cluster versions \d+ to (\d+)", must(vesperd, "--version"))[1])


def wait_for_writes(clients):
    for client, goal in [(client, client.done + 20) for client in clients]:
        wait_until(lambda: client.done >= goal or client.failed, "writes go on")


def move_leader(cluster, node):
    eventually(lambda: cluster.wait_leader() == node or
               must(cluster.programs.vesperctl, "move-leader", cluster.addresses[node], node), "a transfer")


def restart(cluster, nodes, vesperd, clients, *options):
    """Restarts `nodes` one by one with the program `vesperd`. Each restarted node is made the leader, so that the test
    covers both a new leader with old followers and an old leader with new followers."""
    cluster.programs.vesperd = vesperd
    for node in nodes:
        check_equal(cluster.terminate(node), 0, "the status after SIGTERM")
        wait_for_writes(clients)
        cluster.start(node, *options)
        cluster.wait_settled()
        move_leader(cluster, node)
        wait_for_writes(clients)


def check_version(cluster, version):
    for node in NODES:
        wait_until(lambda: cluster.status(node)["cluster_version"] == version, f"n{node} has version {version}")


def raise_version(cluster, clients):
    must(cluster.programs.vesperctl, "raise-version", cluster.addresses[0])
    check_version(cluster, newest_version(cluster.programs.vesperd))
    wait_for_writes(clients)


def check_raise_is_refused(cluster, old_node, version):
    """The refusal comes from the leader, so `old_node` is first a follower, and then the leader. An old leader knows
    no newer version, and reports that the cluster has the newest."""
    command = [cluster.programs.vesperctl, "raise-version", cluster.addresses[0]]
    move_leader(cluster, cluster.follower_of(old_node))
    done = run(command)
    check(done.returncode == 1 and f"n{old_node}" in done.stderr, f"a raise beside an old follower: {done}")
    move_leader(cluster, old_node)
    run(command)
    check_version(cluster, version)


def check_directory_is_refused(cluster, node, vesperd):
    def files():
        return {file: file.read_bytes() for file in pathlib.Path(cluster.data_dir(node)).rglob("*") if file.is_file()}
    before = files()
    done = run([vesperd, node, cluster.ip_list, "--data-dir", cluster.data_dir(node)])
    check(done.returncode == 1 and "format" in done.stderr, f"the old release on a raised directory: {done}")
    check(files() == before, "the old release has changed a raised directory")


def cold_start(cluster, stop, nodes, clients):
    """Stops all nodes with `stop`, and starts `nodes`. The others start when the clients write again."""
    for node in NODES:
        stop(node)
    for group in nodes, set(NODES) - set(nodes):
        for node in group:
            cluster.start(node)
        cluster.wait_settled()
        wait_for_writes(clients)


def transfer_snapshot(cluster, leader, node, vesperd, clients):
    """Restarts `node` with the program `vesperd`, once `leader` has dropped the entries that `node` lacks. Then makes
    `node` the leader. All nodes must have the options SHORT_LOG."""
    move_leader(cluster, leader)
    check_equal(cluster.terminate(node), 0, "the status after SIGTERM")
    missed = cluster.status(leader)["last"] + 1
    wait_until(lambda: cluster.status(leader)["base"] > missed, "the leader shortens its log")
    cluster.programs.vesperd = vesperd
    cluster.start(node, *SHORT_LOG)
    wait_until(lambda: (cluster.status(node) or {}).get("restored"), f"n{node} installs a snapshot")
    move_leader(cluster, node)
    wait_for_writes(clients)


@contextlib.contextmanager
def old_cluster_under_load(programs, *options, archive=None):
    """Yields a cluster of the last release, and its clients. Afterwards, checks that the cluster has the newest
    version, has neither lost nor repeated a write, and has kept each key with a ttl for its time, but not for ever."""
    with Cluster(copy.copy(programs), len(NODES)) as cluster:
        def etcdctl(*words, node=0):
            return json.loads(must(*ETCDCTL, "--endpoints", cluster.addresses[node], "--write-out=json", *words))

        def other_keys(node=0):
            return etcdctl("get", "--from-key", "d", node=node)["kvs"]  # the clients' keys come before these
        if archive:
            with tarfile.open(parts.ROOT / "tests/cluster/release_data" / archive) as files:
                files.extractall(cluster.dir)
        cluster.programs.vesperd = old_vesperd()
        cluster.start_all(*options)
        cluster.wait_settled()
        etcdctl("put", "leased", "1", f"--lease={etcdctl('lease', 'grant', 3600)['ID']:x}")
        members, keys = etcdctl("member", "list")["members"], other_keys()
        leases = len(etcdctl("lease", "list")["leases"])
        clients = [Client(number, cluster.addresses, keys=50, patience=PATIENCE, think=0.005) for number in range(8)]
        holders = [LockHolder(cluster.addresses, f"claim/{number}", tries_renew=number < 2) for number in range(4)]
        writer = BriefWriter(cluster.addresses)
        everyone = [*clients, *holders, writer]
        for client in everyone:
            client.start()
        try:
            wait_for_writes(everyone)
            yield cluster, everyone
        finally:
            finish(everyone)

        for client in (*holders, writer):
            if client.problem:
                raise client.problem
            client.check_end()
        renewals = sum(holder.renewals for holder in holders)
        check(renewals, "no ?renew has succeeded")
        wait_until(lambda: len(etcdctl("lease", "list")["leases"]) == leases, "the leases of expired keys end")
        done = [client.done for client in clients]
        check_equal((sum(client.failed for client in clients), lost(clients, done)), (0, []), "failed and lost writes")
        for node in NODES:
            versions = sum(each["version"] for each in etcdctl("get", "--prefix", "client", node=node)["kvs"])
            check_equal(versions, sum(done), f"the writes that n{node} has applied")
            check_equal(cluster.status(node)["cluster_version"], newest_version(programs.vesperd), "the version")
            check_equal(other_keys(node), keys, "the other keys, with their revisions and leases")
            check_equal(etcdctl("member", "list", node=node)["members"], members, "the members")
        check_equal(etcdctl("alarm", "list").get("alarms"), None, "the alarms")
        print(f"{archive or 'a new cluster'}: {sum(done)} writes, {writer.done} keys with a ttl, "
              f"{sum(holder.done for holder in holders)} renewals of locks ({renewals} with ?renew), "
              f"{sum(holder.lapses for holder in holders)} locks that no renewal reached in time")


def a_cluster_goes_up_back_and_up_again_and_is_raised_without_a_lost_or_repeated_write(programs):
    old, new = old_vesperd(), programs.vesperd
    needs_raise = newest_version(old) != newest_version(new)
    with old_cluster_under_load(programs) as (cluster, clients):
        restart(cluster, NODES, new, clients)
        cold_start(cluster, cluster.kill, NODES, clients)
        check_version(cluster, newest_version(old))
        restart(cluster, NODES, old, clients)
        restart(cluster, NODES[:2], new, clients)
        if needs_raise:
            check_raise_is_refused(cluster, NODES[2], newest_version(old))
        restart(cluster, NODES[2:], new, clients)
        raise_version(cluster, clients)
        if needs_raise:
            for node, stop in zip(NODES, (cluster.terminate, cluster.kill)):
                stop(node)
                check_directory_is_refused(cluster, node, old)
                cluster.start(node)
                cluster.wait_settled()
        cold_start(cluster, cluster.terminate, NODES, clients)
        cold_start(cluster, cluster.kill, NODES, clients)
        cold_start(cluster, cluster.kill, NODES[1:], clients)


def snapshots_are_sent_between_the_releases_and_after_the_raise(programs):
    old, new = old_vesperd(), programs.vesperd
    with old_cluster_under_load(programs, *SHORT_LOG) as (cluster, clients):
        transfer_snapshot(cluster, 0, 1, new, clients)
        transfer_snapshot(cluster, 1, 2, old, clients)
        restart(cluster, (0, 2), new, clients, *SHORT_LOG)
        raise_version(cluster, clients)
        transfer_snapshot(cluster, 0, 1, new, clients)
        transfer_snapshot(cluster, 1, 2, new, clients)
        cold_start(cluster, cluster.kill, NODES, clients)


def a_cluster_that_was_never_raised_goes_up_and_back_and_is_raised_to_the_newest_version(programs):
    """The last release runs the cluster at its oldest version, to which it has migrated any older format. This release
    runs that version too, so the upgrade is a rolling one, and one raise passes all later versions."""
    old, new = old_vesperd(), programs.vesperd
    check(oldest_version(new) <= oldest_version(old), "this release migrates such a cluster: it has no rollback")
    for release in ("2", "4", "5-49fadc98"):
        with old_cluster_under_load(programs, archive=f"format-{release}-of-3.tar.xz") as (cluster, clients):
            restart(cluster, NODES, new, clients)
            restart(cluster, NODES[:1], old, clients)
            check_version(cluster, oldest_version(old))
            restart(cluster, NODES[:1], new, clients)
            raise_version(cluster, clients)


@with_lifetime(30)
def keys_of_the_last_release_expire_on_time(programs, seconds):
    """No key may end before its ttl has passed. In place of a bound on time, the old key must end before a key that is
    put after the raise, with a little more time than the old one has left."""
    with Cluster(copy.copy(programs), len(NODES)) as cluster:
        def send(method, target, body=None):
            reply = ask(cluster.addresses[0], method, target, body)
            check(reply.status < 300, f"{method} {target}: {reply}")
            return reply.json

        def keys():
            return [item["key"] for item in send("GET", "/kv")["items"]]

        cluster.programs.vesperd = old_vesperd()
        cluster.start_all()
        cluster.wait_settled()
        sent = time.monotonic()
        for key in ("untouched", "renewed", "permanent", "extended"):
            send("PUT", f"/kv/{key}?ttl={seconds}", "1")
        restart(cluster, NODES, programs.vesperd, [])
        raise_version(cluster, [])
        send("PUT", "/kv/permanent", "2")
        send("PUT", "/kv/extended?ttl=3600", "2")
        [old_key] = send("POST", "/v3/kv/range", {"key": base64.b64encode(b"untouched").decode()})["kvs"]
        left = int(send("POST", "/v3/lease/timetolive", {"ID": old_key["lease"]})["TTL"])
        check(0 < left <= seconds + 2, f"the old key has {left} s left")  # an election adds its timeout
        upgraded = time.monotonic()
        send("PUT", f"/kv/reference?ttl={left + 2}", "1")

        def has_ended(key):
            check_equal(send("POST", "/kv/renewed?renew"), {"ttl": seconds}, "the renewal of an old key")
            return key not in keys()
        wait_for(lambda: has_ended("untouched"), seconds + PATIENCE, "the old key expires")
        ended = time.monotonic()
        check(ended > sent + seconds, f"the old key has expired after {ended - sent:.1f} s")
        check("reference" in keys(), "the old key has outlived a key that had more time")
        wait_until(lambda: has_ended("reference"), "the new key expires")
        check_equal(keys(), ["extended", "permanent", "renewed"], "the keys that were written or renewed later")
        print(f"a key with a ttl of {seconds} s had {left} s left after an upgrade of {upgraded - sent:.1f} s, "
              f"and ended {ended - upgraded:.1f} s later")


main([a_cluster_goes_up_back_and_up_again_and_is_raised_without_a_lost_or_repeated_write,
      snapshots_are_sent_between_the_releases_and_after_the_raise,
      a_cluster_that_was_never_raised_goes_up_and_back_and_is_raised_to_the_newest_version,
      keys_of_the_last_release_expire_on_time], calm=True)
