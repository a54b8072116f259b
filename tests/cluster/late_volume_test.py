#!/usr/bin/python3
"""Volumes that are really mounted over the data directories of running nodes, in a mount namespace of this test."""

import contextlib
import os
import pathlib
import subprocess
import sys
import time

from named_members_test import Pods
from support.certificates import must
from support.doctor_steps import RecordingCluster
from support.harness import ask, check, check_equal, main, run, wait_until

REPLACE = "--auto-replace"
SKIPPED = 77


@contextlib.contextmanager
def volumes_of(cluster):
    """Yields a function that mounts a node's volume, and one that unmounts it."""
    def mount(node):
        volume = pathlib.Path(cluster.dir, f"volume{node}")
        for each in volume, pathlib.Path(cluster.data_dir(node)):
            each.mkdir(exist_ok=True)
        must(["mount", "--bind", str(volume), cluster.data_dir(node)])

    def unmount(node):
        subprocess.run(["umount", "--lazy", cluster.data_dir(node)], stderr=subprocess.DEVNULL, check=False)
    try:
        yield mount, unmount
    finally:
        for node in range(len(cluster.addresses)):
            unmount(node)


def retired_in(directory):
    return sorted(pathlib.Path(directory).glob("retired-*"))


def doctor_of(programs, directory):
    return run([programs.vesperctl, "doctor", str(directory)]).stdout


def status_of(cluster, node):
    with contextlib.suppress(OSError):
        return ask(cluster.addresses[node], "GET", "/status").json or {}
    return {}


def is_idle(cluster):
    before = status_of(cluster, 0)
    time.sleep(1)
    return before.get("applied") and before["applied"] == status_of(cluster, 0).get("last")


def a_late_volume_costs_no_member(programs):
    with RecordingCluster(programs, 3) as cluster, volumes_of(cluster) as (mount, unmount):
        def votes_as(new_id):
            status = status_of(cluster, 2)
            return status.get("id") == new_id and status["voter"] and not status["replacements"]
        for node in range(3):
            mount(node)
        cluster.start_all(REPLACE)
        cluster.put_until_done("kept", 1)
        cluster.kill(2)
        unmount(2)
        cluster.start(2, REPLACE)
        wait_until(lambda: votes_as(3), "the substitute votes")

        mount(2)
        wait_until(lambda: votes_as(4), "the node votes on its volume")

        outdated, = retired_in(cluster.data_dir(2))
        check(" of n2" in doctor_of(programs, outdated), "the outdated files are a data directory")
        cluster.kill(2)
        unmount(2)
        check_equal(len(retired_in(cluster.data_dir(2))), 1, "the retired folders beneath the mount")
        check("moved its files aside" in doctor_of(programs, cluster.data_dir(2)), "the doctor of that directory")


def a_second_cluster_with_writes_is_retired_but_keeps_its_data(programs):
    with RecordingCluster(programs, 1) as cluster, volumes_of(cluster) as (mount, unmount):
        mount(0)
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        cluster.kill(0)
        unmount(0)
        cluster.start(0)
        cluster.put_until_done("elsewhere", 2)

        mount(0)
        wait_until(lambda: "has moved its files aside" in cluster.log(0), "the node retires its directory")

        check(status_of(cluster, 0)["lost_files"], "the node has stopped serving")
        cluster.kill(0)
        unmount(0)
        folder, = retired_in(cluster.data_dir(0))
        folder.rename(f"{cluster.dir}/kept")
        os.rename(cluster.data_dir(0), f"{cluster.dir}/empty")
        os.rename(f"{cluster.dir}/kept", cluster.data_dir(0))
        cluster.start(0)
        check_equal(cluster.get_until_answered("elsewhere").json["payload"]["value"], 2, "the key of that cluster")


def a_node_without_keys_moves_to_a_new_volume_and_leaves_room_for_a_restore(programs):
    with Pods(programs, 1) as pods, volumes_of(pods) as (mount, unmount):
        pods.start(0)
        wait_until(pathlib.Path(pods.data_dir(0), "has-member-folder").exists, "the node has its markers")
        # A node with an entry that is not applied yet keeps its memory, because the entry may be a write.
        wait_until(lambda: is_idle(pods), "the node has applied its first entries")

        mount(0)
        wait_until(pathlib.Path(pods.data_dir(0), "has-member-folder").exists, "the node runs on the volume")

        must([programs.vesperctl, "backup", pods.addresses[0], "backup"], cwd=pods.dir)
        pods.kill(0)
        unmount(0)
        must([programs.vesperctl, "restore", "backup", *pods.identity(0, None)], cwd=pods.dir)
        check_equal(len(retired_in(pods.data_dir(0))), 1, "the retired folders after the restore")


def a_node_waits_for_a_volume_that_fstab_lists(programs):
    with Pods(programs, 1) as pods, volumes_of(pods) as (mount, unmount):
        fstab = pathlib.Path(pods.dir, "fstab")
        fstab.write_text(f"/dev/sdz {pods.data_dir(0)} ext4 nofail 0 2\n")
        must(["mount", "--bind", str(fstab), "/etc/fstab"])
        try:
            # The volume is empty at the first boot, and has the key at the second.
            for boot in (1, 2):
                pods.start(0)
                wait_until(lambda: pods.log(0).count("waits for the volume of") == boot, "the node waits")
                check_equal(list(pathlib.Path(pods.data_dir(0)).glob("*")), [], "the files beneath the mount point")
                mount(0)
                pods.put_until_done(f"key {boot}", boot)
                check_equal(pods.get_until_answered("key 1", 30).json["payload"]["value"], 1, "the first key")
                pods.kill(0)
                unmount(0)
        finally:
            must(["umount", "/etc/fstab"])


if "VESPER_TEST_HAS_MOUNTS" not in os.environ:
    UNSHARE = ["unshare", "--mount", *([] if os.geteuid() == 0 else ["--map-root-user"])]
    if subprocess.run([*UNSHARE, "true"], check=False).returncode != 0:
        print("skipped: this user cannot create a mount namespace")
        sys.exit(SKIPPED)
    os.environ["VESPER_TEST_HAS_MOUNTS"] = "1"
    os.execvp(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv])

main([a_late_volume_costs_no_member, a_node_waits_for_a_volume_that_fstab_lists,
      a_second_cluster_with_writes_is_retired_but_keeps_its_data,
      a_node_without_keys_moves_to_a_new_volume_and_leaves_room_for_a_restore])
