"""A node whose data directory is on an unusual volume."""

import pathlib

from harness import Cluster, ask, check, check_equal, main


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


if __name__ == "__main__":
    main([
        monitoring_does_not_wait_for_a_volume_that_hangs,
    ], calm=True)
