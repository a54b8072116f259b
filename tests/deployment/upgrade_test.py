"""The steps of apps/manual/operate/upgrade.md on clusters of earlier releases, while clients write.

If VESPER_UPGRADE_FROM names a folder, the test builds no release, and upgrades from the vesperd in that folder."""

import copy
import json
import os
import pathlib
import re

from support import parts
from support.clients import Client, finish, lost
from support.harness import ETCDCTL, PATIENCE, Cluster, check_equal, main, run, wait_until
from testbed import eventually, must

NODES = range(3)


def wait_for_writes(clients):
    for client, goal in [(client, client.done + 20) for client in clients]:
        wait_until(lambda: client.done >= goal or client.failed, "writes go on")


def restart(cluster, nodes, vesperd, clients):
    """Restarts `nodes` one by one with the program `vesperd`. Each restarted node is made the leader, so that the test
    covers both a new leader with old followers and an old leader with new followers."""
    cluster.programs.vesperd = vesperd
    for node in nodes:
        check_equal(cluster.terminate(node), 0, "the status after SIGTERM")
        wait_for_writes(clients)
        cluster.start(node)
        cluster.wait_settled()
        eventually(lambda: must(cluster.programs.vesperctl, "move-leader", cluster.addresses[node], node), "a transfer")
        wait_for_writes(clients)


def upgrade(programs, old):
    new = programs.vesperd
    newest = int(re.search(r"cluster versions \d+ to (\d+)", must(new, "--version"))[1])
    with Cluster(copy.copy(programs), len(NODES)) as cluster:
        def etcdctl(*words, node=0):
            return json.loads(must(*ETCDCTL, "--endpoints", cluster.addresses[node], "--write-out=json", *words))
        cluster.programs.vesperd = old
        cluster.start_all()
        cluster.wait_settled()
        needs_raise = cluster.status(0).get("cluster_version") != newest
        etcdctl("put", "leased", "1", f"--lease={etcdctl('lease', 'grant', 3600)['ID']:x}")
        members, leased = etcdctl("member", "list")["members"], etcdctl("get", "leased")["kvs"]
        raise_version = [programs.vesperctl, "raise-version", cluster.addresses[0]]
        clients = [Client(number, cluster.addresses, keys=50, patience=PATIENCE, think=0.005) for number in range(8)]
        for client in clients:
            client.start()
        try:
            restart(cluster, NODES, new, clients)
            restart(cluster, NODES, old, clients)
            restart(cluster, NODES[:2], new, clients)
            check_equal(run(raise_version).returncode != 0, needs_raise, "whether an old member prevents the raise")
            restart(cluster, NODES[2:], new, clients)
            must(*raise_version)
            # If the cluster version did not change, a downgrade to the old release must still work.
            restart(cluster, NODES, new if needs_raise else old, clients)
        finally:
            finish(clients)

        done = [client.done for client in clients]
        check_equal((sum(client.failed for client in clients), lost(clients, done)), (0, []), "failed and lost writes")
        for node in NODES:
            versions = sum(each["version"] for each in etcdctl("get", "--prefix", "client", node=node)["kvs"])
            check_equal(versions, sum(done), f"the writes that n{node} has applied")
            check_equal(cluster.status(node)["cluster_version"], newest, "the version")
            check_equal(etcdctl("get", "leased", node=node)["kvs"], leased, "the key with a lease")
            check_equal(etcdctl("member", "list", node=node)["members"], members, "the members")
        if needs_raise:
            cluster.terminate(0)
            cluster.programs.vesperd = old
            check_equal(cluster.start(0).wait(PATIENCE), 1, "the status of the old release on a raised directory")
        print(f"from {old}: {sum(done)} writes during 12 restarts")


def a_cluster_goes_up_back_and_up_again_and_is_raised_without_a_lost_or_repeated_write(programs):
    given = os.environ.get("VESPER_UPGRADE_FROM")
    for folder in [pathlib.Path(given).resolve()] if given else [parts.release(each)() for each in parts.RELEASES]:
        upgrade(programs, folder / "vesperd")


main([a_cluster_goes_up_back_and_up_again_and_is_raised_without_a_lost_or_repeated_write], calm=True)
