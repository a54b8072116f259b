"""The remedies of vesperctl doctor for lost, new, damaged and copied members work (support/doctor_steps.py)."""

import pathlib
import re
import shutil
import subprocess

from consistency_test import OPTIONS as OFTEN_COMPARED, alter_snapshot
from damage_test import flip_first_record
from support import members
from support.certificates import must
from support.doctor_steps import (REAL_FAULT, RecordingCluster, advises, examine, is_healthy, obey, obey_replace,
                                  patient, restart)
from support.harness import CALM, ETCDCTL, check, check_equal, main, run, wait_until
from support.load import Load


def a_healthy_cluster_under_load_and_its_directory_have_no_problem(programs):
    with patient(programs, *CALM) as (cluster, node):
        load = Load(cluster, seconds=2, op="put", clients=8)
        check_equal([each for each in examine(cluster, members.at(cluster)) if not REAL_FAULT.match(each)], [], "problems")
        load.finish()
        advises(cluster, "A node is running in it", "stop the node", cluster.data_dir(node))
        cluster.terminate(node)
        check_equal(examine(cluster, cluster.data_dir(node)), {}, "problems of the directory")
        check_equal(run([programs.vesperctl, "doctor", cluster.addresses[node]]).returncode, 3, "status without an answer")
        cluster.start(node, *CALM)


def a_machine_is_lost(programs):
    with patient(programs) as (cluster, node):
        cluster.kill(node)
        advises(cluster, "One more failure would stop the cluster", "Mend the nodes")
        cluster.put_until_done("later", 2)
        obey_replace(cluster, advises(cluster, f"n{node} does not answer", f" {node} NEW_ADDRESS"), node)


def a_member_was_added_and_forgotten(programs):
    with patient(programs) as (cluster, _):
        members.add(cluster, start=False)
        obey(cluster, advises(cluster, "but has never started"))


def two_voters_are_too_few(programs):
    with RecordingCluster(programs, 2, spare=1) as cluster:
        cluster.start_all()
        cluster.put_until_done("kept", 1)
        cluster.addresses.append(cluster.spare.pop())
        obey(cluster, advises(cluster, "One more failure", "Add nodes"), NEW_ADDRESS=cluster.addresses[2])
        cluster.start(2, join=re.findall(r"vesperd 2 --join (\S+)\. ", advises(cluster, "has never started")))
        members.caught_up(cluster, 2)
        advises(cluster, "One more failure", "Make voters of the learners")
        obey(cluster, advises(cluster, "still a learner"))
        cluster.voters.add(2)
        is_healthy(cluster)


def a_learner_was_not_promoted(programs):
    with patient(programs) as (cluster, _):
        cluster.voters.add(members.add(cluster))
        members.caught_up(cluster, 3)
        obey(cluster, advises(cluster, "n3 has caught up, but is still a learner"))


def a_node_of_another_cluster_has_a_members_address(programs):
    with patient(programs) as (cluster, node):
        cluster.terminate(node)
        alone = pathlib.Path(cluster.dir, "alone.txt")
        alone.write_text(cluster.addresses[node])

        def start_stranger(*options):
            """The members must not call meanwhile, or the empty node would not bootstrap."""
            for each in cluster.up():
                cluster.pause(each)
            process = cluster.spawn([programs.vesperd, 0, alone, *options], stderr=subprocess.DEVNULL)
            wait_until(lambda: list(pathlib.Path(options[-1]).glob("*.log")), "it bootstraps")
            for each in list(cluster.paused):
                cluster.resume(each)
            return process
        # A stranger that has bootstrapped alone would exit when the members call.
        for words in ("backup", cluster.addresses[cluster.up()[0]], "seed"), ("restore", "seed", "other", "--nodes=1"):
            check_equal(run([programs.vesperctl, *words], cwd=cluster.dir).returncode, 0, words[0])
        stranger = cluster.spawn([programs.vesperd, 0, alone, "--data-dir", f"{cluster.dir}/other/n0"],
                                 stderr=subprocess.DEVNULL)
        wait_until(lambda: run([programs.vesperctl, "put", cluster.addresses[node], "k", "1"]).returncode == 0, "it serves")
        remedy = advises(cluster, f"{cluster.addresses[node]} belongs to another cluster", "vesperctl backup")
        advises(cluster, "One more failure", "Mend")
        obey(cluster, remedy, "backup", FILE="stranger.backup")
        stranger.terminate()
        stranger.wait()
        # Without its quorum, the other cluster cannot be backed up.
        alone.write_text(f"{cluster.addresses[node]}\n{cluster.spare[0]}")
        stranger = start_stranger("--form", "--data-dir", f"{cluster.dir}/half")
        advises(cluster, "belongs to another cluster", f"--data-dir of n{node}", without="vesperctl backup")
        stranger.terminate()
        stranger.wait()
        cluster.start(node)


def a_record_of_the_log_is_damaged(programs):
    with patient(programs) as (cluster, node):
        others = set(cluster.up()) - {node}
        for each in cluster.up():
            cluster.kill(each)
        flip_first_record(cluster, node)
        advises(cluster, "The disk has lost a part of the log", "Start the node", cluster.data_dir(node))
        cluster.start(node)
        wait_until(lambda: cluster.status(node), "the node")
        advises(cluster, f"n{node} is in doubt", "Keep it running")
        for other in others:
            cluster.start(other)


