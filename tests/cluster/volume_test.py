"""A node whose data directory is on an unusual volume."""

import pathlib
import re
import tempfile

from harness import Cluster, ask, check, check_equal, main, wait_until


def monitoring_does_not_wait_for_a_volume_that_hangs(programs):
    library = pathlib.Path(programs.vesperd).parents[1] / "tests/cluster/libfaulty_machine.so"
    with Cluster(programs, 1) as cluster:
        cluster.start(0, environment={"LD_PRELOAD": str(library), "FAULTS": cluster.dir})
        cluster.put_done("key", 1)
        for fault in "stuck-volume", "stuck-disk":
            pathlib.Path(cluster.dir, fault).touch()
        for path in "/metrics", "/status", "/cluster", "/livez":
            check_equal(ask(cluster.addresses[0], "GET", path).status, 200, path)
        check(cluster.status(0)["disk_free"] > 0, "the last measurement is lost")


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
        memory_and_files_on_tmpfs_fit_together,
    ], calm=True)
