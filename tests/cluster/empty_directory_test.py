#!/usr/bin/python3
"""An empty data directory may mean a late mount, a wrong path or a lost disk. Each node's --data-dir is a symbolic
link, and a test mounts a volume by pointing that link at another directory."""

import os
import pathlib
import re
import shutil

from named_members_test import Pods
from support.certificates import must
from support.doctor_steps import RecordingCluster, advises, examine, is_healthy
from support.harness import PATIENCE, ask, check, check_equal, main, run, wait_until

REPLACE = "--auto-replace"


class Mounted(RecordingCluster):
    def mount(self, node, volume):
        directory = pathlib.Path(self.dir, f"{volume}{node}")
        directory.mkdir(exist_ok=True)
        os.symlink(directory, f"{self.dir}/link")
        os.rename(f"{self.dir}/link", self.data_dir(node))
        return str(directory)

    def status(self, node):
        status = super().status(node)
        if status and status["leader_address"] in self.addresses:
            status["leader"] = self.addresses.index(status["leader_address"])
        return status

    def start_on_volumes(self, *options):
        for node in range(self.founders):
            self.mount(node, "volume")
        self.start_all(*options)
        self.put_until_done("kept", 1)
        self.wait_settled()

    def await_log(self, node, words):
        wait_until(lambda: words in self.log(node), f"the log of node {node} has {words!r}")

    def await_vote(self, node, new_id):
        def votes():
            status = self.status(node)
            return status and status["id"] == new_id and status["voter"] and not status["replacements"]
        wait_until(votes, f"node {node} votes as n{new_id}")

    def boot_unmounted(self, nodes, *options):
        for node in nodes:
            self.kill(node)
        for node in nodes:
            self.mount(node, "root")
            self.start(node, *options)