def a_state_differs(programs):
    with patient(programs, *OFTEN_COMPARED) as (cluster, node):
        cluster.put_until_done("altered", "right")
        Load(cluster, seconds=1, op="put", clients=16).finish()
        wait_until(lambda: cluster.put_until_done("more", 0) or cluster.status(node)["snapshot"] > 0, "a snapshot")
        cluster.terminate(node)
        alter_snapshot(cluster, node)
        cluster.start(node, *OFTEN_COMPARED)
        cluster.put_until_done("more", 1)
        wait_until(cluster.processes.pop(node).poll, "the altered node stops")
        remedy = advises(cluster, "differs", f"member replace ADDRESS {node} ", cluster.data_dir(node))
        advises(cluster, "has met a node whose state differs", "restart")
        witnesses = cluster.up()
        obey_replace(cluster, remedy, node)
        for witness in witnesses:
            restart(cluster, witness)


def list_with_spare_address(cluster, node):
    """Writes an ip list in which the node has the spare address."""
    path = pathlib.Path(cluster.dir, "other_list")
    path.write_text(pathlib.Path(cluster.ip_list).read_text().replace(cluster.addresses[node], cluster.spare[0]))
    return path


def a_copy_of_a_machine_runs(programs):
    with patient(programs) as (cluster, node):
        cluster.pause(node)
        folder = shutil.copytree(cluster.data_dir(node), f"{cluster.dir}/copy")
        cluster.resume(node)
        copy = cluster.spawn([programs.vesperd, node, list_with_spare_address(cluster, node), "--data-dir", folder],
                             stderr=subprocess.DEVNULL)
        advises(cluster, f"A second process calls as n{node}", "If it is a copy of the machine, stop it")
        cluster.put_until_done("later", 2)
        copy.terminate()


def a_member_has_moved(programs):
    with patient(programs) as (cluster, node):
        cluster.terminate(node)
        cluster.start(node, ip_list=list_with_spare_address(cluster, node))
        cluster.addresses[node] = cluster.spare[0]
        remedy = advises(cluster, f"A second process calls as n{node}", "--endpoints http", cluster.addresses[0])
        must([*ETCDCTL, *re.findall(r"etcdctl (.*?)\. ", remedy)[0].split()])
        pathlib.Path(cluster.ip_list).write_text("\n".join(cluster.addresses))
        restart(cluster, 0)


def start_with_wildcard(cluster, node, address):
    """Starts the node on loopback at the port of `address`, with 0.0.0.0 in its own line. Returns that line."""
    line, path = address.replace("127.0.0.1", "0.0.0.0"), pathlib.Path(cluster.dir, f"list{node}")
    path.write_text(pathlib.Path(cluster.ip_list).read_text().replace(cluster.addresses[node], line))
    cluster.start(node, "--bind", "127.0.0.1", ip_list=path)
    return line


def own_lines_say_all_addresses(programs):
    with RecordingCluster(programs, 3, spare=1) as cluster:
        lines = [start_with_wildcard(cluster, node, cluster.addresses[node]) for node in range(3)]
        must([programs.vesperctl, "init", cluster.addresses[0]])
        cluster.put_until_done("key", 1)
        for node, line in enumerate(lines):
            advises(cluster, f"the own line of n{node} says {line}", "--bind 0.0.0.0", without="member update")
            wait_until(lambda: f"own line says {line}" in cluster.log(node), "the log names the line")
        members.promote(cluster, members.add(cluster))
        # A node that has joined has no list, so it shows the addresses that the cluster has recorded.
        check_equal([each["address"] for each in members.members(cluster)["members"]], cluster.addresses, "members")
        for node in range(3):
            cluster.terminate(node)
            cluster.start(node)
        is_healthy(cluster)


def a_member_has_moved_and_its_own_line_says_all_addresses(programs):
    with patient(programs) as (cluster, node):
        cluster.terminate(node)
        line = start_with_wildcard(cluster, node, cluster.spare[0])
        advises(cluster, f"A second process calls as n{node}", "--bind 0.0.0.0", cluster.addresses[0],
                without=f"--peer-urls {line}")
        cluster.terminate(node)
        cluster.start(node)


def without_a_leader_the_doctor_says_to_restart_a_container(programs):
    with RecordingCluster(programs, 2) as cluster:
        cluster.start_all()
        cluster.kill(1)
        advises(cluster, "There is no quorum")
        said = run([programs.vesperctl, "doctor", cluster.addresses[0]]).stdout
        check_equal(said.count("in a container, restart the node"), 1, said)
        steps = (r"Problem: There is no quorum.*\nRemedy:  1\. systemctl start vesperd\n.*\n"
                 r" {9}2\. If .*:\n +vesperctl doctor DIR\n.*\n"
                 r" {9}3\. Only if .*:\n +vesperctl recover-with-data-loss DIR\.\.\. --into NEWDIR --nodes \d\n\n")
        check(re.search(steps, said), f"the remedy has no numbered steps: {said}")


if __name__ == "__main__":
    main([a_healthy_cluster_under_load_and_its_directory_have_no_problem, a_machine_is_lost,
          a_member_was_added_and_forgotten, two_voters_are_too_few, a_learner_was_not_promoted,
          a_node_of_another_cluster_has_a_members_address, a_record_of_the_log_is_damaged, a_state_differs,
          a_copy_of_a_machine_runs, a_member_has_moved, own_lines_say_all_addresses,
          a_member_has_moved_and_its_own_line_says_all_addresses,
          without_a_leader_the_doctor_says_to_restart_a_container])
