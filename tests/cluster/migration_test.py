"""Clusters of formats 2 to 4 that were killed at a bad moment are migrated to the state that release 0.7.0 makes of
them. record_unsettled.py describes the archives."""

import concurrent.futures
import itertools
import pathlib
import signal
import threading

from archives import UNSETTLED_KINDS, common_hash, crashing, format_on_disk, store_state, unpack
from full_disk_test import SmallCluster, in_namespace, skipping
from support.harness import Cluster, Failure, check, check_equal, main, run, wait_until

FORMATS = (2, 3, 4)
MIGRATED = 5
# No check points, so that a cluster without clients writes only what its migration needs.
OPTIONS = ("--insecure", "--segment-size", "1", "--check-interval", "0")
PORTS = threading.Lock()  # the harness chooses ports in one thread at a time


def is_migrated(cluster, nodes):
    return all((cluster.status(node) or {}).get("cluster_version") == MIGRATED for node in nodes)


def check_outcome(cluster, expected, what):
    def read():
        try:
            return store_state(cluster.addresses[cluster.wait_settled()])
        except (Failure, KeyError):  # an election
            return None
    for part, found in wait_until(read, "the cluster serves").items():
        check_equal(found, expected["state"][part], f"{what}: {part}")
    check(expected["hash"] in (common_hash(cluster), None), f"{what}: the hash differs")


def migrate(programs, version, kind, order, step=None):
    """Starts the last member of `order` when the others are migrated. Each member is killed at `step` of its writes,
    and restarted. Returns the number of kills."""
    with PORTS:
        cluster = Cluster(programs, 3)
    with cluster:
        expected = unpack(cluster, version, kind)[order[2]]
        formats = [format_on_disk(cluster, node) for node in range(3)]
        killed = []

        def restart_until_migrated():
            for node in set(cluster.processes) - set(cluster.up()):
                check_equal(cluster.processes[node].returncode, -signal.SIGKILL, f"the status of n{node}")
                killed.append(node)
                cluster.start(node, *OPTIONS)
            return is_migrated(cluster, cluster.processes)

        crash = pathlib.Path(cluster.dir, "crash")
        crash.touch()
        for nodes in (order[:2], order[2:]):
            for node in nodes:
                cluster.start(node, *OPTIONS, environment=crashing(cluster, step) if step else None)
            wait_until(restart_until_migrated, "the migration")
        crash.unlink()
        wait_until(restart_until_migrated, "the restart after a last kill")

        check_outcome(cluster, expected, f"format {version}, {kind}, order {order}, step {step}")
        for node in set(range(3)) - set(killed):
            check_equal(f"the data directory is migrated from format {formats[node]} to format 5" in cluster.log(node),
                        formats[node] < MIGRATED, f"whether n{node} logs a migration")
        return len(killed)


def for_each_archive(test):
    """Tests several archives at once, because a migration mostly waits for an election."""
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda archive: test(*archive), itertools.product(FORMATS, UNSETTLED_KINDS)))


def each_order_of_starts_gives_the_recorded_state(programs):
    def test(version, kind):
        for order in itertools.permutations(range(3)):
            migrate(programs, version, kind, order)
    for_each_archive(test)


def a_kill_at_each_step_changes_nothing(programs):
    def test(version, kind):
        order = [(version + each) % 3 for each in range(3)]  # so each kind meets every quorum
        steps = next(step for step in itertools.count(1) if migrate(programs, version, kind, order, step) == 0) - 1
        check(steps > 6, f"only {steps} steps, but a member replaces its identity and writes to its WAL")
        print(f"format {version}, {kind}: {steps} steps", flush=True)
    for_each_archive(test)


def a_disk_that_is_still_full_delays_the_migration(programs, file_system):
    for version in FORMATS:
        with SmallCluster(programs, file_system, nodes=3) as cluster:
            expected = unpack(cluster, version, "full-disk")[2]
            for node in range(3):
                cluster.fill(node)
                cluster.start(node, *OPTIONS)
            wait_until(lambda: all((cluster.status(node) or {}).get("disk_full") for node in range(3)), "full disks")
            check_equal([format_on_disk(cluster, node) for node in range(3)], [version] * 3, "the formats")
            for node in range(3):
                cluster.empty(node)
            wait_until(lambda: is_migrated(cluster, range(3)), "the migration, without a restart")
            check_outcome(cluster, expected, f"format {version}")


def a_node_that_waits_for_its_migration_says_so(programs):
    with Cluster(programs, 3) as cluster:
        unpack(cluster, 4, "conflict")
        cluster.start(0, *OPTIONS)
        wait_until(lambda: (cluster.status(0) or {}).get("format") == MIGRATED, "the node runs")
        address = cluster.addresses[0]
        for words in ["doctor", address], ["backup", address, f"{cluster.dir}/backup", "--local", "--timeout", "500"]:
            done = run([programs.vesperctl, *words])
            said = " ".join((done.stdout + done.stderr).split())
            check(done.returncode != 0 and "waits for the migration of its data" in said, done)


def an_import_needs_the_raise_to_version_6(programs):
    with Cluster(programs, 1) as source, Cluster(programs, 1) as target:
        unpack(target, "5-49fadc98", "of-1")
        for cluster in source, target:
            cluster.start_all(*OPTIONS)
        source.put_done("key", "value")
        at = target.addresses[0]
        run([programs.vesperctl, "del", at, "--all"], check=True)
        words = [programs.vesperctl, "import", source.addresses[0], at, "--until-quiet", "0"]
        done = run(words)
        check(done.returncode == 1 and f"vesperctl raise-version {at}" in done.stderr and "Empty" not in done.stderr,
              done)
        run([programs.vesperctl, "raise-version", at], check=True)
        check("switch now" in run(words).stdout, "the import after the raise")


if __name__ == "__main__":
    main([*([skipping(a_disk_that_is_still_full_delays_the_migration, "tmpfs")] if in_namespace() else []),
          each_order_of_starts_gives_the_recorded_state, a_kill_at_each_step_changes_nothing,
          a_node_that_waits_for_its_migration_says_so, an_import_needs_the_raise_to_version_6])
