"""Members that start on old copies of their data directories, and restores that go back more than once. No acknowledged
write is undone unnoticed, and no revision is issued twice."""

import base64
import os
import shutil
import subprocess

from support.harness import PATIENCE, Cluster, ask, check, check_equal, free_ports, main, put, run, wait_until

KEYS = 10
INTACT, OLD = 0, (1, 2)


def call(cluster, node, path, **body):
    return ask(cluster.addresses[node], "POST", "/v3/" + path, body)


def count_keys(cluster, node):
    """The number of keys that begin with `old`, by a linearizable read."""
    keys = {name: base64.b64encode(text).decode() for name, text in (("key", b"old"), ("range_end", b"ole"))}
    wait_until(lambda: cluster.status(node), f"n{node} listens")
    wait_until(lambda: call(cluster, node, "kv/range", **keys).status == 200, f"n{node} reads")
    return int(call(cluster, node, "kv/range", **keys).json.get("count", 0))


def stop_all(cluster):
    for node in cluster.up():
        check_equal(cluster.terminate(node), 0, f"the exit status of n{node}")
    cluster.last_leader = None


def force(cluster, node):
    address = cluster.addresses[node]
    cluster.processes[node] = cluster.spawn(
        [cluster.programs.vesperd, "--name", "survivor", "--data-dir", cluster.data_dir(node), "--force-new-cluster",
         "--listen-client-urls", address, "--advertise-client-urls", address,
         "--listen-peer-urls", f"http://127.0.0.1:{free_ports(1)[0]}"], stderr=subprocess.DEVNULL)


def roll_majority_back(cluster):
    """Leaves all nodes down. Only INTACT has the keys, which were written in a term that OLD will use again."""
    cluster.start_all()
    cluster.put_done("early", 1)
    stop_all(cluster)
    for node in OLD:
        shutil.copytree(cluster.data_dir(node), cluster.data_dir(node) + ".copy")
    cluster.start_all()
    for number in range(KEYS):
        cluster.put_done(f"old{number}", number)
    check_equal(count_keys(cluster, INTACT), KEYS, "the keys of the intact member")
    stop_all(cluster)
    for node in OLD:
        os.rename(cluster.data_dir(node), cluster.data_dir(node) + ".newest")
        os.rename(cluster.data_dir(node) + ".copy", cluster.data_dir(node))


def the_newest_log_wins_a_cold_start(programs):
    with Cluster(programs, nodes=3) as cluster:
        roll_majority_back(cluster)
        # The intact member answers at once, but its election timeout passes last.
        cluster.start(INTACT, "--election-timeout-min", "1500", "--election-timeout-max", "1600")
        wait_until(lambda: cluster.status(INTACT), "the intact member listens")
        for node in OLD:
            cluster.start(node, "--election-timeout-min", "700", "--election-timeout-max", "1400")
        for node in (*OLD, INTACT):
            check_equal(count_keys(cluster, node), KEYS, f"the keys of n{node}")


def fork(cluster, *options, writes=0):
    roll_majority_back(cluster)
    for node in OLD:
        cluster.start(node, *options)
    cluster.wait_leader()
    for number in range(writes):
        cluster.put_done(f"new{number}", "x" * 1000)
    if options:
        wait_until(lambda: all(cluster.status(node)["base"] > 3 * KEYS for node in OLD), "the logs are compacted")
    check_equal(cluster.start(INTACT).wait(timeout=PATIENCE), 1, "the exit status of the intact member")
    check("lacks entries of this directory" in cluster.log(INTACT), "the intact member names the cause")


def a_late_member_stops_and_the_cluster_refuses_writes(programs):
    for options, writes in (((), 0), ((), 3 * KEYS), (("--snapshot-entries", "20", "--trailing-entries", "0"), 200)):
        with Cluster(programs, nodes=3) as cluster:
            fork(cluster, *options, writes=writes)
            leader = cluster.wait_leader()
            wait_until(lambda: cluster.status(leader)["forks"], "the cluster records the fork")
            record, = cluster.status(leader)["forks"]
            check_equal((record["id"], record["common_revision"]), (INTACT, 2), "where the histories part")
            check(put(cluster.addresses[leader], "more", 1).code != "success", "a put fails")
            check_equal(cluster.start(INTACT).wait(timeout=PATIENCE), 1, "the exit status of a further start")
            stop_all(cluster)

            force(cluster, INTACT)
            check_equal(count_keys(cluster, INTACT), KEYS, "the keys in the stopped member's directory")


def the_newest_directories_return_after_a_fork(programs):
    with Cluster(programs, nodes=3) as cluster:
        fork(cluster)
        stop_all(cluster)
        for node in OLD:
            shutil.rmtree(cluster.data_dir(node))
            os.rename(cluster.data_dir(node) + ".newest", cluster.data_dir(node))
        os.remove(os.path.join(cluster.data_dir(INTACT), "diverged"))
        cluster.start_all()
        cluster.put_done("more", 1)
        check_equal(count_keys(cluster, INTACT), KEYS, "the keys")


def no_way_back_issues_a_revision_twice(programs):
    def ctl(*words):
        done = run([programs.vesperctl, *words], cwd=cluster.dir)
        check_equal(done.returncode, 0, done.stderr)

    def restore(backup):
        shutil.rmtree(os.path.join(cluster.dir, "new"), ignore_errors=True)
        ctl("restore", backup, "new", "--nodes", "1")
        return "new/n0"

    def recover():
        ctl("recover-with-data-loss", "copy", "--into", "recovered", "--nodes", "1")
        return "recovered/n0"

    def write():
        cluster.put_done("key", 1)
        return cluster.status(0)["revision"]

    with Cluster(programs, nodes=1) as cluster:
        cluster.start_all()
        write()
        ctl("backup", cluster.addresses[0], "first")
        stop_all(cluster)
        shutil.copytree(cluster.data_dir(0), os.path.join(cluster.dir, "copy"))
        cluster.start_all()
        highest = write()
        ways = [lambda: restore("first"), lambda: restore("first"), lambda: restore("of-restored"),
                lambda: restore("of-restored"), lambda: "new/n0", recover, lambda: "copy"]
        for number, way in enumerate(ways):
            if number == 2:
                ctl("backup", cluster.addresses[0], "of-restored")
                highest = write()
            stop_all(cluster)
            directory = way()
            shutil.rmtree(cluster.data_dir(0))
            shutil.copytree(os.path.join(cluster.dir, directory), cluster.data_dir(0))
            if directory == "copy":
                force(cluster, 0)
            else:
                cluster.start(0)
            revision = write()
            check(highest < revision < 10**14, f"way {number}: revision {revision} after {highest}")
            highest = revision


if __name__ == "__main__":
    main([the_newest_log_wins_a_cold_start, a_late_member_stops_and_the_cluster_refuses_writes,
          the_newest_directories_return_after_a_fork, no_way_back_issues_a_revision_twice])
