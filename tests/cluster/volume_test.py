"""A node whose data directory is on an unusual volume."""

import pathlib
import re
import tempfile

from support.etcd_deployment import Deployment
from support.harness import Cluster, ask, check, check_equal, main, put, wait_until


def faulty(cluster, *faults):
    """The environment for a node that has these faults from its start."""
    for fault in faults:
        pathlib.Path(cluster.dir, fault).touch()
    library = pathlib.Path(cluster.programs.vesperd).parents[1] / "tests/cluster/libfaulty_machine.so"
    return {"LD_PRELOAD": str(library), "FAULTS": cluster.dir}


def monitoring_does_not_wait_for_a_volume_that_hangs(programs):
    with Cluster(programs, 1) as cluster:
        cluster.start(0, environment=faulty(cluster))
        cluster.put_done("key", 1)
        for fault in "stuck-volume", "stuck-disk":
            pathlib.Path(cluster.dir, fault).touch()
        for path in "/metrics", "/status", "/cluster", "/livez":
            check_equal(ask(cluster.addresses[0], "GET", path).status, 200, path)
        check(cluster.status(0)["disk_free"] > 0, "the last measurement is lost")


def writes_wait_for_the_marker_files_but_probes_do_not(programs):
    with Deployment(programs) as cluster:
        cluster.launch(0, cluster.words(0), faulty(cluster, "stuck-marker"))
        wait_until(lambda: (cluster.status(0) or {}).get("phase") == "running", "the cluster has formed")
        for path in "/metrics", "/livez":
            check_equal(ask(cluster.addresses[0], "GET", path).status, 200, path)
        check(put(cluster.addresses[0], "key", 1).code != "success", "a put is acknowledged without the markers")
        pathlib.Path(cluster.dir, "stuck-marker").unlink()
        cluster.put_until_done("key", 2)
        check(pathlib.Path(cluster.data_dir(0), "has-member-folder").exists(), "the marker is missing")


def free_space_is_measured_while_the_cluster_forms(programs):
    with Cluster(programs, 3) as cluster:
        cluster.start(0, environment=faulty(cluster))
        check(wait_until(lambda: cluster.status(0), "it answers")["disk_free"] > 40 << 20, "the disk is full")
        pathlib.Path(cluster.dir, "little-room").touch()
        wait_until(lambda: cluster.status(0)["disk_free"] == 40 << 20, "it measures again")


def the_default_quota_bounds_the_history_but_not_the_keys(programs):
    with Deployment(programs) as cluster:
        def limits_in_gib(*flags):
            cluster.serve(*flags, environment=faulty(cluster, "large-machine"))
            status = cluster.status(0)
            cluster.kill(0)
            return status["history_limit"] / 2**30, status["store_limit"] / 2**30
        history, keys = limits_in_gib("--quota-backend-bytes=-1")
        check(history > 2 and keys > 2, f"without a quota: {history}, {keys}")
        check_equal(limits_in_gib(), (2, keys), "the default limits")


def memory_and_files_on_tmpfs_fit_together(programs):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as data, Cluster(programs, 1) as cluster:
        def shares(*options):
            cluster.start(0, *options, data_dir=data)
            wait_until(lambda: "disk" in (cluster.status(0) or {}), "the node has measured its volume")
            memory = cluster.status(0)["memory"]["limit"]
            cluster.kill(0)
            return memory, re.findall(r"Its files may take (\d+) MiB", cluster.log(0))
        memory, files = shares()
        check_equal(shares("--memory-limit", str(4 * memory >> 20)), (memory, 2 * files), "with too high a limit")
        check("--memory-limit is lowered" in cluster.log(0), "no warning")


if __name__ == "__main__":
    main([
        monitoring_does_not_wait_for_a_volume_that_hangs,
        writes_wait_for_the_marker_files_but_probes_do_not,
        free_space_is_measured_while_the_cluster_forms,
        the_default_quota_bounds_the_history_but_not_the_keys,
        memory_and_files_on_tmpfs_fit_together,
    ], calm=True)