def waiting_nodes_leave_no_files_and_start_when_their_volumes_appear(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes(REPLACE)
        cluster.boot_unmounted((1, 2), REPLACE)
        for node in 1, 2:
            cluster.await_log(node, "waits to replace")
            check_equal(os.listdir(cluster.data_dir(node)), [], "the files of a waiting node")
        check("has no data" in str(examine(cluster, cluster.data_dir(1))), "the doctor of a waiting node's directory")
        for node in 1, 2:
            cluster.mount(node, "volume")
        for node in 1, 2:
            cluster.await_vote(node, node)
        is_healthy(cluster)


def nodes_that_wait_for_a_bootstrap_notice_their_volumes(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.kill(0)
        cluster.boot_unmounted((1, 2))
        for node in 1, 2:
            wait_until(lambda: pathlib.Path(cluster.data_dir(node), "identity").exists(), "the node waits")
            cluster.mount(node, "volume")
            check_equal(cluster.processes[node].wait(PATIENCE), 1, "the status after the mount")
        for node in 1, 2:
            cluster.start(node)
        check_equal(cluster.get_until_answered("kept").json["payload"]["value"], 1, "the key")


def the_doctor_finds_a_removed_member_at_its_substitutes_address(programs):
    with Mounted(programs, 3, spare=2) as cluster:
        cluster.start_on_volumes()
        cluster.boot_unmounted([2], REPLACE)
        cluster.await_vote(2, 3)
        cluster.kill(2)
        cluster.mount(2, "volume")
        # A node that exchanges nothing with the members cannot learn of its removal, and keeps running.
        unreachable = pathlib.Path(cluster.dir, "unreachable")
        unreachable.write_text("\n".join([*cluster.spare, cluster.addresses[2]]))
        cluster.start(2, "--insecure", ip_list=unreachable)
        advises(cluster, "that of n2, which the cluster has removed", "the newer directory of n3", cluster.addresses[0])
        cluster.boot_unmounted([2])
        is_healthy(cluster)


def no_advice_hides_the_newer_data_of_a_wrong_directory(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes(REPLACE)
        for node in range(3):
            cluster.boot_unmounted([node], REPLACE)
            cluster.await_vote(node, 3 + node)
        advises(cluster, "3 of the 3 voters have replaced a member", "volume is mounted")
        metrics = ask(cluster.addresses[0], "GET", "/metrics").body
        check("vesper_substitute_timestamp_seconds 1" in metrics, "the alert's metric")

        cluster.kill(0)
        volume = cluster.mount(0, "volume")
        check_equal(cluster.start(0).wait(PATIENCE), 3, "the status on the old volume, without the flag")
        advice = cluster.log(0).splitlines()[-1]
        check("move everything" in advice and REPLACE in advice and "delete" not in advice, advice)
        check("has removed n0" in str(examine(cluster, volume)), "the doctor of the old volume")

        cluster.kill(1)
        cluster.mount(1, "volume")
        check_equal(cluster.start(1, REPLACE).wait(PATIENCE), 3, "the status without a quorum")
        advice = cluster.log(1).splitlines()[-1]
        check("mount point" in advice and "delete" not in advice, advice)
        cluster.kill(2)
        cluster.mount(2, "volume")
        cluster.start(2, REPLACE)
        advises(cluster, "There is no quorum", "beneath its mount point", cluster.addresses[2])
        cluster.kill(2)
        recovered = run([programs.vesperctl, "recover-with-data-loss", *map(cluster.data_dir, range(3)),
                         "--into", "new", "--nodes", "3"], cwd=cluster.dir)
        check(f"newer data may exist in the data directories of n3 at {cluster.addresses[0]}" in recovered.stderr,
              recovered.stderr)
        check("Next steps:\n1. Before clients use the new cluster, look for" in recovered.stderr
              and "beneath its mount point" in recovered.stderr, recovered.stderr)


def the_command_of_member_replace_outlives_a_loss_and_a_restore(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.kill(2)
        cluster.mount(2, "second")
        check_equal(cluster.start(2).wait(PATIENCE), 1, "the status of an empty node")
        check(REPLACE in cluster.log(2).splitlines()[-1], "the error names the repair")

        def start_as_printed():
            with open(cluster.log_file(2), "a") as log:
                cluster.processes[2] = cluster.spawn([programs.vesperd, "3", "--join", cluster.addresses[0], REPLACE,
                                                      "--data-dir", cluster.data_dir(2)], stderr=log)
        replacing = cluster.spawn([programs.vesperctl, "member", "replace", cluster.addresses[0], "2",
                                   cluster.addresses[2]])
        wait_until(lambda: ask(cluster.addresses[0], "GET", "/members").json["members"][-1]["id"] == 3, "n3 is added")
        start_as_printed()
        check_equal(replacing.wait(PATIENCE), 0, "the status of member replace")
        for volume in "third", "third":  # a loss, and then a restart
            cluster.kill(2)
            cluster.mount(2, volume)
            start_as_printed()
            cluster.await_vote(2, 4)

        must([programs.vesperctl, "backup", cluster.addresses[0], "backup"], cwd=cluster.dir)
        must([programs.vesperctl, "restore", "backup", "new", "--nodes", "3"], cwd=cluster.dir)
        for node in range(3):
            cluster.kill(node)
            cluster.mount(node, "new/n")
        cluster.start(0)
        cluster.start(1)
        start_as_printed()
        cluster.await_vote(2, 2)
        is_healthy(cluster)


def the_doctor_sees_both_sides_of_a_split(programs):
    with Pods(programs, 3) as pods:
        for pod in range(3):
            pods.start(pod)
        pods.wait_voters(0, 1, 2)
        must([programs.vesperctl, "backup", pods.addresses[0], "backup"], cwd=pods.dir)
        pods.kill(2)
        pods.start(2, "--force-new-cluster")
        advises(pods, "Nodes of another cluster", "may have newer data", pods.addresses[2])
        advises(pods, "belongs to another cluster", "may have newer data", pods.addresses[0])
        pods.kill(2)
        shutil.rmtree(pods.data_dir(2))
        must([programs.vesperctl, "restore", "backup", *pods.identity(2, None)], cwd=pods.dir)
        pods.start(2)
        advises(pods, "Most of the members' addresses", REPLACE, pods.addresses[2], without="There is no quorum")


def a_recovery_names_the_newer_snapshot_of_an_unusable_directory(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.kill(2)
        for number in range(30):
            cluster.put_until_done(f"key{number}", number)
        ask(cluster.addresses[0], "POST", "/snapshot")
        wait_until(lambda: cluster.status(0)["snapshot"] > 20, "n0 has a snapshot")
        for node in 0, 1:
            cluster.kill(node)
        for segment in pathlib.Path(cluster.data_dir(0)).glob("segment-*.log"):
            segment.unlink()
        recovered = run([programs.vesperctl, "recover-with-data-loss", cluster.data_dir(0), cluster.data_dir(2),
                         "--accept-damaged", "--into", "new", "--nodes", "1"], cwd=cluster.dir)
        check(f"vesperctl restore {cluster.data_dir(0)}/snapshot-" in recovered.stderr, recovered.stderr)


def a_refused_start_does_not_block_a_restore(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.boot_unmounted([2])
        check_equal(cluster.processes[2].wait(PATIENCE), 1, "the status of an empty node")
        check("--initial-cluster-state existing" in cluster.log(2), "the log names the guard against a second cluster")
        check("identity" in os.listdir(cluster.data_dir(2)), "the refused start has left nothing")
        must([programs.vesperctl, "backup", cluster.addresses[0], "backup"], cwd=cluster.dir)
        must([programs.vesperctl, "restore", "backup", "--data-dir", cluster.data_dir(2)], cwd=cluster.dir)
        check("addresses" not in os.listdir(cluster.data_dir(2)), "a file of the refused start is left")


def an_interrupted_retirement_is_completed_and_its_folder_is_named(programs):
    """Release 0.7.0 first renamed the identity, and then moved one file after another."""
    def doctor(place):
        return run([programs.vesperctl, "doctor", place]).stdout

    def mib_in(text, pattern):
        return int(re.search(pattern, text)[1])
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.kill(2)
        directory = pathlib.Path(cluster.data_dir(2))
        folder = directory / "retired-0123456789ab"
        size = sum(each.stat().st_size for each in directory.iterdir()) / 2**20
        folder.mkdir()
        (directory / "identity").rename(directory / "retiring-0123456789ab")
        shutil.move(cluster.files(2, ".log")[0], folder)
        check(abs(mib_in(doctor(directory), r"retiring-0123456789ab .* (\d+) MiB in all") - size) < 1, "its size")

        cluster.start(2, REPLACE)
        cluster.await_vote(2, 3)

        check(" of n2, up to entry" in doctor(folder), "the folder is a whole data directory")
        note = rf"{folder.name} in the data directory of n3 takes (\d+) MiB"
        check(abs(mib_in(doctor(cluster.addresses[0]), note) - size) < 1, "the size in a running cluster")
        cluster.kill(2)
        check(abs(mib_in(doctor(directory), rf"{folder} takes (\d+) MiB") - size) < 1, "the size in the directory")
        cluster.start(2)
        cluster.await_vote(2, 3)
        shutil.rmtree(folder)
        wait_until(lambda: folder.name not in doctor(cluster.addresses[0]), "the note ends")
        is_healthy(cluster)


def a_copy_keeps_the_time_of_its_replacement(programs):
    with Mounted(programs, 3) as cluster:
        cluster.start_on_volumes()
        cluster.boot_unmounted([2], REPLACE)
        cluster.await_vote(2, 3)
        cluster.kill(2)
        os.utime(f"{cluster.data_dir(2)}/substitute", (1000, 1000))
        cluster.start(2)
        cluster.await_vote(2, 3)
        check(cluster.status(2)["substitute_age"] < 3600, "the age comes from the file's content")


def a_replaced_first_member_bootstraps_no_second_cluster_without_the_flag(programs):
    with Mounted(programs, 1, spare=2) as cluster:
        cluster.start_on_volumes()
        for node in 1, 2:
            cluster.addresses.append(cluster.spare.pop(0))
            must([programs.vesperctl, "member", "add", cluster.addresses[0], cluster.addresses[node]])
            cluster.start(node)
            must([programs.vesperctl, "member", "promote", cluster.addresses[0], str(node)])
        cluster.boot_unmounted([0], REPLACE)
        cluster.await_vote(0, 3)
        cluster.kill(0)
        shutil.rmtree(os.path.realpath(cluster.data_dir(0)))
        cluster.mount(0, "root")
        cluster.start(0)
        cluster.await_log(0, REPLACE + " to this node's command")
        # The node learns of n0's removal only if a late frame for n0 arrives. Otherwise it reports n3's calls each
        # second, and four reports take longer than the wait before a bootstrap.
        wait_until(lambda: cluster.processes[0].poll() is not None or cluster.log(0).count("calls n3 at this") >= 4,
                   "the node exits, or keeps waiting")
        check(cluster.processes[0].poll() in (None, 1), "the status under the removed id")
        check_equal(cluster.files(0, ".log"), [], "the WAL segments of a second cluster")


main([waiting_nodes_leave_no_files_and_start_when_their_volumes_appear,
      nodes_that_wait_for_a_bootstrap_notice_their_volumes,
      the_doctor_finds_a_removed_member_at_its_substitutes_address,
      no_advice_hides_the_newer_data_of_a_wrong_directory,
      the_command_of_member_replace_outlives_a_loss_and_a_restore,
      the_doctor_sees_both_sides_of_a_split,
      a_recovery_names_the_newer_snapshot_of_an_unusable_directory,
      a_refused_start_does_not_block_a_restore,
      an_interrupted_retirement_is_completed_and_its_folder_is_named,
      a_copy_keeps_the_time_of_its_replacement,
      a_replaced_first_member_bootstraps_no_second_cluster_without_the_flag])
