"""The remedies of vesperctl doctor for full, small and read-only volumes work (support/doctor_steps.py). Each volume
is a tmpfs in the tests' own mount namespace. Without the right to create that namespace, the tests are skipped."""

import contextlib
import pathlib
import re
import shlex
import shutil

from full_disk_test import in_namespace, take_all
from support.certificates import must
from support.doctor_steps import RecordingCluster, advises, examine, is_healthy, restart
from support.harness import PATIENCE, check_equal, main, put, run, wait_until


def remount(volume, options):
    must(["mount", "-o", f"remount,{options}", volume])


@contextlib.contextmanager
def on_volume(programs, options, nodes=1):
    """The data directory of n0 is a volume with these mount options. The block must leave the cluster healthy."""
    with RecordingCluster(programs, nodes) as cluster:
        volume = pathlib.Path(cluster.data_dir(0))
        volume.mkdir()
        must(["mount", "-t", "tmpfs", "-o", options, "vesper-test", volume])
        try:
            cluster.start_all()
            cluster.put_until_done("kept", 1)
            yield cluster, volume
            is_healthy(cluster)
        finally:
            run(["umount", "--lazy", volume])


def another_file_fills_the_volume(programs):
    with on_volume(programs, "size=128m") as (cluster, volume):
        def is_full():
            key, value = f"large/{len(cluster.acknowledged)}", "x" * 200_000
            if put(cluster.addresses[0], key, value).code == "success":
                cluster.acknowledged[key] = value
            return cluster.status(0)["disk_full"]
        take_all(volume / "ballast")
        wait_until(is_full, "the node has no room")
        advises(cluster, "The disk of n0 is full", "Free space on that disk")
        (volume / "ballast").unlink()


def a_follower_with_a_full_volume_refuses_clients(programs):
    with on_volume(programs, "size=128m", nodes=3) as (cluster, volume):
        def is_sick():
            cluster.put_until_done("large", "x" * 200_000)
            return cluster.status(0)["ailment"]
        take_all(volume / "ballast")
        wait_until(is_sick, "n0 falls behind")
        advises(cluster, "n0 sends its clients away", "its disk")
        (volume / "ballast").unlink()


def other_files_take_all_inodes(programs):
    with on_volume(programs, "size=128m,nr_inodes=64") as (cluster, volume):
        (volume / "other").mkdir()
        with contextlib.suppress(OSError):
            for number in range(64):
                (volume / f"other/{number}").touch()
        advises(cluster, "free inodes", "Delete other files on that volume")
        shutil.rmtree(volume / "other")


def the_volume_is_small_for_the_keys(programs):
    with on_volume(programs, "size=24m") as (cluster, volume):
        for number in range(43):
            cluster.put_until_done(f"large/{number}", "x" * 200_000)
        size, = re.findall(r"give it (\d+) MiB", advises(cluster, "is small for its keys"))
        remount(volume, f"size={size}m")
        # Only a tmpfs needs this restart: a node decides at startup how much memory its files on a tmpfs may take.
        restart(cluster, 0)


def the_volume_is_read_only(programs):
    with on_volume(programs, "size=128m") as (cluster, volume):
        cluster.terminate(0)
        remount(volume, "ro")
        check_equal(cluster.start(0).wait(PATIENCE), 1, "the node's exit status")
        advises(cluster, "file system is read-only", "mount it for writing", volume)
        remount(volume, "rw")
        cluster.start(0)


def root_has_left_files_in_the_volume_of_a_user(programs):
    with on_volume(programs, "size=128m,uid=65534") as (cluster, volume):
        cluster.terminate(0)
        must(shlex.split(advises(cluster, "belongs to another user", "chown", volume)))
        check_equal(examine(cluster, volume), {}, "problems after the remedy")
        cluster.start(0)


if __name__ == "__main__" and in_namespace():
    main([a_follower_with_a_full_volume_refuses_clients,
          another_file_fills_the_volume, other_files_take_all_inodes, the_volume_is_small_for_the_keys,
          the_volume_is_read_only, root_has_left_files_in_the_volume_of_a_user])
